// Draws the messages between the nodes, and a note that says why a node refused a request.

const TICK = "M-4 .4L-1.2 3.3L4.3-3.3";
const CROSS = "M-3.4-3.4L3.4 3.4M3.4-3.4L-3.4 3.4";
const PRE_VOTE_DASHES = "2.5 2.5"; // around the messages of a pre-vote

// The symbol of a message. Entries are squares with their index, requests for votes a question mark, and answers a tick
// or a cross.
function messageSymbol(message) {
  const { text } = message;
  const fill = termColour(message.term);
  if (message.isSmall) return svg("circle", { r: /Reply|Ack/.test(text) ? 2 : 3.2, fill, opacity: 0.55 });
  const entries = entriesIn(text);
  if (entries.length) return entriesSymbol(entries);
  if (text.startsWith("Append ")) {
    const tick = { class: "g", stroke: "var(--on)", transform: "scale(.85)", d: TICK };
    return [svg("circle", { r: 8, fill }), svg("path", tick)];
  }
  if (text.startsWith("Snapshot ")) return snapshotSymbol(fill);
  const dashes = text.startsWith("Pre") ? PRE_VOTE_DASHES : null;
  if (/Refuse|Reject|Fail/.test(text)) return answerSymbol(CROSS, "var(--bad)", dashes);
  if (/Grant|Ack|Next/.test(text)) return answerSymbol(TICK, fill, dashes);
  return requestSymbol(fill, dashes);
}

// Log ids such as 7@3 between the brackets of an append, as index and term.
function entriesIn(text) {
  const [, ids] = /\[(.*?)\]/.exec(text) ?? [];
  return [...(ids ?? "").matchAll(/(\d+)@(\d+)/g)].map(([, index, term]) => ({ index, term }));
}

function entriesSymbol(entries) {
  const [first, last] = [entries[0], entries.at(-1)];
  const label = entries.length > 1 ? `${first.index}–${last.index}` : first.index;
  const width = 22 + 7 * Math.max(0, label.length - 2);
  const place = { x: -width / 2, y: -11, width, height: 22, rx: 5.5 };
  const square = { ...place, fill: termColour(+first.term), stroke: "var(--card)", "stroke-width": 2 };
  return [svg("rect", square), svg("text", { y: 4 }, label)];
}

function snapshotSymbol(fill) {
  const size = { width: 24, height: 22, rx: 5, fill };
  return [
    svg("rect", { x: -9, y: -14, ...size, opacity: 0.45 }),
    svg("rect", { x: -14, y: -10, ...size, stroke: "var(--card)", "stroke-width": 1.5 }),
  ];
}

function answerSymbol(path, stroke, dashes) {
  const ring = { r: 9.5, fill: "var(--card)", stroke, "stroke-width": 2, "stroke-dasharray": dashes };
  return [svg("circle", ring), svg("path", { class: "g", stroke, d: path })];
}

function requestSymbol(colour, dashes) {
  const fill = dashes ? "var(--card)" : colour;
  const circle = { r: 10.5, fill, stroke: colour, "stroke-width": 2, "stroke-dasharray": dashes };
  return [svg("circle", circle), svg("text", { y: 4.5, class: dashes ? "pre" : "", "--c": colour }, "?")];
}

const messageElements = new Map(); // the messages on the stage, with their elements

function drawMessages() {
  const visible = new Set((story.messagesBySecond[Math.floor(now / 1000)] ?? []).filter(isVisible));
  for (const message of visible) moveMessage(message, messageElements.get(message) ?? addMessageElement(message));
  for (const [message, element] of messageElements) {
    if (visible.has(message)) continue;
    element.remove();
    messageElements.delete(message);
  }
}

function isVisible(message) {
  return message.start <= now && now < message.end + (isUndelivered(message) ? FADE_MS : 0);
}

function addMessageElement(message) {
  const isLate = slowEnd(message.from, message.to)?.late_ms;
  const ring = isLate ? svg("circle", { class: "late", r: message.isSmall ? 7 : 15 }) : null;
  const element = Object.assign(svg("g", { class: "msg" }, ring, messageSymbol(message)), { message });
  $("#msgs").append(element);
  messageElements.set(message, element);
  return element;
}

const HELD_MS = 2400; // a message that takes longer stands half way, and covers the rest at the end
const DEPARTURE_MS = 500;
const ARRIVAL_MS = 700;

const isHeld = ({ start, end }) => end - start > HELD_MS && now < end - ARRIVAL_MS;

function moveMessage(message, element) {
  const part = partCovered(message);
  const [x1, y1] = nodeCentres[message.from];
  const [x2, y2] = nodeCentres[message.to];
  const distance = Math.hypot(x2 - x1, y2 - y1) || 1;
  const [directionX, directionY] = [(x2 - x1) / distance, (y2 - y1) / distance];
  const along = nodeRadius + 6 + (distance - 2 * nodeRadius - 12) * part;
  // A message flies in a bow, so that two in opposite directions do not hide each other.
  const aside = (message.isSmall ? 7 : 15) * Math.sin(Math.PI * Math.min(1, part * 0.9 + 0.05));
  const x = x1 + directionX * along - directionY * aside;
  const y = y1 + directionY * along + directionX * aside;
  element.setAttribute("transform", `translate(${x} ${y})`);
  element.setAttribute("opacity", messageOpacity(message, part));
}

// The part of its way that a message has covered.
function partCovered(message) {
  const { start, end } = message;
  if (prefersStill) return 0.5;
  let part = Math.min(1, (now - start) / (end - start));
  if (isHeld(message)) part = 0.45 * Math.min(1, (now - start) / DEPARTURE_MS);
  else if (end - start > HELD_MS) part = 1 - (0.55 * (end - now)) / ARRIVAL_MS;
  // It begins and ends slowly.
  return isUndelivered(message) ? 0.62 * part : part * part * (3 - 2 * part) * 0.5 + part * 0.5;
}

function messageOpacity(message, part) {
  const { start, end } = message;
  if (!isUndelivered(message)) return isHeld(message) && now - start > DEPARTURE_MS ? 0.32 : 1;
  const remaining = now > end ? Math.max(0, 1 - (now - end) / FADE_MS) : 1;
  return remaining * (1 - 0.45 * part);
}

const NOTE_MS = 3000;

// Draws a line below the nodes: why a node refused a request.
function drawNote() {
  const hasReason = ({ newest, record }) => now - newest < NOTE_MS && record && reasonText(record);
  const event = world.events.slice(-9).findLast(hasReason);
  const text = event ? noteText(event) : "";
  if (!changed("note", text + stageWidth + stageHeight)) return;
  $("#notes").replaceChildren();
  if (text) addNote(text, setup.rules[event.rule] && event.rule);
}

function noteText({ node, also, record }) {
  return plainText(`${joinNames([node, ...also])} ${reasonText(record, also.length)}`);
}

function addNote(text, rule) {
  const line = svg("text", { y: 4.5 }, text);
  const box = svg("rect", { rx: 8 });
  const note = svg("g", { class: "note", "data-rule": rule }, box, line);
  $("#notes").append(note);
  const widthOf = element => element.getComputedTextLength() + 24;
  let [width, height] = [widthOf(line), 26];
  if (width > stageWidth - 16) {
    const secondLine = breakNote(note, line, text);
    [width, height] = [Math.max(widthOf(line), widthOf(secondLine)), 42];
  }
  for (const [name, value] of Object.entries({ x: -width / 2, y: 13 - height, width, height })) {
    box.setAttribute(name, value);
  }
  const scale = Math.min(1, (stageWidth - 12) / width);
  note.setAttribute("transform", `translate(${stageWidth / 2} ${stageHeight - 17}) scale(${scale})`);
}

// Breaks a long text shortly after its middle, and returns the second line.
function breakNote(note, line, text) {
  const end = text.indexOf(" ", text.length / 2 - 3);
  const secondLine = svg("text", { y: 4.5 }, text.slice(end + 1));
  line.textContent = text.slice(0, end);
  line.setAttribute("y", -11);
  note.append(secondLine);
  return secondLine;
}
