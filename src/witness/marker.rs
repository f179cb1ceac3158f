//! Tests whether two machines find the same place at the address of a witness (R151). The leader writes a marker beside
//! the witness, and the other voter replaces it. A share that is not mounted on one machine passes every other test.

use raftctl_objects::within;

use crate::{ANSWER_TIME_MAX, Cause, WitnessError, WitnessStore};

impl WitnessStore {
    /// Writes a marker, and returns its number. The caller removes it with `remove_marker`.
    ///
    /// # Errors
    /// The store did not answer.
    pub async fn write_marker(&self) -> Result<u32, WitnessError> {
        let marker = rand::random();
        let written = within(ANSWER_TIME_MAX, self.store.swap(&suffix(marker), None, "written by the leader\n")).await;
        let refused = || Cause::Untrustworthy("it did not create a new object".to_owned());
        written
            .and_then(|is_written| is_written.then_some(marker).ok_or_else(refused))
            .map_err(|cause| self.error(cause))
    }

    /// Replaces the marker that another machine has written.
    ///
    /// # Errors
    /// This machine does not find the marker, or may not write.
    pub async fn answer_marker(&self, marker: u32) -> Result<(), WitnessError> {
        let suffix = suffix(marker);
        let answer = async {
            let found = match self.store.read(&suffix).await {
                Ok(None) | Err(Cause::Absent) => return Err(Cause::NotShared),
                found => found?,
            };
            let old = found.as_ref().map(|found| found.mark.as_str());
            // An earlier attempt of the same request may have won. That proves the right to write, too.
            self.store.swap(&suffix, old, &format!("answered {}\n", rand::random::<u32>())).await.map(drop)
        };
        within(ANSWER_TIME_MAX, answer).await.map_err(|cause| self.error(cause))
    }

    /// # Errors
    /// The store did not answer.
    pub async fn remove_marker(&self, marker: u32) -> Result<(), WitnessError> {
        within(ANSWER_TIME_MAX, self.store.remove(&suffix(marker))).await.map_err(|cause| self.error(cause))
    }
}

fn suffix(marker: u32) -> String {
    format!("-test-{marker:08x}")
}
