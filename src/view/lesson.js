// Shows a lesson beside the picture: `raftctl learn` leads through it card by card.

let lesson = null; // the present card; `scene` is its part with a scene, and `until` the end of that in the film
const openedScripts = {}; // ids of the stories that cards have brought, by their scripts

function followLesson() {
  const cards = openStream("lesson");
  cards.onmessage = takeCard;
  cards.addEventListener("failed", event => {
    cards.close();
    notify(event.data);
  });
  cards.onerror = () => {
    if (!lesson || lesson.wants.move) return;
    lesson.ended = true;
    draw();
  };
}

async function takeCard(event) {
  const card = JSON.parse(event.data);
  lesson = { ...card, number: +event.lastEventId, scene: card.parts.findLast(part => part.scene) };
  // The next lesson has a page of its own.
  if (card.wants.move) {
    await sendReply("moved");
    return location.replace(card.wants.move);
  }
  closeCards();
  // If only a word was explained, the picture goes on.
  if (!lesson.parts.some(part => part.meaning)) await showPicture();
  draw();
  revealCard();
  const usesKeys = $(":focus-visible") || document.activeElement == document.body;
  if (usesKeys) $("#card .lead")?.focus({ preventScroll: true });
}

// Shows what the card is about: the nodes of the lesson, or a scene of its story.
async function showPicture() {
  const { scene } = lesson.scene ?? {};
  if (!scene) return showLessonNodes();
  const { script, without } = scene;
  if (!openedScripts[script]) {
    const answer = await sendFile("lesson.script", script);
    if (!answer?.ok) return notify((await answer?.text()) || NO_SERVER);
    openedScripts[script] = JSON.parse(await answer.text()).story;
  }
  openStory(openedScripts[script], without);
}

// After a scene the story stays, until something happens to the nodes.
function showLessonNodes() {
  const isAboutNodes = lesson.parts.some(part => part.command || part.happened);
  if (story && !story.live && setup.stories[0].live && isAboutNodes) openStory(setup.open);
}

const SCENE_INTRODUCTION_MS = 500;

// Plays the scene of the card: from shortly before the first record after its text, up to the next text.
function playScene(shown) {
  shown.hasLessonCard = true;
  for (const question of shown.questions) question.isAnswered = true;
  if (shown.live) return;
  playing = false;
  if (!lesson?.scene) return;
  const { records } = shown;
  const { text } = lesson.scene;
  const isText = record => record.is == "say";
  const textAt = records.findIndex(record => isText(record) && text.startsWith(record.says.replace(/ …$/, "")));
  const actionAt = records.findIndex((record, i) => i > textAt && !isText(record));
  const nextText = records.find((record, i) => i > actionAt && isText(record));
  lesson.until = nextText ? nextText.position - 1 : shown.length;
  const start = (records[actionAt]?.position ?? 0) - SCENE_INTRODUCTION_MS;
  now = prefersStill ? lesson.until : Math.max(shown.start, start);
  playing = !prefersStill;
}

async function sendReply(text) {
  if (!lesson || lesson.reply != null || lesson.ended) return;
  const card = lesson;
  card.reply = String(text);
  draw();
  const answer = await sendJson("answer", { card: card.number, says: card.reply });
  if (answer?.ok) return;
  card.reply = null;
  card.ended = !answer;
  draw();
}

// The text of a card: `*word*` becomes a button that explains the word, and code looks like code.
function markedText(text) {
  return text.split(/(\*[^*]+\*|`[^`]+`)/).map((part, i) => {
    if (i % 2 == 0) return part;
    const word = part.slice(1, -1);
    if (part[0] == "`") return html("code", {}, word);
    return html("button", { class: "term", "data-reply": word, title: "What is this?" }, word);
  });
}

// Elements for the parts of a card, by the field that a part has.
const PART_BUILDERS = {
  heading: heading => html("h2", {}, markedText(heading)),
  text: text => html("p", {}, markedText(text)),
  meaning: meaning => html("p", { class: "meaning" }, markedText(meaning)),
  command: command => html("p", {}, html("code", {}, command)),
  output: output => html("pre", {}, output),
  falls: violation => html("p", { class: "falls" }, `✕ ${capitalized(plainText(violation)).replace(/\.?$/, ".")}`),
  verdict: verdictElement,
  happened: events => html("ul", {}, events.map(lessonEvent)),
};

// A reply shares a box with the answer that it is about, so that it cannot be taken for that of another.
function verdictElement(verdict, { answer, right, why }) {
  const head = html("b", {}, `${right ? "✓" : "✕"} ${verdict}: ${answer}`);
  return html("p", { class: `verdict ${right ? "yes" : "no"}` }, head, markedText(why ?? ""));
}

function lessonEvent({ nodes, says, leads }) {
  return html("li", { class: leads ? "leads" : "" }, `${joinNames(nodes)} ${plainText(says)}`);
}

function partElement(part) {
  const name = Object.keys(PART_BUILDERS).find(field => part[field]);
  return name && PART_BUILDERS[name](part[name], part);
}

function lessonCard() {
  const { title, parts, ended } = lesson;
  const wants = ended ? "" : lesson.wants; // what the reader can do
  const commandToRun = wants == "run" && parts.findLast(part => part.command);
  return [
    cardTop(title, false),
    parts.filter(part => part != commandToRun).map(partElement),
    wants == "answer" ? answerButtons(parts.findLast(part => part.answers)?.answers ?? []) : "",
    ended
      ? html("p", {}, "The lesson has ended. For the next one, type: ", html("code", {}, "raftctl learn --view"))
      : "",
    wants == "go" ? goOnButtons() : "",
    commandToRun ? runButton(commandToRun.command) : "",
    wants == "wait" ? html("p", {}, "The nodes of the next lesson start. That takes some seconds.") : "",
    wants.over ? lessonEnd(wants.over) : "",
  ];
}

const hasReplied = () => lesson.reply != null;

function mainButton(text, reply) {
  return html("button", { class: "go lead", "data-reply": reply, disabled: hasReplied() }, text);
}

function answerButtons(answers) {
  return answers.map((text, i) => {
    const number = i + 1;
    const chosen = lesson.reply == number ? " chosen" : "";
    const attributes = { class: `a${chosen}`, "data-reply": number, disabled: hasReplied() };
    return html("button", attributes, html("kbd", {}, String(number)), html("span", {}, text));
  });
}

function goOnButtons() {
  const again = lesson.scene ? minorButton("Watch again", { "data-go": "again" }) : "";
  return html("p", { class: "steps" }, mainButton("Go on", ""), again);
}

function runButton(command) {
  return html("p", { class: "steps" }, mainButton(hasReplied() ? "Running…" : "Run", ""), html("code", {}, command));
}

function lessonEnd(over) {
  const { next, afterwards, paper, source } = over;
  const title = next ? `The lesson is over. Next: ${next.title}` : "The lesson is over. What next?";
  const ways = (afterwards ?? []).map(([command, purpose]) => [
    html("dt", {}, html("code", {}, command)),
    html("dd", {}, purpose),
  ]);
  const begin = next ? html("p", { class: "steps" }, mainButton(`Begin, ${next.minutes} minutes`, "next")) : "";
  const facts = html("dl", {}, factsList({ Paper: paper, Source: source }));
  return [html("h2", {}, title), ways.length ? html("dl", { class: "ways" }, ways) : "", facts, begin];
}
