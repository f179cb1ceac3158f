//! Gives renewals and rotations access to the selected cluster, and prints their progress.

use std::path::{Path, PathBuf};

use raftctl_admin::Admin;
use raftctl_admin::certificates::{Access, CertificateEvent};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::{admin, remote};
use raftctl_cli_shared::targets::{identity_secret, selection};
use raftctl_client::{Client, ClientOptions};
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::Advice;
use raftctl_transport::identity::Identity;

pub(super) struct CommandAccess<'a>(pub &'a Context);

impl Access for CommandAccess<'_> {
    async fn options(&self) -> Result<ClientOptions, Failure> {
        remote::options(self.0, None).await
    }

    fn admin<'a>(&'a self, client: &'a mut Client) -> Admin<'a> {
        admin::of(self.0, client)
    }

    fn identity_directory(&self) -> Result<PathBuf, Failure> {
        Ok(selection::target(self.0)?.identity)
    }

    fn advice_if_mounted(&self, identity: &Identity, directory: &Path) -> Option<Advice> {
        identity_secret::replacement(identity, directory)
    }

    fn report(&self, event: CertificateEvent<'_>) {
        let printer = &self.0.printer;
        match event {
            CertificateEvent::NodeRenewed(name) => printer.note(format_args!("{name}: certificate renewed")),
            CertificateEvent::ClientRenewed { name, directory } => {
                printer.note(format_args!("{name}: certificate renewed, in {}", directory.display()));
            }
            CertificateEvent::NotRenewed { name, failure } => {
                printer.warning(format_args!("{name}: {}", failure.cause.as_deref().unwrap_or(&failure.what)));
            }
            CertificateEvent::RenewalPostponed(name) => {
                printer.warning(format_args!("{name} does not answer; it gets a new certificate when it is back"));
            }
            CertificateEvent::NewAuthoritySigns(name) => {
                printer.note(format_args!("{name} now signs all certificates"))
            }
            CertificateEvent::NoRotationOpen(name) => printer.alert(format_args!(
                "no rotation is open, so the CA is still {name}; to replace it, leave out --finish first"
            )),
            CertificateEvent::OnlyTrusted(name) => printer.note(format_args!("only {name} is trusted now")),
            CertificateEvent::IdentityNotUpdated(failure) => {
                printer.alert(format_args!("{}: {}", failure.what, failure.cause.as_deref().unwrap_or_default()));
            }
            CertificateEvent::OldAuthorityRefused => printer.note(
                "the nodes refuse the old CA now; a client whose ca.pem still lists it trusts it until its identity is \
                 replaced",
            ),
        }
    }
}
