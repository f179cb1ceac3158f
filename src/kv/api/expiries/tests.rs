//! Tests of when an expiry is a problem, and of when a client still uses a certificate.

use super::*;
use crate::api::clients::{ChainLink, KnownClients};

const HOUR_S: i64 = 3_600;

fn issued(day: i64) -> KnownClient {
    KnownClient {
        name: "shop".to_owned(),
        role: "client".to_owned(),
        serial: day.to_string(),
        issued_s: day * DAY_S,
        expires_s: (day + 90) * DAY_S,
        ..KnownClient::default()
    }
}

fn renewable(day: i64) -> KnownClient {
    KnownClient { renewable_since_s: Some(0), ..issued(day) }
}

fn connected(client: KnownClient, at_s: i64) -> KnownClient {
    let at_ms = Some(at_s.unsigned_abs() * 1_000);
    KnownClient { first_connected_ms: at_ms, connected_ms: at_ms, needed_ms: at_ms, ..client }
}

fn list_of(clients: &[KnownClient], now_s: i64) -> KnownClients {
    let mut known = KnownClients::default();
    for client in clients {
        known.add(client.clone(), "", now_s);
    }
    known
}

fn has_problem(clients: &[KnownClient], now_s: i64) -> bool {
    let known = list_of(clients, now_s);
    known.all().any(|client| known.expiry_of(client, now_s).is_problem(now_s))
}

#[test]
fn each_kind_is_announced_a_week_ahead_but_not_before_its_renewal_is_due() {
    use ExpiryKind::*;
    for kind in [Node, Authority, PreviousCa, SpareCa, PredecessorCa, ClientCa, Intermediate, Client, External] {
        let unused = Expiry::new(kind, "x", 0, 90 * DAY_S);
        let used = Expiry { used_s: Some(0), ..unused.clone() };
        assert_eq!([59, 83, 100].map(|day| used.is_problem(day * DAY_S)), [false, true, true], "{kind:?}");
        assert!(!unused.is_problem(89 * DAY_S), "{kind:?}");
        assert_eq!(serde_json::json!(kind), kind.word());
    }
}

#[test]
fn a_node_has_a_day_to_renew_itself() {
    let node = |renewal| Expiry { renewal, used_s: Some(0), ..Expiry::new(ExpiryKind::Node, "n1", 0, 90 * DAY_S) };
    assert!(node(Renewal::Manual).is_problem(60 * DAY_S + 1));
    assert!(!node(Renewal::Automatic).is_problem(60 * DAY_S + 1));
    assert!(node(Renewal::Automatic).is_problem(61 * DAY_S + 1));
}

#[test]
fn a_monthly_job_counts_but_a_client_that_is_gone_does_not() {
    assert!(has_problem(&[connected(issued(0), 58 * DAY_S)], 89 * DAY_S));
    assert!(!has_problem(&[connected(issued(0), DAY_S)], 89 * DAY_S));
    assert!(!has_problem(&[issued(0)], 89 * DAY_S));
}

#[test]
fn the_problem_ends_when_the_replacement_connects() {
    let now_s = 80 * DAY_S;
    let old = connected(issued(0), now_s - 5);
    assert!(has_problem(&[old.clone(), issued(80)], now_s));
    assert!(!has_problem(&[old, connected(issued(80), now_s)], now_s));
    let both = [connected(issued(80), now_s), connected(issued(0), now_s + 5), connected(issued(80), now_s + 9)];
    assert!(has_problem(&both, now_s + 9), "another instance still has the old one");
}

#[test]
fn a_renewal_helps_only_a_client_that_reads_its_files_again() {
    let in_secret = |day| KnownClient { managed: true, ..issued(day) };
    for [old, new] in [[0, 45].map(renewable), [0, 45].map(in_secret)] {
        for now_s in [80 * DAY_S, 120 * DAY_S] {
            let open = |is_native| connected(old.clone(), 0).still_open(is_native, now_s.unsigned_abs() * 1_000);
            assert!(has_problem(&[new.clone(), open(false)], now_s));
            assert!(!has_problem(&[new.clone(), open(true)], now_s));
            assert!(has_problem(&[open(true)], now_s), "nothing has renewed it");
        }
    }
}

#[test]
fn certificates_for_an_hour_are_a_problem_only_if_a_client_connects_with_an_overdue_one() {
    let hourly = |issued_s: i64, at_s| {
        let chain = vec![ChainLink::default()];
        let serial = issued_s.to_string();
        connected(KnownClient { serial, issued_s, expires_s: issued_s + HOUR_S, chain, ..issued(0) }, at_s)
    };
    assert!(!has_problem(&[hourly(0, 1_800)], 3_590));
    assert!(!has_problem(&[hourly(0, 1_800).still_open(false, 9_000_000)], 9_000));
    assert!(has_problem(&[hourly(0, 3_300), hourly(1_800, 3_290)], 3_320));
    let instances: Vec<_> = (0..100).map(|second| hourly(second, 200)).collect();
    assert_eq!(list_of(&instances, 200).all().count(), 1);
}

#[test]
fn the_local_admin_is_listed_only_once_its_renewal_is_overdue() {
    let admin = |day, used_day: i64| {
        connected(KnownClient { name: "cli".to_owned(), role: "admin".to_owned(), ..issued(day) }, used_day * DAY_S)
    };
    assert_eq!(list_of(&[admin(0, 70)], 80 * DAY_S), KnownClients::default());
    assert!(has_problem(&[admin(0, 80)], 80 * DAY_S));
    assert!(!has_problem(&[admin(0, 80), admin(80, 80)], 80 * DAY_S));
}

#[test]
fn the_advice_keeps_the_limits_of_a_client() {
    let limited = KnownClient { prefixes: vec!["a b/".to_owned()], ..renewable(0) };
    let advice = client_advice(&limited, false, false).to_string();
    assert!(advice.contains("--role client --name shop --prefix='a b/' --renewable --out "), "{advice}");
}

#[test]
fn the_newest_certificate_in_a_secret_is_used_by_a_connection_with_an_earlier_one() {
    let in_secret = |day| KnownClient { managed: true, ..issued(day) };
    let now_s = 128 * DAY_S;
    let open = connected(in_secret(0), 0).still_open(true, now_s.unsigned_abs() * 1_000);
    assert!(has_problem(&[in_secret(45), open.clone()], now_s));
    assert!(!has_problem(&[in_secret(45), in_secret(90), open], now_s));
}

fn of_company(issued_s: i64, lifetime_s: i64) -> KnownClient {
    let chain = vec![ChainLink::default()];
    let serial = issued_s.to_string();
    connected(KnownClient { serial, issued_s, expires_s: issued_s + lifetime_s, chain, ..issued(0) }, issued_s)
}

#[test]
fn a_certificate_for_a_month_is_announced_a_week_ahead() {
    let clients = [connected(of_company(0, 30 * DAY_S), 20 * DAY_S)];
    assert_eq!([22, 23].map(|day| has_problem(&clients, day * DAY_S + 1)), [false, true]);
}

#[test]
fn a_connection_that_outlives_its_certificate_is_noted_until_a_later_one_appears() {
    let clients = [of_company(0, HOUR_S), of_company(HOUR_S, HOUR_S)];
    let note = |count: usize, now_s| list_of(&clients[..count], now_s).note_if_outlived(&clients[0], now_s);
    assert_eq!(note(1, HOUR_S - 1), None);
    assert_eq!(note(1, HOUR_S + 1).unwrap().severity, Severity::Info);
    assert_eq!(note(2, HOUR_S + 1), None);
}

#[test]
fn a_past_job_depends_on_its_root_but_not_on_the_intermediate_of_its_day() {
    let job = of_company(22 * DAY_S, HOUR_S);
    let is_problem = |kind, day: i64| {
        let authority = Expiry::new(kind, "ca", 0, 30 * DAY_S);
        KnownClients::default().use_of_ca(&job, authority, day * DAY_S).is_problem(day * DAY_S)
    };
    assert!(is_problem(ExpiryKind::Intermediate, 24));
    assert!(!is_problem(ExpiryKind::Intermediate, 28));
    assert!(is_problem(ExpiryKind::ClientCa, 28));
}

#[test]
fn a_renewal_does_not_bring_back_the_certificate_that_the_renewed_one_has_replaced() {
    let now_s = 85 * DAY_S + 60;
    let first = connected(issued(0), now_s - 50);
    let second = connected(renewable(85), now_s - 40);
    let renewed = KnownClient { serial: "renewed".to_owned(), issued_s: now_s, ..renewable(85) };
    assert!(has_problem(&[first.clone(), renewed.clone()], now_s));
    assert!(!has_problem(&[first.clone(), renewed.clone(), second.clone()], now_s));
    assert!(!has_problem(&[first, second, renewed], now_s));
}
