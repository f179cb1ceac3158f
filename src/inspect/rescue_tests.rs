//! Damages members of etcd in many ways, and looks at what comes back.

use raftctl_kv::codec::etcd_log::{Records, crc32c};

use super::super::etcd_samples::Cluster;
use super::super::log::Source;
use super::*;

impl Cluster {
    /// Changes a byte in a value.
    fn damage(&self, at: usize, value: &[u8]) {
        let mut bytes = std::fs::read(self.log(at)).unwrap();
        let place = bytes.windows(value.len()).rposition(|bytes| bytes == value).expect("the value is there");
        bytes[place] ^= 1;
        std::fs::write(self.log(at), bytes).unwrap();
    }

    /// Appends an entry that puts a key, after the last one and as user root.
    fn append(&self, at: usize, key: &[u8]) {
        self.append_later(at, key, 0);
    }

    /// The same, this many terms later.
    fn append_later(&self, at: usize, key: &[u8], terms: u8) {
        let last = Source::at(&self.members[at]).entries().unwrap().flatten().last().unwrap().header.id;
        let mut bytes = std::fs::read(self.log(at)).unwrap();
        let mut records = Records::new(&bytes, None);
        while records.next().is_some() {}
        let (place, sum) = (records.position(), records.checksum().unwrap());
        let put = [&[1 << 3 | 2, key.len() as u8], key].concat();
        let header = [&[2 << 3 | 2, 4][..], b"root", &[3 << 3, 100]].concat();
        let request = [&[4 << 3 | 2, put.len() as u8][..], &put, &[0xA2, 6, header.len() as u8], &header].concat();
        let entry = [
            &[2 << 3, last.term.0 as u8 + terms, 3 << 3, last.index.0 as u8 + 1][..],
            &[4 << 3 | 2, request.len() as u8],
            &request,
        ];
        let entry = entry.concat();
        let mut record = vec![1 << 3, 2, 2 << 3];
        prost::encoding::encode_varint(crc32c(sum, &entry).into(), &mut record);
        record.extend([3 << 3 | 2, entry.len() as u8]);
        record.extend(entry);
        bytes.truncate(place);
        let padding = (8 - record.len() % 8) % 8;
        let flags = if padding == 0 { 0 } else { 0x80 | padding as u64 };
        bytes.extend((record.len() as u64 | flags << 56).to_le_bytes());
        bytes.extend(record);
        bytes.resize(bytes.len() + padding + 64, 0);
        std::fs::write(self.log(at), bytes).unwrap();
    }

    fn rescue(&self, members: &[usize]) -> Result<Rescued, RescueError> {
        let sources: Vec<Source> = members.iter().map(|at| Source::at(&self.members[*at])).collect();
        rescue_end(&sources)
    }
}

const REVISION: u64 = 42;

fn value(rescued: &Rescued, key: &str) -> Option<String> {
    rescued.state.map().get(key.as_bytes()).map(|entry| String::from_utf8_lossy(entry.value()).into_owned())
}

#[test]
fn whole_members_give_everything_that_was_committed() {
    let rescued = Cluster::new().rescue(&[0, 1, 2]).unwrap();
    let Report { revision, keys, missing, doubtful, left_out, .. } = &rescued.report;
    assert_eq!((*revision, *keys, *missing, doubtful.count, left_out.count), (REVISION, 16, None, 0, 0));
    assert_eq!((rescued.report.verdict, &rescued.report.reasons), (Verdict::Complete, &Vec::new()));
    assert!(rescued.state.sessions().is_empty(), "entries were applied in a session that no client has");
    assert!(rescued.report.without_password.is_empty(), "the database has the hashes");
}

#[test]
fn each_entry_comes_from_a_log_that_still_has_it() {
    let cluster = Cluster::new();
    (0..3).for_each(|at| std::fs::remove_file(cluster.database(at)).unwrap());
    cluster.damage(0, b"v13");
    cluster.damage(1, b"v14");
    cluster.damage(2, b"mine2");
    let rescued = cluster.rescue(&[0, 1, 2]).unwrap();
    assert_eq!((rescued.report.revision, rescued.report.missing), (REVISION, None), "{:#?}", rescued.report);
    assert_eq!(value(&rescued, "a/2").as_deref(), Some("mine2"));
    assert_eq!(
        rescued.report.without_password,
        ["ann", "root"],
        "etcd 3.4 logs passwords, and each member hashes them"
    );
    assert!(rescued.report.members.iter().all(|one| one.damage.len() == 2), "a record, and the database");
}

#[test]
fn an_entry_that_no_log_has_ends_the_result_and_later_ones_are_listed() {
    let cluster = Cluster::new();
    (0..3).for_each(|at| std::fs::remove_file(cluster.database(at)).unwrap());
    cluster.damage(1, b"mine2");
    cluster.damage(2, b"mine2");
    let Report { missing, left_out, revision, .. } = cluster.rescue(&[0, 1, 2]).unwrap().report;
    let missing = missing.expect("an entry is missing");
    assert_eq!((missing.first, revision), (missing.last, REVISION - 2));
    assert_eq!(
        left_out.entries.iter().map(|one| one.says.as_str()).collect::<Vec<_>>(),
        ["put last = one, as user root"]
    );
}

#[test]
fn one_member_is_enough_but_what_only_it_has_is_doubtful() {
    let cluster = Cluster::new();
    for member in [1, 2] {
        let report = cluster.rescue(&[member]).unwrap().report;
        assert_eq!((report.revision, report.missing, report.left_out.count), (REVISION, None, 0));
        assert!(report.doubtful.count <= report.last - report.commit, "{report:?}");
    }
    let older = cluster.rescue(&[0]).unwrap().report;
    assert!(older.revision < REVISION);
}

#[test]
fn an_entry_stays_unless_current_logs_of_a_majority_lack_it() {
    let cluster = Cluster::new();
    cluster.append(2, b"perhaps");
    // The first member is behind, so it may be an older copy of one that had the entry.
    for members in [&[0, 1, 2][..], &[1, 2]] {
        let report = cluster.rescue(members).unwrap().report;
        assert_eq!((report.revision, report.doubtful.count), (REVISION + 1, 1), "{report:#?}");
        assert_eq!(report.doubtful.entries[0].keys, ["perhaps"]);
    }
}

#[test]
fn a_later_term_without_committed_entries_is_another_history_even_beside_a_damaged_member() {
    let cluster = Cluster::new();
    cluster.append_later(0, b"other", 5);
    std::fs::remove_file(cluster.database(2)).unwrap();
    assert!(matches!(cluster.rescue(&[0, 2]), Err(RescueError::Histories { .. })));
}

fn rescue_end(members: &[Source]) -> Result<Rescued, RescueError> {
    let sources = Sources { members: members.to_vec(), ..Sources::default() };
    rescue_at(&sources, Target::End, &Settings::default(), &|_| {})
}

#[test]
fn places_without_a_member_are_refused() {
    let cluster = Cluster::new();
    let sources = [Source::at(&cluster.members[0]), Source::at(cluster.members[0].join(".."))];
    let refused = rescue_end(&sources).unwrap_err();
    assert!(matches!(refused, RescueError::NoMember { .. }), "{refused}");
}

#[test]
fn a_wrong_value_in_a_database_is_noticed_by_comparing_it_with_the_others() {
    let cluster = Cluster::new();
    // Pages have no checksums, so etcd would serve this.
    let mut bytes = std::fs::read(cluster.database(2)).unwrap();
    for place in 0..bytes.len() - 5 {
        if &bytes[place..place + 5] == b"mine2" {
            bytes[place] = b'f';
        }
    }
    std::fs::write(cluster.database(2), bytes).unwrap();
    for members in [&[0, 1, 2][..], &[1, 2], &[2]] {
        let rescued = cluster.rescue(members).unwrap();
        assert_eq!(value(&rescued, "a/2").as_deref(), Some("mine2"), "{members:?}: {:#?}", rescued.report);
        assert_eq!(rescued.report.revision, REVISION);
    }
}

/// What each key had at each revision, and the last revision, as the log tells it.
fn history(member: &std::path::Path) -> Vec<(u64, String, Option<String>)> {
    use super::super::replay::{Begin, Replay};
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut replay = Replay::open(&Source::at(member), Begin::Early, &|_| {}).unwrap();
    let (mut known, mut history) = (std::collections::BTreeMap::new(), Vec::new());
    while replay.step().unwrap().is_some() {
        let map = replay.machine().map();
        let now: std::collections::BTreeMap<String, String> =
            map.entries().map(|entry| (text(entry.key()), text(entry.value()))).collect();
        for key in known.keys().chain(now.keys()) {
            if known.get(key) != now.get(key) {
                history.push((map.etcd_revision(), key.clone(), now.get(key).cloned()));
            }
        }
        known = now;
    }
    history
}

/// Every key in a result must once have had its value, and what is not as it was last must be reported.
fn check_pages(rescued: &Rescued, history: &[(u64, String, Option<String>)], what: &str) {
    let Report { revision, pages, .. } = &rescued.report;
    let pages = pages.clone().unwrap_or_default();
    let is_open = rescued.report.verdict != Verdict::Complete || *revision == REVISION;
    assert!(is_open, "{what}: it ends with revision {revision} and does not say so: {pages:?}");
    let mut keys: Vec<&String> = history.iter().map(|(_, key, _)| key).collect();
    keys.sort_unstable();
    keys.dedup();
    for key in keys {
        let of_key = || history.iter().filter(|(at, name, _)| name == key && at <= revision);
        let found = value(rescued, key);
        let last = of_key().next_back().and_then(|(.., value)| value.clone());
        assert!(
            found.is_none() || of_key().any(|(.., value)| *value == found),
            "{what}: {key} = {found:?} is invented"
        );
        let is_listed = !pages.missing_revisions.is_empty() || pages.doubtful_keys.iter().any(|one| one.key == *key);
        assert!(found == last || is_listed, "{what}: {key} = {found:?}, not {last:?}, and nothing says so: {pages:?}");
    }
}

#[test]
fn a_database_with_any_broken_page_gives_what_it_still_has_and_says_what_is_missing() {
    let cluster = Cluster::new();
    let history = history(&cluster.members[2]);
    let whole = std::fs::read(cluster.database(2)).unwrap();
    let (lone, mut came_back) = (cluster.folder().join("db"), 0);
    for page in 0..whole.len() / 4_096 {
        let (mut zeroed, mut noise) = (whole.clone(), whole.clone());
        zeroed[page * 4_096..][..4_096].fill(0);
        noise[page * 4_096..][..4_096].iter_mut().enumerate().for_each(|(at, byte)| *byte = (at * 31) as u8);
        for (way, bytes) in [("zeroed", &zeroed[..]), ("noise", &noise), ("cut", &whole[..page * 4_096])] {
            std::fs::write(&lone, bytes).unwrap();
            let Ok(rescued) = rescue_end(&[Source::at(&lone)]) else { continue };
            came_back += usize::from(rescued.report.keys > 0);
            check_pages(&rescued, &history, &format!("page {page} {way}"));
        }
    }
    assert!(came_back >= 15, "only {came_back} came back");
}

#[test]
fn the_logs_go_on_where_the_pages_end() {
    let cluster = Cluster::new();
    // The log does not begin with the cluster, so the first entries are only in the database.
    std::fs::rename(cluster.log(2), cluster.log(2).with_file_name("0000000000000001-0000000000000000.wal")).unwrap();
    let history = history(&cluster.members[1]);
    let whole = std::fs::read(cluster.database(2)).unwrap();
    let mut went_on = 0;
    for pages in 3..whole.len() / 4_096 {
        let mut bytes = whole[..pages * 4_096].to_vec();
        for page in bytes.chunks_mut(4_096).filter(|page| page.windows(4).any(|bytes| bytes == b"last")) {
            page.fill(0);
        }
        std::fs::write(cluster.database(2), bytes).unwrap();
        // The first pages alone have no older copy of the keys.
        let Ok(rescued) = cluster.rescue(&[2]) else { continue };
        check_pages(&rescued, &history, &format!("{pages} pages"));
        let Report { revision, last, database_last, .. } = rescued.report;
        if (1..last).contains(&database_last) {
            went_on += 1;
            assert_eq!((revision, value(&rescued, "last").as_deref()), (REVISION, Some("one")), "{pages} pages");
        }
    }
    assert!(went_on >= 2, "only {went_on}");
}

#[test]
fn whole_logs_count_more_than_pages_that_differ() {
    let cluster = Cluster::new();
    let mut bytes = std::fs::read(cluster.database(2)).unwrap();
    for place in (0..bytes.len() - 3).filter(|at| &bytes[*at..at + 3] == b"one").collect::<Vec<_>>() {
        bytes[place] = b'O';
    }
    std::fs::write(cluster.database(2), bytes).unwrap();
    let rescued = cluster.rescue(&[1, 2]).unwrap();
    assert_eq!((value(&rescued, "last").as_deref(), &rescued.report.pages), (Some("one"), &None));
}

fn reasons(report: &Report) -> Vec<ReasonKind> {
    report.reasons.iter().map(|reason| reason.kind).collect()
}

#[test]
fn only_a_majority_of_intact_and_current_logs_proves_the_end() {
    let cluster = Cluster::new();
    let found = |members: &[usize]| reasons(&cluster.rescue(members).unwrap().report);
    assert_eq!((found(&[1, 2]), found(&[2])), (vec![], vec![ReasonKind::NoMajority]));
    assert_eq!(found(&[2, 2]), [ReasonKind::NoMajority], "two copies of a member are one vote");
    assert_eq!(
        found(&[0, 2]),
        [ReasonKind::OlderCopies],
        "the first member is behind, so the other may be an old copy"
    );
    std::fs::remove_dir_all(cluster.members[1].join("member/wal")).unwrap();
    assert_eq!(found(&[0, 1, 2]), [], "its database shows that the cluster did not go further");
    let log = std::fs::read(cluster.log(2)).unwrap();
    let mut records = Records::new(&log, None);
    while records.next().is_some() {}
    std::fs::write(cluster.log(2), &log[..records.position()]).unwrap();
    assert_eq!(found(&[0, 1, 2]), [ReasonKind::NoMajority], "the file was cut");
}

#[test]
fn a_flipped_bit_anywhere_in_one_of_three_databases_changes_nothing() {
    let cluster = Cluster::new();
    let keys = |rescued: &Rescued| rescued.state.map().entries().cloned().collect::<Vec<_>>();
    let expected = keys(&cluster.rescue(&[0, 1, 2]).unwrap());
    let whole = std::fs::read(cluster.database(1)).unwrap();
    let used: Vec<usize> = (0..whole.len()).filter(|at| whole[*at] != 0).collect();
    for at in used.iter().step_by(used.len() / 150) {
        let mut bytes = whole.clone();
        bytes[*at] ^= 1 << (at % 8);
        std::fs::write(cluster.database(1), bytes).unwrap();
        let rescued = cluster.rescue(&[0, 1, 2]).unwrap_or_else(|error| panic!("byte {at}: {error}"));
        assert_eq!(
            (keys(&rescued) == expected, reasons(&rescued.report)),
            (true, vec![]),
            "byte {at}: {:#?}",
            rescued.report
        );
    }
}

#[test]
fn members_are_found_at_any_depth_and_everything_else_is_named() {
    let cluster = Cluster::new();
    let top = cluster.folder();
    std::fs::create_dir_all(top.join("server/db")).unwrap();
    std::fs::rename(&cluster.members[2], top.join("server/db/etcd")).unwrap();
    std::fs::remove_dir_all(&cluster.members[0]).unwrap();
    std::os::unix::fs::symlink(top, top.join("server/loop")).unwrap();
    std::os::unix::fs::symlink("nowhere", top.join("lost")).unwrap();
    std::fs::write(top.join("m0.tar.gz"), "").unwrap();
    std::fs::copy(cluster.database(1), cluster.database(1).with_file_name("db.tmp.1")).unwrap();
    std::fs::copy(cluster.log(1), cluster.log(1).with_extension("wal.broken")).unwrap();
    let sources = Sources::find(&[top.to_path_buf(), cluster.members[1].join("member")]);
    let members: Vec<_> =
        sources.members.iter().map(|one| one.path.strip_prefix(top).unwrap().to_str().unwrap()).collect();
    assert_eq!(members, ["m1", "server/db/etcd"]);
    let report = rescue_at(&sources, Target::End, &Settings::default(), &|_| {}).unwrap().report;
    let unused: Vec<&str> = report.unused.iter().filter_map(|one| one.path.rsplit(['/', '0']).next()).collect();
    assert_eq!(
        (unused, reasons(&report)),
        (vec!["lost", ".tar.gz", "db.tmp.1", ".wal.broken"], vec![ReasonKind::Unused])
    );
}
