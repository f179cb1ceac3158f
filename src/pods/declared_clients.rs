//! Applies the clients in the present cluster file of the StatefulSet, whichever file this pod has started with.
//!
//! Kubernetes replaces no pod while another one is not ready, and the removal of a client must not wait for that.

use std::io;

use raftctl_cluster::declared::CLIENTS;
use raftctl_cluster::plan::pods::PodGoal;
use raftctl_cluster::spec::{Spec, parse_clients};
use raftctl_diagnostic::{Code, Failure};
use raftctl_transport::identity::Declarations;

use crate::Pod;
use crate::admin::{Session, has_leader};
use crate::kubernetes::StatefulSet;
use crate::pod_template::PodTemplate;
use crate::reconcile::drive;
use crate::schedule::Outcome;

#[derive(Default)]
pub(crate) struct ClientKeeper {
    /// The template whose file has been dealt with.
    seen: Option<PodTemplate>,
    /// The same clients are not applied twice, so that scaling does not undo a `config set`.
    applied: Option<Declarations>,
}

impl ClientKeeper {
    pub fn check(&mut self, pod: &Pod, set: &StatefulSet) -> Result<(), Failure> {
        if let Some(seen) = &self.seen
            && *seen == set.recent_template().map_err(|error| unknown(&error))?
        {
            return Ok(());
        }
        self.seen = None;
        if !has_leader(pod) {
            return Ok(());
        }
        let template = set.template().map_err(|error| unknown(&error))?;
        let file = present_file(pod, set, &template)?;
        let wanted = file.declarations.clone();
        if wanted == self.applied {
            self.seen = Some(template);
            return Ok(());
        }
        let Some(session) = Session::with_leader(pod)? else { return Ok(()) };
        let goal = PodGoal::Settings { file: Box::new(file), section: CLIENTS.to_owned() };
        // An attempt that fails may still have an effect.
        self.applied = None;
        if drive(pod, session, &goal, &mut Vec::new())? == Outcome::Done {
            // The next check reads the file again, because another pod may have applied a newer one meanwhile.
            self.applied = wanted;
        }
        Ok(())
    }
}

fn present_file(pod: &Pod, set: &StatefulSet, template: &PodTemplate) -> Result<Spec, Failure> {
    let group = &pod.group;
    let path = group.file_path.clone().unwrap_or_default();
    let error = match template.file(&path, |name| set.config_map(name)) {
        Ok(Some(text)) => {
            return parse_clients(&path.to_string_lossy(), &text, &group.cluster).map_err(|error| unknown(&error));
        }
        Ok(None) => io::Error::other("no ConfigMap has its cluster file"),
        // The Role of a manifest before version 0.5.0 does not allow the request.
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => error,
        Err(error) => return Err(unknown(&error)),
    };
    let is_present = set.has_present_settings(&group.name).map_err(|error| unknown(&error))?;
    group.file.clone().filter(|_| is_present).ok_or_else(|| unknown(&error))
}

fn unknown(error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(
        Code::WaitsForPeers,
        "cannot read the clients of the StatefulSet, so removed ones may keep their access",
    )
    .because(error)
}
