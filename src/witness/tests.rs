//! Tests of witnesses in directories, and in a small S3 store of their own.

use std::fs;
use std::path::Path;

use raftctl_raft::{NodeId, Term, WitnessId};

use crate::mock_s3::MockS3;
use crate::*;

const CLUSTER: ClusterId = ClusterId(7);

fn open(directory: &Path, cluster: ClusterId) -> WitnessStore {
    let address = directory.to_string_lossy().parse().expect("it is a directory");
    WitnessStore::open(&address, cluster).expect("it has nothing to read")
}

async fn read(store: &WitnessStore) -> WitnessState {
    match store.carry_out(WitnessRequest::Read).await {
        Ok(WitnessAnswer::Holds(state)) => state,
        other => panic!("{other:?}"),
    }
}

fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("it exists");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("it can be read").file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

#[tokio::test]
async fn two_nodes_swap_one_witness() {
    let share = tempfile::tempdir().expect("there is room");
    let directory = share.path().join("raft");
    let [one, other] = [CLUSTER, CLUSTER].map(|cluster| open(&directory, cluster));
    assert_eq!(one.carry_out(WitnessRequest::Read).await.map_err(|error| error.cause), Err(Cause::Absent));
    one.create(WitnessState::default()).await.expect("the share is there");
    let replaced = read(&other).await;
    other.create(WitnessState { id: WitnessId(9), ..WitnessState::default() }).await.expect("it is the same cluster");
    let first = read(&other).await;
    assert!(first.id == WitnessId(9) && first.version > replaced.version, "the second object replaces the first");
    let stray = WitnessState { id: WitnessId(8), version: first.version + 1, ..first };
    assert_eq!(one.carry_out(WitnessRequest::Swap(stray)).await, Ok(WitnessAnswer::Failed), "it was read elsewhere");
    let next = |owner| WitnessState { version: first.version + 1, term: Term(1), owner: Some(NodeId(owner)), ..first };
    assert_eq!(one.carry_out(WitnessRequest::Swap(next(1))).await, Ok(WitnessAnswer::Swapped));
    assert_eq!(other.carry_out(WitnessRequest::Swap(next(2))).await, Ok(WitnessAnswer::Failed));
    assert_eq!(read(&other).await, next(1));
    let mut last = next(1);
    for _ in 0..5 {
        last.version += 1;
        assert_eq!(other.carry_out(WitnessRequest::Swap(last)).await, Ok(WitnessAnswer::Swapped));
    }
    assert_eq!(names(&directory), ["witness.7", "witness.8"], "older files are removed");
}

#[tokio::test]
async fn another_cluster_does_not_use_the_witness() {
    let share = tempfile::tempdir().expect("there is room");
    open(share.path(), CLUSTER).create(WitnessState::default()).await.expect("the share is there");
    let other = open(share.path(), ClusterId(8));
    let taken = Cause::Taken(CLUSTER.to_string());
    assert_eq!(other.create(WitnessState::default()).await.expect_err("it is taken").cause, taken);
    assert_eq!(other.carry_out(WitnessRequest::Read).await.expect_err("it is taken").cause, taken);
    assert_eq!(other.replaceable(true).await.expect_err("it is taken").cause, taken);
    open(share.path(), CLUSTER).close().await.expect("no node writes to it");
    assert!(other.replaceable(false).await.is_err(), "a node of the old cluster may not have read that yet");
}

#[tokio::test]
async fn only_the_damaged_object_of_the_present_witness_is_replaced() {
    let share = tempfile::tempdir().expect("there is room");
    fs::write(share.path().join("witness.1"), "something else").expect("there is room");
    let store = open(share.path(), CLUSTER);
    assert!(store.replaceable(false).await.is_err());
    assert_eq!(store.replaceable(true).await, Ok(None));
    let fix = store.carry_out(WitnessRequest::Read).await.expect_err("it is damaged").fix().to_string();
    assert!(fix.starts_with("never use a copy") && fix.contains("config set"), "{fix}");
}

#[tokio::test]
async fn a_marker_shows_whether_two_machines_find_the_same_place() {
    let [share, unmounted] = [(); 2].map(|()| tempfile::tempdir().expect("there is room"));
    let leader = open(share.path(), CLUSTER);
    let marker = leader.write_marker().await.expect("the share is there");
    assert_eq!(open(share.path(), CLUSTER).answer_marker(marker).await, Ok(()));
    for place in [unmounted.path(), &unmounted.path().join("raft")] {
        let refused = open(place, CLUSTER).answer_marker(marker).await.expect_err("the marker is not there");
        assert_eq!(refused.cause, Cause::NotShared);
    }
    leader.remove_marker(marker).await.expect("the share is there");
    assert!(names(share.path()).is_empty());
}

#[tokio::test]
async fn a_directory_passes_the_test_and_keeps_nothing_of_it() {
    let share = tempfile::tempdir().expect("there is room");
    let store = open(share.path(), CLUSTER);
    store.create(WitnessState::default()).await.expect("the share is there");
    let test = store.test().await.expect("`link` is atomic");
    assert!(test.to_string().starts_with("one of 4 writers won in each of 20 races; an answer takes "), "{test}");
    assert_eq!(names(share.path()), ["witness.1"]);
}

#[tokio::test]
async fn errors_say_which_witness_is_meant_and_what_to_do() {
    let share = tempfile::tempdir().expect("there is room");
    let missing = share.path().join("not/mounted");
    let error = open(&missing, CLUSTER).test().await.expect_err("it is not there");
    assert_eq!(error.to_string(), format!("the witness {} is gone", missing.display()));
    assert!(error.fix().to_string().contains("mounted"), "{}", error.fix());
}

#[tokio::test]
async fn an_s3_store_that_compares_and_writes_in_one_step_is_trusted() {
    let folder = tempfile::tempdir().expect("there is room");
    let (store, address) = MockS3::start(folder.path(), true).await;
    let witness = WitnessStore::open(&address.parse().expect("it is valid"), CLUSTER).expect("it is plain");
    witness.test().await.expect("it is atomic");
    assert!(store.objects().is_empty(), "the test removes its object");
    assert_eq!(witness.carry_out(WitnessRequest::Read).await.map_err(|error| error.cause), Err(Cause::Absent));
    witness.create(WitnessState::default()).await.expect("it has no object");
    let first = read(&witness).await;
    let next = WitnessState { version: first.version + 1, owner: Some(NodeId(2)), ..first };
    assert_eq!(witness.carry_out(WitnessRequest::Swap(next)).await, Ok(WitnessAnswer::Swapped));
    assert_eq!(witness.carry_out(WitnessRequest::Swap(next)).await, Ok(WitnessAnswer::Failed));
    assert_eq!(read(&witness).await, next);
    assert_eq!(store.objects().into_keys().collect::<Vec<_>>(), ["/bucket/pair/witness"]);
}

/// SeaweedFS 4.09 does this.
#[tokio::test]
async fn an_s3_store_that_compares_and_writes_in_two_steps_is_refused() {
    let folder = tempfile::tempdir().expect("there is room");
    let (store, address) = MockS3::start(folder.path(), false).await;
    let witness = WitnessStore::open(&address.parse().expect("it is valid"), CLUSTER).expect("it is plain");
    let error = witness.test().await.expect_err("all writers win");
    assert_eq!(error.cause, Cause::Untrustworthy("4 of 4 writers replaced the same version in race 1".to_owned()));
    assert!(store.objects().is_empty(), "the test removes its object");
}

#[tokio::test]
async fn an_access_key_is_in_no_error() {
    let folder = tempfile::tempdir().expect("there is room");
    let (_store, address) = MockS3::start(folder.path(), true).await;
    let keys = "aws_access_key_id = OTHER\naws_secret_access_key = SESAME\n";
    fs::write(folder.path().join("keys"), keys).expect("there is room");
    let witness = WitnessStore::open(&address.parse().expect("it is valid"), CLUSTER).expect("it is plain");
    let error = witness.test().await.expect_err("the key is unknown");
    assert!(error.to_string().ends_with("403 Forbidden AccessDenied No."), "{error}");
    assert!(!format!("{error:?} {witness:?}").contains("SESAME"));
}
