//! The agent, which commands start on a host over SSH.
//!
//! The agent runs as root, and answers one request after another. It completes a request even if the connection is lost
//! meanwhile. The directory of a node belongs to an unprivileged user, so `owner` does all work in it as that user.
//! `trust` decides what root may believe of such files.

mod binary;
mod checks;
mod lock;
mod look;
mod node;
mod owner;
mod paths;
mod program;
mod records;
mod run;
mod service;
mod set_aside;
mod store;
mod systemd;
mod trust;
mod units;
mod users;
mod wire;

use std::fs::File;

use serde::Serialize;
use serde_json::Value;

use self::checks::Listener;
pub use self::look::{NodeUnits, unit_of_node};
pub use self::owner::serve as serve_as_owner;
use self::store::Store;
use self::users::Users;
use raftctl_diagnostic::Failure;

use self::wire::{Wire, failed};
use crate::protocol::{Locked, Request};

/// The file that a command locks while it changes this host.
const LOCK_FILE: &str = "/run/raftctl-host.lock";

struct Agent {
    wire: Wire,
    store: Store,
    lock: Option<File>,
    listener: Option<Listener>,
    users: Users,
}

/// Answers the requests on stdin until it closes.
pub fn serve() -> Result<(), Failure> {
    raftctl_system::pipes::refuse();
    let store = Store::new()?;
    let mut agent =
        Agent { wire: Wire::open(store.agent())?, store, lock: None, listener: None, users: Users::default() };
    while let Some(message) = agent.wire.next_message() {
        let request = serde_json::from_slice(&message).map_err(failed("its raftctl does not know this request"));
        let result = request.and_then(|request| agent.answer(request));
        wire::reply(result)?;
    }
    Ok(())
}

fn value(result: Result<impl Serialize, Failure>) -> Result<Value, Failure> {
    serde_json::to_value(result?).map_err(failed("cannot write the answer"))
}

impl Agent {
    fn answer(&mut self, request: Request) -> Result<Value, Failure> {
        if matches!(request, Request::Prepare(_) | Request::Start { .. }) {
            // The node needs the address now.
            self.listener = None;
        }
        let Agent { wire, store, listener, users, .. } = self;
        match request {
            Request::Lock { session, holder } => value(self.lock(session, &holder)),
            Request::LockHolder => {
                value(lock::holder(LOCK_FILE.as_ref()).map_err(failed(format!("cannot read {LOCK_FILE}"))))
            }
            Request::Look { cluster, data_dir } => value(wire::or_give_up(|| {
                let state = look::look(store, &cluster, data_dir.as_deref())?;
                users.note_node(&cluster, state.record.as_ref());
                Ok(look::with_users_unit(state))
            })),
            Request::FindOldNodes(nodes) => value(owner::find_old_nodes(store.agent(), nodes)),
            Request::FindBinary { hash } => value(store.find(&hash)),
            Request::PutBinary { hash } => value(store.put(&hash, |file| wire.receive(file))),
            Request::GetBinary { hash } => value(store.open(&hash).and_then(|file| wire.send_file(file))),
            Request::Check(needs) => {
                *listener = None;
                value(checks::check(&needs, users.note_stores(&needs.stores)).map(|new| *listener = new))
            }
            Request::Probe(targets) => value(checks::probe(listener, &targets)),
            Request::Heard => value(listener.as_mut().map_or(Ok(Vec::new()), Listener::heard)),
            Request::ReadBackup { hash } => value(node::read_backup(wire, &users.create()?, &hash)),
            Request::TryProgram(command) => value(program::try_out(&users.create()?, &command)),
            Request::TryStore { data_dir, store: trial } => {
                let user = users.note_stores(&trial.config.to).for_check(data_dir.as_deref())?;
                value(owner::try_store(store.agent(), &user, trial))
            }
            Request::ListArchives(trial) => {
                let user = users.note_stores(&trial.config.to).for_check(None)?;
                value(owner::list_archives(store.agent(), &user, trial))
            }
            Request::ListArchivesOfNode { data_dir, address } => {
                value(owner::list_archives_of_node(store.agent(), data_dir, address))
            }
            Request::SaveArchive { data_dir, address, program } => {
                value(run::save_archive(store.agent(), wire, &data_dir, &address, program.as_deref()))
            }
            Request::MarkArchive { data_dir } => value(owner::mark_archive(store.agent(), data_dir)),
            Request::ReadHandover { data_dir } => value(owner::read_handover(store.agent(), data_dir)),
            Request::SaveSecrets { data_dir, secrets } => value(owner::save_secrets(store.agent(), data_dir, secrets)),
            Request::Prepare(new) => value(node::prepare(store, wire, users, *new)),
            Request::Save(record) => value(node::save(store, &record)),
            Request::Start { record, config, restart, peers } => {
                value(node::start(store, &record, config, peers, restart))
            }
            Request::Stop(record) => value(service::stop(&record).map(|()| service::running_dependents(&record))),
            Request::Disable(record) => value(node::disable(store, &record)),
            Request::Remove { record, purge } => value(node::remove(store, record, purge)),
            Request::Clean => value(node::clean(store)),
            Request::Sign { data_dir, name, request } => value(owner::sign(store.agent(), data_dir, name, request)),
            Request::Examine { data_dir } => value(owner::examine(store.agent(), &data_dir)),
            Request::SaveState { data_dir } => value(run::save_state(store.agent(), wire, &data_dir)),
            Request::ReadWitness { data_dir, witness } => {
                let user = users.for_witness(data_dir.as_deref(), &witness.address)?;
                value(owner::read_witness(store.agent(), &user, witness))
            }
            Request::CloseWitness { data_dir, witness } => {
                let user = users.for_witness(data_dir.as_deref(), &witness.address)?;
                value(owner::close_witness(store.agent(), &user, witness))
            }
            Request::NoteSuccessor { data_dir, note } => value(owner::note_successor(store.agent(), data_dir, note)),
            Request::Run(invocation) => value(run::run(store.agent(), wire, &invocation)),
        }
    }

    fn lock(&mut self, session: u64, holder: &str) -> Result<Locked, Failure> {
        let (locked, file) =
            lock::take(LOCK_FILE.as_ref(), session, holder).map_err(failed(format!("cannot lock {LOCK_FILE}")))?;
        self.lock = self.lock.take().or(file);
        Ok(locked)
    }
}
