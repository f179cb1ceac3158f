// Opens stories, and shows one of them.

// What the server sends at the start: the stories, the rules of Raft, and which buttons there are.
let setup = { stories: [], rules: {} };
let tabs = []; // the stories in tabs
let story; // the story that is shown
let world; // its nodes at the position `now`
let now = 0; // a position in the film, in milliseconds
let playing = false;
let atPresent = false; // whether the film follows a running cluster
let source; // the stream of the story that was opened last

// What replaces the list of events: a question, whose `state` is the chosen answer or "open", or the parts of a card.
let openQuestion = null;
let openCard = null;
let isHeldByCard = false; // whether a card has stopped the film at the present, so that it goes on afterwards

const TABS_MAX = 4;
const SILENCE_MAX_MS = 12000; // the server sends an event every five seconds at least
const LOADING = "Loading…";
const NO_SERVER = "raftctl view does not answer. If it has ended, start it again and open the address that it prints.";

const ignoredParts = []; // parts of the address that the page cannot use; it names them when it shows a story
const warnings = []; // other sentences for that moment

// The value of a part of the address, such as `#at=30`. Undefined if there is none, or if it is not valid.
function addressPart(name, isValid) {
  const value = new URLSearchParams(location.hash.slice(1)).get(name);
  if (value == null) return undefined;
  if (isValid(value)) return value;
  ignoredParts.push(`“${name}=${value.slice(0, 20)}”`);
}

// A shared page contains its story, and has no server.
const shared = $("#shared") && JSON.parse($("#shared").textContent);

function openShared(start, runs) {
  const [header, ...records] = shared.story
    .trimEnd()
    .split("\n")
    .map(line => JSON.parse(line));
  const opened = { key: "shared", id: "shared", ...header, records };
  prepare(opened);
  tabs = [opened];
  document.body.classList.add("shared");
  showStory(opened, start, runs);
}

// A notice replaces the headline until a story is shown, or until it was read while another story goes on.
let notice = "";
let noticeTimer;
function notify(text) {
  clearTimeout(noticeTimer);
  if (text != LOADING) noticeTimer = setTimeout(() => (notice = ""), OUTCOME_MS);
  notice = text;
  drawn.caption = text;
  drawn.facts = null;
  $("#caption").textContent = text;
}

const isSilent = ({ disconnected, silentMs }) => disconnected || silentMs > SILENCE_MAX_MS;

const storyQuery = (id, without) => `story=${encodeURIComponent(id)}&without=${encodeURIComponent(without)}`;

// Opens a story, without a rule if `without` is one. It begins at `start`: a position, "differs", or a time `{ t }`.
function openStory(id, without = "", start = 0, runs = !prefersStill) {
  source?.close();
  if (shared) return openShared(start, runs);
  const key = `${id} ${without}`;
  const openTab = tabs.find(tab => tab.key == key);
  if (openTab && !openTab.live) return showStory(openTab, start, runs);
  if (!openTab) notify(LOADING);
  const { simulated, live, entries } = setup.stories.find(listed => listed.id == id) ?? {};
  const opened = { key, id, simulated, live, entries, records: [], ledTerms: openTab?.ledTerms };
  const showWhenLoaded = () => {
    if (opened.isLoaded) return;
    opened.isLoaded = true;
    prepare(opened);
    const isOpen = tabs.some(tab => tab.key == key);
    tabs = (isOpen ? tabs.map(tab => (tab.key == key ? opened : tab)) : [...tabs, opened]).slice(-TABS_MAX);
    showStory(opened, start, runs);
  };
  opened.follow = () => followStory(opened, without, showWhenLoaded);
  opened.follow();
}

// Reads the records of a story from the server, from the first one that the page does not have.
function followStory(opened, without, showWhenLoaded) {
  const stream = openStream(`follow?${storyQuery(opened.id, without)}&next=${opened.next ?? 0}`);
  source = opened.source = stream;
  stream.onmessage = event => takeRecords(opened, event);
  stream.onopen = () => (opened.disconnected = false);
  stream.onerror = () => {
    opened.disconnected = true;
    if (opened.isLoaded) return;
    source.close();
    notify(NO_SERVER);
  };
  stream.addEventListener("end", () => {
    source.close();
    showWhenLoaded();
  });
  stream.addEventListener("live", () => {
    opened.silentMs = 0;
    showWhenLoaded();
    followIfShown();
  });
  stream.addEventListener("failed", event => {
    source.close();
    notify(event.data);
  });
}

function takeRecords(opened, event) {
  const lines = event.data.split("\n").map(line => JSON.parse(line));
  opened.silentMs = 0;
  opened.next = event.lastEventId;
  // The first line of a story is its header.
  if (!opened.nodes) Object.assign(opened, lines.shift());
  if (opened.isLoaded) receiveRecords(opened, lines);
  else for (const record of lines) opened.records.push(record);
}

// A browser opens only six connections to a server, and the buttons need one. So a hidden page closes its stream, and
// continues it when it is shown.
function followIfShown() {
  if (!story?.live || story.source != source) return;
  if (document.hidden) source.close();
  else if (source.readyState == source.CLOSED) story.follow();
}
document.addEventListener("visibilitychange", followIfShown);

function showStory(shown, start = 0, runs = !prefersStill) {
  // Otherwise the stream of a running cluster would bring it back at the next change.
  if (!shown.live) source?.close();
  // When a node joins, the page opens the cluster again, and the card stays.
  const isAgain = shown.live && shown.key == story?.key;
  if (!isAgain) closeCards();
  notice = "";
  drawn = openCard ? { card: drawn.card } : {};
  story = shown;
  world = firstWorld(story);
  atPresent = !!story.live && (start.t == null || !!start.atPresent);
  now = startPosition(start);
  markAnsweredQuestions();
  playing = runs || atPresent;
  if (setup.lesson) playScene(story);
  drawPlayButton();
  drawTabs();
  drawStoryFrame();
  layout();
  drawOverview();
  draw();
  if (start.t != null && !isAgain) checkMoment(start.t);
  if (ignoredParts.length) warnings.unshift(`The page cannot use ${joinNames(ignoredParts.splice(0))} in its address.`);
  if (warnings.length) notify(warnings.splice(0).join(" "));
}

// Warns if the story does not have the moment that the address names. A film may run a little beyond its last record.
function checkMoment(time) {
  if (story.clock != "us") return;
  const isEarly = story.records[0]?.is == "missed" && time < story.records[0].t;
  if (!isEarly && time <= story.records.at(-1)?.t + LAG_MS_MAX * 1000) return;
  warnings.push(`This story ${isEarly ? "begins after" : "ends before"} the moment in the address.`);
}

function startPosition(start) {
  if (start.t != null) {
    // A script begins at step 1, so a smaller time is the number of a step, as the clock shows it.
    const time = story.clock == "steps" && start.t < STEP_US ? start.t * STEP_US + 1 : start.t;
    return Math.max(story.start, Math.min(story.length, story.positionAt(time)));
  }
  if (story.live) return story.length;
  if (start == "differs") return Math.max(0, story.differs?.position - 900) || 0;
  return Math.max(story.start, start);
}

// Questions before the present position no longer stop the film.
function markAnsweredQuestions() {
  for (const question of story.questions) question.isAnswered = question.position < now;
}

function drawTabs() {
  const parts = Object.values(setup.rules).flatMap(rule => rule.parts);
  const title = tab => {
    const isOpenTwice = tabs.some(other => other.id == tab.id && other != tab);
    if (!tab.without.length || !isOpenTwice) return tab.title;
    return `If ${plainText(parts.find(({ id }) => id == tab.without[0])?.says ?? "a rule is broken").split(":")[0]}`;
  };
  const buttons = tabs.map((tab, i) => {
    const isSelected = String(tab == story);
    const attributes = { role: "tab", class: tab.live ? "on-air" : "", "data-tab": i, "aria-selected": isSelected };
    return html("button", attributes, title(tab));
  });
  $(".tabs").replaceChildren(...buttons);
}

// Draws what stays the same while the story is shown.
function drawStoryFrame() {
  $("#nodes").replaceChildren(...story.nodes.map(nodeElement));
  $(".tabs [aria-selected=true]").scrollIntoView({ block: "nearest", inline: "nearest" });
  document.title = `${story.title} · ${laboratory ? "Raft laboratory" : "raftctl view"}`;
  document.body.classList.toggle("live", !!story.live);
  // The laboratory can go on from such a story.
  document.body.classList.toggle("kept", !story.live && story.clock == "us");
  document.body.classList.toggle("dated", !!story.began);
  $("#foot").className = story.live ? "foot break" : "foot";
  $("#save").href = `save?${storyQuery(story.id, story.without)}`;
}
