// Draws the logs: a row for each node, and a cell for each entry.
//
// Classes of cells: `v` written, `d` on disk, `c` committed, `z` compacted.

const LAG_MAX = 5000; // most entries that a node may lack and still count as keeping up

const lastIndex = node => node.runs.at(-1)?.[0] ?? node.first - 1;

function drawLogs() {
  const names = story.nodes.filter(name => isShown(world.nodes[name]));
  const look = names.map(logLook).join("|") + !!world.broken;
  if (isPressed || !changed("logs", look)) return;
  if (story.from == "logs" && !names.some(name => world.nodes[name].runs.length)) return drawMissingLogs();

  const newest = Math.max(1, ...names.map(name => lastIndex(world.nodes[name])));
  const last = lastColumn(names, newest);
  const first = Math.max(1, last - logColumns + 1);
  const table = {
    indexes: Array.from({ length: logColumns }, (_, i) => first + i),
    cellsBefore: drawn.cells,
    isJump: last - (drawn.lastColumn ?? last) > 2,
    isLost: lostEntry(names),
  };
  Object.assign(drawn, { lastColumn: last, cells: {} });

  fillChildren($("#logs"), [
    [`title ${story.from == "logs"}`, logsTitle],
    ["table", () => html("table", {}, html("thead", {}, html("tr")), html("tbody"))],
  ]);
  drawLogHeads(table.indexes, last, newest);
  const body = $("#logs tbody");
  fillChildren(
    body,
    names.map(name => [name, () => html("tr")]),
  );
  names.forEach((name, i) => drawLogRow(body.children[i], name, table));
}

function logLook(name) {
  const { runs, durable, commit, first, up, role, paused } = world.nodes[name];
  return [name, runs.join(), durable, commit, first, up, role, paused].join("/");
}

function drawMissingLogs() {
  const reason =
    "There are no entries here, only what the nodes have logged about them. A bundle has both when it is made with ";
  const command = html("code", {}, "raftctl bundle FILE --with-log");
  $("#logs").replaceChildren(html("p", { class: "cap" }, "Entries"), html("p", { class: "hint" }, reason, command));
}

// The last entry in the table. If a node is far ahead, that is the newest entry that all nodes have, except those that
// do not keep up, and two more.
function lastColumn(names, newest) {
  const running = names.map(name => world.nodes[name]).filter(node => node.up);
  const ends = running.map(lastIndex).filter(end => newest - end < LAG_MAX);
  const common = Math.min(...ends);
  if (ends.length && newest - common > logColumns - 2) return common + 2;
  // Under load, many entries are not committed yet. Then half of the table shows committed ones.
  const committed = Math.max(0, ...running.map(node => node.commit));
  const half = Math.ceil(logColumns / 2);
  return story.live && committed && newest - committed > half ? committed + half : newest;
}

// A violation names an entry. Returns whether a cell is marked for it: those of the entries that have replaced it
// or, without any, the entry itself.
function lostEntry(names) {
  const [, lostIndex, lostTerm] = /(\d+)@(\d+)/.exec(world.broken?.says) ?? [];
  if (!lostIndex) return () => false;
  const isReplaced = names.some(name => {
    const node = world.nodes[name];
    return lostIndex <= lastIndex(node) && termOf(node, +lostIndex) != lostTerm;
  });
  return (index, term) => index == lostIndex && (term != lostTerm) == isReplaced;
}

function logsTitle() {
  if (story.from == "logs") return html("p", { class: "cap" }, "Logs at the end");
  const sign = (kind, text) => html("span", { class: "key" }, html("span", { class: `sw ${kind}` }), text);
  const signs = [sign("v", "written"), sign("", "on disk"), sign("c", "committed"), sign("c z", "compacted")];
  return html("p", { class: "cap" }, "Logs", signs);
}

// Long numbers stand above every second or third entry only.
function drawLogHeads(indexes, last, newest) {
  const step = last < 1e4 ? 1 : last < 1e7 ? 2 : 3;
  const texts = indexes.filter((_, i) => i % step == 0).map(index => (index <= newest ? String(index) : ""));
  const head = text => html("th", { scope: "col", colspan: step, class: step > 1 ? "wide" : null }, text);
  fillChildren($("#logs thead tr"), [["", () => html("th")], ...texts.map(text => [text + step, () => head(text)])]);
}

function drawLogRow(row, name, table) {
  const node = world.nodes[name];
  const end = lastIndex(node);
  const isUnknown = (story.from == "cluster" || (story.live && !node.up)) && !node.runs.length;
  const role = node.paused ? "paused" : node.role.replace("pre-candidate", "pre-vote");
  const status = isJoining(world, name) ? "joins" : node.up ? role : "down";
  row.className = node.up ? "" : "off";
  const cells = isUnknown
    ? [["unknown", () => unknownLog(table.indexes.length)]]
    : table.indexes.map(index => logCell(name, index, table));
  fillChildren(row, [[status, () => html("th", { scope: "row" }, name, html("small", {}, status))], ...cells]);

  const label = isUnknown ? name : `${name}: ${end} entries, ${node.commit} committed`;
  if (row.firstChild.ariaLabel != label) row.firstChild.ariaLabel = label;
  const filled = table.indexes.filter(index => index <= end);
  filled.forEach((index, i) => labelEntry(row.children[i + 1].firstChild, name, index));
}

const unknownLog = columns => html("td", { class: "unknown", colspan: columns }, "Its log at this time is unknown.");

const canOpenEntry = (node, index) => story.entries && index >= node.first && index <= lastIndex(node);

// The look of a cell, and a function that builds it. The element does not depend on the index of its entry, so few
// elements change when the log grows.
function logCell(name, index, table) {
  const node = world.nodes[name];
  if (index > lastIndex(node)) return ["", () => html("td", {}, html("i"))];
  const isCompacted = index < node.first;
  const term = isCompacted ? 0 : termOf(node, index);
  const cell = name + index;
  const change = cellChange(table, table.cellsBefore?.[cell], term);
  const lost = term && table.isLost(index, term) ? " lost" : "";
  const kind = `${entryKind(node, index)}${lost}${change}`;
  drawn.cells[cell] = term || "z";

  const canOpen = canOpenEntry(node, index);
  const hasFocus = canOpen && index == lastIndex(node); // only the last entry can have it
  const attributes = {
    class: kind,
    "--c": termColour(term),
    tabindex: hasFocus && "0",
    role: hasFocus && "button",
  };
  const build = () => html("td", {}, html("i", attributes, isCompacted ? "" : String(term)));
  return [[kind, term, hasFocus, canOpen].join(), build];
}

function entryKind({ first, commit, durable }, index) {
  if (index < first) return "c z";
  if (index <= commit) return "c";
  return index <= durable ? "d" : "v";
}

// Marks an entry that is new, or has replaced another one.
function cellChange({ cellsBefore, isJump }, termBefore, term) {
  if (!termBefore) return cellsBefore && !isJump ? " new" : "";
  return termBefore != "z" && term && termBefore != term ? " cut" : "";
}

function labelEntry(element, name, index) {
  const node = world.nodes[name];
  const state = index <= node.commit ? "committed" : index <= node.durable ? "on disk" : "not on disk yet";
  const isCompacted = index < node.first;
  const title = isCompacted ? `entry ${index}: compacted` : `entry ${index} of term ${termOf(node, index)}: ${state}`;
  if (element.title == title) return;
  element.title = title;
  if (!canOpenEntry(node, index)) return;
  element.ariaLabel = title;
  element.dataset.entry = `${name} ${index}`;
}
