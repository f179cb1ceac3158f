// Draws the page: only what has changed since the last time.

let drawn = {}; // what was drawn last
const HEADLINE_STAYS_MS = 1600;
const HEADLINE_SHORT_LENGTH_MAX = 90;

// Notes what is drawn, and returns whether it is new.
function changed(key, value) {
  if (drawn[key] == value) return false;
  drawn[key] = value;
  return true;
}

// While the pointer presses an element, lists stay as they are, so that the element does not move away.
let isPressed = false;
for (const [name, presses] of Object.entries({ pointerdown: true, pointerup: false, pointercancel: false })) {
  document.addEventListener(name, () => (isPressed = presses), true);
}

// Replaces the children of `parent`. Each item of `list` has a look and a function that builds the element. Elements
// with the same look stay, because building is slow. The focus stays in `parent`.
function fillChildren(parent, list) {
  const hasFocus = () => parent.contains(document.activeElement);
  const hadFocus = hasFocus();
  let old = parent.firstChild;
  const removeOld = () => {
    const next = old.nextSibling;
    old.remove();
    old = next;
  };
  list.forEach(([look, build], place) => {
    const isNeededLater = () => list.some(([later], i) => i > place && later == old.look);
    while (old && old.look != look && !isNeededLater()) removeOld();
    if (old?.look == look) old = old.nextSibling;
    else parent.insertBefore(Object.assign(build(), { look }), old);
  });
  while (old) removeOld();
  if (hadFocus && !hasFocus()) $("button, [tabindex]", parent)?.focus({ preventScroll: true });
}

const REPLAY_RECORDS_MAX = 4000;

// Moves the world to the position `now`: from its present state, or from the last checkpoint if that is nearer.
function moveWorld() {
  const { records, checkpoints } = story;
  const isAhead = world.next && records[world.next - 1].position > now;
  if (isAhead || records[world.next + REPLAY_RECORDS_MAX]?.position < now) {
    const [next, state] = checkpoints.findLast(([number]) => !number || records[number - 1].position <= now);
    world = structuredClone(state);
    world.next = next;
  }
  while (world.next < records.length && records[world.next].position <= now) {
    applyRecord(story, world, records[world.next++]);
  }
}

function draw() {
  if (!story) return;
  moveWorld();
  updateLayout();
  const time = story.timeAt(now);
  const timeText = presentTimeText(time);
  drawTape(timeText); // first, because to write on it takes long after the page has changed
  const isLost = !!story.live && atPresent && isSilent(story);
  const challenge = isLost ? null : nextChallenge();
  drawHeadline(isLost, challenge);
  drawChallenge(challenge);
  drawEyebrow(isLost);
  document.body.classList.toggle("alarm", !!world.broken);
  document.body.classList.toggle("lost", isLost);
  document.body.classList.toggle("asking", !!(openQuestion || openCard || lesson));
  drawTime(timeText);
  drawNodes(time);
  drawLinks();
  drawWitness();
  drawMessages();
  drawNote();
  drawClient();
  drawLogs();
  drawEvents();
  if (story.live) drawNodeButtons();
  else drawCommand();
}

function presentTimeText(time) {
  const text = clockText(story, time);
  if (story.began) return text;
  return story.clock == "us" ? `${text} s` : `step ${text}`;
}

function drawTime(timeText) {
  if (changed("clock", timeText)) $("#clock").textContent = timeText;
  const range = $(".scrub input");
  range.value = (1000 * (now - story.start)) / (story.length - story.start);
  range.setAttribute("aria-valuetext", timeText);
}

function drawHeadline(isLost, challenge) {
  // While an action is under way, the sentence that asked for it stays.
  const isActing = !challenge && drawn.hasChallenge && story.nodes.some(pendingText);
  if (notice || (isActing && !isLost)) return;
  drawn.hasChallenge = !!challenge?.text;
  if (isLost) showHeadline({ text: lostText(), facts: "lost" });
  else showHeadline(clientHeadline() ?? challengeHeadline(challenge) ?? headline(story, world, now));
}

function lostText() {
  const isLesson = story.title == "A lesson";
  return isLesson ? "The lesson is over. For the next one, type: raftctl learn --view" : NO_SERVER;
}

const challengeHeadline = challenge => (challenge?.text ? { text: challenge.text, facts: challenge.text } : null);

// Shows a headline. The last one stays until the user could read it, unless it is no longer true.
function showHeadline({ text, facts }) {
  const since = performance.now();
  const mustStay = facts == drawn.facts && playing && since - drawn.since < HEADLINE_STAYS_MS;
  if (text == drawn.caption || mustStay) return;
  Object.assign(drawn, { caption: text, facts, since });
  $("#caption").textContent = text;
  $("#caption").classList.toggle("long", text.length > HEADLINE_SHORT_LENGTH_MAX);
}

let hadFocus = false; // whether the button had the focus when it vanished
function drawChallenge(challenge) {
  if (!changed("challenge", challenge?.label ?? "")) return;
  const button = $("#challenge");
  // The next proposal gets the focus back, so that Enter leads through all of them.
  hadFocus ||= document.activeElement == button;
  button.hidden = !challenge;
  if (!challenge) return;
  button.textContent = challenge.label;
  button.dataset.do = JSON.stringify(challenge.order);
  if (hadFocus && document.activeElement == document.body) button.focus();
  hadFocus = false;
}

// The small line above the headline.
function drawEyebrow(isLost) {
  const { live, title, without } = story;
  const parts = [
    isLost ? "Not connected" : live ? (atPresent ? "Live" : "In the past") : "",
    drawn.caption?.startsWith(title) ? "Story" : title,
    without.length ? "without a rule" : "",
    chapterText(),
    live && atPresent ? writesText(story) : "",
    dateText(),
    story.from == "cluster" && story.timeAt(now) < story.messages[0]?.sentAt - 1e6 ? "without messages" : "",
    !live && isFast(story, now) ? "nothing new happens, so time runs faster" : "",
  ];
  if (changed("eyebrow", parts.filter(Boolean).join(" · "))) $("#eyebrow").textContent = drawn.eyebrow;
}

function chapterText() {
  const { hasChapters, chapters } = story;
  if (!hasChapters || chapters.length < 2) return "";
  const chapter = chapters.findLastIndex(position => position <= now) + 1;
  return `${chapter || 1} of ${chapters.length}`;
}

function dateText() {
  const { live, began, from, leftOutBySecond } = story;
  if (live && leftOutBySecond[Math.floor(now / 1000)] > 4) return "some messages are left out";
  if (!began) return "";
  if (live && atPresent) return "times are UTC";
  const date = new Date(story.beganMs + story.timeAt(now) / 1000).toISOString().slice(0, 10);
  return `${from == "logs" ? "from logs of " : ""}${date}, times are UTC`;
}
