// The laboratory: this page with simulated nodes, which run the real code of raftctl. This file answers the requests
// that otherwise go to a server. The time of the nodes goes on only while the page shows the present.

const CLUSTER = "cluster"; // id of the story of the simulated nodes
const STEP_MS = 40;
const RETRY_MS = 2000; // pause after a step that the simulator has not answered
const CITIES = ["Oslo", "Lima", "Rome", "Cairo", "Tokyo", "Paris"];

const waitingOrders = new Map(); // what receives the outcome of an order, by the order's number
const openedTexts = {}; // stories and scripts that the user has opened, by id
let writeCount = 0;
let clusterStream; // the open stream of the simulated nodes

const showError = error => notify(error.message);

const NODES = 3;

// Starts nodes that behave in another way each time.
const randomSeed = () => Math.floor(Math.random() * 2 ** 32);
const beginCluster = (nodes, options = {}) =>
  replaceCluster({ ask: "begin", cluster: { seed: randomSeed(), nodes, options } });
const clusterBegun = beginAsAddressed();

// The address may have a run: the beginning of a cluster and all orders, with which it goes the same way again.
async function beginAsAddressed() {
  const nodes = +(addressPart("nodes", count => /^[1-9]$/.test(count)) ?? NODES);
  const text = addressPart("run", () => true);
  try {
    if (text) return await replay(JSON.parse(atob(text)));
  } catch (error) {
    const why = /too long/.test(error.message) ? "is too long to be replayed" : "is incomplete or damaged";
    warnings.push(`The run in the address ${why}, so these are new nodes.`);
  }
  await beginCluster(nodes);
}

async function replay(run) {
  const isSame = JSON.parse(await askSimulator({ ask: "replay", run }));
  // The list of events names the values that were written. Orders are numbered from 1.
  run.orders.forEach(([, order], i) => {
    if (order.do != "write") return;
    writeCount++;
    waitingOrders.set(i + 1, result => actions.push({ order, result, position: 0, endedAt: -Infinity }));
  });
  if (!isSame) warnings.push("The address comes from another version, in which these nodes behaved differently.");
}

// The parts of the address that only the laboratory has. What no address can open is named as a story that is not here.
async function laboratoryAddress() {
  if (course) return { story: null, without: null, at: null, ...course.address };
  if (story.id != CLUSTER) return {};
  const run = await askSimulator({ ask: "run" }).catch(showError);
  if (!run || run == "null") return { story: "not-in-this-address" };
  return { run: btoa(run).replace(/=+$/, "") };
}

// Sends a request after which other nodes run. Their records and outcomes must not be taken for those of the old ones.
async function replaceCluster(question) {
  clusterStream?.close();
  await askSimulator(question);
  for (const receive of waitingOrders.values()) receive({ ok: false, says: "these nodes were replaced" });
  waitingOrders.clear();
}

// Shows the simulated nodes, and waits until the page has their records.
async function openCluster() {
  openStory(CLUSTER);
  await clusterStream.loaded;
}

// Answers like the server: each function gets the query of the address, and the body.
const ANSWERS = {
  stories: () => JSON.stringify(laboratory.setup),
  entry: ({ node, index, term, us }) => askSimulator({ ask: "entry", node, index: +index, term: +term, us: us && +us }),
  status: () => askSimulator({ ask: "status" }),
  do: (_, body) => giveOrder(JSON.parse(body)),
  open: openText,
  answer: (_, body) => {
    takeReply(JSON.parse(body).says);
    return "";
  },
};

async function answerRequest(address, { body } = {}) {
  const [resource, query] = address.split("?");
  try {
    return new Response(await ANSWERS[resource](Object.fromEntries(new URLSearchParams(query)), body));
  } catch (error) {
    return new Response(error.message, { status: 422 });
  }
}

async function giveOrder(wanted) {
  const isWrite = wanted.do == "write";
  const order = { ...wanted };
  if (isWrite || wanted.do == "read") order.key = WRITTEN_KEY;
  if (isWrite) order.value = CITIES[writeCount++ % CITIES.length];
  const command = commandOf(wanted).replace("…", order.value ?? "…");
  const number = await askSimulator({ ask: "order", order });
  const outcome = await new Promise(resolve => waitingOrders.set(+number, resolve));
  return JSON.stringify({ command, ...outcome });
}

// Takes a file that the user has dropped on the page.
async function openText({ name }, body) {
  const text = typeof body == "string" ? body : await body.text();
  const script = text.startsWith("{") ? null : text;
  const story = await askSimulator(script ? { ask: "play", script, without: "" } : { ask: "read", story: text });
  const { title } = JSON.parse(story.slice(0, story.indexOf("\n")));
  const id = `file-${Object.keys(openedTexts).length}`;
  openedTexts[id] = { script, story };
  laboratory.setup.stories.push({ id, title: title ?? name, group: "opened", simulated: !!script });
  return JSON.stringify({ story: id });
}

async function storyText(id, without) {
  if (id == CLUSTER) return askSimulator({ ask: "story" });
  const script = laboratory.scripts[id] ?? openedTexts[id]?.script;
  return script ? askSimulator({ ask: "play", script, without }) : openedTexts[id].story;
}

// A stream of server-sent events, as `EventSource` has it.
class LaboratoryStream extends EventTarget {
  CLOSED = 2;
  readyState = 1;
  inTurn = newTurns(); // each request needs `next` from the answer before it

  constructor(address) {
    super();
    const { story: id, without, next } = Object.fromEntries(new URLSearchParams(address.split("?")[1]));
    if (id == CLUSTER) clusterStream = this;
    this.loaded = id == CLUSTER ? this.inTurn(() => this.follow(without, +next)) : this.play(id, without);
    this.loaded.catch(error => this.send("failed", error.message));
  }

  close() {
    this.readyState = this.CLOSED;
  }

  get isOpen() {
    return this.readyState != this.CLOSED;
  }

  send(name, data = "", lastEventId = "") {
    if (!this.isOpen) return;
    const event = new MessageEvent(name, { data, lastEventId });
    if (name == "message") this.onmessage?.(event);
    else this.dispatchEvent(event);
  }

  async play(id, without) {
    this.send("message", (await storyText(id, without)).trimEnd());
    this.send("end");
  }

  async follow(without, next) {
    await clusterBegun;
    this.next = next;
    if (!next) {
      const answer = await askSimulator({ ask: "follow", without });
      const end = answer.indexOf("\n");
      this.next = +answer.slice(0, end);
      this.send("message", answer.slice(end + 1), String(this.next));
    }
    await this.step(0);
  }

  // Lets the time of the nodes go on, and sends what has happened.
  advance(ms) {
    return this.inTurn(() => this.isOpen && this.step(ms));
  }

  async step(ms) {
    const answer = await askSimulator({ ask: "advance", us: Math.round(ms * 1000), next: this.next });
    const end = answer.indexOf("\n");
    const news = JSON.parse(end < 0 ? answer : answer.slice(0, end));
    this.next = news.next;
    if (end > 0) this.send("message", answer.slice(end + 1), String(news.next));
    takeOutcomes(news);
    this.send("live");
  }
}

function takeOutcomes({ outcomes }) {
  for (const [number, outcome] of outcomes) {
    waitingOrders.get(number)?.(outcome);
    waitingOrders.delete(number);
  }
}

// While the user looks at the past, or has stopped the film, nothing happens to the nodes.
let steppedAt = 0;
async function letTimeGoOn() {
  const time = performance.now();
  const elapsed = Math.min(FRAME_MS_MAX, time - steppedAt);
  steppedAt = time;
  const isShown = story?.live && story.source == clusterStream && clusterStream.isOpen;
  const goesOn = isShown && atPresent && playing && !world.broken;
  // A simulator that is not asked does not count as silent.
  if (isShown && !goesOn) story.silentMs = 0;
  const hasFailed = goesOn && !(await advanceShown(elapsed * $(".speed").value));
  setTimeout(letTimeGoOn, hasFailed ? RETRY_MS : STEP_MS);
}

// Lets time go on for the cluster that is shown. Returns whether the simulator has answered.
async function advanceShown(ms) {
  const shown = story;
  try {
    await clusterStream.advance(ms);
    shown.disconnected = false;
    return true;
  } catch (error) {
    shown.disconnected = error.message == NO_SERVER;
    showError(error);
    return false;
  }
}

// Lets time go on up to the next event, while the film is stopped at its end.
let isStepping = false; // a key that is held down must not pile up requests
async function stepToNextEvent() {
  if (isStepping) return;
  isStepping = true;
  stopPlaying();
  const count = story.steps.length;
  let hasAnswered = true;
  for (let i = 0; i < 200 && hasAnswered && story.steps.length == count && !story.latest.broken; i++) {
    hasAnswered = await advanceShown(20);
  }
  isStepping = false;
  if (hasAnswered) seek(story.steps[count] ?? story.length);
}

// Begins again at the moment that the page shows, and forgets everything that was done after it.
async function tryAgainFromHere() {
  await replaceCluster({ ask: "again", us: Math.round(story.timeAt(now)) });
  actions = actions.filter(({ position }) => position <= now);
  entryValues.clear();
  openStory(CLUSTER, story.without.join());
}

// Begins a new cluster in place of the present one.
async function beginAgain(begin) {
  endCourse();
  $("#stories").close();
  await begin;
  actions = [];
  entryValues.clear();
  await openCluster();
}

// Lets simulated nodes go on from the moment of a saved story that the page shows.
async function continueFromHere() {
  const text = await storyText(story.id, story.without.join());
  const us = Math.round(story.timeAt(now));
  await beginAgain(replaceCluster({ ask: "continue", story: text, us, seed: randomSeed() }));
}

async function saveText({ target }) {
  const text = await storyText(story.id, story.without.join());
  const link = html("a", { download: target.download, href: URL.createObjectURL(new Blob([text])) });
  link.click();
  URL.revokeObjectURL(link.href);
}

const NODE_COUNTS = [3, 5, 7, 9];

// What the list of stories begins with: new clusters, lessons and riddles.
function laboratorySections() {
  const button = (name, value, text) => html("button", { [`data-${name}`]: value }, text);
  const clusters = NODE_COUNTS.map(count => button("nodes", count, `${capitalized(numberWord(count))} new nodes`));
  const lessons = laboratory.lessons.map((title, i) => button("lesson", i + 1, `${i + 1}. ${title}`));
  const riddles = laboratory.riddles.map((title, i) => button("riddle", i + 1, title));
  const section = (name, buttons) => html("section", {}, html("h3", {}, name), buttons);
  const rules = Object.values(setup.rules).flatMap(({ parts }) => parts);
  const withoutRule = rules.map(({ id, says }) => button("broken", id, capitalized(plainText(says))));
  return [
    section("break a cluster", clusters),
    section("lessons", lessons),
    section("riddles: which rule was not kept?", riddles),
    section("the same again, with a rule switched off", withoutRule),
  ];
}

if (laboratory) {
  document.body.classList.add("laboratory");
  Object.assign(CLICK_ACTIONS, {
    nodes: ({ nodes }) => beginAgain(beginCluster(+nodes)).catch(showError),
    broken: ({ broken: rule }) => {
      endCourse();
      $("#stories").close();
      openStory(CLUSTER, rule);
    },
    lesson: ({ lesson: number }) => takeLesson(+number).catch(showError),
    riddle: ({ riddle: number }) => takeRiddle(+number).catch(showError),
  });
  $("#all").textContent = $("#stories h2").textContent = "Lessons and stories";
  $("#stories .hint").textContent = "A .story or a .script can be opened, too, or dropped on this page.";
  $(".brand").replaceChildren("Raft ", html("span", {}, "laboratory"));
  $("#again").onclick = () => (story.live ? tryAgainFromHere() : continueFromHere()).catch(showError);
  $("#save").onclick = event => {
    event.preventDefault();
    saveText(event).catch(showError);
  };
  letTimeGoOn();
}
