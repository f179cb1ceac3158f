//! Connections to a running cluster, and what commands do through them.

pub(crate) mod admin;
pub(crate) mod admin_events;
pub(crate) mod archives;
pub(crate) mod background_locks;
pub(crate) mod backup;
pub(crate) mod earlier_state;
pub(crate) mod events;
mod first_contact;
mod frontend;
pub(crate) mod invitations;
pub(crate) mod leadership;
pub(crate) mod live;
pub(crate) mod locks;
pub(crate) mod logged_events;
pub(crate) mod members;
pub(crate) mod new_member;
pub mod old_witness;
pub(crate) mod outage;
pub(crate) mod recording;
pub mod remote;
pub(crate) mod renewal;
pub mod requests;
pub(crate) mod shared_settings;
pub mod status_report;
pub(crate) mod stop_permit;
pub mod store;
pub(crate) mod tunnel;
