// Builds the cards that replace the list of events: questions, rules, messages and entries.

function cardTop(text, canClose = true) {
  const back = `Back to the ${lesson ? "lesson" : "events"}`;
  return html("p", { class: "cap" }, text, canClose ? html("button", { class: "shut", "data-go": "close" }, back) : "");
}

const cardButton = (text, data) => html("button", { class: "go", ...data }, text);
const minorButton = (text, data) => html("button", { class: "go alt", ...data }, text);

const RIGHT_TO_LEFT = ["Hebr", "Arab", "Syrc", "Thaa", "Nkoo", "Adlm", "Mand", "Samr"].map(name => `\\p{sc=${name}}`);
const RIGHT_TO_LEFT_WORD = `(?:[${RIGHT_TO_LEFT.join("")}][\\p{M}\\u0640\\u200c\\u200d]*)+`;
const RIGHT_TO_LEFT_WORDS = new RegExp(`(${RIGHT_TO_LEFT_WORD}(?: ${RIGHT_TO_LEFT_WORD})*)`, "u");

// Isolates words in right-to-left scripts. Otherwise they change places with the signs and numbers after them.
const inOrder = text => text.split(RIGHT_TO_LEFT_WORDS).map((part, i) => (i % 2 ? html("bdi", {}, part) : part));

// Returns a definition list of the rows that have a text.
function factsList(rows) {
  const known = Object.entries(rows).filter(([, text]) => text);
  return known.flatMap(([name, text]) => [html("dt", {}, name), html("dd", {}, inOrder(String(text)))]);
}

function showCard(card) {
  isHeldByCard ||= atPresent;
  atPresent = false;
  stopPlaying();
  openQuestion = null;
  openCard = card;
  draw();
}

// After the answer, only the right one and the chosen one are left.
function questionCard() {
  const { question, state } = openQuestion;
  const isDone = state != "open";
  const right = question.answers.findIndex(answer => answer.right);
  const answers = question.answers.map(({ says }, i) => {
    if (isDone && i != right && i != state) return "";
    const result = isDone ? (i == right ? " yes" : " no") : "";
    const mark = isDone ? (i == right ? "✓" : "✕") : String(i + 1);
    const attributes = { class: `a${result}`, "data-answer": i, disabled: isDone };
    return html("button", attributes, html("kbd", {}, mark), says);
  });
  const card = [cardTop("What do you think?", false), html("h2", {}, question.says), answers];
  if (!isDone) return card;
  const verdict = state == right ? "Right." : "Wrong: the right answer has the ✓.";
  const explanation = html("p", {}, `${verdict} ${question.then}`);
  return [...card, html("div", { class: "then" }, explanation, cardButton("Watch it happen", { "data-go": "on" }))];
}

function openRule(id) {
  const rule = setup.rules[id];
  if (!rule) return;
  const isBroken = story.without.length > 0;
  const allRulesButton = story.differs ? minorButton : cardButton;
  showCard([
    cardTop(sourceText(rule.source)),
    html("h2", {}, plainText(rule.meaning)),
    story.simulated && !isBroken ? rulePartButtons(rule.parts) : "",
    story.differs ? cardButton("Where it went wrong", { "data-go": "wrong" }) : "",
    isBroken && story.simulated ? allRulesButton("With all rules", { "data-without": "" }) : "",
    !story.simulated && !shared && rule.prevents
      ? html("p", {}, minorButton("See what it prevents", { "data-film": rule.prevents }))
      : "",
    rule.code ? html("p", {}, "In the source: ", html("code", {}, rule.code)) : "",
  ]);
}

// Buttons that show the story without a part of the rule.
function rulePartButtons(parts) {
  if (!parts.length) return "";
  const goes = parts.length > 1 ? "one of these goes" : "this goes";
  const buttons = parts.map(({ id, says }) =>
    html("button", { class: "a", "data-without": id }, capitalized(plainText(says))),
  );
  return [html("p", {}, `Switch it off, and ${goes} wrong:`), ...buttons];
}

// Explanations of messages by their kind. Each returns three texts: what the message says, what the receiver does with
// it, and the id of the rule behind it. The first pattern that fits a message counts.
const MESSAGE_MEANINGS = [
  [/^Append .*?base=(\S+) \[([^\]]+)\]/, appendMeaning],
  [/^Append /, ({ from, to }) => [`${from} tells ${to} how far the log is committed.`, "", "R41"]],
  [/^(Pre)?Vote asked/, voteRequestMeaning],
  [/(Pre)?VoteRefuse/, refusalMeaning],
  [/VoteGrant/, voteMeaning],
  [
    /^AppendAck/,
    ({ from, text }) => [
      `${from} has everything up to ${text.split(" ").at(-1)} on disk.`,
      "It acknowledges entries only after its disk has written them.",
      "R53",
    ],
  ],
  [/^AppendReject/, rejectionMeaning],
  [/^HeartbeatR/, ({ from, to }) => [`${from} has heard ${to}.`, "", "R22"]],
  [/^Heartbeat/, ({ from }) => [`${from} says that it still leads, and how far the log is committed.`, "", "R40"]],
  [
    /^Snapshot /,
    ({ from, to }) => [
      `${from} sends ${to} a piece of its snapshot.`,
      `${to} needs entries that ${from} has compacted.`,
      "R85",
    ],
  ],
  [/^/, ({ from, to, text }) => [`${from} to ${to}: ${text}`, "", ""]],
];

function appendMeaning({ from, to }, [, base, ids]) {
  const list = ids.split(" ");
  const last = plainText(list.at(-1));
  const entries = list.length > 3 ? `${list.length} entries, up to ${last}` : list.map(plainText).join(", ");
  const before = plainText(base);
  const sentence = `${from} sends ${to} ${entries}, to stand after ${before}.`;
  return [sentence, `${to} takes this only if its own log has ${before}.`, "R31"];
}

function voteRequestMeaning({ from, to, text }, [, isPreVote]) {
  const last = /last=(\S+)/.exec(text)?.[1];
  const wanted = isPreVote ? "pre-vote" : "vote";
  return [
    `${from} asks ${to} for its ${wanted}. Its log ends with ${plainText(last)}.`,
    `${to} says no if its own log is more up-to-date.`,
    isPreVote ? "R19" : "R16",
  ];
}

function refusalMeaning({ from, to, text }, [, isPreVote]) {
  const wanted = isPreVote ? "pre-vote" : "vote";
  return [`${from} refuses ${to} its ${wanted}: ${plainText(text.split(": ")[1])}.`, "", "R16"];
}

function voteMeaning({ from, to, text }) {
  if (text.startsWith("Pre")) {
    return [`${from} grants ${to} its pre-vote.`, `${from} may still grant it to other nodes, too.`, "R19"];
  }
  return [`${from} gives ${to} its vote.`, `The vote was on the disk of ${from} before this message was sent.`, "R1"];
}

function rejectionMeaning({ from, text }) {
  const hint = plainText(text.split("hint=")[1]);
  const missing = `${from} does not have the entry before the new ones.`;
  return [`${missing} The logs may still agree up to ${hint}.`, "", "R34"];
}

// Names of messages in the Raft paper. The first pattern that fits counts.
const PAPER_NAMES = [
  [/^Append /, "AppendEntries"],
  [/^(Append|HeartbeatR)/, "AppendEntries reply"],
  [/^Heartbeat/, "Heartbeat (empty AppendEntries)"],
  [/^Vote /, "RequestVote"],
  [/^Vote/, "RequestVote reply"],
  [/^PreVote /, "Pre-vote request"],
  [/^PreVote/, "Pre-vote reply"],
  [/^Snapshot /, "InstallSnapshot"],
];

function openMessage(message) {
  const { from, to, text, term, lossReason, endedAt } = message;
  const [pattern, explain] = MESSAGE_MEANINGS.find(([pattern]) => pattern.test(text));
  const [meaning, consequence, rule] = explain(message, pattern.exec(text));
  const fate = lossReason ? ", lost on the way" : endedAt == null ? ", not delivered" : "";
  const name = PAPER_NAMES.find(([start]) => start.test(text))?.[1] ?? "Message";
  showCard([
    cardTop(`${name} of term ${term}${fate}`),
    html("h2", {}, meaning),
    consequence ? html("p", {}, consequence) : "",
    html("p", {}, html("code", {}, `${from} t${term} → ${to} ${text}`)),
    setup.rules[rule] ? minorButton("Why?", { "data-rule": rule }) : "",
  ]);
}

// Stories have no contents of entries, so the server reads them from the data of the nodes. Another entry may have the
// index by now, so the request names the term, and for the laboratory also the moment.
const fetchEntry = entry => sendRequest(`entry?${new URLSearchParams({ story: story.id, ...entry })}`);

async function openEntry(name, indexText) {
  const index = +indexText;
  const term = termOf(world.nodes[name], index);
  const head = html("h2", {}, "…");
  const facts = html("dl");
  const command = html("p");
  const neighbours = [
    entryLink(name, index - 1, `← Entry ${index - 1}`),
    entryLink(name, index + 1, `Entry ${index + 1} →`),
  ];
  const card = [cardTop(`Entry ${index} in the log of ${name}`), head, facts, command, html("p", {}, neighbours)];
  if (story.live) {
    openCard = card;
    draw();
  } else {
    showCard(card);
  }
  const answer = await fetchEntry({ node: name, index, term, us: Math.floor(story.timeAt(now)) });
  if (!answer?.ok) {
    head.textContent = (await answer?.text()) || NO_SERVER;
    return;
  }
  const entry = await answer.json();
  head.replaceChildren(...inOrder(entryText(entry)));
  facts.replaceChildren(...factsList(entryFacts(entry)));
  if (entry.command) command.replaceChildren(html("code", {}, entry.command));
}

function entryLink(name, index, text) {
  const { first, runs } = world.nodes[name];
  const isThere = index >= first && index <= runs.at(-1)[0];
  return isThere ? minorButton(text, { "data-entry": `${name} ${index}` }) : "";
}

function entryText({ kind, says }) {
  if (kind == "noop") return "Empty: every leader begins its term with such an entry.";
  return says.replace(/^config /, "Members: ").replace(/^call /, "Call: ");
}

function entryFacts({ answer, error, term, time, payload_bytes, replaced }) {
  const written = time ? `${time.slice(0, 19).replace("T", " ")} UTC` : "";
  const Later = replaced && "Another leader has replaced it.";
  return { Later, Answer: answer, Error: error, Term: term, Written: written, Size: `${payload_bytes} bytes` };
}
