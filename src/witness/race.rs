//! Tests whether a store is to be trusted: several writers want to replace the same version, and exactly one may win.
//!
//! Some stores accept conditional writes, but compare and write in two steps. Two nodes could then go on alone at the
//! same time, each with writes that the other does not have.

use std::fmt;
use std::time::Duration;

use futures_util::future::join_all;
use raftctl_objects::within;
use tokio::time::Instant;

use crate::{ANSWER_TIME_MAX, Cause, SWAP_TIME_MAX, Store, WRITERS};

/// Number of races. A store that compares and writes in two steps fails in one of the first few.
const RACES: usize = 20;

/// Time after which the number of races may be smaller, and the least number.
const RACES_TIME_MAX: Duration = Duration::from_secs(10);
const RACES_MIN: usize = 5;

/// Number of races with a slow swap after which a store is refused. A single one may be bad luck.
const SLOW_RACES_MAX: usize = 2;

/// What a test of a store that can be trusted has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WitnessTest {
    pub races: usize,
    /// Median time from the start of a race until all writers had their answers.
    pub answer_time: Duration,
    /// Median times of a read, and of a write that succeeds.
    pub read_time: Duration,
    pub write_time: Duration,
}

/// Usual time without writes after the leader's machine has died. The other voter waits for one to two election timeouts,
/// reads the witness, and swaps it, which is another read and a write.
pub fn failover_time(election_timeout: Duration, read_time: Duration, write_time: Duration) -> Duration {
    election_timeout * 3 / 2 + read_time * 2 + write_time
}

impl fmt::Display for WitnessTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let WitnessTest { races, answer_time, .. } = self;
        let ms = answer_time.as_millis().max(1);
        write!(f, "one of {WRITERS} writers won in each of {races} races; an answer takes {ms} ms")
    }
}

/// Tests the store with the object whose name has this suffix, and removes it.
pub(crate) async fn test(store: &Store, suffix: &str) -> Result<WitnessTest, Cause> {
    // A store that cannot report a missing object fails here, before anything is written. So does one that is silent.
    match within(ANSWER_TIME_MAX, store.read(suffix)).await {
        // The first write makes the directory.
        Ok(_) | Err(Cause::Absent) => {}
        Err(cause) => return Err(cause),
    }
    let result = race_all(store, suffix).await;
    let removed = within(ANSWER_TIME_MAX, store.remove(suffix)).await;
    let test = result?;
    removed?;
    match within(ANSWER_TIME_MAX, store.read(suffix)).await? {
        None => Ok(test),
        Some(_) => Err(Cause::Untrustworthy("it still has an object after removing it".to_owned())),
    }
}

async fn race_all(store: &Store, suffix: &str) -> Result<WitnessTest, Cause> {
    let (mut old, mut times): (Option<String>, _) = (None, Vec::new());
    let (mut reads, mut writes, mut slow_races) = (Vec::new(), Vec::new(), 0);
    let all_began = Instant::now();
    for race in 1..=RACES {
        if race > RACES_MIN && all_began.elapsed() > RACES_TIME_MAX {
            break;
        }
        let texts: Vec<String> = (1..=WRITERS).map(|writer| format!("race {race}, writer {writer}\n")).collect();
        let began = Instant::now();
        let expected = old.as_deref();
        let swaps = texts.iter().map(|text| async move {
            let has_won = within(ANSWER_TIME_MAX, store.swap(suffix, expected, text)).await?;
            Ok(has_won.then(|| (text, began.elapsed())))
        });
        let answers = join_all(swaps).await.into_iter().collect::<Result<Vec<_>, Cause>>()?;
        times.push(began.elapsed());
        let winners: Vec<(&String, Duration)> = answers.into_iter().flatten().collect();
        let [(winner, write_time)] = winners[..] else {
            let what = format!("{} of {WRITERS} writers replaced the same version in race {race}", winners.len());
            return Err(Cause::Untrustworthy(what));
        };
        let began = Instant::now();
        let found = within(ANSWER_TIME_MAX, store.read(suffix)).await?.filter(|found| found.text == winner.as_bytes());
        let Some(found) = found else {
            return Err(Cause::Untrustworthy(format!("it did not return what was just written, in race {race}")));
        };
        let read_time = began.elapsed();
        reads.push(read_time);
        writes.push(write_time);
        slow_races += usize::from(read_time + write_time > SWAP_TIME_MAX);
        if slow_races == SLOW_RACES_MAX {
            return Err(too_slow(
                reads.iter().zip(&writes).map(|(read, write)| *read + *write).max().unwrap_or_default(),
            ));
        }
        let outdated = old.replace(found.mark);
        if within(ANSWER_TIME_MAX, store.swap(suffix, outdated.as_deref(), "outdated\n")).await? {
            return Err(Cause::Untrustworthy(format!("it replaced a version that was outdated, in race {race}")));
        }
    }
    Ok(WitnessTest {
        races: times.len(),
        answer_time: median(times),
        read_time: median(reads),
        write_time: median(writes),
    })
}

fn too_slow(swap_time: Duration) -> Cause {
    let (took, limit) = (swap_time.as_secs_f64(), SWAP_TIME_MAX.as_secs());
    Cause::Misconfigured {
        because: format!("it is too slow: a read and a write take {took:.1} s, and at most {limit} s are allowed"),
        fix: "use a store that is closer to the nodes, or less busy".to_owned(),
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}
