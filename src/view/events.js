// Shows the list of events, or a card in its place, and the command for a terminal.

const EVENTS_SHOWN = 40;
const COMMAND_STAYS_MS = 9000;
const NOTHING_YET = "The nodes have reported no events so far.";
const BREAK_SOMETHING = " Choose a node, and break it with a button. Start and Heal repair it.";
let focusBeforeCard = null; // what had the focus before a key opened a card

function drawEvents() {
  if (openQuestion || openCard) drawCard();
  else if (lesson) drawLessonCard();
  else drawEventList();
}

function drawCard() {
  if (!changed("card", openQuestion ? `question${openQuestion.state}` : openCard)) return;
  focusBeforeCard = $(":focus-visible");
  const parts = openQuestion ? questionCard() : openCard;
  $("#tell").replaceChildren(html("div", { id: "card", role: openQuestion && "alert" }, parts));
  revealCard();
  if (focusBeforeCard) $("#card .shut, #card .go")?.focus({ preventScroll: true });
}

// On a phone, a card stands above the picture.
function revealCard() {
  if ($("#tell").getBoundingClientRect().top < 0) $("#tell").scrollIntoView();
}

function drawLessonCard() {
  if (!changed("card", JSON.stringify(["lesson", lesson.number, lesson.reply ?? null, lesson.ended]))) return;
  const attributes = { id: "card", role: "region", "aria-label": "The lesson", "aria-live": "polite" };
  $("#tell").replaceChildren(html("div", attributes, lessonCard()));
}

function drawEventList() {
  const look = item => [story.key, item.position, item.count, item.node, item.also, item.text, writtenText(item)];
  const newest = world.events.slice(-EVENTS_MERGED).map(look);
  if (isPressed || !changed("card", [story.key, world.events.length, newest].join())) return;
  const events = world.events.slice(-EVENTS_SHOWN).reverse();
  const hint = () => html("p", { class: "hint" }, NOTHING_YET, setup.controls ? BREAK_SOMETHING : "");
  fillChildren($("#tell"), [
    ["events", () => html("p", { class: "cap" }, "What happened")],
    ...(story.live && !events.length ? [["hint", hint]] : []),
    ["list", () => html("ol", { id: "list" })],
  ]);
  fillChildren(
    $("#list"),
    events.map(event => [look(event).join(), () => eventLine(event)]),
  );
}

function eventLine(event) {
  const { position, rule, count } = event;
  const kind = event.isBad ? "bad" : event.isFault ? "fault" : event.isProse ? "prose" : "";
  const time = html("time", {}, clockText(story, event.time));
  const times = count > 1 ? ` (${count} times)` : "";
  const text = html("span", {}, `${eventNodes(event)} ${eventText(story, event)}${writtenText(event)}${times}`);
  const line = html("button", { "data-at": position, class: "line" }, time, " ", text);
  const why = setup.rules[rule] && html("button", { class: "rule", "data-rule": rule }, "Why?");
  return html("li", { class: kind }, line, why);
}

// The value in a committed entry that this page has written.
function writtenText({ record }) {
  const index = record?.what == "commit-advanced" && eventFields(record).to?.index;
  const write = index && story.live && actions.find(({ result }) => result?.ok && result.revision == index);
  return write ? `: ${write.result.value}` : "";
}

function eventNodes({ node, also }) {
  if (also.length > 2 && also.length + 1 == story.nodes.length) return "All nodes";
  return joinNames(story.nodes.filter(name => name == node || also.includes(name)));
}

// Shows the command that does the same in a terminal.
function drawCommand() {
  const [title, command] = commandToShow();
  if (!changed("command", command ?? "")) return;
  $("#foot").replaceChildren(...(command ? [html("b", {}, title), html("code", {}, command)] : []));
}

function commandToShow() {
  if (story.from == "logs") {
    const file = /^raftctl view (.*)/.exec(story.command)?.[1];
    if (file) return ["Why did the leader change?", `raftctl explain leader --in ${file}`];
  } else {
    const isRecent = event => event.command && now - event.position < COMMAND_STAYS_MS;
    const event = world.events.findLast(isRecent);
    if (event) return ["Do it yourself", event.command];
  }
  return ["This story", story.command];
}
