//! Tests the commands against clusters of earlier releases.

use crate::world::{MockCluster, Server};
use serde_json::{Value, json};
use sojourn_client::cli::{Exit, Output, Standalone};
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};

const SEND_SIGNAL: &str = "signal send a.b --customer id=1";

fn cluster_at(level: u32) -> MockCluster {
    let world = MockCluster::faultless();
    world.state().feature_level = level;
    world.state().admin.status.feature_level = level;
    world
}

/// Returns the exit code, and stdout followed by stderr.
async fn run(world: &MockCluster, line: &str) -> (Exit, String) {
    let server = Server::start(world);
    let (mut output, captured) = Output::captured();
    let line = format!("sojourn {line} --server {}", server.url());
    let ran = Standalone::run(line.split(' ').map(str::to_owned), &mut output).await;
    (ran.expect("a valid command line"), captured.data() + &captured.talk())
}

fn assert_names_both_ways_forward(text: &str) {
    assert!(text.contains("`sojourn cluster upgrade --finish`"), "{text}");
    assert!(text.contains("stop all nodes and start them with this version"), "{text}");
}

#[tokio::test]
async fn commands_work_against_the_previous_release() {
    let world = cluster_at(OLDEST_LEVEL);
    let (exit, text) = run(&world, SEND_SIGNAL).await;
    assert_eq!((exit, world.applied_count()), (Exit::Done, 1), "{text}");
}

#[tokio::test]
async fn commands_refuse_an_older_cluster_before_they_change_anything() {
    for level in [0, OLDEST_LEVEL - 1] {
        let world = cluster_at(level);
        for line in [SEND_SIGNAL, "cluster release"] {
            let (exit, text) = run(&world, line).await;
            assert_eq!(exit, Exit::No, "{text}");
            assert_names_both_ways_forward(&text);
        }
        assert_eq!(world.state().arrived, 0);
    }
}

#[tokio::test]
async fn the_status_and_the_upgrade_check_tell_an_older_cluster_how_to_upgrade() {
    let world = cluster_at(OLDEST_LEVEL - 1);

    let (exit, text) = run(&world, "cluster status").await;
    assert_eq!(exit, Exit::Done, "{text}");
    assert_names_both_ways_forward(&text);

    let (exit, text) = run(&world, "cluster upgrade --check").await;
    assert_eq!(exit, Exit::No, "a script must not start a rolling upgrade: {text}");
    assert_names_both_ways_forward(&text);
}

#[tokio::test]
async fn the_upgrade_check_has_an_impact_until_the_upgrade_is_finished() {
    for level in [OLDEST_LEVEL, NEWEST_LEVEL] {
        let (exit, text) = run(&cluster_at(level), "cluster upgrade --check --json").await;
        assert_eq!(exit, Exit::Done, "{text}");
        let report: Value = text.parse().expect("JSON");
        assert_eq!(report["impact"].is_null(), level == NEWEST_LEVEL, "{text}");
        // This server cannot list its workspaces, which must not pass for "nothing is affected".
        assert_ne!(report["impact"]["unchecked"], json!([]), "{text}");
    }
}
