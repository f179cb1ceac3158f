//! Creates and lists the invitations of the selected cluster.

use std::time::Duration;

use raftctl_admin::invitations::{INVITATION, InvitationRequest};
use raftctl_admin::members::View;
use raftctl_diagnostic::Failure;
use raftctl_kv::codec::token::Token;
use raftctl_raft::{Goal, Invitation};
use serde::Serialize;

use crate::Context;
use crate::connection::{admin, remote};
use crate::terminal::output::{Cell, Table};

/// Creates an invitation, and returns its token.
pub fn invite(context: &Context, wanted: &InvitationRequest<'_>) -> Result<Token, Failure> {
    remote::block_on_request(INVITATION, async {
        let options = remote::options(context, None).await?;
        let authority = options.identity.signing_authority().expect("an identity was read with its authority");
        let mut client = remote::start(options)?;
        let token = admin::of(context, &mut client).invite(authority, wanted).await?;
        client.close().await;
        Ok(token)
    })
}

/// `raftctl.token-list/v1`, one invitation.
#[derive(Serialize)]
pub struct InvitationView {
    id: String,
    name: Option<String>,
    becomes: &'static str,
    replaces: Option<String>,
    used_by: Option<String>,
    expires_in_ms: u64,
}

pub fn invitations(view: &View) -> Vec<InvitationView> {
    view.config.trust.invitations.iter().map(|one| listed(view, one)).collect()
}

pub fn table(listed: Vec<InvitationView>) -> Table {
    let mut table = Table::new(&["ID", "NAME", "BECOMES", "USED BY", "EXPIRES IN"]);
    for one in listed {
        let becomes = one.replaces.map_or_else(|| one.becomes.to_owned(), |old| format!("voter, for {old}"));
        let ends = humantime::format_duration(Duration::from_secs(one.expires_in_ms / 1_000)).to_string();
        table.row(vec![
            Cell::from(one.id.as_str()),
            Cell::known(one.name),
            Cell::from(becomes.as_str()),
            Cell::known(one.used_by),
            Cell::from(ends.as_str()),
        ]);
    }
    table
}

fn listed(view: &View, invitation: &Invitation) -> InvitationView {
    let (becomes, replaces) = match invitation.goal {
        Goal::Learner => ("learner", None),
        Goal::Voter => ("voter", None),
        Goal::InPlaceOf(id) => ("voter", Some(view.name(id))),
    };
    InvitationView {
        id: invitation.id.to_string(),
        name: invitation.name.clone(),
        becomes,
        replaces,
        used_by: invitation.taken.map(|taken| view.name(taken.by)),
        expires_in_ms: invitation.ends_ms.saturating_sub(view.log_time_ms),
    }
}
