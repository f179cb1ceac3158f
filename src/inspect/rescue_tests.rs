//! Damages members of etcd in many ways, and looks at what comes back.

use super::super::etcd_samples::Cluster;
use super::*;
use crate::codec::etcd_log::{Records, crc32c};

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
        let last = Source::at(&self.members[at]).entries().unwrap().flatten().last().unwrap().header.id;
        let mut bytes = std::fs::read(self.log(at)).unwrap();
        let mut records = Records::new(&bytes, None);
        while records.next().is_some() {}
        let (place, sum) = (records.position(), records.checksum().unwrap());
        let put = [&[1 << 3 | 2, key.len() as u8], key].concat();
        let header = [&[2 << 3 | 2, 4][..], b"root", &[3 << 3, 100]].concat();
        let request = [&[4 << 3 | 2, put.len() as u8][..], &put, &[0xA2, 6, header.len() as u8], &header].concat();
        let entry = [
            &[2 << 3, last.term.0 as u8, 3 << 3, last.index.0 as u8 + 1][..],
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
        rescue(&sources, &Settings::default(), &|_| {})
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
    assert_eq!(rescued.report.members.iter().map(|one| one.damage.len()).sum::<usize>(), 3);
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
fn an_entry_that_two_whole_logs_lack_was_never_acknowledged() {
    let cluster = Cluster::new();
    cluster.append(2, b"never");
    let report = cluster.rescue(&[0, 1, 2]).unwrap().report;
    assert_eq!((report.revision, report.left_out.count), (REVISION, 1), "{report:#?}");
    assert_eq!(report.left_out.entries[0].keys, ["never"]);
    // The member that is not given may have it, too.
    let report = cluster.rescue(&[1, 2]).unwrap().report;
    assert_eq!((report.revision, report.doubtful.count), (REVISION + 1, 1), "{report:#?}");
}

#[test]
fn places_without_a_member_are_refused() {
    let cluster = Cluster::new();
    let sources = [Source::at(&cluster.members[0]), Source::at(cluster.members[0].join(".."))];
    let refused = rescue(&sources, &Settings::default(), &|_| {}).unwrap_err();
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
    let is_open = pages.may_end_early || *revision == REVISION;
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
            let Ok(rescued) = rescue(&[Source::at(&lone)], &Settings::default(), &|_| {}) else { continue };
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
