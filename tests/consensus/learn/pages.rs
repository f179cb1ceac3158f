//! Each lesson as a page with a picture, made from the lesson files, and the list of them in the manual. Run with `RAFTCTL_REGENERATE=1` to
//! write the pages again.

use std::fmt::Write as _;
use std::fs;

use raftctl_cli_shared::text::catalogue;
use raftctl_learn::{Expect, Lesson, Scene, Shipped, Step, in_paper_words, play, shipped, violation_text};
use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::script::{record_script_story, run};

use super::picture;
use crate::scripts::{root, scripts};

/// Directory of the pages, beside the lessons.
const PAGES: &str = "src/learn/pages";

/// Largest picture, in bytes.
const PICTURE_BYTES_MAX: usize = 60_000;

/// Mark in an exercise that stands for the answer.
const GAP: &str = "…";

#[test]
fn the_pages_of_the_lessons_are_fresh() {
    let regenerate = std::env::var_os("RAFTCTL_REGENERATE").is_some_and(|value| value == "1");
    let lessons = shipped();
    let mut files = vec![("docs/learn/README.md".to_owned(), index(&lessons))];
    for one in &lessons {
        let script = script_named(one.lesson.story.as_deref().expect("every lesson has a story"));
        let scenes = play(&script, None).expect("the story runs").len();
        let picture = picture::draw(&record_script_story(&script, Rules::sound()).expect("the story runs"), scenes);
        assert!(picture.len() < PICTURE_BYTES_MAX, "{}.svg has {} bytes", one.name, picture.len());
        files.push((format!("{PAGES}/{}.svg", one.name), picture));
        files.push((format!("{PAGES}/{}.md", one.name), page(one, &lessons, &script)));
    }
    let mut stale = Vec::new();
    for (name, text) in files {
        let path = root().join(&name);
        if regenerate {
            fs::write(&path, &text).expect("pages can be written");
        }
        if fs::read_to_string(&path).unwrap_or_default() != text {
            stale.push(name);
        }
    }
    assert!(
        stale.is_empty(),
        "RAFTCTL_REGENERATE=1 cargo test --test consensus learn:: writes these anew: {}",
        stale.join(" ")
    );
}

/// Without the rule that a lesson is about, its script breaks the promise that the lesson names. The function that the
/// lesson cites exists.
#[test]
fn every_lesson_breaks_the_invariant_that_it_names_and_cites_a_function_that_exists() {
    for Shipped { name, lesson, .. } in shipped() {
        let broken = lesson.broken.as_ref().expect("every lesson breaks a rule");
        let script = script_named(broken.story.as_ref().or(lesson.story.as_ref()).expect("there is a story"));
        let rule: Rule = broken.rule.parse().expect("it is a rule");
        let last = play(&script, Some(rule)).expect("the story runs").pop().and_then(|scene| scene.broken);
        assert!(last.as_deref().is_some_and(|last| last.contains(&broken.falls)), "{name}: {last:?}");
        assert!(play(&script, None).expect("it runs").iter().all(|scene| scene.broken.is_none()), "{name}");
        let (file, function) = source_of(&lesson);
        let text = fs::read_to_string(root().join(file)).unwrap_or_else(|_| panic!("{name}: there is no {file}"));
        assert!(text.contains(&format!("fn {function}")), "{name}: {file} has no {function}");
    }
}

/// A learner who goes on to the paper must recognize its terms. In the pictures colours are terms, so no value is one.
#[test]
fn lessons_use_the_terms_of_the_paper_and_no_colours_as_values() {
    let text: String =
        shipped().iter().flat_map(|one| one.text.split_whitespace()).flat_map(|word| [word, " "]).collect();
    let terms = "RequestVote, AppendEntries, InstallSnapshot, pre-vote, heartbeat, split vote, commit index, nextIndex, no-op, \
        state machine, joint consensus, log compaction, linearizable, Election Safety, Leader Append-Only, \
        Log Matching, Leader Completeness, State Machine Safety";
    for term in terms.split(", ") {
        assert!(text.contains(&format!("*{term}*")), "no lesson introduces {term}");
        let entry = catalogue::word(term).unwrap_or_else(|| panic!("the glossary lacks {term}"));
        assert!(entry.word.contains(term), "{term} is explained as {}", entry.word);
    }
    let colours = ["colour", "red", "green", "blue", "amber", "violet", "yellow", "orange"];
    for word in text.split(|letter: char| !letter.is_alphabetic()) {
        assert!(!colours.contains(&word.to_lowercase().as_str()), "a lesson says {word}");
    }
}

#[test]
fn lessons_show_no_ids_of_rules_and_no_private_words() {
    let private = regex_lite::Regex::new(r"\b[RI]\d+\b|patience|hard state|promised its|quorum ").expect("it is valid");
    let lessons = shipped();
    for one in &lessons {
        let page = page(one, &lessons, &script_named(one.lesson.story.as_deref().expect("there is a story")));
        let prose = page.lines().filter(|line| !line.contains("--break")).map(str::to_owned);
        for line in prose.chain(shown_scenes(&one.lesson).into_iter().flat_map(lines)) {
            assert!(!private.is_match(&line), "{}: {line}", one.name);
        }
    }
}

#[test]
fn exercises_accept_their_answer_and_no_other() {
    for Shipped { name, lesson, .. } in shipped() {
        assert!(!lesson.exercises.is_empty(), "{name} has an exercise");
        for exercise in &lesson.exercises {
            let with = |answer: &str| run(&exercise.script.replace(GAP, answer), Rules::sound());
            assert_eq!(exercise.script.matches(GAP).count(), 1, "{name}");
            with(&exercise.answer.0).unwrap_or_else(|fault| panic!("{name}: {fault}"));
            for wrong in ["n1", "n2", "n3", "nobody", "leader", "0", "1", "9@9"] {
                assert!(wrong == exercise.answer.0 || with(wrong).is_err(), "{name}: {wrong} is right, too");
            }
        }
    }
}

/// `questions.md` answers questions that have no lesson of their own. Each answer cites a lesson, and a line of its
/// output.
#[test]
fn the_answers_to_other_questions_follow_from_what_lessons_print() {
    let text = fs::read_to_string(root().join(PAGES).join("questions.md")).expect("the page is there");
    let sections: Vec<&str> = text.split("\n## ").skip(1).collect();
    assert_eq!(sections.len(), 10);
    for section in sections {
        let question = section.lines().next().expect("a heading");
        let line = section.lines().find_map(|line| line.strip_prefix("    ")).expect("a line of output");
        let cites = |one: &&Shipped| section.contains(&format!("]({}.md)", one.name));
        let lessons = shipped();
        let lesson = &lessons.iter().find(cites).expect("a lesson").lesson;
        let printed: Vec<String> = shown_scenes(lesson).into_iter().flat_map(lines).collect();
        assert!(printed.iter().any(|one| one == line), "{question}: no line is {line:?}, but\n{}", printed.join("\n"));
    }
}

/// The scenes that a lesson shows: its story, if one of its steps does, and then the story without the rule. A
/// beginning that both share is shown once.
fn shown_scenes(lesson: &Lesson) -> Vec<Scene> {
    let script = script_named(lesson.story.as_deref().expect("there is a story"));
    let watched = lesson.steps.iter().any(|step| step.watch.is_some());
    let mut scenes = if watched { play(&script, None).expect("the story runs") } else { Vec::new() };
    let broken = lesson.broken.as_ref().expect("every lesson breaks a rule");
    let script = broken.story.as_deref().map_or(script, script_named);
    let without_rule = play(&script, Some(broken.rule.parse().expect("it is a rule"))).expect("the story runs");
    scenes.extend(without_rule.into_iter().skip_while(|scene| watched && !scene.differs));
    scenes
}

/// The lines of a scene, without the spaces that align columns.
fn lines(scene: Scene) -> Vec<String> {
    let events = scene.events.iter().map(|line| format!("{}  {}", line.nodes.join(", "), line.says));
    let logs =
        scene.logs.iter().map(|log| format!("{}  {}   {}", log.node, log.entries, log.status).trim_end().to_owned());
    events.chain(logs).chain(scene.broken.as_deref().map(violation_text)).collect()
}

fn script_named(name: &str) -> String {
    let found = scripts().into_iter().find(|(path, _)| path.file_stem().is_some_and(|stem| stem == name));
    found.unwrap_or_else(|| panic!("there is no script {name}")).1
}

fn source_of(lesson: &Lesson) -> (&str, &str) {
    lesson.source.as_deref().and_then(|source| source.split_once(' ')).expect("a file and a function")
}

/// Text of a lesson, in which new terms are in italics.
fn text(text: &str) -> String {
    wrap(text.trim(), "")
}

/// Lines of 120 columns at most.
fn wrap(text: &str, indent: &str) -> String {
    const WIDTH: usize = 120;
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is a line");
        if !line.is_empty() && indent.len() + line.chars().count() + 1 + word.chars().count() > WIDTH {
            lines.push(word.to_owned());
        } else {
            let gap = if line.is_empty() { "" } else { " " };
            line.push_str(&format!("{gap}{word}"));
        }
    }
    lines.join(&format!("\n{indent}"))
}

fn index(lessons: &[Shipped]) -> String {
    let minutes: u32 = lessons.iter().filter_map(|one| one.lesson.minutes).sum();
    let mut page = format!(
        "# Learn Raft by breaking it

```
raftctl learn
```

Fourteen lessons, {minutes} minutes in total. Each lesson asks for your prediction and runs the scenario on real or simulated nodes.
It then disables a rule, to show what that rule prevents. You need no knowledge of Raft. `raftctl learn --view` uses the browser.

| | lesson, with a picture and exercises | minutes |
| --: | --- | --: |
"
    );
    for Shipped { number, name, lesson, .. } in lessons {
        let minutes = lesson.minutes.unwrap_or(1);
        let _ = writeln!(page, "| {number} | [{}](../../{PAGES}/{name}.md) | {minutes} |", lesson.title);
    }
    page + "
In the diagrams, time runs from left to right. A thick line is a leader, a dashed one a candidate, and a dotted one a node
that is down. `?` is a vote request, a number is a log entry, and ✕ is a lost message. The final logs are on the right, with
each entry's term. Committed entries are filled.

## Afterwards

- [Ten questions](../../src/learn/pages/questions.md) beyond the lessons, with answers.
- **Riddles.** `raftctl hunt` has nine clusters that each violated one Raft rule. Find the rule from the nodes' files.
  `raftctl hunt 4 --hint` gives a hint.
- [Write your own Raft](walkthrough.md) in any language, and test it with [`raftctl judge`](judge.md).
- [Read the code](../architecture.md#where-to-start-reading), or [teach](teaching.md) with these lessons.
"
}

fn page(one: &Shipped, lessons: &[Shipped], script: &str) -> String {
    let Shipped { number, name, lesson, .. } = one;
    let story = lesson.story.as_deref().expect("every lesson has a story");
    let scenes = play(script, None).expect("the story runs");
    let idea = lesson.idea.as_deref().unwrap_or_default();
    let mut page =
        format!("# {number}. {}\n\n{}\n\n![The story {story} as a picture]({name}.svg)\n\n", lesson.title, text(idea));
    for (scene, number) in scenes.iter().zip(1..) {
        let _ = writeln!(page, "{number}. {}", wrap(&scene.says, "   "));
    }
    let _ = writeln!(
        page,
        "\nWatch it in the browser with `raftctl view {story}`, or take the lesson: `raftctl learn {number}`."
    );
    page.push_str("\n## The lesson\n");
    let mut shown = 0;
    lesson.steps.iter().for_each(|step| add_step(step, &scenes, &mut shown, &mut page));
    add_break(lesson, story, &mut page);
    add_places(lesson, &mut page);
    add_exercises(lesson, &mut page);
    let next = lessons.get(*number).map(|next| format!("Next: [{}]({}.md)", next.lesson.title, next.name));
    let next = next.unwrap_or_else(|| {
        "Next: [riddles, and the code that you have seen at work](../../../docs/learn/README.md#afterwards)".to_owned()
    });
    page + &format!("\n{next} · [all lessons](../../../docs/learn/README.md)\n")
}

fn add_step(step: &Step, scenes: &[Scene], shown: &mut usize, page: &mut String) {
    if let Some(say) = &step.say {
        let _ = writeln!(page, "\n{}", text(say));
    }
    if let Some(ask) = &step.ask {
        let _ = writeln!(page, "\n**{}**\n", text(ask));
        for (answer, number) in step.answers.iter().zip(1..) {
            let _ = writeln!(page, "{number}. {}", answer.says);
        }
        page.push_str("\n<details><summary>Answer</summary>\n\n");
        for (answer, number) in step.answers.iter().zip(1..) {
            let (verdict, default) =
                if step.right == Some(number) { ("✓ Right", None) } else { ("✗ Wrong", step.no.as_deref()) };
            let reply = answer.reply.as_deref().or(default).unwrap_or_default();
            let _ = writeln!(page, "{number}. {}", wrap(&format!("**{verdict}: {}.** {reply}", answer.says), "   "));
        }
        page.push_str("\n</details>\n");
    }
    if !step.commands.is_empty() {
        page.push_str("\n```\n");
        for command in &step.commands {
            let times = step.times.map_or(String::new(), |times| format!("   # {times} times"));
            let _ = writeln!(page, "raftctl {command}{times}");
        }
        page.push_str("```\n");
    }
    let expected: Vec<String> = step.expect.iter().map(expected).collect();
    if !expected.is_empty() {
        let _ = writeln!(page, "\n{}", text(&format!("What you see: {}.", expected.join("; "))));
    }
    if let Some(watch) = step.watch {
        let end = match watch {
            raftctl_learn::Watch::Scenes(count) => *shown + count,
            raftctl_learn::Watch::Rest => scenes.len(),
        };
        let last = &scenes[end - 1];
        let _ = writeln!(page, "\nAfter sentence {end} of the story, the logs are:\n\n```");
        for log in &last.logs {
            let _ = writeln!(page, "{}", format!("{}  {}   {}", log.node, log.entries, log.status).trim_end());
        }
        page.push_str("```\n");
        *shown = end;
    }
}

fn expected(expect: &Expect) -> String {
    let Expect { get, is, run, prints, exit, event, never, .. } = expect;
    let text = |scalar: &Option<raftctl_learn::Scalar>| scalar.as_ref().map_or(String::new(), ToString::to_string);
    match (get, run, exit, event, never) {
        (Some(key), ..) => format!("`raftctl get {key}` prints `{}`", text(is)),
        (_, Some(run), ..) => format!("`raftctl {run}` prints `{}`", text(prints)),
        (_, _, Some(code), ..) => format!("the command ends with exit code {code}"),
        (.., Some(event), _) => format!("`raftctl events` shows `{event}`"),
        (.., Some(never)) => format!("`raftctl events` shows no `{never}`"),
        _ => format!("the command prints `{}`", text(prints)),
    }
}

fn add_break(lesson: &Lesson, story: &str, page: &mut String) {
    let Some(broken) = &lesson.broken else { return };
    let id = broken.rule.split('-').next().expect("there is always a first part");
    let rule = catalogue::rules().into_iter().find(|rule| rule.rule == id).expect("the rule is documented");
    let _ =
        writeln!(page, "\n## Without the rule\n\n{}", text(&format!("The rule: {}", in_paper_words(&rule.meaning))));
    broken.say.iter().for_each(|say| page.push_str(&format!("\n{}\n", text(say))));
    let name = broken.story.as_deref().unwrap_or(story);
    let _ = writeln!(page, "\n```\nraftctl view {name} --break {}\n```", broken.rule);
    let parsed: Rule = broken.rule.parse().expect("it is a rule");
    let last = play(&script_named(name), Some(parsed)).expect("the story runs").pop().and_then(|scene| scene.broken);
    let _ = writeln!(page, "\n> {}", wrap(&violation_text(&last.unwrap_or_default()), "> "));
    broken.then.iter().for_each(|then| page.push_str(&format!("\n{}\n", text(then))));
}

fn add_places(lesson: &Lesson, page: &mut String) {
    let (file, function) = source_of(lesson);
    page.push_str("\n## Where it stands\n\n| | |\n| --- | --- |\n");
    let _ = writeln!(page, "| to remember | {} |", lesson.remember.as_deref().unwrap_or_default().trim());
    let _ = writeln!(page, "| in the paper | {} |", lesson.paper.as_deref().unwrap_or_default());
    let _ = writeln!(page, "| in the code | `{function}` in [{file}](../../../{file}) |");
}

fn add_exercises(lesson: &Lesson, page: &mut String) {
    page.push_str("\n## Exercise\n");
    for exercise in &lesson.exercises {
        let _ = writeln!(page, "\n{}\n\n```\n{}```", text(&exercise.ask), exercise.script);
        let how = format!(
            "Put your answer in place of `{GAP}`, save this as *answer.script*, and run `raftctl sim run answer.script`. It accepts \
             only the right one."
        );
        let _ = writeln!(page, "\n{}", text(&how));
        let why = format!("`{}`. {}", exercise.answer, exercise.why.trim());
        let _ = writeln!(page, "\n<details><summary>Answer</summary>\n\n{}\n\n</details>", text(&why));
    }
}
