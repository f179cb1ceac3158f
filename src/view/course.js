// Lessons and riddles in the laboratory, with the cards of `lesson.js`. `raftctl learn` does the same with real nodes.

const FULL_CARD_LENGTH = 400; // after a longer one, a question or a scene begins a new card
const EFFECT_MS_MAX = 20000; // longest time, by the clock of the nodes, until an effect is seen

let course = null; // what the reader takes now; replaced when they begin something else
let takeReply = null; // receives the next click of the reader

const ruleNumber = id => id.split("-")[0];
const ruleText = id => plainText(setup.rules[ruleNumber(id)].meaning);
const asList = value => (value == null ? [] : Array.isArray(value) ? value : [value]);

// Thrown when the reader has begun another lesson, so that this one ends.
class Left extends Error {}

function beginCourse(title, address, take) {
  const begun = { title, address, parts: [], isShown: false, number: 0, background: [] };
  course = begun;
  setup.lesson = true;
  noteAddress();
  document.body.classList.add("taught");
  take(begun).catch(error => {
    if (course != begun) return;
    addPart(begun, { text: error.message });
    showPart(begun, { over: {} });
  });
}

function endCourse() {
  course = null;
  lesson = null;
  setup.lesson = false;
  document.body.classList.remove("taught");
}

function addPart(taken, part) {
  if (taken.isShown) taken.parts = [];
  taken.isShown = false;
  taken.parts.push(part);
}

// Shows the card. What the reader can do next decides which buttons it has.
function showPart(taken, wants) {
  if (course != taken) throw new Left();
  taken.isShown = true;
  taken.number++;
  const { title, parts, number } = taken;
  takeCard({ data: JSON.stringify({ title, parts, wants }), lastEventId: number });
}

// Waits for the reader. In the meantime, words that they click are explained.
async function readerReply(taken, wants) {
  for (;;) {
    showPart(taken, wants);
    const reply = await new Promise(resolve => (takeReply = resolve));
    if (course != taken) throw new Left();
    if (reply == "" || reply == "next" || wants == "answer" && /^\d+$/.test(reply)) return reply;
    const meaning = taken.words?.[reply] ?? laboratory.words[reply.toLowerCase()] ?? `${reply} is not explained here.`;
    taken.isShown = false;
    taken.parts.push({ meaning });
  }
}

const isFull = ({ isShown, parts }) => !isShown && JSON.stringify(parts).length > FULL_CARD_LENGTH;
const startFresh = async taken => isFull(taken) && readerReply(taken, "go");

async function takeLesson(number) {
  $("#stories").close();
  const all = JSON.parse(await askSimulator({ ask: "lessons" }));
  const { lesson: title, ...content } = all[number - 1];
  beginCourse(`${number}. ${title}`, { lesson: number }, async taken => {
    if (content.cluster?.program) {
      const text = "The nodes of this lesson run a program of their own, so it begins in a terminal:";
      addPart(taken, { text });
      addPart(taken, { text: `\`raftctl learn ${number} --view\`` });
    } else {
      await followSteps(taken, content);
    }
    const next = all[number] && { title: all[number].lesson, minutes: all[number].minutes };
    const { paper, source } = content;
    if ((await readerReply(taken, { over: { next, paper, source } })) == "next") await takeLesson(number + 1);
  });
}

async function followSteps(taken, { idea, cluster, story: name, steps, break: broken, remember }) {
  if (idea) addPart(taken, { text: idea });
  if (cluster) await prepareNodes(cluster);
  const script = laboratory.scripts[name];
  const scenes = script ? await scenesOf(script, "") : [];
  let shown = 0;
  for (const step of steps) {
    if (step.say) addPart(taken, { text: step.say });
    if (step.ask) await askReader(taken, step);
    if (step.do || step.expect) await runCommands(taken, step);
    if (!step.watch) continue;
    await startFresh(taken);
    const end = step.watch == "rest" ? scenes.length : shown + step.watch;
    for (; shown < end; shown++) await showScene(taken, scenes[shown], script, "");
  }
  if (broken) await breakRule(taken, broken, laboratory.scripts[broken.story ?? name], shown > 0 && !broken.story);
  if (!remember) return;
  addPart(taken, { heading: "Remember" });
  addPart(taken, { text: remember });
}

async function prepareNodes({ nodes, leader, set = {} }) {
  const options = {
    ...("raft.pre_vote" in set && { pre_vote: set["raft.pre_vote"] }),
    ...("raft.check_quorum" in set && { check_quorum: set["raft.check_quorum"] }),
    ...("storage.snapshot_every" in set && { snapshot_every: set["storage.snapshot_every"] }),
    ...("storage.retain_entries" in set && { retain_entries: set["storage.retain_entries"] }),
  };
  await beginCluster(nodes, options);
  if (leader) await askSimulator({ ask: "order", order: { do: "transfer", node: leader } });
  await passTime(1000);
  await openCluster();
}

const scenesOf = async (script, without) => JSON.parse(await askSimulator({ ask: "scenes", script, without }));

async function showScene(taken, { says }, script, without) {
  addPart(taken, { text: says, scene: { script, without } });
  await readerReply(taken, "go");
}

// An answer is a text, or an object with the text and the reply to it.
async function askReader(taken, { ask, answers, right, no }) {
  await startFresh(taken);
  const choices = answers.map(answer => (typeof answer == "object" ? Object.entries(answer)[0] : [String(answer)]));
  addPart(taken, { heading: ask, answers: choices.map(([says]) => says) });
  const number = +(await readerReply(taken, "answer"));
  const [guess, reply] = choices[number - 1];
  if (number == right) return addPart(taken, { verdict: "Right", answer: guess, right: true, why: reply });
  addPart(taken, { verdict: "Wrong", answer: guess, right: false, why: reply ?? no });
  const [answer, why] = choices[right - 1];
  addPart(taken, { verdict: "The right answer", answer, right: true, why });
}

async function breakRule(taken, { rule, falls, say, then }, script, isKnown) {
  await startFresh(taken);
  addPart(taken, { heading: "Without the rule" });
  if (say) addPart(taken, { text: say });
  addPart(taken, { text: `The rule: ${ruleText(rule)}` });
  await readerReply(taken, "go");
  const scenes = await scenesOf(script, rule);
  const first = isKnown ? Math.max(0, scenes.findIndex(({ differs }) => differs)) : 0;
  for (const scene of scenes.slice(first)) await showScene(taken, scene, script, rule);
  addPart(taken, { falls: scenes.at(-1).broken ?? falls });
  if (then) addPart(taken, { text: then });
}

async function runCommands(taken, step) {
  const from = clusterStream?.next ?? 0;
  let last = { exit: 0, prints: "" };
  const lines = asList(step.do).map(String);
  for (const line of lines) {
    const typed = line.replace(/ &$/, "");
    const times = step.times > 1 ? `   ${step.times} times` : "";
    addPart(taken, { command: `raftctl ${line}${times}` });
    await readerReply(taken, "run");
    for (let i = 0; i < (step.times ?? 1); i++) {
      if (course != taken) throw new Left();
      const running = runCommand(typed);
      if (typed == line) last = await running;
      else taken.background.push(running);
    }
    addPart(taken, { command: `raftctl ${line}${times}` });
    if (typed == line && last.prints) addPart(taken, { output: last.prints });
  }
  await passTime(300);
  const proofs = [];
  for (const expectation of asList(step.expect)) {
    const { isMet, command, prints } = await waitForEffect(expectation, last, from);
    if (!isMet) addPart(taken, { text: "This time it went differently than the lesson expects." });
    else if (command) proofs.push({ command, prints });
  }
  if (lines.every(line => !line.endsWith("&"))) {
    for (const running of taken.background.splice(0)) {
      const { prints } = await running;
      addPart(taken, { text: "The client that waited has its answer:" });
      addPart(taken, { output: prints });
    }
  }
  const happened = JSON.parse(await askSimulator({ ask: "happened", from }));
  if (happened.length) addPart(taken, { happened });
  for (const { command, prints } of proofs) {
    addPart(taken, { command: `raftctl ${command}` });
    addPart(taken, { output: prints });
  }
}

// Waits until the nodes show what the lesson expects. Returns also the command that shows it, if there is one.
async function waitForEffect({ get, is, run, prints, event, never, exit }, last, from) {
  const command = get == null ? run : `get ${get}`;
  const wanted = String(is ?? prints ?? "");
  if (never) return { isMet: !(await hasHappened(never, from)) };
  if (!command && !event) return { isMet: (exit ?? last.exit) == last.exit && last.prints.includes(wanted) };
  for (let waited = 0; waited < EFFECT_MS_MAX; waited += 100) {
    const found = command ? await runCommand(command) : null;
    const isMet = found ? found.prints.includes(wanted) : await hasHappened(event, from);
    if (isMet) return { isMet, command, prints: found?.prints };
    await passTime(100);
  }
  return { isMet: false };
}

// Whether the nodes report such an event: its name, and perhaps `node=n1`.
async function hasHappened(condition, from) {
  const [name, ...fields] = condition.split(" ");
  const node = fields.find(field => field.startsWith("node="))?.slice(5);
  const text = await askSimulator({ ask: "records", from });
  const records = text.split("\n").filter(Boolean).map(line => JSON.parse(line));
  return records.some(record => record.what == name && (!node || record.n == node));
}

async function takeRiddle(number) {
  $("#stories").close();
  const riddle = JSON.parse(await askSimulator({ ask: "riddles" }))[number - 1];
  const script = laboratory.scripts[riddle.script];
  const id = `riddle-${number}`;
  openedTexts[id] = { story: blindStory(await askSimulator({ ask: "play", script, without: riddle.rule }), riddle) };
  openedScripts[id] = id;
  beginCourse(`Riddle ${number}: ${riddle.title}`, { story: id }, async taken => {
    taken.words = { hint: riddle.hints.join(" ") };
    addPart(taken, { text: riddle.symptom, scene: { script: id, without: "" } });
    addPart(taken, { text: "One rule of Raft was not kept. Watch the nodes, go back and forth, and look for it." });
    const right = ruleNumber(riddle.rule);
    const ids = [...new Set([right, ...Object.keys(riddle.tempting), "R12", "R25", "R41"])].slice(0, 5).sort();
    for (let guess; guess != right; ) {
      addPart(taken, { text: "Do you need a *hint*?" });
      const answers = ids.map(ruleText);
      addPart(taken, { heading: "Which rule was it?", answers });
      guess = ids[(await readerReply(taken, "answer")) - 1];
      const why = guess == right ? riddle.solution : (riddle.tempting[guess] ?? "Try another one.");
      const verdict = guess == right ? "Right, they broke this rule" : "No, they kept this rule";
      addPart(taken, { verdict, answer: ruleText(guess), right: guess == right, why });
    }
    addPart(taken, { text: "Now watch it again, with the texts.", scene: { script, without: riddle.rule } });
    await readerReply(taken, { over: {} });
  });
}

// A story without the texts and marks that would give the answer away.
function blindStory(story, { title }) {
  const [header, ...records] = story.trimEnd().split("\n");
  const shown = records.filter(line => !/"is":"(say|ask|differs|broken)"/.test(line));
  // The page must know that a rule is broken, or its headlines would speak as if all were kept.
  const { nodes, clock, schema, from } = JSON.parse(header);
  return [JSON.stringify({ schema, title, from, clock, nodes, without: ["one rule"] }), ...shown].join("\n");
}
