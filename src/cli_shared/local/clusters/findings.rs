//! The words for findings that plans have wherever the nodes run, and the findings of one command.

use std::cell::{Cell, RefCell};

use raftctl_admin::settings::clients_need_upgrade;
use raftctl_backends::local::failures::wrong_placement;
use raftctl_cluster::declared;
use raftctl_cluster::differences::{Cost, Difference};
use raftctl_cluster::plan::finding::{Question, Refusal, Warning};
use raftctl_cluster::takeover::Outlook;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_recovery::replacer::Verdict;

use crate::Context;
use crate::terminal::plan::Finding;

/// What a command has told the user. Its JSON result has the same warnings.
#[derive(Default)]
pub struct Findings {
    warnings: RefCell<Vec<Finding>>,
    notes: RefCell<Vec<String>>,
    has_unconfirmed: Cell<bool>,
}

impl Findings {
    pub fn add(&self, context: &Context, finding: Finding) {
        let finding = finding.worded(context);
        if !self.warnings.borrow().contains(&finding) {
            // Scripts find it in the result, and expect only an error on stderr.
            if context.printer.is_table() || context.global.verbose {
                finding.print(context);
            }
            self.warnings.borrow_mut().push(finding);
        }
    }

    /// Puts into the result what `--yes` confirms, because nobody may read the questions.
    pub fn add_confirmed(&self, context: &Context, questions: &[Question]) {
        let mut found = Vec::new();
        // A person has just read the question itself.
        if questions.iter().any(Question::may_lose_writes) && !context.printer.is_table() {
            found.push(("writes-lost", "the new cluster may lack writes that the old one has acknowledged".to_owned()));
        }
        for question in questions {
            if let Question::LeaveWitnessOpen { witness, .. } = question {
                let danger = "the old witness is not fenced, so a lost node that returns may accept writes";
                found.push(("witness-open", format!("{danger}\n{}", witness.fencing_advice())));
            }
        }
        for (kind, message) in found {
            if !context.printer.is_table() {
                context.printer.alert(&message);
            }
            self.add(context, Finding::warning(kind, message));
        }
    }

    /// Puts into the result which members have not confirmed new settings. The user has already been warned.
    pub fn add_unconfirmed(&self, members: &[String]) {
        if !members.is_empty() {
            let message = format!("the new settings are not confirmed by {}", members.join(", "));
            self.warnings.borrow_mut().push(Finding::warning("unconfirmed", message));
            self.has_unconfirmed.set(true);
        }
    }

    pub fn has_unconfirmed(&self) -> bool {
        self.has_unconfirmed.get()
    }

    /// Each new plan of a command may have the same notes as the last.
    pub fn note_once(&self, context: &Context, note: String) {
        if !self.notes.borrow().contains(&note) {
            context.printer.note(&note);
            self.notes.borrow_mut().push(note);
        }
    }

    /// Says what a new cluster lacks, and whether it is a successor or a copy.
    pub fn add_verdict(&self, context: &Context, verdict: &Verdict) {
        for (kind, message) in &verdict.warnings {
            self.add(context, Finding::warning(kind, message.clone()));
        }
        for witness in &verdict.witnesses {
            self.note_once(context, format!("the new cluster will fence the old witness {}", witness.address));
        }
        for address in &verdict.fenced {
            self.note_once(context, format!("fenced the old witness {address}"));
        }
        let Outlook { served, lockout, settings } = &verdict.clients;
        if let Some(text) = served {
            self.note_once(context, text.clone());
        }
        if let Some(text) = settings {
            self.add(context, Finding::advice("client-settings", text.clone().into()));
        }
        if let Some(text) = lockout {
            self.add(context, Finding::warning("clients-locked-out", text.clone()));
        }
    }

    pub fn all(&self) -> Vec<Finding> {
        self.warnings.borrow().clone()
    }
}

/// As `Findings::add_verdict`, for a command whose result has no warnings.
pub fn print_verdict(context: &Context, verdict: &Verdict) {
    if !context.printer.is_table() && !context.global.verbose {
        verdict.warnings.iter().for_each(|(_, message)| context.printer.alert(message));
        verdict.clients.lockout.iter().for_each(|message| context.printer.alert(message));
    }
    Findings::default().add_verdict(context, verdict);
}

/// None for the warnings that only plans for hosts have.
pub fn general_warning(warning: &Warning) -> Option<Finding> {
    match warning {
        Warning::NotInForce(kept) => Some(Finding::warning("not-in-force", difference(kept))),
        Warning::SettingReset { key, was, is } => {
            Some(Finding::warning("setting-reset", format!("a setting differs from the backup: {key}: {was} → {is}")))
        }
        _ => None,
    }
}

/// The error for a refusal that concerns no host.
pub fn general_refusal(cluster: &str, refusal: &Refusal) -> Failure {
    match refusal {
        Refusal::OutOfReach { count, elsewhere } => {
            Failure::new(Code::UnknownNode, format!("not enough nodes of {cluster} run on this machine"))
                .cause(format!("{count} would have to be removed, and {elsewhere} of them run elsewhere"))
                .fix(raftctl("member remove").with("NODE"))
        }
        Refusal::ClientsNeedUpgrade(version) => clients_need_upgrade(format!(
            "the log of {cluster} has entry version {version}: a member runs an older raftctl, or an upgrade is still open"
        )),
        Refusal::NoVoterStays => {
            Failure::new(Code::InvalidChange, format!("the file would leave {cluster} without a voter"))
                .cause(
                    "other commands have removed or demoted the voters that it lists, and only its edits are applied",
                )
                .fix("keep one of the present voters in the file, or add a voter with a new name")
        }
        Refusal::NoGoodState => {
            Failure::new(Code::InvalidChange, format!("the damaged nodes of {cluster} cannot be replaced"))
                .cause("no voter has a good state that a new node could copy")
                .fix("keep all data directories, and follow docs/emergencies/restore-a-backup.md")
        }
        Refusal::NotSettling => {
            Failure::new(Code::StateNotReached, format!("{cluster} keeps changing, so this command has given up"))
                .cause("nodes end after their start, or another command undoes its work")
                .fix(raftctl("status"))
        }
        _ => wrong_placement(cluster),
    }
}

/// `http: 127.0.0.1:0 → off (restarts n1 n2 n3; set by $HTTP)`
pub fn difference(difference: &Difference) -> String {
    let Difference { key, was, is, edited, cost, nodes, variables } = difference;
    let text = |value: &Option<String>| value.as_deref().unwrap_or("nothing").to_owned();
    let (was, is, who) = (text(was), text(is), nodes.join(" "));
    if !edited {
        let of = if nodes.is_empty() || key.starts_with("nodes") { String::new() } else { format!(" for {who}") };
        let remedy = if declared::is_key(key) { "; `config apply` changes it" } else { "" };
        return format!(
            "{key}: {was} in the cluster{of}, {is} in the file; left unchanged, because the file was not edited \
             here{remedy}"
        );
    }
    let cost = match cost {
        Cost::Nothing => "no restart".to_owned(),
        Cost::Members => "changes the members".to_owned(),
        Cost::Restart => format!("restarts {who}"),
    };
    if difference.is_of_damaged_member() {
        return format!("{key}: the member cannot repair itself, so a new {is} replaces it ({cost})");
    }
    if difference.replaces_member() {
        return format!("{key}: the member has no data where the file places it, so a new {is} replaces it ({cost})");
    }
    let variables = match variables.as_slice() {
        [] => String::new(),
        names => format!("; set by ${}", names.join(" $")),
    };
    format!("{key}: {was} → {is} ({cost}{variables})")
}
