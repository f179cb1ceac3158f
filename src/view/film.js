// Makes a film of a story: gives each record a position on an elastic clock. This file never accesses the page, so
// tests run it without a browser.
//
// A time `t` of a story is in microseconds, and a position in its film in milliseconds.

// Kinds of events for which the film stops.
const NOTABLE_EVENTS =
  /^(became|vote-refused|truncated|snapshot-installed|config-|removed|stopped|recovery|entries-lost|transfer-started)/;
const UNLISTED_EVENTS =
  /^(peer-(state|lost|connected)|leader-known|compacted|snapshot-(taken|offered)|message-dropped|goodbye)/;
const NOTABLE_RECORDS = /^(fault|say|ask|differs|broken)$/;
// Kinds of faults that break something. The others are repairs.
const BREAKING_FAULTS = /^(kill|power|pause|cut|isolate|disk|stop|clock|copy|late|loss|slow-disk)$/;

const EVENT_STOP_MS = 700;
const INTRODUCTION_MS = 7000;
const REPEATS_MS = 1800; // longest time for events that only repeat earlier ones
const END_MS = 900;
const BROKEN_END_MS = 3000;
const STEP_US = 10000; // a step of a clock that only gives an order

function clockText(story, time) {
  if (story.began) {
    story.beganMs ??= Date.parse(story.began);
    return new Date(story.beganMs + time / 1000).toISOString().slice(11, 21);
  }
  return story.clock == "us" ? (time / 1e6).toFixed(3) : String(Math.floor(time / STEP_US));
}

function prepare(story) {
  const { records } = story;
  Object.assign(story, {
    records: [],
    messages: [],
    messagesUnderWay: new Map(), // lists of messages that have not arrived, by their marks `m`
    times: [], // the scale of the story
    positions: [], // the scale of the film: each position belongs to the time at the same place
    fastParts: [], // begin and end of the parts of the film in which time runs faster
    messagesBySecond: [], // for each second of the film, the messages that are drawn in it
    leftOutBySecond: {}, // numbers of messages that are not drawn, because there are too many
    lastDrawn: {}, // for each link, the position of its last message
    smallMessageCount: 0,
    recentKinds: [], // kinds of the last notable records
    repeatCount: 0, // records since then that have only repeated them
    steps: [], // positions of all events, for the keys that go from one to the next
    faults: [],
    questions: [],
    chapters: [],
    hasChapters: hasChapters(records),
    roleSpans: {}, // for each node, from where on it has which role
    checkpoints: [], // worlds from which the film can start, each with the number of its next record
    start: 0,
    length: 0,
  });
  story.ledTerms ??= []; // terms from 2 on that had a leader, in ascending order
  addScales(story);
  if (story.without?.length) markIntactTexts(story, records);
  addRecords(story, records);
  if (!story.live) story.length = story.positions.at(-1) + (isBrokenAtEnd(story) ? BROKEN_END_MS : END_MS);
  if (story.from == "cluster") skipFirstReports(story);
}

const CHAPTER = /^\(\w\)/; // the beginning of a text such as "(a) n1 leads"

// In a film without a rule, the introduction may not be true, and neither may the texts from the first difference on:
// they are about nodes that keep every rule.
function markIntactTexts(story, records) {
  const isText = record => record.is == "say";
  story.differs = records.find(record => record.is == "differs");
  if (!story.differs) return;
  const firstAction = records.findIndex(record => !/^(say|ask)$/.test(record.is));
  let changedFrom = records.indexOf(story.differs);
  while (changedFrom > 0 && !isText(records[changedFrom])) changedFrom--;
  while (changedFrom > 0 && isText(records[changedFrom - 1])) changedFrom--;
  const isIntroduction = ({ says }, i) => i < firstAction && !CHAPTER.test(says);
  records.forEach((record, i) => {
    record.isIntact = isText(record) && (isIntroduction(record, i) || i >= changedFrom);
  });
}

const isBrokenAtEnd = story => story.records.at(-1)?.is == "broken";

// Text between commands begins a chapter. Text before the first command is only an introduction.
function hasChapters(records) {
  const firstAction = records.findIndex(record => !/^(say|ask)$/.test(record.is));
  return records.some((record, i) => i > firstAction && record.is == "say");
}

// The nodes of a real cluster report their states one after the other. The film begins at the last of these reports.
const FIRST_REPORTS_US = 2e6;
function skipFirstReports(story) {
  const reports = story.nodes.map(name => story.records.find(record => record.is == "state" && record.n == name));
  const known = reports.filter(Boolean);
  const began = Math.min(...known.map(report => report.t));
  const first = known.filter(report => report.t - began < FIRST_REPORTS_US);
  story.start = Math.min(story.length - 1, Math.max(0, ...first.map(report => report.position)));
}

// Adds the functions that convert a time to a position and back. If several positions belong to a time, `takesLast`
// chooses the last of them, otherwise the first.
function addScales(story) {
  story.positionAt = (time, takesLast = true) => {
    let place = placeOf(story.times, time);
    if (!takesLast) while (place > 0 && story.times[place - 1] == time) place--;
    return convert(time, story.times, story.positions, place, story.live ? 0.001 : 0);
  };
  story.timeAt = position => {
    const place = placeOf(story.positions, position);
    return convert(position, story.positions, story.times, place, story.live ? 1000 : 0);
  };
}

// Place of the last number in an ascending list that is not above `value`, or 0.
function placeOf(numbers, value) {
  let [low, high] = [0, numbers.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (numbers[middle] <= value) low = middle;
    else high = middle - 1;
  }
  return low;
}

// After the last record, a running cluster goes on at `liveRate`.
function convert(value, from, to, place, liveRate) {
  const rest = value - from[place];
  if (place == from.length - 1) return to[place] + rest * liveRate;
  // Before the first record, the film shows its beginning.
  if (rest <= 0) return to[place];
  return to[place] + ((to[place + 1] - to[place]) * rest) / (from[place + 1] - from[place]);
}

// Adds new records to the film. A recording adds all of its records at once.
function addRecords(story, records) {
  const first = story.records.length;
  for (const record of records) story.records.push(record);
  const changedMessages = matchMessages(story, first);
  stretchTime(story, first);
  for (let i = first; i < story.records.length; i++) placeRecord(story, story.records[i], story.records[i - 1]);
  changedMessages.forEach(message => scheduleMessage(story, message));
  rehearse(story, first);
}

function placeRecord(story, record, recordBefore) {
  record.position = story.positionAt(record.t, record.is != "say");
  if (story.live) record.position = story.length = Math.max(story.length, record.position);
  if (record.is == "say") addText(story, record, recordBefore);
  // After a semicolon, an event says what the rules demand now. Nodes that break a rule may do something else.
  if (record.is == "event" && story.without?.length) record.says = record.says.split("; ")[0];
  if (isStep(record) && record.position != story.steps.at(-1)) story.steps.push(record.position);
  if (record.is == "fault" && record.n) story.faults.push(record);
  // If the nodes break a rule, the picture shows a wrong answer, so the film asks nothing.
  if (record.is == "ask" && !story.without?.length) story.questions.push(record);
}

function isStep(record) {
  if (record.is == "event") return !UNLISTED_EVENTS.test(record.what);
  return NOTABLE_RECORDS.test(record.is) && !record.begin;
}

// A long text takes several captions, but only one line in the list of events: that of its first record, `begin`.
// A part such as (a) begins a new line.
function addText(story, record, recordBefore) {
  const expectation = expectationText(story, record.says);
  record.part = expectation || (record.isIntact ? `With every rule: ${record.says}` : record.says);
  record.text = record.part;
  if (recordBefore?.is != "say" || expectation || CHAPTER.test(record.says)) return;
  record.begin = recordBefore.begin ?? recordBefore;
  record.begin.text = `${record.begin.text} ${record.says}`.replace(" … … ", " ");
}

// Matches each `got` with its `sent`: of equal messages on a link, the oldest arrives first. Returns the messages that
// have to be scheduled, or scheduled again.
function matchMessages(story, first) {
  const changedMessages = [];
  for (let i = first; i < story.records.length; i++) {
    const record = story.records[i];
    if (record.is == "sent") changedMessages.push(sendMessage(story, record));
    else if (record.is == "got" || record.is == "lost") {
      const message = endMessage(story, record);
      if (message?.start != null) changedMessages.push(message);
    }
  }
  return changedMessages;
}

function sendMessage(story, record) {
  const message = {
    sentAt: record.t,
    from: record.n,
    to: record.to,
    term: record.term,
    text: record.says,
    isQuiet: /^(Heartbeat|ReadIndex)/.test(record.says),
  };
  record.message = message;
  story.messages.push(message);
  const equalOnes = story.messagesUnderWay.get(record.m);
  if (equalOnes) equalOnes.push(message);
  else story.messagesUnderWay.set(record.m, [message]);
  return message;
}

function endMessage(story, record) {
  const equalOnes = story.messagesUnderWay.get(record.m);
  const message = equalOnes?.shift();
  record.message = message;
  if (equalOnes && !equalOnes.length) story.messagesUnderWay.delete(record.m);
  if (message) Object.assign(message, { endedAt: record.t, lossReason: record.is == "lost" ? record.because : "" });
  return message;
}

const FADE_MS = 350; // time in which a lost message vanishes
const MANY_NODES = 5; // with more nodes, everything is drawn smaller, and fewer messages are drawn

const isUndelivered = message => message.lossReason || message.endedAt == null;

// Decides from when to when a message is on its way in the film.
function scheduleMessage(story, message) {
  // The leader writes to a new node before there are records of it.
  if (message.isHidden || !story.nodes.includes(message.to)) return;
  const isAgain = message.start != null;
  message.start ??= story.positionAt(message.sentAt);
  message.end = messageEnd(story, message);
  if (!isAgain && (message.isQuiet || isFast(story, message.start)) && !thinOut(story, message)) return;
  const lastSecond = (message.end + FADE_MS) / 1000;
  for (let second = Math.floor(message.start / 1000); second <= lastSecond; second++) {
    const listed = (story.messagesBySecond[second] ??= []);
    if (!isAgain || !listed.includes(message)) listed.push(message);
  }
}

function messageEnd(story, { start, endedAt, isQuiet, lossReason }) {
  const arrival = endedAt == null ? start + 700 : story.positionAt(endedAt);
  const end = Math.max(arrival, start + (isQuiet ? 420 : 160));
  return lossReason ? Math.min(Math.max(end, start + 600), start + 1100) : end;
}

// Shows only some of many equal messages. Returns whether this one is shown.
function thinOut(story, message) {
  const [vote] = /^\w*Vote\w*/.exec(message.text) ?? [""];
  const link = message.from + message.to + vote;
  const isCrowded = story.nodes.length > MANY_NODES;
  if (message.start - (story.lastDrawn[link] ?? -999) < (isCrowded ? 400 : 130)) {
    const second = Math.floor(message.start / 1000);
    story.leftOutBySecond[second] = (story.leftOutBySecond[second] ?? 0) + !message.isQuiet;
    message.isHidden = true;
    return false;
  }
  story.lastDrawn[link] = message.start;
  message.isSmall = !vote;
  // With many nodes, the tape shows only half of the small ones.
  message.isOffTape = isCrowded && !vote && story.smallMessageCount++ % 2 > 0;
  return true;
}

// Decides how long the film takes from record to record.
function stretchTime(story, first) {
  const gaps = measureGaps(story, first);
  if (first) appendLive(story, gaps);
  else appendRecording(story, gaps);
}

// The gaps between records: each has the time at which it ends, and its duration in the film.
function measureGaps(story, first) {
  const gaps = first ? [] : [{ time: startTime(story), duration: 0 }];
  const textPace = introductionPace(story);
  let timeBefore = first ? story.times.at(-1) : gaps[0].time;
  let isNews = false;
  for (const record of story.records.slice(first)) {
    if (isNewKind(story, record)) isNews = record.is != "say";
    if (takesNoTime(record, timeBefore)) continue;
    gaps.push({
      time: record.t,
      duration: Math.max(gapDuration(story, record.t - timeBefore), isNews && !story.live ? EVENT_STOP_MS : 0),
      isRepeat: story.clock == "us" && story.repeatCount > 2 * story.nodes.length,
    });
    if (record.is == "say") gaps.push({ time: record.t, duration: readingTime(record) * textPace });
    isNews = false;
    timeBefore = record.t;
  }
  return gaps;
}

function startTime({ live, records: [firstRecord] }) {
  return live || firstRecord?.is == "say" ? (firstRecord?.t ?? 0) : 0;
}

const readingTime = record => 900 + 22 * record.says.length;

// The introduction stays readable beside the events, so it does not stop the film for long.
function introductionPace({ records }) {
  const length = records.findIndex(record => record.is != "say");
  const introduction = records.slice(0, Math.max(0, length));
  return Math.min(1, INTRODUCTION_MS / introduction.reduce((sum, record) => sum + readingTime(record), 1));
}

// Whether a record is notable, and unlike the last notable ones. Counts those that only repeat them.
function isNewKind(story, record) {
  const isNotable = record.is == "event" ? NOTABLE_EVENTS.test(record.what) : NOTABLE_RECORDS.test(record.is);
  const kind = [record.n, record.what, record.is].join();
  if (isNotable && !story.recentKinds.includes(kind)) {
    story.recentKinds = record.what == "became-leader" ? [kind] : [...story.recentKinds, kind].slice(-24);
    story.repeatCount = 0;
    return true;
  }
  if (isNotable || record.what == "commit-advanced") story.repeatCount++;
  return false;
}

// Heartbeats, and records that only report a new election timeout, take no time in the film.
function takesNoTime(record, timeBefore) {
  const isTimeoutReport = record.is == "state" && record.patience_ms && Object.keys(record).length < 5;
  return record.message?.isQuiet || isTimeoutReport || (record.t == timeBefore && record.is != "say");
}

function gapDuration(story, time) {
  if (!time) return 0;
  if (story.clock == "us") return 40 + 105 * Math.log2(1 + time / 420);
  // This clock only gives an order, so there are just three durations.
  if (time > 9000) return 640;
  return time > 500 ? 190 : 24;
}

function appendRecording(story, gaps) {
  let position = 0;
  for (const group of groupRepeats(gaps)) {
    const start = position;
    const duration = group.reduce((sum, gap) => sum + gap.duration, 0);
    const pace = group[0].isRepeat ? Math.min(1, REPEATS_MS / duration) : 1;
    for (const gap of group) {
      position += gap.duration * pace;
      story.times.push(gap.time);
      story.positions.push(position);
    }
    if (pace < 0.5) story.fastParts.push([start, position]);
  }
}

// Successive repeats are one group, and each other gap is a group of its own.
function groupRepeats(gaps) {
  const groups = [];
  for (const gap of gaps) {
    if (gap.isRepeat && groups.at(-1)?.[0].isRepeat) groups.at(-1).push(gap);
    else groups.push([gap]);
  }
  return groups;
}

const isFast = (story, position) => story.fastParts.some(([start, end]) => start <= position && position < end);

const CHECKPOINT_RECORDS = 2000; // records between two worlds from which the film can start

// Plays new records once without showing them: collects the roles for the tape, the chapters, and worlds from which the
// film can start. `story.latest` is the world after the last record.
function rehearse(story, first) {
  const world = (story.latest ??= firstWorld(story));
  for (const name of story.nodes) story.roleSpans[name] ??= [roleSpan(world.nodes[name], 0)];
  for (let i = first; i < story.records.length; i++) {
    const record = story.records[i];
    if (i % CHECKPOINT_RECORDS == 0) story.checkpoints.push([i, structuredClone(world)]);
    applyRecord(story, world, record);
    if (world.nodes[record.n]) {
      addRoleSpan(story.roleSpans[record.n], world.nodes[record.n], record.position);
      noteLedTerms(story.ledTerms, world.nodes[record.n]);
    }
    if (beginsChapter(story, record)) story.chapters.push(record.position);
  }
}

function noteLedTerms(ledTerms, { role, term, runs }) {
  const led = [...runs.map(run => run[1]), role == "leader" ? term : 0];
  const added = led.filter(one => one > 1 && !ledTerms.includes(one));
  if (added.length) ledTerms.push(...new Set(added));
  if (added.length) ledTerms.sort((one, other) => one - other);
}

const roleSpan = ({ role, term, up, known }, start) => ({ start, role, term, up, known });

function addRoleSpan(spans, node, position) {
  const last = spans.at(-1);
  const isSame = ["role", "term", "up", "known"].every(field => last[field] == node[field]);
  if (!isSame) spans.push(roleSpan(node, position));
}

function beginsChapter(story, record) {
  if (story.hasChapters) return record.is == "say" && !record.begin;
  return record.what == "became-leader" || (record.is == "fault" && BREAKING_FAULTS.test(record.what));
}
