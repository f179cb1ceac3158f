//! Small maps for the tests in this folder.

use raftctl_kv::codec::entry::{pack_response, unpack_response};
use raftctl_kv::state_machine::{
    Applied, CommandRef, KeyValueMap, OperationRef, SessionLimits, StateMachine, StoreRequest, StoreResponse,
    StoreWrite, UpdateRef,
};

/// A map in which these keys were created one after the other, the first one at revision 1.
pub fn map_of(keys: &[&str]) -> KeyValueMap {
    let mut map = KeyValueMap::new(1 << 20);
    keys.iter().for_each(|key| put(&mut map, key, ""));
    map
}

pub fn put(map: &mut KeyValueMap, key: &str, value: &str) {
    apply(map, key, OperationRef::Put { value: value.as_bytes() });
}

/// Changes one key in an entry of its own.
pub fn apply(map: &mut KeyValueMap, key: &str, operation: OperationRef<'_>) {
    let command = CommandRef { key: key.as_bytes(), operation };
    map.apply(map.applied() + 1, 0, &UpdateRef::Command(command));
}

/// A whole state machine, for requests that plain maps do not support.
pub struct Store(pub StateMachine);

impl Store {
    pub fn new() -> Store {
        Store(StateMachine::new(1 << 20, SessionLimits::default()))
    }

    pub fn map(&self) -> &KeyValueMap {
        self.0.map()
    }

    /// Applies a request that takes effect.
    pub fn request(&mut self, request: &StoreRequest) -> StoreResponse {
        let write = StoreWrite::new(request.clone(), None, 0);
        let applied = self.0.apply_request(self.0.applied() + 1, 1, &write, pack_response);
        let Applied::Written(written) = applied else { panic!("{applied:?}") };
        unpack_response(written.outcome).expect("a request was applied").expect("it takes effect")
    }
}
