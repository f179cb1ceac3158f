//! Answers the requests of the page.

use core::fmt::Write as _;
use core::time::Duration;

use raftctl_learn::{Digest, Kind as EventKind, RIDDLES, Scene, play, shipped, violation_text};
use raftctl_raft::{Rules, Time};
use raftctl_simulator::sim::script::record_script_story;
use raftctl_simulator::sim::{Beginning, Laboratory, Order, Outcome, rules_without};
use raftctl_story::Story;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Maximum number of records in one answer.
const RECORDS_MAX: usize = 4_000;

/// Longest simulated time of one request, so that the page stays responsive.
const SPAN_MAX: Duration = Duration::from_secs(1);

/// Longest simulated time of a replayed run, for the same reason.
const RUN_MAX: Duration = Duration::from_hours(2);

/// A request of the page.
#[derive(Debug, Deserialize)]
#[serde(tag = "ask", rename_all = "lowercase", deny_unknown_fields)]
enum Request {
    /// Starts a new cluster, and lets it elect a leader.
    Begin {
        cluster: Beginning,
    },
    /// What is needed to replay the cluster up to now; null if it goes on from a saved story.
    Run,
    /// Starts the cluster of a run. The answer says whether it has gone the same way.
    Replay {
        run: Run,
    },
    /// Goes on from a moment of a saved story.
    Continue {
        story: String,
        us: u64,
        seed: u64,
    },
    /// Shows the cluster from its beginning. If it keeps other rules, the same happens again to nodes that break these.
    Follow {
        without: String,
    },
    /// Lets time go on by `us`, and asks for the records from `next` on.
    Advance {
        us: u64,
        next: u64,
    },
    Order {
        order: Order,
    },
    /// Goes back to the time `us`, and forgets everything that was ordered later.
    Again {
        us: u64,
    },
    /// The entry at an index. If it does not have this term any more, it is read as it was at the time `us`.
    Entry {
        node: String,
        index: u64,
        term: Option<u64>,
        us: Option<u64>,
    },
    Status,
    /// The story of the cluster.
    Story,
    /// Checks a saved story, and returns it complete.
    Read {
        story: String,
    },
    /// Plays a script.
    Play {
        script: String,
        without: String,
    },
    /// The parts of a script's story.
    Scenes {
        script: String,
        without: String,
    },
    /// The records from this one on.
    Records {
        from: u64,
    },
    /// What has happened from this record on, in lines for learners.
    Happened {
        from: u64,
    },
    Lessons,
    Riddles,
}

/// A cluster from its beginning up to a moment, as the address of a page has it.
#[derive(Debug, Serialize, Deserialize)]
struct Run {
    cluster: Beginning,
    without: String,
    /// Each order with its time in microseconds.
    orders: Vec<(u64, Order)>,
    us: u64,
    /// Number of records. It differs if another version of the nodes behaves differently.
    records: u64,
}

/// A part of a story, for lessons.
#[derive(Debug, Serialize)]
struct ScenePart {
    says: String,
    differs: bool,
    broken: Option<String>,
}

/// What has happened since the last request.
#[derive(Debug, Serialize)]
struct News {
    now_us: u64,
    next: u64,
    is_broken: bool,
    outcomes: Vec<(u64, Outcome)>,
}

/// The clusters of one page.
#[derive(Default)]
pub struct Site {
    laboratory: Option<Laboratory>,
}

impl Site {
    /// Answers a request, which is JSON.
    ///
    /// # Errors
    /// Why there is no answer, as a sentence.
    pub fn answer(&mut self, request: &[u8]) -> Result<String, String> {
        let request = serde_json::from_slice(request).map_err(|error| format!("This is not a request: {error}."))?;
        match request {
            Request::Begin { cluster } => {
                self.laboratory = Some(elected(Laboratory::new(cluster)));
                Ok(String::new())
            }
            Request::Run => Ok(to_json(&run_of(self.laboratory()?))),
            Request::Replay { run } => self.replay(run),
            Request::Read { story } => Ok(read(&story)?.to_string()),
            Request::Continue { story, us, seed } => {
                self.laboratory = Some(elected(Laboratory::continued(&read(&story)?, us, seed)?));
                Ok(String::new())
            }
            Request::Follow { without } => self.follow(rules_without(&without)?),
            Request::Advance { us, next } => self.advance(us, next),
            Request::Order { order } => Ok(self.laboratory()?.order(order).to_string()),
            Request::Again { us } => {
                let laboratory = self.laboratory()?;
                *laboratory = laboratory.again(time(us), laboratory.rules());
                Ok(String::new())
            }
            Request::Entry { node, index, term, us } => entry(self.laboratory()?, &node, index, term, us),
            Request::Status => Ok(to_json(&self.laboratory()?.states())),
            Request::Story => Ok(self.laboratory()?.story().to_string()),
            Request::Play { script, without } => {
                let story =
                    record_script_story(&script, rules_without(&without)?).map_err(|fault| fault.to_string())?;
                Ok(story.to_string())
            }
            Request::Scenes { script, without } => scenes(&script, &without),
            Request::Records { from } => Ok(self.laboratory()?.lines_from(from, RECORDS_MAX).0.join("\n")),
            Request::Happened { from } => {
                let (lines, _) = self.laboratory()?.lines_from(from, RECORDS_MAX);
                let mut digest = Digest::default();
                lines.iter().filter_map(|line| serde_json::from_str(line).ok()).for_each(|record| digest.take(&record));
                let events = digest.take_lines().into_iter().map(
                    |line| json!({"nodes": line.nodes, "says": line.says, "leads": line.kind == EventKind::Leads}),
                );
                Ok(to_json(&events.collect::<Vec<_>>()))
            }
            Request::Lessons => Ok(to_json(&lessons())),
            Request::Riddles => Ok(to_json(&*RIDDLES)),
        }
    }

    fn laboratory(&mut self) -> Result<&mut Laboratory, String> {
        self.laboratory.as_mut().ok_or_else(|| "No cluster is running yet.".to_owned())
    }

    fn replay(&mut self, run: Run) -> Result<String, String> {
        if Duration::from_micros(run.us) > RUN_MAX {
            return Err("This run is too long to be replayed.".to_owned());
        }
        let orders: Vec<_> = run.orders.into_iter().map(|(us, order)| (time(us), order)).collect();
        let replayed = Laboratory::replayed(run.cluster, rules_without(&run.without)?, &orders, time(run.us));
        Ok(to_json(&(record_count(self.laboratory.insert(replayed)) == run.records)))
    }

    /// The first line of the answer is the place of the next record, the second one the header of the story.
    fn follow(&mut self, rules: Rules) -> Result<String, String> {
        let laboratory = self.laboratory()?;
        if laboratory.rules() != rules {
            *laboratory = laboratory.again(laboratory.now(), rules);
        }
        let (lines, next) = laboratory.beginning();
        Ok(format!("{next}\n{}\n{}", to_json(laboratory.header()), lines.join("\n")).trim_end().to_owned())
    }

    /// The first line of the answer says what is new, and the others are records.
    fn advance(&mut self, us: u64, next: u64) -> Result<String, String> {
        let laboratory = self.laboratory()?;
        let until = laboratory.now() + Duration::from_micros(us).min(SPAN_MAX);
        laboratory.run_until(until);
        let (lines, next) = laboratory.lines_from(next, RECORDS_MAX);
        let news = News {
            now_us: laboratory.now().0 / 1_000,
            next,
            is_broken: laboratory.is_broken(),
            outcomes: laboratory.take_outcomes(),
        };
        let mut answer = to_json(&news);
        lines.iter().try_for_each(|line| write!(answer, "\n{line}")).expect("a string takes everything");
        Ok(answer)
    }
}

fn time(us: u64) -> Time {
    Time(us.saturating_mul(1_000))
}

fn record_count(laboratory: &mut Laboratory) -> u64 {
    laboratory.lines_from(u64::MAX, 0).1
}

fn run_of(laboratory: &mut Laboratory) -> Option<Run> {
    let (without, records) = (laboratory.header().without.join(","), record_count(laboratory));
    let (beginning, orders) = laboratory.origin()?;
    let orders = orders.iter().map(|(at, order)| (at.0 / 1_000, order.clone())).collect();
    Some(Run { cluster: beginning.clone(), without, orders, us: laboratory.now().0 / 1_000, records })
}

fn entry(now: &Laboratory, node: &str, index: u64, term: Option<u64>, us: Option<u64>) -> Result<String, String> {
    let read = |laboratory: &Laboratory| match (laboratory.entry(node, index)?, term) {
        (entry, Some(term)) if entry.term != term => {
            Err(format!("The log of {node} does not have entry {index} of term {term} on its disk."))
        }
        (entry, _) => Ok(to_json(&entry)),
    };
    match (read(now), us) {
        // A record has only the whole microseconds of its time.
        (Err(_), Some(us)) => read(&now.again(time(us.saturating_add(1)).min(now.now()), now.rules())),
        (found, _) => found,
    }
}

fn read(story: &str) -> Result<Story, String> {
    Story::read(story).map_err(|fault| format!("This file cannot be played: {fault}."))
}

fn elected(mut laboratory: Laboratory) -> Laboratory {
    laboratory.elect();
    laboratory
}

fn scenes(script: &str, without: &str) -> Result<String, String> {
    let rule = rules_without(without)?.broken().next();
    let scenes = play(script, rule).map_err(|fault| fault.to_string())?;
    let parts = scenes.into_iter().map(|Scene { says, differs, broken, .. }| ScenePart {
        says,
        differs,
        broken: broken.as_deref().map(violation_text),
    });
    Ok(to_json(&parts.collect::<Vec<_>>()))
}

/// The lessons, with the fields of their files.
fn lessons() -> Vec<Value> {
    shipped().iter().map(|one| serde_yaml::from_str(one.text).expect("shipped lessons are YAML")).collect()
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("it is plain data")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(site: &mut Site, request: &Value) -> String {
        site.answer(request.to_string().as_bytes()).expect("it has an answer")
    }

    /// Lets time go on until a record contains all of these words.
    fn wait_for(site: &mut Site, next: &mut u64, words: &[&str]) -> String {
        for _ in 0..200 {
            let answer = ask(site, &json!({"ask": "advance", "us": 100_000, "next": *next}));
            let (news, records) = answer.split_once('\n').unwrap_or((&answer, ""));
            *next = serde_json::from_str::<Value>(news).unwrap()["next"].as_u64().unwrap();
            if let Some(found) = answer.lines().find(|line| words.iter().all(|word| line.contains(word))) {
                return found.to_owned();
            }
            assert!(!records.contains("broken"), "{records}");
        }
        panic!("nothing says {words:?}")
    }

    /// The page does exactly this.
    #[test]
    fn the_page_starts_nodes_kills_their_leader_writes_and_goes_back() {
        let mut site = Site::default();
        ask(&mut site, &json!({"ask": "begin", "cluster": {"seed": 3, "nodes": 3}}));
        let story = ask(&mut site, &json!({"ask": "follow", "without": ""}));
        let mut lines = story.lines();
        let mut next = lines.next().unwrap().parse().unwrap();
        assert!(lines.next().unwrap().contains(r#""nodes":["n1","n2","n3"]"#), "{story}");
        let elected: Value = serde_json::from_str(lines.find(|line| line.contains("became-leader")).unwrap()).unwrap();
        ask(&mut site, &json!({"ask": "order", "order": {"do": "kill", "node": elected["n"]}}));
        wait_for(&mut site, &mut next, &["became-leader"]);
        let write = json!({"do": "write", "key": "colour", "value": "green"});
        ask(&mut site, &json!({"ask": "order", "order": write}));
        wait_for(&mut site, &mut next, &[r#""ok":true"#, "green"]);
        ask(&mut site, &json!({"ask": "again", "us": elected["t"]}));
        let again = ask(&mut site, &json!({"ask": "follow", "without": ""}));
        assert!(!again.contains(r#""what":"kill""#), "it has not happened yet");
        assert!(story.starts_with(again.split_once('\n').unwrap().1) || story.contains(again.lines().last().unwrap()));
        let broken = site.answer(br#"{"ask": "follow", "without": "magic"}"#);
        assert_eq!(broken, Err("There is no rule called magic.".to_owned()));
    }
}
