//! `raftctl restore`: puts keys back as they were at an earlier moment, in the running cluster. All other keys stay as
//! they are.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{bytes, node_name};
use raftctl_cli_shared::base::{facts, threads};
use raftctl_cli_shared::connection::archives::KeyArgs;
use raftctl_cli_shared::connection::backup::rescued::read_with_warnings;
use raftctl_cli_shared::connection::backup::{file_or_stdin, read_for_cluster, read_label, warning_for_file};
use raftctl_cli_shared::connection::earlier_state::{LACKS_WRITES, MomentArgs, in_cluster, print_doubts};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::documents::LazyList;
use raftctl_cli_shared::terminal::output::{object, printable};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_inspect::moment::Target;
use raftctl_inspect::restore_plan::{Action, KeyPlan, LeasePlan};
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::text::values::encode_base64;
use raftctl_kv::state_machine::{Entry, KeyRange};
use raftctl_recovery::earlier_state::{ChosenState, Origin, ProgramUse, in_archive, in_directories};
use raftctl_recovery::keys::{Comparison, Outcome, Restore, Risk, count, saved_at_ms, unfinished};
use raftctl_recovery::running_nodes;
use raftctl_storage::restore::ETCD_CLUSTER;

/// Restore keys to an earlier state, for example after an accidental deletion
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Back up and recover"))]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl restore --prefix prod/ --at 14:02Z --dry-run      what would change, compared with 14:02 today (UTC)
  raftctl restore --prefix prod/ --at 15:02+01:00           restore deleted keys
  raftctl restore --prefix prod/ --at 10m --exact           also undo what was written below prod/ since then
  raftctl restore colour --before 1204                      as it was before revision 1204
  raftctl restore colour --before etcd:977                  before a revision that etcdctl has printed
  raftctl restore --prefix prod/ --from backup.snap         from a backup

Keys that no longer exist are restored with their values. Keys below the prefix that are different now, or new, stay as
they are, unless you add --exact: then they are changed or removed, too. No other key is touched.
The keys of `lock` and `elect` are never restored, because that could give a lock two holders.
The restore is one transaction, up to about 2,000 keys or 3 MB; more keys are restored in several consecutive
transactions. A key written with --ttl returns until that would have expired, also after `leases revoke`, and then has a
shared lease. A key with a shared lease returns only if this cluster still has the lease. If such a key exists, it keeps its current lease.
An ambiguous time or revision is refused.
`raftctl status` shows how far back you can go. For a whole cluster, see `raftctl cluster up --restore`.")]
pub struct Args {
    /// Key to restore
    #[arg(value_name = "KEY", required_unless_present_any = ["prefix", "all", "from"], conflicts_with_all = ["prefix", "all"],
        add = facts::Offer::Keys)]
    pub key: Option<OsString>,

    /// Restore all keys with this prefix
    #[arg(long, value_name = "PREFIX", conflicts_with = "all", add = facts::Offer::Keys)]
    pub prefix: Option<OsString>,

    /// Restore all keys
    #[arg(long)]
    pub all: bool,

    #[command(flatten)]
    pub moment: MomentArgs,

    /// Take the keys from a backup, an archive or its cluster file, or the directories of stopped nodes [default: the running nodes]
    #[arg(long, value_name = "FILE|DIR", num_args = 1.., value_hint = clap::ValueHint::AnyPath, conflicts_with = "node")]
    pub from: Vec<PathBuf>,

    #[command(flatten)]
    pub archive: KeyArgs,

    /// Also change and remove keys that are different now or new, so that the prefix is exactly as it was
    #[arg(long)]
    pub exact: bool,

    /// Show what would be put, changed and removed, without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// With --dry-run, print the values instead of their sizes
    #[arg(long, requires = "dry_run")]
    pub values: bool,

    /// Skip the confirmations, such as that for a source that lacks writes
    #[arg(long)]
    pub yes: bool,

    /// Read KEY or PREFIX as base64, and print keys and values as base64
    #[arg(long)]
    pub base64: bool,

    /// Node whose log to read [default: a follower]
    #[arg(long, value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: Option<String>,
}

/// Notes on keys whose earlier leases would have ended. Renewals of a deleted key cannot be seen.
const RENEWED: &str = "unchanged: same value, and the lease was renewed or removed since then";
const EXPIRED: &str = "left out: the lease has ended, would have expired unless renewed, or exists only in another cluster; \
     --dry-run --values shows keys and values; for a renewed TTL, choose a moment just before the deletion";

const LOCKS: &str = "left alone: a name that ends with the id of its lease is that of a lock or an election";

const EMPTY_KEY_ADVICE: &str =
    "`scan --at` or `snapshot show --items` shows its earlier value, and `put ''` or `delete ''` changes it";

/// The moment to which the keys go back, for the output.
struct AsOf {
    position: String,
    complete_until: Option<String>,
    warnings: Vec<String>,
}

pub fn run(context: &Context, mut arguments: Args) -> Result<Exit, Failure> {
    for place in &mut arguments.from {
        *place = file_or_stdin(place)?.to_owned();
    }
    restore_keys(context, &arguments)
}

fn restore_keys(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let (keys, exact, is_preview) = (wanted(arguments)?, arguments.exact, arguments.dry_run);
    let (mut interrupt, is_writing) = listen(context)?;
    let mut warnings = Vec::new();
    let (found, lacks_writes) = earlier_state(context, arguments, &keys, &mut warnings)?;
    selection::print_cluster_unless_named(context);
    context.printer.note(format_args!("as of {}, from {}", found.position(), found.from));
    warnings.extend(print_doubts(context, &found));
    let mut as_of =
        AsOf { position: found.position(), complete_until: found.complete_until_ms.and_then(time_text), warnings };
    let saved_ms = saved_at_ms(context, &arguments.from, &found.from);
    let since_ms = if Restore::lacks_age(&found) {
        running_nodes::since_ms(context, remote::runtime()?, remote::open(context, None), &found.state)?
    } else {
        found.since_ms
    };
    let restore = Restore { former: &found.state, since_ms, saved_ms, keys, exact, is_preview };
    let compare =
        async |client: &mut _| restore.compare(context, client, !arguments.from.is_empty(), arguments.all).await;
    let Comparison { plan, is_foreign, omits_empty_key } =
        remote::block_on(remote::with_client(context, None, compare))?;
    let mut alert = |text: String| {
        context.printer.alert(&text);
        as_of.warnings.push(text);
    };
    if is_foreign {
        let text = if found.state.cluster_id == ETCD_CLUSTER {
            format!("{} is in etcd's format, which does not name its cluster", found.from)
        } else {
            format!("{} comes from another cluster; that is normal after a restore or a recovery", found.from)
        };
        if arguments.exact { alert(text) } else { context.printer.note(text) }
    }
    let empty_key = omits_empty_key.then(|| format!("the empty key differs, and stays as it is; {EMPTY_KEY_ADVICE}"));
    restore.lease_warnings(&plan).into_iter().chain(empty_key).for_each(alert);
    if restore.is_empty() {
        context.printer.alert("no such key existed then; check the time or revision, and the key or --prefix");
    }
    // A relative time means a later moment in the next command.
    let is_time = matches!(arguments.moment.moment(), Some(Target::Time { .. }));
    let fixed = is_time.then(|| format!("--at index:{} instead of the time", found.state.loaded.meta.last.index));
    // With --exact, an absent key is the state that was asked for.
    let expected = Outcome::expected(&plan);
    let finds_nothing = restore.is_empty() && !exact || have_all_expired(&restore, &expected);
    let or_absent = |exit| if finds_nothing { Exit::Absent } else { exit };
    if is_preview {
        let shown = preview(context, arguments, &plan, as_of);
        fixed.inspect(|fixed| context.printer.note(format_args!("to restore exactly this moment, use {fixed}")));
        return shown.map(or_absent);
    }
    let risk = expected.risk(restore.is_empty(), is_foreign, arguments.moment.moment());
    ask(context, arguments.yes, lacks_writes, risk)?;
    *is_writing.lock().expect("no holder of the lock panics") = true;
    let mut outcome = Outcome::default();
    let done = remote::block_on(async {
        let write = async |client: &mut _| restore.carry_out(context, client, plan, &mut outcome).await;
        tokio::select! {
            done = remote::with_client(context, None, write) => done,
            () = interrupt.wait() => Err(Failure::interrupted("the restore").cause("the last transaction may or may not have been applied")),
        }
    });
    done.map_err(|failure| unfinished(failure, &outcome, fixed.as_deref()))?;
    report(context, &outcome, as_of).map(or_absent)
}

/// Whether the restore writes nothing, because the lease of each wanted key has ended.
fn have_all_expired(restore: &Restore<'_>, expected: &Outcome) -> bool {
    let wanted = || restore.former.loaded.image.map().entries_in(&restore.keys).count();
    expected.expired > 0 && expected.removed == 0 && expected.expired == wanted() as u64
}

fn ask(context: &Context, yes: bool, lacks_writes: bool, risk: Option<Risk>) -> Result<(), Failure> {
    if lacks_writes {
        confirm(context, yes, LACKS_WRITES)?;
    }
    let question = match risk {
        Some(Risk::OnlyRemoves { removed }) => format!("remove {}, and restore none", count(removed)),
        Some(Risk::OtherCluster { changed, removed }) => {
            format!("change {} and remove {removed}, as in that other cluster", count(changed))
        }
        None => return Ok(()),
    };
    confirm(context, yes, &question)
}

/// Listens for interrupts. Reading a log cannot be cancelled, so an interrupt ends the process until the caller sets
/// the flag, before its first write.
fn listen(context: &Context) -> Result<(Interrupt, Arc<Mutex<bool>>), Failure> {
    let (interrupt, is_writing) = (Interrupt::listen()?, Arc::new(Mutex::new(false)));
    let (mut own, flag, runtime) = (interrupt.clone(), Arc::clone(&is_writing), remote::runtime()?);
    let printer = context.with(context.global.clone()).printer;
    threads::start(move || {
        runtime.block_on(own.wait());
        // The lock is held until the process ends, so no write can begin after the message.
        let is_writing = flag.lock().expect("no holder of the lock panics");
        if !*is_writing {
            let failure = Failure::interrupted("the restore").cause("nothing was changed");
            printer
                .failure(&failure.fix("run the command again; a relative time such as 10m then means a later moment"));
            std::process::exit(i32::from(Exit::Interrupted.code()));
        }
    })?;
    Ok((interrupt, is_writing))
}

fn wanted(arguments: &Args) -> Result<KeyRange, Failure> {
    let read = |word: &OsString| bytes(word, arguments.base64);
    if let Some(key) = &arguments.key {
        return match read(key)? {
            key if key.is_empty() => Err(Failure::new(Code::Usage, "the empty key cannot be restored")
                .cause("transactions do not accept it; perhaps a variable is not set")
                .fix(EMPTY_KEY_ADVICE)),
            key => Ok(KeyRange::one(key)),
        };
    }
    if arguments.prefix.is_none() && !arguments.all {
        let failure = Failure::new(Code::Usage, "the key to restore is missing");
        return Err(match arguments.from.as_slice() {
            [first, .., last] if !last.exists() => failure
                .cause("--from takes all words after it as files and directories")
                .fix(format!("write the key before it: {} --from {}", quoted_path(last), quoted_path(first))),
            _ => failure.fix("write a key before --from, or add --prefix PREFIX or --all"),
        });
    }
    let prefix = arguments.prefix.as_ref().map(read).transpose()?;
    if prefix.as_ref().is_some_and(Vec::is_empty) {
        return Err(Failure::new(Code::Usage, "the prefix is empty")
            .cause("this would restore every key; perhaps a variable is not set")
            .fix("use --all to restore every key"));
    }
    Ok(KeyRange::prefix(prefix.unwrap_or_default()))
}

/// The state that the user names, and whether it is known to lack writes. `warnings` gets those of a rescue.
fn earlier_state(
    context: &Context,
    arguments: &Args,
    keys: &KeyRange,
    warnings: &mut Vec<String>,
) -> Result<(ChosenState, bool), Failure> {
    let places = arguments.from.as_slice();
    let moment = arguments.moment.moment();
    let of_logs = |found: ChosenState| {
        let lacks_writes = found.lacks_writes();
        (found, lacks_writes)
    };
    if let Some(archive) = arguments.archive.archive_among(places, moment)? {
        return in_archive(context, &archive, moment, ProgramUse::Ignored).map(of_logs);
    }
    let Some(first) = places.first() else {
        // `--all` also compares the empty key, which no range includes.
        let wanted = if arguments.all { ProgramUse::Ignored } else { ProgramUse::OnlyKeys(keys) };
        let moment = moment.ok_or_else(|| no_moment(arguments))?;
        return in_cluster(context, arguments.node.as_deref(), moment, wanted).map(of_logs);
    };
    let (backup, label) = match Origin::of_keys(places, moment) {
        Origin::Backup => {
            warnings.extend(warning_for_file(first)?);
            (read_for_cluster(context, first, &Settings::default())?, read_label(first)?)
        }
        Origin::EtcdMembers => {
            let (backup, reasons) =
                read_with_warnings(context, places, moment.unwrap_or(Target::End), &Settings::default())?;
            warnings.extend(reasons);
            (backup, None)
        }
        Origin::Logs => return in_directories(context, places, moment, ProgramUse::Ignored).map(of_logs),
    };
    let lacks_writes = backup.lacks_writes;
    Ok((ChosenState::of_backup(backup, label, places), lacks_writes))
}

fn no_moment(arguments: &Args) -> Failure {
    let file = arguments.key.as_ref().map(Path::new).filter(|path| path.is_file());
    let failure = Failure::new(Code::Usage, "the time or revision to restore is missing");
    match file {
        Some(file) => {
            let file = quoted_path(file);
            failure.cause(format!("`restore` restores keys in the running cluster, and {file} is not a key")).fix((
                "to create a cluster from a backup, use ",
                raftctl("cluster up").with(format_args!("--restore {file} --name NAME")),
            ))
        }
        None => failure.fix("add a time or a revision, such as --at 10m, or a backup with --from FILE"),
    }
}

/// Prints a plan. Values may be secrets, so only `--values` and documents have them.
fn preview(context: &Context, arguments: &Args, plan: &[KeyPlan], as_of: AsOf) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let shorten = printer.stdout_is_terminal();
    let text = |bytes: &[u8]| if arguments.base64 { encode_base64(bytes) } else { printable(bytes, shorten) };
    let name = |key: &KeyPlan| match key.action {
        Action::Put(_) if key.now.is_none() => ("put", '+'),
        Action::Put(_) => ("change", '~'),
        Action::Remove => ("remove", '-'),
        Action::LeaveOut => ("none", '!'),
        _ => ("none", '='),
    };
    let Outcome { put, changed: change, removed: remove, newer, expired, renewed, locks, .. } = Outcome::expected(plan);
    if !printer.is_table() {
        let value = |entry: &Option<Entry>| entry.as_ref().map(|entry| text(entry.value()));
        let item = |one: &KeyPlan| {
            let (then, now, keeps_lease) = (value(&one.then), value(&one.now), keeps_lease(one));
            object! { key: text(one.key()), step: name(one).0, then, now, keeps_lease }
        };
        let items = LazyList(|| plan.iter().map(item));
        let AsOf { complete_until, position: as_of, warnings } = as_of;
        printer.document(
            "raftctl.restore-plan/v1",
            &object! { as_of, complete_until, put, change, remove, newer, expired, renewed, locks, items, warnings },
        )?;
        return Ok(Exit::Done);
    }
    let describe = |key: &KeyPlan, entry: &Entry| {
        let value = if arguments.values { text(entry.value()) } else { format!("({} B)", entry.value().len()) };
        if entry.lease().is_none() || keeps_lease(key) { value } else { format!("{value} with a lease") }
    };
    for one in plan {
        let then = one.then.as_ref().filter(|_| one.now.is_none() || matches!(one.action, Action::Put(_)));
        let states: Vec<String> = one.now.iter().chain(then).map(|entry| describe(one, entry)).collect();
        let remark = match &one.now {
            Some(now) if keeps_lease(one) && now.lease().is_none() => ", stays without a lease",
            Some(_) if keeps_lease(one) => ", keeps its current lease",
            _ => "",
        };
        printer.line(format_args!("{} {} = {}{remark}", name(one).1, text(one.key()), states.join(" → ")))?;
    }
    printer.note(format_args!("+ {put} to put, ~ {change} to change, - {remove} to remove"));
    if newer > 0 {
        printer.note(format_args!("= {} different now, or new: unchanged, unless you add --exact", count(newer)));
    }
    if renewed > 0 {
        printer.note(format_args!("= {} {RENEWED}", count(renewed)));
    }
    if expired > 0 {
        printer.note(format_args!("! {} {EXPIRED}", count(expired)));
    }
    if locks > 0 {
        printer.note(format_args!("= {} {LOCKS}", count(locks)));
    }
    Ok(Exit::Done)
}

/// Whether the key has outlived its earlier lease, and so keeps the one that it has now, or none.
fn keeps_lease(key: &KeyPlan) -> bool {
    matches!(key.action, Action::KeepRenewed | Action::Put(LeasePlan::Kept(_)))
}

fn report(context: &Context, outcome: &Outcome, as_of: AsOf) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let &Outcome { put, changed, removed, newer, expired, renewed, locks, transactions, revision } = outcome;
    if !printer.is_table() {
        let done = object! {
            as_of: as_of.position,
            complete_until: as_of.complete_until,
            put,
            changed,
            removed,
            // Keys that were written since then, and stay as they are.
            newer,
            // Keys that would have expired unless renewed, and which stay away.
            expired,
            renewed,
            locks,
            transactions,
            revision: revision.map(|revision| revision.0),
            warnings: as_of.warnings,
        };
        printer.document("raftctl.restore/v1", &done)?;
        return Ok(Exit::Done);
    }
    let how = match (transactions, revision) {
        (0, _) | (_, None) => String::new(),
        (1, Some(revision)) => format!(", at revision {revision}"),
        (count, Some(revision)) => {
            format!(
                ", in {count} transactions up to revision {revision}: other clients may have seen a partial restore"
            )
        }
    };
    printer.line(format_args!("{} put back, {changed} changed, {removed} removed{how}", count(put)))?;
    if newer > 0 {
        printer.note(format_args!(
            "{} different now, or new: unchanged; --exact resets the different ones and deletes the new ones",
            count(newer)
        ));
    }
    if renewed > 0 {
        printer.note(format_args!("{} {RENEWED}", count(renewed)));
    }
    if expired > 0 {
        printer.note(format_args!("{} {EXPIRED}", count(expired)));
    }
    if locks > 0 {
        printer.note(format_args!("{} {LOCKS}", count(locks)));
    }
    Ok(Exit::Done)
}
