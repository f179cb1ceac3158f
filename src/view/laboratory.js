// The laboratory: this page in one file. A WebAssembly module has simulated nodes with the real code of raftctl, and
// answers the requests that otherwise go to a server. Its time goes on only while the page shows the present.

const CLUSTER = "cluster"; // id of the story of the simulated nodes
const STEP_MS = 40;
const CITIES = ["Oslo", "Lima", "Rome", "Cairo", "Tokyo", "Paris"];

const waitingOrders = new Map(); // what receives the outcome of an order, by the order's number
const openedTexts = {}; // stories and scripts that the user has opened, by id
let writeCount = 0;
let clusterStream; // the open stream of the simulated nodes

let moduleLoaded = laboratory && loadModule();

async function loadModule() {
  const packed = Uint8Array.from(atob(laboratory.module), letter => letter.charCodeAt(0));
  const unpacked = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
  const { instance } = await WebAssembly.instantiate(await new Response(unpacked).arrayBuffer());
  return instance.exports;
}

const NODES = 3;

// Starts nodes that behave in another way each time.
const randomSeed = () => Math.floor(Math.random() * 2 ** 32);
const beginCluster = (nodes, options = {}) =>
  askModule({ ask: "begin", cluster: { seed: randomSeed(), nodes, options } });
const clusterBegun = laboratory && beginCluster(+(addressPart("nodes", count => /^[1-9]$/.test(count)) ?? NODES));

// Asks the module, and returns its answer as text.
async function askModule(question) {
  const { memory, room, answer, address } = await moduleLoaded;
  const bytes = new TextEncoder().encode(JSON.stringify(question));
  const place = room(bytes.length); // this may replace the buffer of the memory
  new Uint8Array(memory.buffer, place, bytes.length).set(bytes);
  const length = callModule(answer);
  const text = new TextDecoder().decode(new Uint8Array(memory.buffer, address(), Math.abs(length)));
  if (length < 0) throw new Error(text);
  return text;
}

// If the nodes contradict themselves, the module ends, and another one takes its place.
function callModule(answer) {
  try {
    return answer();
  } catch (error) {
    moduleLoaded = loadModule();
    beginAgain(beginCluster(NODES));
    throw new Error("These nodes have contradicted themselves and ended. New ones have started.", { cause: error });
  }
}

// Answers like the server: each function gets the query of the address, and the body.
const ANSWERS = {
  stories: () => JSON.stringify(laboratory.setup),
  entry: ({ node, index }) => askModule({ ask: "entry", node, index: +index }),
  status: () => askModule({ ask: "status" }),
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
    await clusterBegun;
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
  const number = await askModule({ ask: "order", order });
  const outcome = await new Promise(resolve => waitingOrders.set(+number, resolve));
  return JSON.stringify({ command, ...outcome });
}

// Takes a file that the user has dropped on the page.
async function openText({ name }, body) {
  const text = typeof body == "string" ? body : await body.text();
  const script = text.startsWith("{") ? null : text;
  const story = await askModule(script ? { ask: "play", script, without: "" } : { ask: "read", story: text });
  const { title } = JSON.parse(story.slice(0, story.indexOf("\n")));
  const id = `file-${Object.keys(openedTexts).length}`;
  openedTexts[id] = { script, story };
  laboratory.setup.stories.push({ id, title: title ?? name, group: "opened", simulated: !!script });
  return JSON.stringify({ story: id });
}

async function storyText(id, without) {
  if (id == CLUSTER) return askModule({ ask: "story" });
  const script = laboratory.scripts[id] ?? openedTexts[id]?.script;
  return script ? askModule({ ask: "play", script, without }) : openedTexts[id].story;
}

// A stream of server-sent events, as `EventSource` has it.
class LaboratoryStream extends EventTarget {
  CLOSED = 2;
  readyState = 1;

  constructor(address) {
    super();
    const { story: id, without, next } = Object.fromEntries(new URLSearchParams(address.split("?")[1]));
    const begin = id == CLUSTER ? this.follow(without, +next) : this.play(id, without);
    begin.catch(error => this.send("failed", error.message));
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
    clusterStream = this;
    this.next = next;
    if (!next) {
      const answer = await askModule({ ask: "follow", without });
      const end = answer.indexOf("\n");
      this.next = +answer.slice(0, end);
      this.send("message", answer.slice(end + 1), String(this.next));
    }
    await this.advance(0);
  }

  // Lets the time of the nodes go on, and sends what has happened.
  async advance(ms) {
    const answer = await askModule({ ask: "advance", us: Math.round(ms * 1000), next: this.next });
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
  if (goesOn) await clusterStream.advance(elapsed * $(".speed").value).catch(error => notify(error.message));
  setTimeout(letTimeGoOn, STEP_MS);
}

// Lets time go on up to the next event, while the film is stopped at its end.
async function stepToNextEvent() {
  stopPlaying();
  const count = story.steps.length;
  for (let i = 0; i < 200 && story.steps.length == count && !story.latest.broken; i++) await clusterStream.advance(20);
  seek(story.steps[count] ?? story.length);
}

// Begins again at the moment that the page shows, and forgets everything that was done after it.
async function tryAgainFromHere() {
  await askModule({ ask: "again", us: Math.round(story.timeAt(now)) });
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
  openStory(CLUSTER);
}

// Lets simulated nodes go on from the moment of a saved story that the page shows.
async function continueFromHere() {
  const text = await storyText(story.id, story.without.join());
  const us = Math.round(story.timeAt(now));
  try {
    await beginAgain(askModule({ ask: "continue", story: text, us, seed: randomSeed() }));
  } catch (error) {
    notify(error.message);
  }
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
  const withoutRule = rules.map(({ id, says }) => button("broken", id, `${id}: ${says}`));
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
    nodes: ({ nodes }) => beginAgain(beginCluster(+nodes)),
    broken: ({ broken: rule }) => {
      endCourse();
      $("#stories").close();
      openStory(CLUSTER, rule);
    },
    lesson: ({ lesson: number }) => takeLesson(+number),
    riddle: ({ riddle: number }) => takeRiddle(+number),
  });
  $("#all").textContent = $("#stories h2").textContent = "Lessons and stories";
  $("#stories .hint").textContent = "A .story or a .script can be opened, too, or dropped on this page.";
  $(".brand").replaceChildren("Raft ", html("span", {}, "laboratory"));
  $("#again").onclick = () => (story.live ? tryAgainFromHere() : continueFromHere());
  $("#save").onclick = event => {
    event.preventDefault();
    saveText(event);
  };
  letTimeGoOn();
}
