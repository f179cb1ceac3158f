//! Tests of the commands in advice. They need the definition of all commands, which only this layer knows.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use clap::FromArgMatches as _;
use raftctl_cli_shared::base::arguments::Environment;
use raftctl_cli_shared::base::facts::{self, Place};
use raftctl_cli_shared::base::invocation::{Invocation, shell_word};
use raftctl_cli_shared::terminal::advised;
use raftctl_cli_shared::terminal::lines::{Lines, Missing};
use raftctl_cli_shared::text::words;
use raftctl_diagnostic::advice::CommandKind::{Changes, LastResort, Reads, Template};
use raftctl_diagnostic::advice::{Advice, CommandKind, last_resort, raftctl, same_command, shell};
use raftctl_kv::api::previous_release::advice_in;

use crate::Cli;
use crate::command_list::definition;
use crate::names::Line;

fn lines_in(environment: &Environment, typed: &str) -> Lines {
    let words = words::split(format!("raftctl {typed}").as_bytes()).unwrap();
    let matches = definition().clone().try_get_matches_from(&words).unwrap();
    Line { words, matches }.for_advice(environment)
}

fn lines(typed: &str) -> Lines {
    lines_in(&Environment::default(), typed)
}

#[track_caller]
fn assert_advice(typed: &str, advice: impl Into<Advice>, printed: &str) {
    assert_eq!(lines(typed).fix(advice.into()), format!("raftctl {printed}"));
}

#[test]
fn every_example_means_the_same_when_it_is_repeated() {
    let helps = facts::commands(definition()).into_iter().filter_map(|(_, command)| command.get_after_help());
    let mut text: String = helps.map(|help| format!("{help}\n")).collect();
    text.push_str(
        "raftctl -qojson --cluster=a submit -fx.csv --prefix=-p\n\
         raftctl restore --from a b -q key\n\
         raftctl put -- -k 'it'\\''s $HOME'\n\
         raftctl lock a --cluster b -- job --cluster c",
    );
    let mut parser = definition().clone();
    let mut count = 0;
    for example in text.lines().filter_map(|line| line.trim().split("  ").next()) {
        let Ok(words) = words::split(example.as_bytes()) else { continue };
        let Ok(matches) = parser.try_get_matches_from_mut(&words) else { continue };
        let repeated = Invocation::parsed(definition(), &matches, &words).to_string();
        let again = parser.try_get_matches_from_mut(words::split(repeated.as_bytes()).unwrap()).expect(&repeated);
        // An age such as `10m` is another time at each parse.
        if !["--at ", "--since ", "--before "].iter().any(|option| example.contains(option)) {
            let meaning = |matches| format!("{:?}", Cli::from_arg_matches(matches).unwrap());
            assert_eq!(meaning(&again), meaning(&matches), "{example} became {repeated}");
            count += 1;
        }
    }
    assert!(count > 400, "{count}");
}

#[test]
fn a_shell_gets_every_byte_of_a_repeated_value() {
    let bytes: Vec<u8> = (1..=255).collect();
    let script = format!("printf %s {}", shell_word(&OsString::from_vec(bytes.clone())));
    assert_eq!(std::process::Command::new("bash").args(["-c", &script]).output().unwrap().stdout, bytes);
}

#[test]
fn the_same_command_has_only_the_named_change() {
    let from_stdin = same_command().with("--file", "-");
    assert_advice("--cluster t submit -fa.gz --dry-run", from_stdin, "submit --file - --dry-run --cluster t");
    let with_size = same_command().omit("file").with("--nodes", "5");
    assert_advice("cluster up -d 5 --dry-run", with_size, "cluster up -d --dry-run --nodes 5");
    let with_role = same_command().with("--role", "client");
    assert_advice(
        "cert issue --name a --prefix a/ --prefix b/",
        with_role,
        "cert issue --name a --prefix a/ --prefix b/ --role client",
    );
}

#[test]
fn another_command_gets_the_safeguards_that_it_takes_but_no_confirmation() {
    let up = || raftctl("cluster up").with_cluster_file();
    let restore = up().with("--fresh --restore A");
    assert_advice(
        "recover p.yaml --copy --yes --dry-run",
        restore,
        "cluster up p.yaml --fresh --restore A --copy --dry-run",
    );
    assert_advice("recover p.yaml --copy", up(), "cluster up p.yaml");
    assert_advice("cluster up p.yaml --name test --set a=b", up(), "cluster up p.yaml --set a=b --cluster test");
    assert_advice("snapshot save b.snap", up(), "cluster up FILE");
    assert_advice("cluster scale 1 --plan", raftctl("member remove").with("n2"), "member remove n2 --dry-run");
    assert_advice("submit -f b --prefix a/", raftctl("restore").with("--all --from b"), "restore --from b --prefix a/");
    let value = raftctl("config set").with("'witness=a --dry-run --cluster b'");
    assert_advice(
        "cluster scale 1 --dry-run --cluster c",
        value,
        "config set 'witness=a --dry-run --cluster b' --dry-run --cluster c",
    );
    assert_advice(
        "cluster scale 1 --dry-run",
        raftctl("cluster start"),
        "cluster start\nnot a dry run: `cluster start`",
    );
}

#[test]
fn a_variable_of_one_command_selects_the_cluster_of_its_advice() {
    let environment = Environment { cluster: Some("test".to_owned()), ..Environment::default() };
    let wording = lines_in(&environment, "get a").wording();
    assert_eq!(wording.of(same_command()), "RAFTCTL_CLUSTER=test raftctl get a");
    assert_eq!(wording.of(raftctl("delete").with("a")), "RAFTCTL_CLUSTER=test raftctl delete a");
}

#[test]
fn a_deletion_does_not_move_to_another_cluster_or_directory() {
    let other = same_command().with("--name", "prod");
    assert_advice("cluster up --name test --fresh --yes", other, "cluster up --name prod --fresh");
    let environment = Environment { home: Some("drill".into()), ..Environment::default() };
    let wording = lines_in(&environment, "cluster up --fresh").wording();
    assert_eq!(wording.of(same_command()), "RAFTCTL_HOME=drill raftctl cluster up --fresh");
    assert_eq!(
        wording.of(raftctl("cluster down").with("a --purge")),
        "RAFTCTL_HOME=drill raftctl cluster down a --purge"
    );
}

#[test]
fn only_advice_for_an_admin_drops_the_identity() {
    let lines = lines("get a --cluster shop --identity app");
    lines.mean(|_, _| Some(Missing::Flags("--cluster shop".to_owned())));
    assert_eq!(lines.wording().of(raftctl("cert rotate")), "raftctl cert rotate --cluster shop --identity app");
    assert_eq!(lines.wording().of(raftctl("cert issue").for_admin()), "raftctl cert issue --cluster shop");
    let environment = Environment { endpoint: Some("127.0.0.1:7101".to_owned()), ..Environment::default() };
    let wording = lines_in(&environment, "get a").wording();
    assert_eq!(wording.of(raftctl("cert issue").for_admin()), "raftctl cert issue --cluster NAME");
}

#[test]
fn advice_names_the_cluster_only_where_a_command_needs_it() {
    let lines = lines("status");
    lines.mean(|_, _| Some(Missing::Flags("--cluster shop".to_owned())));
    for (line, written) in [
        (raftctl("cluster start"), "raftctl cluster start --cluster shop"),
        (raftctl("cluster start").with("n1 n2"), "raftctl cluster start --cluster shop n1 n2"),
        (raftctl("status").with("--wait healthy"), "raftctl status --cluster shop --wait healthy"),
        (raftctl("status").with("--cluster web --check"), "raftctl status --cluster web --check"),
        (raftctl("cluster down").with("web --purge"), "raftctl cluster down web --purge"),
        (raftctl("cluster down").with("--purge"), "raftctl cluster down --cluster shop --purge"),
        (raftctl("cert issue").with("--help"), "raftctl cert issue --help"),
        (raftctl("cluster up").with("--fresh"), "raftctl cluster up --fresh"),
        (raftctl("explain").with("E0201"), "raftctl explain E0201"),
    ] {
        assert_eq!(lines.wording().of(line), written);
    }
}

#[test]
fn advice_about_nodes_of_other_machines_says_so() {
    let lines = lines("status");
    let advice = || ("check its log: ", raftctl("cluster logs").with("n3"), "; ", raftctl("status"));
    assert_eq!(lines.wording().of(advice()), "check its log: raftctl cluster logs n3; raftctl status");
    lines.mean(|place, _| match place {
        Place::Nodes => Some(Missing::Machine),
        _ => Some(Missing::Flags("--endpoint h:1 --identity ops".to_owned())),
    });
    assert_eq!(
        lines.wording().of(advice()),
        "check its log: raftctl cluster logs n3 (on the nodes' own machines); \
             raftctl status --endpoint h:1 --identity ops"
    );
}

#[track_caller]
fn assert_commands(lines: &Lines, advice: impl Into<Advice>, expected: &[(&str, CommandKind)]) {
    let commands = advised::commands(lines, advice);
    assert_eq!(commands.iter().map(|one| (one.line.as_str(), one.kind)).collect::<Vec<_>>(), expected);
}

#[test]
fn scripts_get_each_command_with_its_kind_from_a_value_and_from_the_text_of_the_previous_release() {
    let lines = lines("status");
    for (command, arguments, kind) in [
        ("cluster start", "n2", Changes),
        ("config set", r"'witness=/it'\''s; a, b'", Changes),
        ("explain", "E0701", Reads),
        ("recover", "--help", Reads),
        ("member remove", "n2 --dry-run", Reads),
        ("cluster status", "FILE", Reads),
        ("cluster up", "FILE", Template),
        ("cert rotate", "--ca=DIR", Template),
        ("config set", "", Template),
        ("put", "<KEY> <VALUE>", Template),
        ("member remove", "n4", LastResort),
        ("cluster up", "FILE --fresh", LastResort),
    ] {
        let line = raftctl(command).with(arguments);
        let (text, advice) = (line.to_string(), Advice::from(("try this: ", line, "; or wait")));
        assert_commands(&lines, advice_in(&advice.to_string()), &[(&text, kind)]);
        assert_commands(&lines, advice, &[(&text, kind)]);
    }
    let text = "raftctl cluster ls shows them; only if it is new: raftctl cluster start\nor `raftctl cluster heal`";
    let expected =
        [("raftctl cluster ls", Reads), ("raftctl cluster start", LastResort), ("raftctl cluster heal", Changes)];
    assert_commands(&lines, advice_in(text), &expected);
    assert_commands(&lines, "run raftctl there; `kubectl exec` needs -i, and so does kubectl run", &[]);
}

#[test]
fn commands_that_depend_on_each_other_are_one_line() {
    let lines = lines("status");
    let invite = ("token=$(", raftctl("token create").with("--replace n1"), ") && mv a b && echo \"$token\" | ");
    for advice in [
        shell(("mv a 'b; c'; ", raftctl("cluster up").with("-d"))),
        shell((invite, raftctl("join").with("-"), " && systemctl restart n1")),
        shell("RAFTCTL_IDENTITY='a b' raftctl cluster start"),
        shell("kubectl delete --namespace a pod/b"),
    ] {
        let (line, advice) = (advice.to_string(), Advice::from(("replace it: ", advice, "; then wait")));
        assert_commands(&lines, advice, &[(&line, Changes)]);
    }
}

#[test]
fn a_command_for_another_machine_is_not_ready_to_run() {
    let lines = lines("status");
    lines.mean(|_, _| Some(Missing::Machine));
    let expected = [("raftctl cluster start", Template)];
    assert_commands(&lines, raftctl("cluster start"), &expected);
    assert_commands(&lines, lines.complete(raftctl("cluster start").into()), &expected);
}

#[test]
fn the_same_command_is_a_last_resort_only_for_what_it_adds() {
    let with = |flag| ("use this option", same_command().with_flag(flag).implied());
    let confirmed = [("raftctl cluster up PROD --fresh --yes", Changes)];
    assert_commands(&lines("cluster up PROD --fresh"), with("--yes"), &confirmed);
    assert_commands(&lines("cluster up"), with("--fresh"), &[("raftctl cluster up --fresh", LastResort)]);
    assert_commands(&lines("status"), with("--yes"), &[]);
    let prefer = |source| same_command().with("--prefer", source);
    assert_commands(
        &lines("recover p.yaml"),
        (prefer("archive"), " or ", last_resort(prefer("survivor"))),
        &[
            ("raftctl recover p.yaml --prefer archive", Changes),
            ("raftctl recover p.yaml --prefer survivor", LastResort),
        ],
    );
}
