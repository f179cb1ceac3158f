//! Spaces the attempts of a pod that read the store. A preview may wait for months, and each request costs money.

use std::time::{Duration, Instant};

use raftctl_diagnostic::{Code, Failure};

const FIRST_PAUSE: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(60);
const PAUSE_MAX_AFTER_DOWNLOAD: Duration = Duration::from_mins(15);

/// Shortest pause beside a cluster that runs. If that is lost and deployed again, its own nodes get a head start.
const PAUSE_BESIDE_CLUSTER: Duration = Duration::from_secs(30);

/// `I` is the input of an attempt that an operator can change. Another input ends the pause.
pub(crate) struct Backoff<I> {
    failed: Option<Failed<I>>,
}

struct Failed<I> {
    input: I,
    failure: Failure,
    at: Instant,
    pause: Duration,
}

#[derive(Default)]
pub(crate) struct Attempt {
    pub has_downloaded: bool,
}

impl<I> Default for Backoff<I> {
    fn default() -> Backoff<I> {
        Backoff { failed: None }
    }
}

impl<I: PartialEq> Backoff<I> {
    /// Repeats the last failure during the pause after it, and otherwise calls `work`. It never sleeps.
    pub fn attempt<T>(
        &mut self,
        input: I,
        work: impl FnOnce(&mut Attempt) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.failed.take_if(|failed| failed.input != input);
        if let Some(failed) = self.failed.as_ref().filter(|failed| failed.at.elapsed() < failed.pause) {
            return Err(failed.failure.clone());
        }
        let doubled = self.failed.take().map_or(Duration::ZERO, |failed| failed.pause * 2);
        let mut attempt = Attempt::default();
        work(&mut attempt).inspect_err(|failure| {
            let shortest = if failure.code == Code::OldClusterRuns { PAUSE_BESIDE_CLUSTER } else { FIRST_PAUSE };
            let longest = if attempt.has_downloaded { PAUSE_MAX_AFTER_DOWNLOAD } else { PAUSE_MAX };
            let pause = doubled.clamp(shortest, longest);
            self.failed = Some(Failed { input, failure: failure.clone(), at: Instant::now(), pause });
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_repeated_without_an_attempt_until_the_input_changes() {
        let refusal = Err::<(), _>(Failure::new(Code::OldClusterRuns, "it runs"));
        let mut backoff = Backoff::default();
        assert_eq!(backoff.attempt("", |_| refusal.clone()), refusal);
        assert_eq!(backoff.attempt("", |_| Ok(())), refusal);
        assert_eq!(backoff.attempt("approved", |_| Ok(())), Ok(()));
    }
}
