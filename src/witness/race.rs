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

/// The times of one race.
struct Race {
    answer_time: Duration,
    read_time: Duration,
    write_time: Duration,
}

/// Tests the store with objects whose suffixes begin with this one, and removes them. Each race has its own object,
/// because Google allows about one change a second to each name.
pub(crate) async fn test(store: &Store, suffix: &str) -> Result<WitnessTest, Cause> {
    let suffix_of = |number: usize| format!("{suffix}-{number}");
    // A store that cannot report a missing object fails here, before anything is written. So does one that is silent.
    match within(ANSWER_TIME_MAX, store.read(&suffix_of(1))).await {
        // The first write makes the directory.
        Ok(_) | Err(Cause::Absent) => {}
        Err(cause) => return Err(cause),
    }
    let mut races = Vec::new();
    let began = Instant::now();
    for number in 1..=RACES {
        if number > RACES_MIN && began.elapsed() > RACES_TIME_MAX {
            break;
        }
        let result = race(store, &suffix_of(number), number).await;
        let removed = within(ANSWER_TIME_MAX, store.remove(&suffix_of(number))).await;
        races.push(result?);
        removed?;
        let slow = races.iter().map(|race| race.read_time + race.write_time).filter(|time| *time > SWAP_TIME_MAX);
        if slow.clone().count() == SLOW_RACES_MAX {
            return Err(too_slow(slow.max().unwrap_or_default()));
        }
    }
    if within(ANSWER_TIME_MAX, store.read(&suffix_of(races.len()))).await?.is_some() {
        return Err(Cause::Untrustworthy("it still has an object after removing it".to_owned()));
    }
    Ok(WitnessTest {
        races: races.len(),
        answer_time: median(races.iter().map(|race| race.answer_time).collect()),
        read_time: median(races.iter().map(|race| race.read_time).collect()),
        write_time: median(races.iter().map(|race| race.write_time).collect()),
    })
}

/// The writers of the first race create their object. Those of the others replace it, as nodes do.
async fn race(store: &Store, suffix: &str, number: usize) -> Result<Race, Cause> {
    let untrustworthy = |what: &str| Cause::Untrustworthy(format!("{what} in race {number}"));
    let mut old = None;
    if number > 1 {
        const FIRST: &str = "before the race\n";
        if !within(ANSWER_TIME_MAX, store.swap(suffix, None, FIRST)).await? {
            return Err(untrustworthy("it did not create a new object"));
        }
        old = Some(read_back(store, suffix, FIRST).await?);
        pause_after_change(store).await;
    }
    let expected = old.as_deref();
    let texts: Vec<String> = (1..=WRITERS).map(|writer| format!("race {number}, writer {writer}\n")).collect();
    let began = Instant::now();
    let swaps = texts.iter().map(|text| async move {
        let has_won = within(ANSWER_TIME_MAX, store.swap(suffix, expected, text)).await?;
        Ok(has_won.then(|| (text, began.elapsed())))
    });
    let answers = join_all(swaps).await.into_iter().collect::<Result<Vec<_>, Cause>>()?;
    let answer_time = began.elapsed();
    let winners: Vec<(&String, Duration)> = answers.into_iter().flatten().collect();
    let [(winner, write_time)] = winners[..] else {
        return Err(untrustworthy(&format!("{} of {WRITERS} writers replaced the same version", winners.len())));
    };
    let began = Instant::now();
    read_back(store, suffix, winner).await?;
    let read_time = began.elapsed();
    pause_after_change(store).await;
    if within(ANSWER_TIME_MAX, store.swap(suffix, expected, "outdated\n")).await? {
        return Err(untrustworthy("it replaced an outdated version"));
    }
    Ok(Race { answer_time, read_time, write_time })
}

/// Without it, the store would throttle the next change, and the retries would count as the time of a write.
async fn pause_after_change(store: &Store) {
    if let Store::Cloud(object) = store
        && let Some(interval) = object.change_interval()
    {
        tokio::time::sleep(interval).await;
    }
}

/// The mark of the text that was just written.
async fn read_back(store: &Store, suffix: &str, text: &str) -> Result<String, Cause> {
    match within(ANSWER_TIME_MAX, store.read(suffix)).await? {
        Some(found) if found.text == text.as_bytes() => Ok(found.mark),
        _ => Err(Cause::Untrustworthy("it did not return what was just written".to_owned())),
    }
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
