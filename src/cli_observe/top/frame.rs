//! Draws the screen of `top` from its state, without a clock or a terminal.
//!
//! It is designed for 80 columns and 24 lines; larger terminals show more.

use std::collections::VecDeque;

use anstyle::{Ansi256Color, AnsiColor, Color, Style};
use raftctl_cli_shared::text::words::counted;
use raftctl_story::{Record, State, What};
use unicode_width::UnicodeWidthChar as _;

/// Length of a node's past, in seconds.
const PAST_SECONDS: usize = 60;

/// Number of events that are kept, enough for the highest terminals.
const EVENTS_MAX: usize = 200;

/// Minimum width of a terminal for the additional columns of the table.
const WIDE: usize = 120;

/// Colours of terms: neighbouring terms differ clearly, as on the page of `view`.
const TERMS: [u8; 4] = [32, 208, 141, 142];

/// The state of a node in one second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Second {
    sign: char,
    term: u64,
}

/// One node.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    pub name: String,
    pub state: State,
    pub is_paused: bool,
    past: VecDeque<Second>,
    /// Facts from its status.
    pub sync_ms: Option<f64>,
    pub heard_ms: Option<u64>,
    pub disk_free_bytes: Option<u64>,
}

/// An event on the screen.
#[derive(Clone, Debug)]
struct ShownEvent {
    time: String,
    node: String,
    says: String,
    /// The state of all nodes until the next event.
    nodes: Vec<Node>,
}

/// Everything on the screen.
#[derive(Clone, Debug, Default)]
pub(super) struct Picture {
    pub title: String,
    /// The leader, whether writes work, and how many more failures the cluster tolerates.
    pub summary: String,
    pub problems: Vec<String>,
    /// The table of the busiest clients, with its heading.
    pub clients: Vec<String>,
    pub nodes: Vec<Node>,
    /// The events, newest first.
    events: VecDeque<ShownEvent>,
    /// Number of events that the user has gone back; 0 shows the present.
    back: usize,
    /// Number of entries that were committed in the last second.
    pub entries_per_second: Option<u64>,
    commit: Option<u64>,
    pub chosen: usize,
    /// The keys, in the last line.
    pub keys: String,
}

/// A line of texts, each with its style.
#[derive(Clone, Debug, Default)]
struct Line(Vec<(Style, String)>);

impl Line {
    fn plain(text: impl Into<String>) -> Line {
        Line(vec![(Style::new(), text.into())])
    }

    fn and(mut self, style: Style, text: impl Into<String>) -> Line {
        self.0.push((style, text.into()));
        self
    }

    /// The line, cut to the width of the terminal.
    fn cut_to(&self, width: usize, has_colours: bool) -> String {
        let (mut out, mut room) = (String::new(), width);
        for (style, text) in &self.0 {
            let fits = |c: &char| {
                let needed = c.width().unwrap_or(0);
                let is_room = needed <= room;
                room -= if is_room { needed } else { room };
                is_room
            };
            let text: String = text.chars().take_while(fits).collect();
            match has_colours {
                true => out.push_str(&format!("{style}{text}{style:#}")),
                false => out.push_str(&text),
            }
        }
        out
    }
}

impl Picture {
    /// A screen with these nodes, in this order.
    pub(super) fn new(title: String, nodes: Vec<String>) -> Picture {
        let nodes = nodes.into_iter().map(|name| Node { name, ..Node::default() }).collect();
        Picture { title, nodes, ..Picture::default() }
    }

    /// Adds a record; `time` returns the text for its time.
    pub(super) fn take(&mut self, record: &Record, time: impl FnOnce() -> String) {
        let (name, says) = match &record.what {
            What::State(change) => return self.node(&change.node).state.take(change.clone()),
            What::Event { node, what, says, .. } if what != "commit-advanced" => (node.clone(), says.clone()),
            What::Fault { node, says, .. } => (node.clone().unwrap_or_default(), says.clone()),
            _ => return,
        };
        if let Some(last) = self.events.front_mut() {
            last.nodes.clone_from(&self.nodes);
        }
        self.events.push_front(ShownEvent { time: time(), node: name, says, nodes: Vec::new() });
        self.events.truncate(EVENTS_MAX);
        // If the user looks at the past, the same event stays on the screen.
        self.back = if self.back == 0 { 0 } else { (self.back + 1).min(self.events.len() - 1) };
        if let Some(node) = record.what.node() {
            self.node(node).is_paused = matches!(&record.what, What::Fault { what, .. } if what == "pause");
        }
        if let Some(state) = State::changes_by(record) {
            self.node(&state.node).state.take(state);
        }
    }

    fn node(&mut self, name: &str) -> &mut Node {
        let place = self.nodes.iter().position(|node| node.name == name).unwrap_or(self.nodes.len());
        if place == self.nodes.len() {
            self.nodes.push(Node { name: name.to_owned(), ..Node::default() });
        }
        &mut self.nodes[place]
    }

    /// Goes to the event before the one on the screen.
    pub(super) fn go_back(&mut self) {
        self.back = (self.back + 1).min(self.events.len().saturating_sub(1));
    }

    /// Goes to the event after the one on the screen, and finally to the present.
    pub(super) fn go_forward(&mut self) {
        self.back = self.back.saturating_sub(1);
    }

    pub(super) fn go_to_now(&mut self) {
        self.back = 0;
    }

    /// The past event on the screen, if there is one.
    fn past_event(&self) -> Option<&ShownEvent> {
        self.events.get(self.back).filter(|_| self.back > 0)
    }

    /// Moves on by a second.
    pub(super) fn pass_second(&mut self) {
        for node in &mut self.nodes {
            let term = node.state.term.unwrap_or(0);
            let sign = match (node.state.up, node.state.role.as_deref()) {
                (Some(true), Some("leader")) => '━',
                (Some(true), Some("candidate" | "pre-candidate")) => '╌',
                (Some(true), Some(_)) => '─',
                _ => ' ',
            };
            node.past.push_back(Second { sign, term });
            while node.past.len() > PAST_SECONDS {
                node.past.pop_front();
            }
        }
        let commit = self.nodes.iter().filter_map(|node| node.state.commit).max();
        self.entries_per_second = commit.zip(self.commit).map(|(now, before)| now.saturating_sub(before));
        self.commit = commit;
    }

    /// Draws the screen with at most `height` lines and `width` columns.
    pub(super) fn draw(&self, (width, height): (usize, usize), time: &str, has_colours: bool) -> Vec<String> {
        let (bold, dim) = (Style::new().bold(), Style::new().dimmed());
        let past = self.past_event();
        let (nodes, time) = past.map_or((&self.nodes, time), |event| (&event.nodes, event.time.as_str()));
        let summary = past.map_or_else(|| self.summary.clone(), |_| format!("then: {}", former_leader(nodes)));
        let title = format!("{}   {summary}", self.title);
        let gap = width.saturating_sub(title.chars().count() + time.len()).max(2);
        let mut lines = vec![Line::default().and(bold, title).and(dim, format!("{}{time}", " ".repeat(gap)))];
        lines.push(match past {
            Some(_) => Line::plain(format!("{} ago; → next, Esc returns to the present", counted(self.back, "event"))),
            None => self.health(),
        });
        lines.push(Line::default());
        let leader_commit = nodes.iter().filter_map(|node| node.state.commit).max().unwrap_or(0);
        let name_width = nodes.iter().map(|node| node.name.len()).max().unwrap_or(0).max(4);
        let widths = Widths::new(width, name_width, leader_commit);
        lines.push(Line::default().and(bold, heading(widths)));
        // At least three lines remain for events, however many nodes there are.
        let rows = height.saturating_sub(lines.len() + 6).max(1);
        let first = (self.chosen + 1).saturating_sub(rows);
        for (at, node) in nodes.iter().enumerate().skip(first).take(rows) {
            lines.push(node.line(widths, leader_commit, at == self.chosen));
        }
        lines.push(Line::default());
        let client_rows = height.saturating_sub(lines.len() + 6).min(self.clients.len());
        if past.is_none() && client_rows > 0 {
            lines.push(Line::default().and(bold, &self.clients[0]));
            lines.extend(self.clients[1..client_rows].iter().map(Line::plain));
            lines.push(Line::default());
        }
        let room = height.saturating_sub(lines.len() + 2);
        for ShownEvent { time, node, says, .. } in self.events.iter().skip(self.back).take(room) {
            lines.push(
                Line::default()
                    .and(dim, format!("{time}  "))
                    .and(bold, format!("{node:name_width$}  "))
                    .and(Style::new(), says),
            );
        }
        if !self.keys.is_empty() {
            while lines.len() + 1 < height {
                lines.push(Line::default());
            }
            lines.push(Line::plain(&self.keys));
        }
        lines.iter().take(height).map(|line| line.cut_to(width, has_colours)).collect()
    }

    /// The rate of writes, and the problems.
    fn health(&self) -> Line {
        let rate = self.entries_per_second.map_or_else(String::new, |rate| format!("{rate} entries/s   "));
        let Some(first) = self.problems.first() else { return Line::plain(format!("{rate}no problems")) };
        let more = if self.problems.len() > 1 { format!(" (+{})", self.problems.len() - 1) } else { String::new() };
        Line::plain(rate).and(AnsiColor::Red.on_default(), format!("{first}{more}"))
    }
}

/// The leader at the time of a past event, as far as the nodes have reported one.
fn former_leader(nodes: &[Node]) -> String {
    let is_leader = |node: &&Node| node.state.up == Some(true) && node.state.is_leader();
    match nodes.iter().filter(is_leader).max_by_key(|node| node.state.term) {
        Some(node) => format!("leader {}   term {}", node.name, node.state.term.unwrap_or(0)),
        None => "leader none".to_owned(),
    }
}

/// The widths of the screen, and of the columns that vary.
#[derive(Clone, Copy)]
struct Widths {
    screen: usize,
    name: usize,
    commit: usize,
    past: usize,
}

impl Widths {
    /// The indexes of a restored cluster have 16 digits, which take their room from the last minute.
    fn new(screen: usize, name: usize, highest_commit: u64) -> Widths {
        let commit = highest_commit.to_string().len().max(7);
        let commit_and_past = if screen < WIDE { 25 } else { 51 };
        Widths { screen, name, commit, past: commit_and_past - commit }
    }
}

fn heading(Widths { screen, name, commit, past }: Widths) -> String {
    let more = if screen < WIDE { "" } else { "    HEARD  DISK FREE" };
    format!(
        "{:name$}  STATE          TERM  {:>commit$}   LAG  SYNC MS{more}  {:past$}  LOG",
        "NODE", "COMMIT", "LAST 60 s"
    )
}

impl Node {
    fn line(&self, widths: Widths, leader_commit: u64, is_chosen: bool) -> Line {
        let Widths { screen: width, name: name_width, commit: commit_width, past: cells } = widths;
        let known = |value: Option<String>| value.unwrap_or_else(|| "–".to_owned());
        let State { term, commit, up, role, .. } = &self.state;
        let is_up = *up == Some(true);
        let role = match role.as_deref() {
            _ if !is_up => "down",
            _ if self.is_paused => "paused",
            role => role.unwrap_or("–"),
        };
        let lag = commit.filter(|_| is_up).map(|commit| leader_commit.saturating_sub(commit).to_string());
        let mut text = format!(
            "  {role:13} {:>5}  {:>commit_width$}  {:>4}  {:>7}",
            known(term.map(|term| term.to_string())),
            known(commit.map(|commit| commit.to_string())),
            known(lag),
            known(self.sync_ms.map(|ms| format!("{ms:.1}"))),
        );
        if width >= WIDE {
            let heard = known(self.heard_ms.map(|ms| format!("{ms} ms")));
            let disk = known(self.disk_free_bytes.map(|bytes| format!("{:.1} GiB", bytes as f64 / f64::from(1 << 30))));
            text.push_str(&format!("  {heard:>7}  {disk:>9}"));
        }
        let style = if is_chosen { Style::new().bold().invert() } else { Style::new().bold() };
        let mut line = Line::default().and(style, format!("{:name_width$}", self.name)).and(Style::new(), text + "  ");
        let seconds: Vec<Second> = self.past.iter().copied().collect();
        // The newest second is at the right; a cell covers its share of the minute.
        for cell in 0..cells {
            let back = (cells - 1 - cell) * PAST_SECONDS / cells;
            let second = seconds.len().checked_sub(1 + back).map(|at| seconds[at]);
            let (sign, term) = second.map_or((' ', 0), |second| (second.sign, second.term));
            line = line.and(of_term(term), sign.to_string());
        }
        line = line.and(Style::new(), "  ");
        let taken: usize = name_width + 2 + 13 + 1 + 5 + 2 + commit_width + 2 + 4 + 2 + 7 + 2 + cells + 2;
        self.log(line, width.saturating_sub(taken + if width < WIDE { 2 } else { 22 }))
    }

    /// The end of its log as terms: `|` comes after the last committed entry, `?` after each entry that is not on disk.
    fn log(&self, mut line: Line, room: usize) -> Line {
        let State { runs, first, commit, durable, .. } = &self.state;
        let runs = runs.as_deref().unwrap_or_default();
        let last = runs.last().map_or(0, |(last, _)| *last);
        let begin = (last + 1).saturating_sub(room as u64).max(first.unwrap_or(1)).max(1);
        for index in begin..=last {
            let term = runs.iter().find(|(end, _)| *end >= index).map_or(0, |(_, term)| *term);
            line = line.and(of_term(term), (term % 10).to_string());
            if Some(index) == *commit {
                line = line.and(Style::new(), "|");
            }
            if durable.is_some_and(|durable| index > durable) {
                line = line.and(Style::new(), "?");
            }
        }
        line
    }
}

fn of_term(term: u64) -> Style {
    match term {
        0 | 1 => Style::new().dimmed(),
        _ => {
            let colour = TERMS[usize::try_from((term - 2) % 4).expect("it is below 4")];
            Style::new().fg_color(Some(Color::Ansi256(Ansi256Color(colour))))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn picture() -> Picture {
        let mut picture = Picture { title: "lab".into(), summary: "n1 leads term 7".into(), ..Picture::default() };
        for (name, role, commit) in [("n1", "leader", 14), ("n2", "follower", 13)] {
            let mut state = State::down(name.into());
            (state.up, state.role, state.term) = (Some(true), Some(role.into()), Some(7));
            (state.runs, state.commit, state.durable) = (Some(vec![(9, 6), (15, 7)]), Some(commit), Some(14));
            picture.take(&Record::new(1, What::State(state)), String::new);
        }
        picture.take(&Record::new(2, What::fault(Some("n2"), "pause", "was paused".into())), || "00:42:06".into());
        picture.pass_second();
        picture
    }

    #[test]
    fn the_picture_fits_and_shows_the_leader_and_the_progress_of_each_node() {
        let mut picture = picture();
        picture.keys = "q quit".into();
        let lines = picture.draw((80, 24), "00:42:09", false);
        assert_eq!(lines.len(), 24);
        assert!(lines.iter().all(|line| line.chars().count() <= 80), "{lines:#?}");
        assert!(lines[0].starts_with("lab   n1 leads term 7") && lines[0].ends_with("00:42:09"));
        let (leader, follower) = (&lines[4], &lines[5]);
        assert!(leader.starts_with("n1") && leader.contains("━  ") && leader.ends_with("77777|7?"), "{leader}");
        assert!(
            follower.contains(" 13     1 ") && follower.contains("─  ") && follower.ends_with("7777|77?"),
            "{follower}"
        );
        assert_eq!(lines[7], "00:42:06  n2    was paused");
        assert_eq!(lines[23], "q quit");
        picture.keys = super::super::KEYS.into();
        assert!(picture.draw((60, 24), "00:42:09", false)[23].contains("q quit"));
        for (width, height) in [(60, 15), (140, 40), (20, 3), (1, 1)] {
            let lines = picture.draw((width, height), "00:42:09", false);
            assert!(
                lines.len() <= height && lines.iter().all(|line| line.chars().count() <= width),
                "{width}x{height}"
            );
        }
    }

    #[test]
    fn long_indexes_stay_below_their_heading() {
        let mut picture = picture();
        picture.nodes[0].state.commit = Some(1_798_758_000_000_014);
        let lines = picture.draw((80, 24), "00:42:09", false);
        assert_eq!(lines[3].find("COMMIT").unwrap(), lines[4].find("000014").unwrap(), "{lines:#?}");
        assert!(lines[3].ends_with("LOG"));
    }

    #[test]
    fn going_back_shows_everything_as_it_was_then() {
        let mut picture = picture();
        let take = |picture: &mut Picture, record: Record, time: &str| picture.take(&record, || time.to_owned());
        let fault = |node: &str, what: &str, says: &str| Record::new(3, What::fault(Some(node), what, says.to_owned()));
        take(&mut picture, fault("n1", "kill", "was killed"), "00:42:07");
        let leader = raftctl_raft::Event::BecameLeader { term: raftctl_raft::Term(8), votes: 2 };
        take(&mut picture, Record::of_raft(9, "n2", &leader, |id| id.to_string()), "00:42:08");
        let lines = |picture: &Picture| picture.draw((80, 24), "00:42:09", false);
        let now = lines(&picture);
        assert!(now[4].contains("down") && now[5].contains("leader") && now[0].ends_with("00:42:09"), "{now:#?}");
        picture.go_back();
        let killed = lines(&picture);
        assert!(killed[0].starts_with("lab   then: leader none") && killed[0].ends_with("00:42:07"), "{killed:#?}");
        assert!(killed[4].contains("down") && killed[5].contains("paused") && killed[7].ends_with("was killed"));
        take(&mut picture, fault("n2", "pause", "was paused"), "00:42:10");
        assert_eq!(lines(&picture)[7], killed[7], "what happens meanwhile moves nothing");
        (0..9).for_each(|_| picture.go_back());
        let first = lines(&picture);
        assert!(
            first[0].starts_with("lab   then: leader n1   term 7") && first[7].ends_with("was paused"),
            "{first:#?}"
        );
        (0..9).for_each(|_| picture.go_forward());
        assert!(lines(&picture)[7].starts_with("00:42:10"));
    }

    #[test]
    fn a_rate_is_that_of_the_last_second() {
        let mut picture = picture();
        assert_eq!(picture.entries_per_second, None);
        picture.nodes[0].state.commit = Some(426);
        picture.pass_second();
        assert_eq!(picture.entries_per_second, Some(412));
    }
}
