//! The alerting rules: those of `raftctl-rules.yml`, which read measurements, and those that the problems declare.

use raftctl_kv::api::problems::{Alert, Policy};

const ON_MEASUREMENTS: &str = include_str!("raftctl-rules.yml");

/// The alert for problems without one of their own, including those of later versions.
const GENERAL: &str = "RaftctlProblem";

const NODE: &str = "{{ or $labels.pod $labels.node $labels.instance }} of CLUSTER";
const CLUSTER: &str = "{{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }}";

struct Rule {
    name: &'static str,
    expression: String,
    duration: &'static str,
    severity: &'static str,
    summary: &'static str,
    description: String,
}

/// The text of the file for Prometheus.
pub(super) fn rules() -> String {
    let rules = Policy::ALL.iter().filter_map(own_rule).chain([general_rule()]);
    rules.fold(ON_MEASUREMENTS.to_owned(), |text, rule| text + &rule.yaml())
}

fn own_rule(policy: &Policy) -> Option<Rule> {
    let Alert::Own(alert) = policy.alert else { return None };
    let series = format!("raftctl_problem{{code=\"{}\"}}", policy.code);
    let expression = if alert.summary.contains("NODE") {
        format!("{series} > 0")
    } else {
        format!("max({series}) by (cluster, namespace) > 0")
    };
    Some(Rule {
        name: alert.name,
        expression,
        duration: alert.duration,
        severity: alert.severity,
        summary: alert.summary,
        description: alert.description.to_owned() + " --cluster {{ $labels.cluster }}",
    })
}

fn general_rule() -> Rule {
    let is_covered = |policy: &&Policy| {
        let names = alert_names(policy);
        !names.is_empty() && !names.contains(&GENERAL)
    };
    let others: Vec<String> =
        Policy::ALL.iter().filter(is_covered).map(|one| format!("code!=\"{}\"", one.code)).collect();
    let description = "For the details, see: raftctl status --cluster {{ $labels.cluster }}. \
                       For the code, see: raftctl explain {{ $labels.code }}";
    Rule {
        name: GENERAL,
        expression: format!("raftctl_problem{{{}}} > 0", others.join(",")),
        duration: "5m",
        severity: "warning",
        summary: "NODE reports {{ $labels.code }}",
        description: description.to_owned(),
    }
}

fn alert_names(policy: &Policy) -> Vec<&'static str> {
    match policy.alert {
        Alert::Silent => Vec::new(),
        Alert::Own(alert) => vec![alert.name],
        Alert::CoveredBy(names) => names.to_vec(),
        _ => vec![GENERAL],
    }
}

impl Rule {
    fn yaml(&self) -> String {
        let Rule { name, expression, duration, severity, summary, description } = self;
        let summary = summary.replace("NODE", NODE).replace("CLUSTER", CLUSTER);
        format!(
            "
      - alert: {name}
        expr: {expression}
        for: {duration}
        labels: {{severity: {severity}}}
        annotations:
          summary: {summary:?}
          description: {description:?}
"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::{Path, PathBuf};

    use raftctl_kv::api::problems::Gate;
    use serde_yaml::Value;

    use super::*;

    fn alerts() -> Vec<Value> {
        let file: Value = serde_yaml::from_str(&rules()).unwrap();
        let rules = file["groups"][0]["rules"].as_sequence().unwrap();
        rules.iter().filter(|rule| rule["alert"].is_string()).cloned().collect()
    }

    fn codes(is_meant: impl Fn(&Policy) -> bool) -> String {
        Policy::ALL.iter().filter(|one| is_meant(one)).map(|one| one.code.as_str()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn every_alert_that_a_problem_names_exists_once_and_advises_a_command() {
        let alerts = alerts();
        for name in Policy::ALL.iter().flat_map(alert_names) {
            assert_eq!(alerts.iter().filter(|rule| rule["alert"] == name).count(), 1, "{name}");
        }
        for rule in alerts {
            let advice = rule["annotations"]["description"].as_str().unwrap();
            assert!(advice.contains(": raftctl ") && advice.contains(" --cluster {{ $labels.cluster }}"), "{advice}");
        }
        assert!(!ON_MEASUREMENTS.contains("expr: raftctl_problem"), "such an alert belongs in the table of problems");
    }

    fn manual() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/operate/monitoring.md")
    }

    #[test]
    fn the_manual_lists_every_alert_under_its_severity() {
        let page = fs::read_to_string(manual()).unwrap();
        let mut listed = BTreeSet::new();
        for table in page.split("\n\n| ") {
            let Some((severity, rest)) = table.split_once(" alert | meaning | action |\n") else { continue };
            let rows = rest.lines().take_while(|line| line.starts_with('|'));
            let names = rows.flat_map(|row| row.split('`')).filter(|text| text.starts_with("Raftctl"));
            listed.extend(names.map(|name| (name, severity)));
        }
        let alerts = alerts();
        let generated: BTreeSet<_> = alerts
            .iter()
            .map(|rule| (rule["alert"].as_str().unwrap(), rule["labels"]["severity"].as_str().unwrap()))
            .collect();
        assert_eq!(listed, generated);
    }

    fn gate_rows() -> String {
        let only = |gate, not| codes(|one| one.blocks.contains(&gate) && !one.blocks.contains(&not));
        let all = |gate| codes(|one| one.blocks.contains(&gate));
        assert_eq!(all(Gate::Healthy), all(Gate::Plan), "the manual has one row for both");
        let rows = [
            ("`--wait healthy`, the last step of `cluster up`, `helm test` and `--check`", all(Gate::Healthy)),
            ("only `helm test` and `--check`", only(Gate::HelmTest, Gate::Healthy)),
            ("only `--check`", only(Gate::Check, Gate::HelmTest)),
            ("the start of `cluster upgrade`", all(Gate::Upgrade)),
            ("`member allow-stop`, if all other voters have this problem", all(Gate::Permit)),
            ("`/readyz` of the node", all(Gate::Readiness)),
            ("etcd's `/health` and `/readyz/data_corruption` of the node", all(Gate::Integrity)),
        ];
        rows.map(|(what, codes)| format!("| {what} | {codes} |\n")).concat()
    }

    #[test]
    fn the_manual_lists_what_each_problem_blocks() {
        let found = fs::read_to_string(manual()).unwrap();
        let head = "| what fails | problems |\n| --- | --- |\n";
        let begin = found.find(head).expect("the page has the table") + head.len();
        let old = found[begin..].split_inclusive('\n').take_while(|line| line.starts_with('|'));
        let end = begin + old.map(str::len).sum::<usize>();
        let mut page = found.clone();
        page.replace_range(begin..end, &gate_rows());

        if std::env::var_os("RAFTCTL_REGENERATE").is_some() {
            fs::write(manual(), page).unwrap();
        } else {
            assert!(page == found, "monitoring.md is outdated; run this test with RAFTCTL_REGENERATE=1");
        }
    }
}
