//! Draws a story: a line from left to right for each node, thick while it leads, in the colour of its term; the
//! messages between the nodes; and the logs at the end.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;

use raftctl_story::{State, Story, What};

/// Colours of term 2 and later; term 1 is grey. Neighbouring ones are easy to tell apart, also with a colour
/// deficiency.
const COLOURS: [&str; 4] = ["#0067a5", "#b84a00", "#5a2f91", "#7a6c00"];
const GREY: &str = "#8a8f98";
const INK: &str = "#1d2733";
const BAD: &str = "#b3261e";

const WIDTH: f64 = 940.0;
const LEFT: f64 = 46.0;
const TOP: f64 = 44.0;
const LANE: f64 = 58.0;
const CELL: f64 = 24.0;

/// A message under way.
struct Flight {
    from: String,
    to: String,
    term: u64,
    says: String,
    sent_at: u64,
    arrived_at: Option<u64>,
    is_lost: bool,
}

/// The picture as SVG. `scenes` is the number of paragraphs after the introduction.
pub fn draw(story: &Story, scenes: usize) -> String {
    let mut starts = scene_starts(story);
    if starts.len() < scenes {
        // `scene_starts` lacks the first paragraph if no event happened in the introduction.
        let first = story.records().find(|record| !matches!(record.what, What::Say { .. }));
        starts.insert(0, first.map_or(0, |record| record.at_us));
    }
    let begin = starts.first().copied().unwrap_or(0);
    let flights = flights(story, begin);
    let states = story.states_at(u64::MAX);
    let entries =
        states.values().filter_map(|state| state.runs.as_ref()?.last()).map(|(last, _)| *last).max().unwrap_or(0);
    let right = WIDTH - 30.0 - CELL * entries as f64;
    let places = places(story, begin, &flights);
    let x = |at: u64| {
        let place = places.range(..=at).count().saturating_sub(1) as f64;
        LEFT + 14.0 + place * (right - LEFT - 40.0) / (places.len().max(2) - 1) as f64
    };
    let lanes: BTreeMap<&str, f64> = story
        .header
        .nodes
        .iter()
        .zip(0u32..)
        .map(|(node, lane)| (node.as_str(), TOP + 26.0 + LANE * f64::from(lane)))
        .collect();
    let height = TOP + LANE * lanes.len() as f64 + 8.0;
    let mut out = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" font-family=\"system-ui, sans-serif\" font-size=\"13\">\n\
         <rect width=\"{WIDTH}\" height=\"{height}\" rx=\"10\" fill=\"#fbfaf7\"/>\n"
    );
    for (number, start) in starts.iter().enumerate() {
        let at = x(*start);
        let _ = writeln!(out, "<path d=\"M{at:.0} 30V{:.0}\" stroke=\"#dcd8cf\"/>", height - 10.0);
        let _ = writeln!(
            out,
            "<text x=\"{at:.0}\" y=\"22\" text-anchor=\"middle\" font-weight=\"600\" fill=\"{INK}\">{}</text>",
            number + 1
        );
    }
    draw_lanes(story, begin, &lanes, &x, right - 22.0, &mut out);
    flights.iter().for_each(|flight| draw_flight(flight, &lanes, &x, &mut out));
    draw_faults(story, begin, &lanes, &x, &mut out);
    draw_logs(&states, &lanes, right, entries, &mut out);
    out + "</svg>\n"
}

/// Times at which paragraphs begin, after the introduction.
fn scene_starts(story: &Story) -> Vec<u64> {
    let (mut starts, mut has_begun) = (Vec::new(), false);
    for record in story.records() {
        match record.what {
            What::Say { .. } => {
                if has_begun {
                    starts.push(record.at_us);
                }
                has_begun = false;
            }
            What::Ask { .. } => {}
            _ => has_begun = true,
        }
    }
    starts
}

fn flights(story: &Story, begin: u64) -> Vec<Flight> {
    let (mut flights, mut open) = (Vec::new(), BTreeMap::<String, VecDeque<usize>>::new());
    for record in story.records() {
        match record.what {
            What::Sent { node, to, m, term, says } => {
                open.entry(m).or_default().push_back(flights.len());
                let sent_at = record.at_us;
                flights.push(Flight { from: node, to, term, says, sent_at, arrived_at: None, is_lost: false });
            }
            What::Got { m, .. } | What::Lost { m, .. } if open.contains_key(&m) => {
                let Some(place) = open.get_mut(&m).and_then(VecDeque::pop_front) else { continue };
                flights[place].arrived_at = Some(record.at_us);
            }
            _ => {}
        }
    }
    let lost: BTreeSet<(u64, String)> = story
        .records()
        .filter_map(|record| match record.what {
            What::Lost { m, .. } => Some((record.at_us, m)),
            _ => None,
        })
        .collect();
    for flight in &mut flights {
        let mark = raftctl_story::Message {
            from: flight.from.clone(),
            to: flight.to.clone(),
            term: flight.term,
            says: flight.says.clone(),
        }
        .mark();
        flight.is_lost = flight.arrived_at.is_some_and(|at| lost.contains(&(at, mark)));
    }
    let is_shown = |flight: &Flight| {
        flight.sent_at >= begin && flight.arrived_at.is_some() && !flight.says.starts_with("Heartbeat")
    };
    flights.into_iter().filter(is_shown).collect()
}

/// All times with a visible event, so that each gets the same space.
fn places(story: &Story, begin: u64, flights: &[Flight]) -> BTreeSet<u64> {
    let moments = flights.iter().flat_map(|flight| [Some(flight.sent_at), flight.arrived_at]).flatten();
    let others =
        story.records().filter(|record| matches!(record.what, What::Fault { .. } | What::Say { .. } | What::State(_)));
    let others = others.map(|record| record.at_us).filter(|at| *at >= begin);
    moments.chain(others).collect()
}

fn colour(term: u64) -> &'static str {
    if term < 2 { GREY } else { COLOURS[(term as usize - 2) % COLOURS.len()] }
}

fn draw_lanes(
    story: &Story,
    begin: u64,
    lanes: &BTreeMap<&str, f64>,
    x: &dyn Fn(u64) -> f64,
    end: f64,
    out: &mut String,
) {
    let mut known: BTreeMap<String, State> = story.states_at(begin);
    let mut since: BTreeMap<String, f64> = lanes.keys().map(|node| ((*node).to_owned(), LEFT)).collect();
    let mut segment = |state: &State, from: f64, to: f64, y: f64| {
        let (width, dash) = match (state.up, state.role.as_deref()) {
            (Some(true), Some("leader")) => (7.0, ""),
            (Some(true), Some("candidate" | "pre-candidate")) => (3.0, " stroke-dasharray=\"7 5\""),
            (Some(true), _) => (2.5, ""),
            _ => (1.5, " stroke-dasharray=\"1 6\""),
        };
        let term = if state.up == Some(true) { state.term.unwrap_or(0) } else { 0 };
        if to > from {
            let _ = writeln!(
                out,
                "<path d=\"M{from:.0} {y:.0}H{to:.0}\" stroke=\"{}\" stroke-width=\"{width}\"{dash}/>",
                colour(term)
            );
        }
    };
    for record in story.records().filter(|record| record.at_us > begin) {
        let What::State(changes) = record.what else { continue };
        let state = known.entry(changes.node.clone()).or_default();
        let is_seen = changes.role.is_some() || changes.term.is_some() || changes.up.is_some();
        if let (true, Some(y)) = (is_seen, lanes.get(changes.node.as_str())) {
            let here = x(record.at_us);
            segment(state, since[&changes.node], here, *y);
            since.insert(changes.node.clone(), here);
        }
        state.take(changes);
    }
    for (node, y) in lanes {
        segment(&known.get(*node).cloned().unwrap_or_default(), since[*node], end, *y);
    }
    for (node, y) in lanes {
        let _ = writeln!(out, "<text x=\"14\" y=\"{:.0}\" font-weight=\"600\" fill=\"{INK}\">{node}</text>", y + 4.0);
    }
}

fn draw_flight(flight: &Flight, lanes: &BTreeMap<&str, f64>, x: &dyn Fn(u64) -> f64, out: &mut String) {
    let (Some(y1), Some(y2), Some(arrived)) =
        (lanes.get(flight.from.as_str()), lanes.get(flight.to.as_str()), flight.arrived_at)
    else {
        return;
    };
    let (x1, mut x2, mut y2, tint) =
        (x(flight.sent_at), x(arrived).max(x(flight.sent_at) + 5.0), *y2, colour(flight.term));
    if flight.is_lost {
        (x2, y2) = (x1 + (x2 - x1) * 0.5, y1 + (y2 - y1) * 0.5);
    }
    let is_small = flight.says.contains("Ack") || flight.says.contains(" [] ");
    let opacity = if is_small { 0.25 } else { 0.6 };
    let _ = writeln!(
        out,
        "<path d=\"M{x1:.0} {y1:.0}L{x2:.0} {y2:.0}\" stroke=\"{tint}\" stroke-width=\"1.3\" opacity=\"{opacity}\"/>"
    );
    if flight.is_lost {
        cross(x2, y2, 4.0, out);
        return;
    }
    let (at_x, at_y) = (x1 + (x2 - x1) * 0.6, y1 + (y2 - y1) * 0.6);
    let entries = flight.says.split_once('[').and_then(|(_, rest)| rest.split_once(']')).map_or("", |(list, _)| list);
    let index = entries.split(' ').next_back().and_then(|id| id.split_once('@'));
    let (label, fill) = match index {
        Some((index, term)) => (index.to_owned(), colour(term.parse().unwrap_or(0))),
        None if flight.says.contains("Refuse") || flight.says.contains("Reject") => ("✗".to_owned(), BAD),
        None if flight.says.contains("Grant") => ("✓".to_owned(), tint),
        None if flight.says.contains("Vote ") => ("?".to_owned(), tint),
        None if flight.says.starts_with("Snapshot ") => ("S".to_owned(), tint),
        None => return,
    };
    let _ = writeln!(
        out,
        "<rect x=\"{:.0}\" y=\"{:.0}\" width=\"15\" height=\"15\" rx=\"4\" fill=\"{fill}\"/>",
        at_x - 7.5,
        at_y - 7.5
    );
    let _ = writeln!(
        out,
        "<text x=\"{at_x:.0}\" y=\"{:.0}\" text-anchor=\"middle\" font-size=\"10.5\" font-weight=\"700\" fill=\"#fff\">{label}</text>",
        at_y + 4.0
    );
}

fn cross(x: f64, y: f64, r: f64, out: &mut String) {
    let d = 2.0 * r;
    let _ = writeln!(
        out,
        "<path d=\"M{:.1} {:.1}l{d} {d}m0-{d}l-{d} {d}\" stroke=\"{BAD}\" stroke-width=\"2\" fill=\"none\"/>",
        x - r,
        y - r
    );
}

fn draw_faults(story: &Story, begin: u64, lanes: &BTreeMap<&str, f64>, x: &dyn Fn(u64) -> f64, out: &mut String) {
    for record in story.records().filter(|record| record.at_us >= begin) {
        let What::Fault { node: Some(node), what, .. } = record.what else { continue };
        let Some(y) = lanes.get(node.as_str()) else { continue };
        let at = x(record.at_us);
        let _ = writeln!(
            out,
            "<circle cx=\"{at:.0}\" cy=\"{y:.0}\" r=\"8\" fill=\"#fbfaf7\" stroke=\"{BAD}\" stroke-width=\"1.2\"/>"
        );
        match what.as_str() {
            "start" | "resume" => {
                let _ = writeln!(out, "<circle cx=\"{at:.0}\" cy=\"{y:.0}\" r=\"3\" fill=\"{INK}\"/>");
            }
            _ => cross(at, *y, 3.5, out),
        }
    }
}

fn draw_logs(states: &BTreeMap<String, State>, lanes: &BTreeMap<&str, f64>, left: f64, entries: u64, out: &mut String) {
    for index in 1..=entries {
        let at = left + CELL * (index as f64 - 0.5);
        let _ = writeln!(
            out,
            "<text x=\"{at:.0}\" y=\"{:.0}\" text-anchor=\"middle\" font-size=\"11\" fill=\"{GREY}\">{index}</text>",
            TOP + 4.0
        );
    }
    for (node, y) in lanes {
        let Some(state) = states.get(*node) else { continue };
        let runs = state.runs.clone().unwrap_or_default();
        for index in state.first.unwrap_or(1)..=runs.last().map_or(0, |(last, _)| *last) {
            let term = runs.iter().find(|(end, _)| *end >= index).map_or(0, |(_, term)| *term);
            let is_committed = state.up == Some(true) && state.commit.is_some_and(|commit| index <= commit);
            let (fill, text) = if is_committed { (colour(term), "#fff") } else { ("none", colour(term)) };
            let at = left + CELL * (index as f64 - 1.0);
            let _ = writeln!(
                out,
                "<rect x=\"{:.0}\" y=\"{:.0}\" width=\"20\" height=\"20\" rx=\"4\" fill=\"{fill}\" stroke=\"{}\" stroke-width=\"1.5\"/>\
                 <text x=\"{:.0}\" y=\"{:.0}\" text-anchor=\"middle\" font-weight=\"650\" fill=\"{text}\">{term}</text>",
                at + 2.0,
                y - 10.0,
                colour(term),
                at + 12.0,
                y + 4.5
            );
        }
    }
}
