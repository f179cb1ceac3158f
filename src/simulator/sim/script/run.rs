//! Runs a script: each command changes the world, and the resulting events become the output of the block.
//!
//! In a block of several commands, each command that printed something is repeated after a `>`. A block without output
//! says `ok`.

use core::time::Duration;

use raftctl_raft::{Config, HardState, Index, LogId, Member, NodeId, Options, Rules, StorageId, Term, WriteSeq};

use super::command::{self, Arguments, duration, number, switch};
use super::network::Link;
use super::parse::{Piece, Script};
use super::show::{self, TraceLine};
use super::story::{StoryWriter, run_recorded};
use super::whole::SeededWorld;
use super::world::{ScriptedCluster, ScriptedNode};
use super::{CommandFault, SCRIPT_BYTES_MAX, ScriptFault, change, clients, expect, inject, snapshots, witness};

/// Maximum number of rounds of delivery after which the world must be quiet.
const ROUNDS_MAX: usize = 2_000;
/// Maximum number of deadlines that may fire while one command moves clocks.
const DEADLINES_MAX: usize = 100_000;
/// Maximum number of members of a scripted cluster.
const NODES_MAX: u64 = 9;
/// Shortest election timeout of a scripted cluster. With none at all, nodes would campaign without time passing.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(10);
/// Encoded length of a proposed entry unless the script says otherwise, in bytes.
const PROPOSAL_LENGTH: u32 = 100;
/// Millionths in one percent. Scripts give the drift of clocks in percent.
const PPM_PER_PERCENT: u32 = 10_000;
/// Maximum number of entries in one `propose`.
const PROPOSALS_MAX: u64 = 10_000;

/// Runs a script, and returns its text with the new outputs. All its cores keep `rules`, except for those that its
/// `cluster` command also breaks.
///
/// With broken `rules`, the story takes another course from some point on. A failed command is then remembered, and the
/// script continues, so that it can show which invariant breaks in the end.
///
/// # Errors
/// A command is invalid or cannot be carried out, an expectation does not hold, or an invariant is broken.
pub fn run(text: &str, rules: Rules) -> Result<String, ScriptFault> {
    play(text, rules, &mut None, &mut None)
}

/// As `run`, in a world that the caller keeps. `writer`, if there is one, records the story.
pub(super) fn play(
    text: &str,
    rules: Rules,
    world: &mut Option<ScriptedCluster>,
    writer: &mut Option<Box<StoryWriter>>,
) -> Result<String, ScriptFault> {
    if text.len() > SCRIPT_BYTES_MAX {
        return Err(ScriptFault::TooLong { bytes: text.len() });
    }
    let mut script = Script::parse(text);
    let mut failed = None;
    for (place, piece) in script.pieces.iter_mut().enumerate() {
        let block = match piece {
            Piece::Block(block) => block,
            Piece::Prose(lines) => {
                if let Some(writer) = writer {
                    writer.say(lines, place == 0);
                }
                continue;
            }
        };
        block.output.clear();
        let echo = block.commands.len() > 1;
        for (line, command) in &block.commands {
            let (printed, done) = run_recorded(world, writer, command, |world| run_line(world, rules, command));
            if echo && !printed.is_empty() {
                block.output.push(format!("> {command}"));
            }
            block.output.extend(printed);
            if let Err(source) = done {
                let goes_on = !rules.are_sound() && world.is_some() && !matches!(source, CommandFault::Violated(_));
                let so_far = block.output.join("\n");
                let fault = ScriptFault::Command { line: *line, command: command.clone(), source, so_far };
                if !goes_on {
                    return Err(fault);
                }
                failed.get_or_insert(fault);
            }
        }
        if block.output.is_empty() {
            block.output.push("ok".to_owned());
        }
    }
    failed.map_or_else(|| Ok(script.render()), Err)
}

/// Carries out one line. Returns its output, and whether it succeeded.
fn run_line(slot: &mut Option<ScriptedCluster>, rules: Rules, line: &str) -> (Vec<String>, Result<(), CommandFault>) {
    match SeededWorld::parse(line) {
        Some(Ok(whole)) => whole.run(rules),
        Some(Err(fault)) => (Vec::new(), Err(fault)),
        None => {
            let done = carry_out(slot, rules, line);
            let trace =
                slot.as_mut().map_or(Vec::new(), |world: &mut ScriptedCluster| std::mem::take(&mut world.trace));
            (trace.iter().map(TraceLine::to_string).collect(), done)
        }
    }
}

fn carry_out(slot: &mut Option<ScriptedCluster>, rules: Rules, line: &str) -> Result<(), CommandFault> {
    if let Some(quiet) = line.strip_prefix("quietly ") {
        let kept = slot.as_ref().map_or(0, |world| world.trace.len());
        let done = carry_out(slot, rules, quiet.trim_start());
        if let (Ok(()), Some(world)) = (&done, slot) {
            world.trace.truncate(kept);
        }
        return done;
    }
    let (command, mut arguments) = Arguments::split(line);
    if command == "cluster" {
        if slot.is_some() {
            return Err(CommandFault::Order);
        }
        *slot = Some(cluster(rules, &mut arguments)?);
        return arguments.finish();
    }
    let world = slot.as_mut().ok_or(CommandFault::Order)?;
    if !prepare(world, &command, &mut arguments)? {
        world.start_all()?;
        if command == "expect" {
            return expect::expect(world, arguments);
        }
        if command == "inject" {
            let envelope = inject::build(world, arguments)?;
            world.trace.push(TraceLine::delivered(&envelope));
            return world.deliver(envelope);
        }
        let known = requests(world, &command, &mut arguments)?
            || clocks(world, &command, &mut arguments)?
            || messages(world, &command, &mut arguments)?
            || links(world, &command, &mut arguments)?
            || faults(world, &command, &mut arguments)?
            || views(world, &command, &mut arguments)?;
        if !known {
            return Err(CommandFault::UnknownCommand);
        }
    }
    arguments.finish()
}

fn cluster(rules: Rules, arguments: &mut Arguments) -> Result<ScriptedCluster, CommandFault> {
    let mut options = Options { pre_vote: true, check_quorum: true, ..Options::default() };
    let seed = arguments.take_number("seed")?.unwrap_or(1);
    let switches = [
        ("pre_vote", &mut options.pre_vote),
        ("check_quorum", &mut options.check_quorum),
        ("lease_reads", &mut options.lease_reads),
    ];
    for (key, field) in switches {
        if let Some(value) = arguments.take_value(key) {
            *field = switch(&value)?;
        }
    }
    take_timeouts(&mut options, arguments)?;
    if let Some(word) = arguments.take_value("drift") {
        options.clock_drift_ppm = command::percent(&word)? * PPM_PER_PERCENT;
    }
    let idle = arguments.take_value("idle_heartbeat").map(|value| duration(&value)).transpose()?;
    options.idle_heartbeat_interval = idle.unwrap_or(options.heartbeat_interval);
    let limits = [
        ("max_inflight_bytes", &mut options.max_inflight_bytes),
        ("max_append_bytes", &mut options.max_append_bytes),
        ("max_uncommitted_bytes", &mut options.max_uncommitted_bytes),
        ("retain", &mut options.retain_entries),
        ("retain_max", &mut options.retain_entries_max),
    ];
    for (key, field) in limits {
        *field = arguments.take_number(key)?.unwrap_or(*field);
    }
    let counts = [
        ("max_inflight_messages", &mut options.max_inflight_messages),
        ("max_pending_reads", &mut options.max_pending_reads),
        ("max_transfers", &mut options.max_snapshot_transfers),
    ];
    for (key, field) in counts {
        if let Some(count) = arguments.take_number(key)? {
            *field = usize::try_from(count).unwrap_or(usize::MAX);
        }
    }
    let broken = arguments.take_value("break").map_or(Ok(Rules::sound()), |value| value.parse::<Rules>());
    let rules = broken?.broken().fold(rules, Rules::and_without);
    let [learners, empty, spare] = ["learners", "empty", "spare"].map(|key| arguments.take_listed(key));
    let (learners, empty, spare) = (learners?, empty?, spare?);
    if let Some(bytes) = arguments.take_number("chunk")? {
        options.max_chunk_bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
    }
    let has_witness = witness::take_switch(arguments)?;
    let count = number(&arguments.take("the number of nodes")?)?;
    if !(1..=NODES_MAX).contains(&count) {
        return Err(CommandFault::NotA { wanted: "a number of nodes from 1 to 9", word: count.to_string() });
    }
    let mut config = Config::of((1..=count).map(member).collect(), learners);
    if has_witness {
        witness::add_to(&mut config);
    }
    let mut world = ScriptedCluster::new(config, options, rules, seed);
    for id in empty {
        world.disk_before_start(id)?.wipe();
    }
    for id in spare {
        if id.0 > NODES_MAX {
            return Err(CommandFault::NotA { wanted: "a node from n1 to n9", word: id.to_string() });
        }
        world.add_spare(&member(id.0));
    }
    Ok(world)
}

fn take_timeouts(options: &mut Options, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let times = [("election", &mut options.election_timeout), ("heartbeat", &mut options.heartbeat_interval)];
    for (key, field) in times {
        if let Some(value) = arguments.take_value(key) {
            *field = duration(&value)?;
        }
    }
    if options.election_timeout < ELECTION_TIMEOUT_MIN {
        let word = format!("{}ms", options.election_timeout.as_millis());
        return Err(CommandFault::NotA { wanted: "an election timeout of at least 10ms", word });
    }
    Ok(())
}

/// A node of this world as a configuration lists it.
pub(super) fn member(id: u64) -> Member {
    Member {
        id: NodeId(id),
        name: format!("n{id}"),
        address: format!("127.0.0.1:{}", 7000 + id),
        storage: StorageId(u128::from(id)),
    }
}

/// Commands that prepare disks before the nodes start.
fn prepare(world: &mut ScriptedCluster, verb: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match verb {
        "log" if !world.is_started() && !arguments.is_empty() => {
            let id = arguments.take_node()?;
            let mut terms = Vec::new();
            for word in arguments.take_rest() {
                let (term, times) = word.split_once('*').unwrap_or((&word, "1"));
                let (term, times) = (command::term(term)?, number(times)?);
                if terms.len() as u64 + times.min(PROPOSALS_MAX + 1) > PROPOSALS_MAX || terms.last() > Some(&term) {
                    return Err(CommandFault::NotA { wanted: "one of at most 10000 terms that do not fall", word });
                }
                terms.extend((0..times).map(|_| term));
            }
            world.prepare_log(id, &terms)?;
        }
        "term" => {
            let id = arguments.take_node()?;
            let term = Term(command::term(&arguments.take("a term")?)?);
            world.disk_before_start(id)?.hard_state = HardState { term, vote: None };
        }
        "vote" => {
            let id = arguments.take_node()?;
            let vote = Some(arguments.take_node()?);
            world.disk_before_start(id)?.hard_state.vote = vote;
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Commands that give a core the requests of clients and operators, and the reports of its transport.
fn requests(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match command {
        "campaign" | "elect" => {
            let id = arguments.take_node()?;
            world.input(id, |core, now| core.campaign(now))?;
            if command == "elect" {
                stabilize(world)?;
            }
        }
        "propose" => {
            let id = arguments.take_node()?;
            let length =
                arguments.take_number("length")?.map_or(PROPOSAL_LENGTH, |l| u32::try_from(l).unwrap_or(u32::MAX));
            let count = arguments.take_optional().map_or(Ok(1), |word| number(&word))?;
            if count == 0 || count > PROPOSALS_MAX {
                return Err(CommandFault::NotA { wanted: "from 1 to 10000 entries", word: count.to_string() });
            }
            propose(world, id, count, length)?;
        }
        "read" => {
            let id = arguments.take_node()?;
            let label = arguments.take("a read like t1")?;
            let ticket = number(label.strip_prefix('t').unwrap_or(&label))?;
            world.note_read(id, ticket);
            if arguments.take_flag("lease") && world.read_by_lease(id, ticket)? {
                return Ok(true);
            }
            if let Err(refusal) = world.input(id, |core, _| core.read(ticket))? {
                world.trace.push(show::refusal(id, refusal));
            }
        }
        "transfer" => {
            let id = arguments.take_node()?;
            let to = arguments.take_nodes().first().copied();
            if let Err(refusal) = world.input(id, |core, now| core.transfer(now, to))? {
                world.trace.push(show::refusal(id, refusal));
            }
        }
        "submit" => clients::submit(world, arguments)?,
        "change" => {
            change::change(world, arguments)?;
        }
        "snapshot" => snapshots::take(world, arguments)?,
        "unreachable" | "gone" | "silent" | "restarted" | "append-lost" | "snapshot-lost" => {
            let (id, peer) = (arguments.take_node()?, arguments.take_node()?);
            match command {
                "unreachable" => world.input(id, |core, now| core.unreachable(now, peer))?,
                "gone" => world.input(id, |core, now| core.peer_ended(now, peer))?,
                "silent" => world.input(id, |core, now| core.machine_silent(now, peer))?,
                "restarted" => world.input(id, |core, now| core.peer_restarted(now, peer))?,
                "append-lost" => world.input(id, |core, _| core.append_lost(peer))?,
                _ => world.input(id, |core, _| core.snapshot_lost(peer))?,
            }
        }
        "copied" => world.input(arguments.take_node()?, |core, now| core.note_own_copy(now))?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Proposes entries. The world must know them before the core is drained, because the core's write refers to them.
fn propose(world: &mut ScriptedCluster, id: NodeId, count: u64, length: u32) -> Result<(), CommandFault> {
    let lengths = vec![length; usize::try_from(count).expect("the count is bounded")];
    let core = world.node_mut(id)?.core.as_mut().ok_or(CommandFault::Down { node: id })?;
    match core.propose(&lengths) {
        Ok(first) => {
            let last = LogId { index: first.index + (count - 1), term: first.term };
            for offset in 0..count {
                world.create(LogId { index: first.index + offset, term: first.term }, length, None);
            }
            let range = if count == 1 { first.to_string() } else { format!("{first} to {last}") };
            world.trace.push(TraceLine::plain(format!("{id} appends {range}")));
        }
        Err(refusal) => world.trace.push(show::refusal(id, refusal)),
    }
    world.drain(id)
}

fn clocks(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match command {
        "clock" => {
            let id = arguments.take_node()?;
            let word = arguments.take("a rate like +10%")?;
            world.node_mut(id)?.rate_percent = command::rate(&word)?;
        }
        "tick" => {
            let named = arguments.take_nodes();
            let span = arguments.take_duration()?;
            let ids = if named.is_empty() { all(world) } else { named };
            for id in ids {
                tick(world, id, span)?;
            }
        }
        "run" => {
            let span = arguments.take_duration()?;
            let before = world.trace.len();
            run_for(world, span)?;
            let tail = world.trace.split_off(before);
            world.trace.extend(tail.into_iter().filter(TraceLine::is_outline));
        }
        "stabilize" => stabilize(world)?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Lets `span` of real time pass for one node, whose clock may run fast or slow. The core gets a tick at each deadline
/// on the way.
fn tick(world: &mut ScriptedCluster, id: NodeId, span: Duration) -> Result<(), CommandFault> {
    let node = world.node(id)?;
    let target = node.clock + node.elapsed_by_clock(span);
    for _ in 0..DEADLINES_MAX {
        let node = world.node_mut(id)?;
        let due = node.core.as_ref().and_then(|core| core.next_deadline()).filter(|due| *due <= target);
        let Some(due) = due else {
            node.clock = target;
            return Ok(());
        };
        node.clock = node.clock.max(due);
        world.input(id, |core, now| core.tick(now))?;
    }
    Err(CommandFault::NeverQuiet { steps: DEADLINES_MAX })
}

/// Runs all clocks side by side from deadline to deadline, and delivers all messages without delay.
fn run_for(world: &mut ScriptedCluster, span: Duration) -> Result<(), CommandFault> {
    let mut left = span;
    for _ in 0..DEADLINES_MAX {
        stabilize(world)?;
        let wait = |node: &ScriptedNode| Some(node.until(node.core.as_ref()?.next_deadline()?));
        let step = world.nodes.values().filter_map(wait).min();
        let step = step.unwrap_or(left).min(left);
        for node in world.nodes.values_mut() {
            node.clock += node.elapsed_by_clock(step);
        }
        left -= step;
        for id in all(world) {
            if world.node(id)?.core.is_some() {
                world.input(id, |core, now| core.tick(now))?;
            }
        }
        if left.is_zero() {
            return stabilize(world);
        }
    }
    Err(CommandFault::NeverQuiet { steps: DEADLINES_MAX })
}

fn stabilize(world: &mut ScriptedCluster) -> Result<(), CommandFault> {
    for _ in 0..ROUNDS_MAX {
        if !world.deliver_round()? {
            return Ok(());
        }
    }
    Err(CommandFault::NeverQuiet { steps: ROUNDS_MAX })
}

/// Commands that deliver, lose or repeat messages.
fn messages(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match command {
        "deliver" | "drop" => {
            let count = arguments.take_number("count")?;
            let newest = arguments.take_flag("last");
            let count = count.or(newest.then_some(1)).map_or(usize::MAX, |n| usize::try_from(n).unwrap_or(usize::MAX));
            let links = arguments.take_links();
            let taken = take_messages(world, &links, count, newest)?;
            for envelope in taken {
                if command == "drop" {
                    world.note_lost(&envelope, "chance");
                    world.trace.push(TraceLine::lost(&envelope));
                } else {
                    world.trace.push(TraceLine::delivered(&envelope));
                    world.deliver(envelope)?;
                }
            }
        }
        "duplicate" | "copy" => {
            let (from, to) = arguments.take_link()?;
            let oldest = world.network.oldest((from, to)).cloned();
            let oldest = oldest.ok_or(CommandFault::NothingQueued { from, to })?;
            if command == "duplicate" {
                world.network.send(&oldest);
            } else {
                world.copies.insert(arguments.take("a name for the copy")?, oldest);
            }
        }
        "replay" => {
            let name = arguments.take("the name of a copy")?;
            let copy = world.copies.get(&name).cloned().ok_or(CommandFault::NoCopy { name })?;
            world.trace.push(TraceLine::delivered(&copy));
            world.deliver(copy)?;
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Messages from `links`, or from all links that have messages and are not held.
fn take_messages(
    world: &mut ScriptedCluster,
    links: &[Link],
    count: usize,
    newest: bool,
) -> Result<Vec<raftctl_raft::Envelope>, CommandFault> {
    let named = if links.is_empty() { world.network.busy_links() } else { links.to_vec() };
    let mut taken = Vec::new();
    for link in named {
        let found = world.network.take(link, count, newest);
        if found.is_empty() {
            return Err(CommandFault::NothingQueued { from: link.0, to: link.1 });
        }
        taken.extend(found);
    }
    Ok(taken)
}

fn links(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match command {
        "cut" => {
            let here = arguments.take_nodes();
            if !arguments.take_flag("|") {
                return Err(CommandFault::Missing { wanted: "a bar between the two sides" });
            }
            let there = arguments.take_nodes();
            for (one, other) in here.iter().flat_map(|one| there.iter().map(move |other| (*one, *other))) {
                cut(world, (one, other));
                cut(world, (other, one));
            }
        }
        "isolate" => {
            let id = arguments.take_node()?;
            for other in all(world).into_iter().filter(|other| *other != id) {
                cut(world, (id, other));
                cut(world, (other, id));
            }
        }
        "oneway" => {
            let (from, to) = arguments.take_link()?;
            cut(world, (to, from));
        }
        "heal" => {
            let named = arguments.take_nodes();
            world.network.mend(|(from, to)| named.is_empty() || named.contains(&from) || named.contains(&to));
        }
        "witness" => witness::cut_or_heal(world, arguments)?,
        "hold" | "release" => {
            for link in arguments.take_links() {
                if command == "hold" { world.network.hold(link) } else { world.network.release(link) }
            }
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn cut(world: &mut ScriptedCluster, link: Link) {
    let lost = world.network.cut(link);
    lost.iter().for_each(|envelope| world.note_lost(envelope, "cut"));
    world.trace.extend(lost.iter().map(TraceLine::lost));
}

/// Commands for disks and crashes.
fn faults(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    match command {
        "persist" => {
            let auto = arguments.take_flag("auto");
            if auto || arguments.take_flag("off") {
                let named = arguments.take_nodes();
                for id in if named.is_empty() { all(world) } else { named } {
                    world.node_mut(id)?.auto_persist = auto;
                    if auto {
                        world.persist(id, None)?;
                    }
                }
            } else {
                let id = arguments.take_node()?;
                let named = if arguments.take_flag("first") { world.node(id)?.disk.oldest_pending() } else { None };
                let upto = arguments.take_optional().map(|word| number(word.trim_start_matches('#'))).transpose()?;
                world.persist(id, named.or(upto.map(WriteSeq)))?;
            }
        }
        "worker" => snapshots::work(world, arguments)?,
        "fail" => {
            let id = arguments.take_node()?;
            world.input(id, |core, _| core.persist_failed("the write was refused".to_owned()))?;
        }
        "crash" => world.crash(arguments.take_node()?)?,
        "restart" => {
            let id = arguments.take_node()?;
            if arguments.take_flag("wipe-hints") {
                world.node_mut(id)?.disk.commit_hint = Index(0);
            }
            let (damaged, cut) = (arguments.take_number("damaged")?, arguments.take_number("cut")?);
            for from in [damaged, cut].into_iter().flatten().filter(|from| *from > 1) {
                world.node_mut(id)?.disk.lose_from(Index(from));
            }
            let node = world.node_mut(id)?;
            node.disk.is_recovering |= damaged.is_some();
            if cut.is_some() {
                node.is_log_cut = true;
                node.disk.lost.clear();
            }
            if arguments.take_flag("new-disk") {
                world.replace_disk(id)?;
            }
            world.start(id)?;
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn views(world: &mut ScriptedCluster, command: &str, arguments: &mut Arguments) -> Result<bool, CommandFault> {
    let lines = match command {
        "status" => show::status(world),
        "log" => {
            let named = arguments.take_nodes();
            show::logs(world, &if named.is_empty() { all(world) } else { named })?
        }
        "progress" => show::progress(world, arguments.take_node()?)?,
        "config" => {
            let named = arguments.take_nodes();
            show::configs(world, &if named.is_empty() { all(world) } else { named })?
        }
        "inflight" => world.network.in_flight().map(TraceLine::message).collect(),
        _ => return Ok(false),
    };
    world.trace.extend(lines);
    Ok(true)
}

fn all(world: &ScriptedCluster) -> Vec<NodeId> {
    world.nodes.keys().copied().collect()
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Rule;

    use super::*;

    fn fault_of(script: &str) -> String {
        let fault = run(script, Rules::sound()).expect_err("the script has a fault");
        fault.to_string().lines().next().expect("a fault says something").to_owned()
    }

    #[test]
    fn a_run_script_runs_to_the_same_text_again() {
        let first =
            run("# Elect.\n\ncluster 3\n\nelect n1\nexpect leader n1\n", Rules::sound()).expect("the script runs");
        assert!(first.contains("* n1 became leader in term 2"), "{first}");
        assert_eq!(run(&first, Rules::sound()).expect("its own output is a script"), first);
    }

    #[test]
    fn faults_name_line_command_and_cause() {
        assert_eq!(
            fault_of("elect n1\n"),
            "line 1: `elect n1`: a script must start with `cluster`, and use it only once"
        );
        assert_eq!(fault_of("cluster 3\n\njump n1\n"), "line 3: `jump n1`: unknown command");
        assert_eq!(fault_of("cluster 3\nelect n7\n"), "line 2: `elect n7`: n7 is not in this cluster");
        assert_eq!(fault_of("cluster 3\ncrash n1\nelect n1\n"), "line 3: `elect n1`: n1 is down");
        assert_eq!(
            fault_of("cluster 3\nexpect leader n1\n"),
            "line 2: `expect leader n1`: expected n1 to lead, found nobody"
        );
        assert_eq!(
            fault_of("cluster 3\ndeliver n1->n2\n"),
            "line 2: `deliver n1->n2`: no message is in flight from n1 to n2"
        );
        assert_eq!(
            fault_of("cluster 3\nlog n1 3 2\n"),
            "line 2: `log n1 3 2`: `2` is not one of at most 10000 terms that do not fall"
        );
        assert_eq!(fault_of("cluster 3\nterm n1 0\n"), "line 2: `term n1 0`: `0` is not a term from 1 to a million");
        assert_eq!(
            fault_of("cluster 3 election=0ms\n"),
            "line 1: `cluster 3 election=0ms`: `0ms` is not an election timeout of at least 10ms"
        );
    }

    #[test]
    fn a_broken_invariant_fails_the_script() {
        let forged = "cluster 3\nelect n1\ninject n2->n1 t2 ack index=2\npropose n1\ninject n2->n1 t2 ack index=3\n";
        let fault = fault_of(forged);
        assert!(fault.contains("invariant I8") || fault.contains("invariant I9"), "{fault}");
    }

    #[test]
    fn a_rule_is_broken_from_outside_or_by_the_script() {
        let early = "persist off\ncampaign n1\ndeliver n1->n2\n";
        let sound = format!("cluster 3 pre_vote=off\n{early}");
        let broken = format!("cluster 3 pre_vote=off break=R15-durable\n{early}");
        run(&sound, Rules::sound()).expect_err("vote requests wait for the disk");
        run(&sound, Rules::without(Rule::VoteRequestWaits)).expect("vote requests are sent at once");
        run(&broken, Rules::sound()).expect("vote requests are sent at once");
        assert_eq!(
            fault_of("cluster 3 break=R47-else\n"),
            "line 1: `cluster 3 break=R47-else`: `R47-else` is not a rule that can be broken"
        );
    }

    #[test]
    fn a_term_that_was_not_persisted_is_gone_after_a_crash() {
        let script = "cluster 1\npersist off n1\ncampaign n1\ncrash n1\nrestart n1\nexpect term n1 1\n";
        run(script, Rules::sound()).expect("the term was never durable");
    }
}
