// Follows a running cluster. Its film has no end, and stays close to the present.

const LAG_MS_MAX = 3000; // longest time by which the film is behind the present
const RECORDS_KEPT = 24000; // after so many records, the story is loaded again
const WRITES_MEASURED = 500;

function receiveRecords(followed, records) {
  const { id, without } = followed;
  const openAgain = () => openStory(id, without.join(), { t: followed.timeAt(now), atPresent }, playing);
  const hasJoined = record => record.n && !followed.nodes.includes(record.n);
  if (records.some(hasJoined)) return openAgain();
  addRecords(followed, records);
  // In the laboratory, the address has the run so far.
  if (laboratory && records.some(isStep)) noteAddress();
  measureWrites(followed, records);
  // The server sends a new page all events, but only the newest messages.
  const recordsMax = atPresent && !openCard ? RECORDS_KEPT : 4 * RECORDS_KEPT;
  if (followed.records.length > recordsMax) return openAgain();
  if (followed == story && changed("edge", Math.floor(followed.length / 500))) drawOverview();
}

function measureWrites(followed, records) {
  countWrites(followed);
  timeWrites(followed, records);
}

// Counts the writes of each second.
function countWrites(followed) {
  const time = followed.records.at(-1).t;
  const commit = Math.max(...followed.nodes.map(name => followed.latest.nodes[name].commit));
  const before = (followed.counted ??= { time, commit });
  const elapsed = time - before.time;
  if (elapsed < 1e6) return;
  followed.writesPerSecond = Math.round(((commit - before.commit) / elapsed) * 1e6);
  followed.counted = { time, commit };
}

// Measures how long writes take: from the first message with an entry until a node, which is the leader, knows that it
// is committed.
function timeWrites(followed, records) {
  const sentEntries = (followed.sentEntries ??= []);
  const writeTimes = (followed.writeTimes ??= []);
  for (const record of records) {
    const index = lastSentIndex(record);
    if (index > (followed.newestSent ?? 0)) {
      followed.newestSent = index;
      sentEntries.push({ index, time: record.t });
    }
    if (record.is == "missed") sentEntries.length = 0;
    if (record.is != "state") continue;
    while (sentEntries[0]?.index <= record.commit) writeTimes.push(record.t - sentEntries.shift().time);
  }
  sentEntries.splice(0, sentEntries.length - WRITES_MEASURED);
  writeTimes.splice(0, writeTimes.length - WRITES_MEASURED);
}

function lastSentIndex({ is, says }) {
  return is == "sent" && says.startsWith("Append ") ? +/(\d+)@\d+\]/.exec(says)?.[1] : 0;
}

function writesText({ writesPerSecond, writeTimes }) {
  if (!(writesPerSecond > 4)) return "";
  const count = `${writesPerSecond.toLocaleString("en")} writes a second`;
  const sorted = writeTimes.toSorted((one, other) => one - other);
  const ms = sorted[Math.floor(sorted.length * 0.99)] / 1000;
  return ms ? `${count}, 99 % committed within ${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms` : count;
}

// Adds new records to a running film. Stretches fast sequences, as long as the film stays close to the present.
function appendLive(followed, gaps) {
  if (!gaps.length) return;
  const { times, positions, fastParts } = followed;
  const before = positions.at(-1);
  const lag = atPresent ? Math.max(0, followed.length - now) : 0;
  const duration = gaps.reduce((sum, gap) => sum + gap.duration, 0);
  const pace = Math.min(1, Math.max(150, LAG_MS_MAX - lag) / duration) || 1;
  // At the end of the film, the gap before the first new record has passed already.
  const next = atPresent && now > before ? now + 20 : before + gaps[0].duration * pace;
  const start = Math.max(followed.length, next);
  let position = start;
  gaps.forEach((gap, i) => {
    if (i > 0) position += gap.duration * pace;
    times.push(gap.time);
    positions.push(position);
  });
  if (pace >= 0.5) return;
  const lastPart = fastParts.at(-1);
  if (lastPart && start - lastPart[1] < 400) lastPart[1] = position;
  else fastParts.push([start, position]);
}

// The next position of the film. After a long absence it jumps to the present.
function livePosition(elapsed) {
  if (isSilent(story)) return Math.min(now + elapsed, Math.max(now, story.length));
  const lag = story.length - now;
  if (lag > 2 * LAG_MS_MAX) return story.length - 800;
  return now + elapsed * (lag > 1500 ? 1.5 : 1);
}

function goLive() {
  atPresent = true;
  playing = true;
  closeCards();
  now = Math.max(now, story.length - 400);
  drawPlayButton();
  draw();
}

// The leader with the newest term. An older one may not know yet that it has lost its leadership.
function leaderOf({ nodes }) {
  const leaders = story.nodes.filter(name => nodes[name].up && nodes[name].role == "leader");
  return leaders.sort((one, other) => nodes[other].term - nodes[one].term)[0];
}
