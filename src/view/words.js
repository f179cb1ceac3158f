// Puts events and scripts into sentences. This file never accesses the page, so tests run it without a browser.

const NUMBER_WORDS = ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

const joinNames = names => (names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`);
const capitalized = text => text && text[0].toUpperCase() + text.slice(1);

// Replaces notations that only some readers know, and raftctl's words by those of the Raft paper. Stories keep their
// own words and ids. `src/learn/wording.rs` does the same for the terminal.
function plainText(text) {
  return text
    .replace(/(?:entry )?(\d+)@(\d+)/g, "entry $1 of term $2")
    .replace("became pre-candidate", "started a pre-vote")
    .replace("a quorum promised its votes", "a majority granted the pre-vote")
    .replace(/\bALARM: (\S+) says that/, "heard from $1 that")
    .replace(/\bALARM: /, "noticed: ")
    .replaceAll("quorum", "majority")
    .replaceAll("hard state", "persistent state")
    .replace(/\b(an|any|every|one|empty|no|whose|with|by|takes|heartbeats and) appends?\b/gi, "$1 AppendEntries")
    .replace(/\bvote request/g, "RequestVote message")
    .replace(/ \([RI]\d+(, [RI]\d+)*\)/g, "")
    .replace(/^woke up (\d+) ms late/, "was stalled for $1 ms")
    .replace(/^configuration at (\d+) in force:/, "agreed on the members in entry $1:");
}

// Invariants that have a name in the paper: those of figure 3, and that of section 8.
const PROPERTIES = new Map([
  ["election safety", "Election Safety"],
  ["leader append only", "Leader Append-Only"],
  ["log matching", "Log Matching"],
  ["leader completeness", "Leader Completeness"],
  ["state machine safety", "State Machine Safety"],
  ["linearizable reads", "Linearizability"],
]);

// The sentence for the record of a violated invariant. Lessons play scripts, whose other names are internal.
function violationText(story, { rule, says }) {
  const name = rule.replace(/^[RI]\d+ /, "");
  const other = story.from == "script" ? "An invariant" : `The rule “${name}”`;
  return `${PROPERTIES.get(name.replace("-", " ")) ?? other} is violated: ${plainText(says)}`;
}

// Where a rule comes from, such as "§5.2, thesis 3.3".
function sourceText(source) {
  if (!source || source == "ours") return "A rule of raftctl";
  return source.replace(/^(?=§|fig)/, "Raft paper ").replace("thesis", "Ongaro's thesis");
}

function recordSentence(record) {
  const text = (record.n ? record.n + " " : "") + record.says;
  return record.n || /^n\d/.test(text) ? text : capitalized(text);
}

// Verbs of one node, and of several.
const PLURALS = [
  [/^was /, "were "],
  [/^is /, "are "],
  [/^became (follower|candidate)/, "became $1s"],
  ["its election timeout passed", "their election timeouts passed"],
  ["it was told to", "they were told to"],
];

// The text of an item in the list of events, without the names of the nodes. `also` are the other nodes with the event.
function eventText(story, { node, text, also }) {
  const committed = !story.without.length && /^committed up to (\d+)/.exec(text)?.[1];
  if (committed) return `know${also.length ? "" : "s"} that entry ${committed} is committed`;
  if (!also.length) return plainText(text).replace(`already voted for ${node}`, "it voted for itself");
  return PLURALS.reduce((plural, [one, many]) => plural.replace(one, many), plainText(text));
}

// What a film without a rule says in place of an expectation, which is about nodes that keep every rule. None for any
// other text.
function expectationText({ without }, text) {
  const [, wanted, found] = /^This story expects (.*) here, and finds (.*)\.$/.exec(text) ?? [];
  if (!wanted || !without?.length) return "";
  const [, field, node, value] = /^(\w+) (?:of|at) (\S+) to be (.*)$/.exec(wanted) ?? [];
  if (!field) return `With every rule, this story expects ${wanted} here. Without this one it finds ${found}.`;
  if (field != "commit") {
    return `With every rule the ${field} of ${node} is ${value} here. Without this one it is ${found}.`;
  }
  const upTo = index => (+index ? `everything up to entry ${index}` : "nothing");
  const withRules = `With every rule ${node} has committed ${upTo(value)} here.`;
  return `${withRules} Without this one it has committed ${upTo(found)}.`;
}

// The content of an event as fields. Code that uses them does not depend on the words of the event's sentence.
const eventFields = record => Object.values(record.event ?? {})[0] ?? {};

const entryName = ({ index, term }) => `entry ${index} of term ${term}`;

const REFUSALS = {
  "stale-term": () => "the asked term is behind",
  "log-behind": refusal => `its own log goes on to ${entryName(refusal.mine)}`,
  "already-voted": (refusal, node) => (refusal.to == node ? "it voted for itself" : `already voted for ${refusal.to}`),
  "leader-known": refusal => `${refusal.leader} leads this term`,
  "leader-alive": refusal => `${refusal.leader} was heard less than an election timeout ago`,
  recovering: () => "own log is being repaired",
  "may-be-bound": () => "a promise to another leader may still hold",
};

// A reason is a name, or a name with fields.
function refusalText(reason, node) {
  const [name, fields] = typeof reason == "string" ? [reason] : (Object.entries(reason ?? {})[0] ?? []);
  return REFUSALS[name]?.(fields, node);
}

// Sentences for events, with the reason: for one node, or for several if `areMany`.
const EVENT_REASONS = {
  "vote-refused": (fields, areMany, node) => {
    const why = refusalText(fields.reason, !areMany && node);
    return why && `${areMany ? "give" : "gives"} ${fields.to} no ${fields.pre ? "pre-vote" : "vote"}: ${why}`;
  },
  truncated: (fields, areMany, node, isNeedless) => {
    const cut = `${areMany ? "cut their logs" : "cuts its log"} from entry ${fields.from} on`;
    if (isNeedless) return `${cut}, though ${fields.by_leader} has the same there`;
    return `${cut}: ${fields.by_leader} has something else there`;
  },
  "snapshot-installed": (fields, areMany) => {
    const take = areMany ? "take" : "takes";
    return `${take} the snapshot of ${fields.from} in place of ${areMany ? "their logs" : "its log"}`;
  },
};

function reasonText(record, areMany) {
  if (record.is == "differs") return "breaks the rule here";
  return record.event && EVENT_REASONS[record.what]?.(eventFields(record), areMany, record.n, record.isNeedless);
}

// What has happened to a node, or on the links between nodes.
function sentenceAbout(record) {
  const [, some, others] = (!record.n && /^(.*) cut off from (.*)$/.exec(record.says)) || [];
  if (some) {
    const are = some.includes(" ") ? "are" : "is";
    return `${joinNames(some.split(" "))} ${are} cut off from ${joinNames(others.split(" "))}.`;
  }
  if (!record.n) return plainText(recordSentence(record)) + ".";
  const owner = /^recovery/.test(record.what) ? `${record.n}'s` : record.n;
  return plainText(`${owner} ${reasonText(record) ?? withCutNames(record)}`) + ".";
}

function withCutNames(record) {
  const { links } = record.event ?? {};
  const cut = links?.from.length ? links.from : (links?.to ?? []);
  return cut.length ? record.says.replace(cut.join(" "), joinNames(cut)) : record.says;
}
