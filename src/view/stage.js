// Draws the nodes and their links.

function nodeElement(name) {
  return svg(
    "g",
    { class: "node", "data-n": name, tabindex: 0, role: story.live ? "button" : "img" },
    svg("circle", { class: "halo" }),
    svg("circle", { class: "body" }),
    svg("path", { class: "arc" }),
    svg("text", { class: "nm", y: 2 }, name),
    svg("text", { class: "tm", y: 19 }),
    svg("text", { class: "val" }),
    svg("text", { class: "ro" }),
  );
}

function drawNodes(time) {
  for (const element of document.querySelectorAll(".node")) {
    drawElectionTimer(element, time);
    drawNode(element);
  }
}

const SHORT_SILENCE_MS = 90; // a leader is silent for so long between two heartbeats

// Draws the arc that grows while a follower hears no leader.
function drawElectionTimer(element, time) {
  const name = element.dataset.n;
  const node = world.nodes[name];
  const isWaiting = isRunning(node) && node.role == "follower" && node.patience_ms;
  const silentMs = isWaiting ? (time - node.heardAt) / 1000 : 0;
  const share = silentMs > SHORT_SILENCE_MS ? Math.min(1, silentMs / node.patience_ms) : 0;
  if (changed(`arc ${name}`, share.toFixed(2))) $(".arc", element).setAttribute("d", share ? arcPath(share) : "");
}

function arcPath(share) {
  const radius = nodeRadius + 8;
  const angle = 2 * Math.PI * Math.min(share, 0.999) - Math.PI / 2;
  const end = `${radius * Math.cos(angle)} ${radius * Math.sin(angle)}`;
  return `M0 ${-radius}A${radius} ${radius} 0 ${share > 0.5 ? 1 : 0} 1 ${end}`;
}

function drawNode(element) {
  const name = element.dataset.n;
  const node = world.nodes[name];
  const pending = pendingText(name);
  const hasSlowDisk = node.up && node.disk_ms;
  const value = nodeRadius < 30 ? "" : valueAt(name);
  const { role, term, up, votes, paused } = node;
  const isNew = isJoining(world, name);
  const marks = [isNew, isShown(node), name == chosen, pending, value, hasSlowDisk];
  const look = [role, term, up, votes, paused, ...marks].join();
  if (!changed(`node ${name}`, look)) return;

  const status = pending || (isNew ? "joins" : statusText(node));
  element.setAttribute("class", nodeClass(name, pending));
  element.style.setProperty("--c", up ? termColour(term) : "");
  element.setAttribute("aria-label", `${name}, ${status}, term ${term}`);
  // Nothing is known of a node that was down before the start.
  const termText = (nodeRadius < SMALL_RADIUS ? "" : "term ") + term;
  $(".tm", element).textContent = role || term ? termText : "";
  placeValue(element, value);
  const isOmitted = hasManyNodes() && /follower|asks/.test(status);
  $(".ro", element).textContent = hasSlowDisk && !pending ? "slow disk" : isOmitted ? "" : status;
}

function nodeClass(name, pending) {
  const node = world.nodes[name];
  const marked = pending ? "hit-now " : "";
  const paused = node.paused ? " paused" : "";
  const absent = isShown(node) ? "" : " absent";
  return `${marked}node ${node.up ? node.role : "down"}${paused}${absent}${name == chosen ? " chosen" : ""}`;
}

function statusText({ up, paused, role, votes }) {
  if (!up) return "down";
  if (paused) return "paused";
  if (role == "pre-candidate") return "pre-vote";
  if (!role.startsWith("cand")) return role;
  const votesText = `${votes.length} ${votes.length == 1 ? "vote" : "votes"}`;
  return hasManyNodes() ? votesText : `candidate, ${votesText}`;
}

// A value takes the third line in the circle.
function placeValue(element, value) {
  $(".nm", element).setAttribute("y", value ? -nodeRadius * 0.2 : 2);
  $(".tm", element).setAttribute("y", value ? nodeRadius * 0.14 : termLine());
  $(".val", element).setAttribute("y", nodeRadius * 0.52);
  $(".val", element).textContent = value;
}

// The one of two nodes that makes their link slow or lossy on purpose.
function slowEnd(one, other) {
  const { nodes } = world;
  if (nodes[one].slow.includes(other)) return nodes[one];
  return nodes[other].slow.includes(one) ? nodes[other] : undefined;
}

function slowLinkText({ late_ms, loss_per_million }) {
  const late = late_ms && `${late_ms} ms late`;
  const loss = loss_per_million && `${loss_per_million / 1e4} % lost`;
  return [late, loss].filter(Boolean).join(", ");
}

function drawLinks() {
  const look = name => {
    const node = world.nodes[name];
    const { up, cut, deaf, slow, late_ms, loss_per_million } = node;
    return [up, isShown(node), cut, "", deaf, "", slow, late_ms, loss_per_million];
  };
  if (!changed("links", story.nodes.map(look).join("|") + stageWidth + stageHeight)) return;
  const shown = story.nodes.filter(name => isShown(world.nodes[name]));
  const links = shown.flatMap((one, i) => shown.slice(i + 1).flatMap(other => linkElements(one, other)));
  $("#links").replaceChildren(...links.filter(Boolean));
}

// Returns the line between two nodes, which begins and ends `margin` pixels from their centres. `pointAt(0.5)` is its
// middle.
function lineBetween(from, to, margin) {
  const [x1, y1] = nodeCentres[from];
  const [x2, y2] = nodeCentres[to];
  const distance = Math.hypot(x2 - x1, y2 - y1);
  const [directionX, directionY] = [(x2 - x1) / distance, (y2 - y1) / distance];
  const length = distance - 2 * margin;
  const pointAt = part => [x1 + directionX * (margin + length * part), y1 + directionY * (margin + length * part)];
  return { ends: { x1, y1, x2, y2 }, directionX, length, pointAt };
}

// A link that drops a node's messages ends at a red cross. The other direction is drawn below it.
function linkElements(one, other) {
  const { nodes } = world;
  const isCut = nodes[one].cut.includes(other) || nodes[other].deaf.includes(one);
  const isCutBack = nodes[other].cut.includes(one) || nodes[one].deaf.includes(other);
  const areUp = nodes[one].up && nodes[other].up;
  const [from, to] = isCutBack && !isCut ? [other, one] : [one, other];
  const line = lineBetween(from, to, isCut || isCutBack ? nodeRadius + 8 : nodeRadius);
  const slowNode = areUp && !isCut && !isCutBack && slowEnd(one, other);
  const isWhollyCut = isCut && isCutBack;
  const kind = !areUp ? "off" : isWhollyCut ? "cut" : slowNode ? "slow" : "";
  return [
    linkLine(line, kind, 1),
    ...(isCut != isCutBack && areUp ? halfCutElements(line) : []),
    slowNode && !hasManyNodes() && slowLabel(line, slowLinkText(slowNode)),
    story.live && svg("line", { class: "hit", "data-link": `${one} ${other}`, ...line.ends }),
  ];
}

function linkLine({ pointAt }, kind, end) {
  const [x1, y1] = pointAt(0);
  const [x2, y2] = pointAt(end);
  return svg("line", { class: `link ${kind}`, x1, y1, x2, y2 });
}

function halfCutElements(line) {
  const cross = { class: "tip", d: CROSS, transform: `translate(${line.pointAt(0.44)}) scale(1.5)` };
  return [linkLine(line, "half", 0.4), svg("path", cross)];
}

// The label stands below a level link, and beside others.
function slowLabel({ pointAt, directionX, length }, text) {
  if (!text) return null;
  const [x] = pointAt(0.5);
  const isLeft = x < stageWidth / 2;
  const isLevel = Math.abs(directionX) > 0.9;
  const place = isLevel
    ? { y: length < 90 ? nodeRadius + 27 : 20 }
    : { y: 4, x: isLeft ? -14 : 14, "--side": isLeft ? "end" : "start" };
  return svg("text", { class: "lag", transform: `translate(${pointAt(0.5)})`, ...place }, text);
}
