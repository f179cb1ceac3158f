//! The clients that `config export` writes.

use raftctl_admin::certificates::declare_known;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::{admin, own_rights};
use raftctl_client::Client;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::{Config, ENTRY_VERSION_OF_DECLARATIONS};
use raftctl_transport::identity::Declarations;

/// The declared clients, and a declaration for each other client that the members know. A limited identity gets none,
/// because a file with only its own would lock out the others. The inner error says that clients may be missing.
pub(super) async fn find(
    context: &Context,
    client: &mut Client,
    config: &Config,
) -> Result<(Declarations, Option<Failure>), Failure> {
    let printer = &context.printer;
    if own_rights::in_cluster(context, config)?.is_some_and(|own| own.rights.limit().is_some()) {
        printer.alert("the clients are left out, because this identity is limited to prefixes");
        return Ok((Declarations::default(), None));
    }
    let mut declarations = Declarations::of(config);
    if declarations.is_unreadable {
        printer.alert("the clients are left out, because this version cannot read them");
        return Ok((Declarations::default(), None));
    }
    let known = admin::of(context, client).clients_known_in(config).await;
    let (added, problems) = declare_known(&mut declarations, &known.clients);
    for gap in known.gaps.iter().filter(|_| !known.has_failed) {
        printer.alert(format_args!("clients that are not declared may be missing: {gap}"));
    }
    problems.iter().for_each(|problem| printer.alert(problem));
    if !added.is_empty() {
        printer.note(format_args!(
            "not declared yet, and exported with the rights of their certificates: {}",
            added.join(" ")
        ));
    }
    if !added.is_empty() && config.entry_version < ENTRY_VERSION_OF_DECLARATIONS {
        printer.alert("the cluster accepts `clients:` only once its upgrade is finished");
    }
    let incomplete = known.has_failed.then(|| {
        Failure::new(Code::MemberSilent, "the export may lack clients that are not declared")
            .cause(known.gaps.join(", "))
            .fix(("add them by hand; if members are silent, export again when they answer: ", raftctl("status")))
    });
    Ok((declarations, incomplete))
}
