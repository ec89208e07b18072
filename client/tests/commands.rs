//! Tests the output and exit codes of commands, both offline and against a fault-injecting server.

mod encodings;
mod files;
mod offline_audiences;
mod paths;

use crate::world::{Fault, MockCluster, Server};
use sojourn_client::cli::{Exit, Output, Standalone};
use std::path::PathBuf;

async fn run(words: &[&str]) -> (Exit, String, String) {
    let (mut output, captured) = Output::captured();
    let args = std::iter::once("sojourn").chain(words.iter().copied()).map(str::to_owned);
    let exit = match Standalone::run(args, &mut output).await {
        Ok(exit) => exit,
        Err(usage) => panic!("{words:?}: {usage}"),
    };
    (exit, captured.data(), captured.talk())
}

fn json(data: &str) -> serde_json::Value {
    serde_json::from_str(data).unwrap_or_else(|e| panic!("{e}: {data}"))
}

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Folder {
        Folder(tempfile::tempdir().expect("a folder can be made"))
    }

    fn file(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::write(&path, content).expect("a file can be written");
        path
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_signal_is_sent_and_its_receipt_shown() {
    let world = MockCluster::new(|_, s| match s.id.as_str() {
        "bad" => Fault::Invalid,
        "lost" => Fault::Silent,
        _ => Fault::None,
    });
    let server = Server::start(&world);
    let url = server.url();
    let send = |id: &'static str, more: &'static [&'static str]| {
        let url = url.clone();
        async move {
            let mut words =
                vec!["signal", "send", "a.b", "--customer", "id=1", "--id", id, "--server", &url];
            words.extend_from_slice(more);
            run(&words).await
        }
    };

    assert_eq!(
        send("1", &[]).await,
        (Exit::Done, "bench started in here (0-0-1)\n".into(), String::new())
    );
    let (_, data, _) = send("1", &[]).await;
    assert_eq!(data, "duplicate; original result: bench started in here (0-0-1)\n");

    let (_, data, _) = send("2", &["--json"]).await;
    let receipt = json(&data);
    assert_eq!((&receipt["fate"], &receipt["parts"][0]["to"]), (&"moved".into(), &"there".into()));

    let (exit, data, stderr) = send("bad", &[]).await;
    assert_eq!((exit, data.as_str()), (Exit::No, ""));
    assert!(stderr.contains("signal.type: not taken here"), "{stderr}");

    let (exit, _, stderr) = send("lost", &["--deadline", "3s"]).await;
    assert_eq!(exit, Exit::Unknown);
    assert!(stderr.contains("send it again with --id lost"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn journeys_are_listed_in_a_table_and_as_json() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let (exit, data, stderr) = run(&["journey", "list", "--server", &server.url()]).await;
    assert_eq!((exit, data.as_str()), (Exit::Done, ""));
    assert!(stderr.contains("sojourn journey publish FILE"), "{stderr}");
    world.state().published.insert("loan".into(), "journey: loan\n".into());
    let (_, data, _) = run(&["journey", "list", "--server", &server.url()]).await;
    assert_eq!(
        data,
        "journey  title    state   live  active\nloan     Ä title  active     1   1,234\n"
    );
    let (_, data, _) = run(&["journey", "list", "--json", "--server", &server.url()]).await;
    assert_eq!(json(&data)[0]["state"], "active");
    let (exit, _, stderr) = run(&["journey", "show", "nope", "--server", &server.url()]).await;
    assert_eq!((exit, stderr.as_str()), (Exit::No, "error: no journey is named \"nope\"\n"));
}

const JOURNEY: &str = "\
journey: tiny
entry:
  - on: form.sent
stages:
  - stage: waiting
    transitions:
      - { to: done, on: paper.came }
      - { to: lost, after: 3d }
  - stage: done
    end: converted
  - stage: lost
    end: lost
";

#[tokio::test]
async fn journeys_are_linted_tested_and_graphed_offline() {
    let folder = Folder::new();
    let good = folder.file("tiny.yaml", JOURNEY).display().to_string();
    let (exit, _, stderr) = run(&["journey", "lint", &good]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(stderr.contains("journey tiny can be published: 3 stages"), "{stderr}");

    let bad =
        folder.file("bad.yaml", JOURNEY.replace("to: done", "to: dune")).display().to_string();
    let (exit, data, stderr) = run(&["journey", "lint", &good, &bad]).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert!(data.starts_with(&format!("{bad}:7:")), "{data}");
    assert!(data.contains("error: stages[0].transitions[0].to"), "{data}");
    let (_, data, _) = run(&["journey", "lint", &bad, "--json"]).await;
    assert_eq!(json(&data)[0]["problems"][0]["line"], 7);

    for (format, word) in [("mermaid", "flowchart"), ("dot", "digraph")] {
        let (exit, data, _) = run(&["journey", "graph", &good, "--format", format]).await;
        assert_eq!(exit, Exit::Done);
        assert!(data.contains(word) && data.contains("waiting"), "{data}");
    }

    let steps = "tests:\n  - test: a paper comes\n    customer: { id: a }\n    steps:\n      - signal: form.sent\n        \
                 expect: { receipt: started, stage: waiting }\n      - signal: paper.came\n        expect: { stage: STAGE }\n";
    let test = folder.file("tiny.test.yaml", steps.replace("STAGE", "done")).display().to_string();
    let (exit, data, stderr) = run(&["journey", "test", &test]).await;
    assert_eq!(
        (exit, data.as_str()),
        (Exit::Done, "passed  a paper comes (2 steps)\n"),
        "{stderr}"
    );
    folder.file("tiny.test.yaml", steps.replace("STAGE", "lost"));
    let (exit, data, stderr) = run(&["journey", "test", &test]).await;
    assert_eq!(exit, Exit::No);
    assert!(
        data.starts_with("FAILED  a paper comes") && data.contains("tiny.test.yaml:7: step 2:"),
        "{data}"
    );
    assert!(stderr.contains("0 passed, 1 failed"), "{stderr}");
    let lonely = folder.file("lonely.test.yaml", steps).display().to_string();
    let (exit, _, stderr) = run(&["journey", "test", &lonely]).await;
    assert_eq!(exit, Exit::Usage);
    assert!(stderr.contains("specify one with --journey FILE"), "{stderr}");
}

#[tokio::test]
async fn a_simulation_gives_the_same_report_each_time() {
    let folder = Folder::new();
    let journey = folder.file("tiny.yaml", JOURNEY).display().to_string();
    // The rows are out of order, so the simulation must sort them by time.
    let events = "id,time,app,act\n\
                  2,2026-01-02T00:00:00Z,a,paper.came\n\
                  1,2026-01-01T00:00:00Z,a,form.sent\n\
                  3,2026-01-02T00:00:00Z,b,form.sent\n\
                  3,2026-01-02T00:00:00Z,b,form.sent\n\
                  4,2026-01-02T00:00:00Z,c,other.thing\n\
                  5,nonsense,c,other.thing\n";
    let input = folder.file("in.csv", events).display().to_string();
    let words = [
        "simulate",
        &journey,
        "--input",
        &input,
        "--id",
        "id",
        "--time",
        "time",
        "--customer",
        "app=app",
        "--type",
        "act",
        "--json",
    ];

    let (exit, data, stderr) = run(&words).await;
    let report = json(&data);
    assert_eq!(exit, Exit::No, "a row is bad: {stderr}");
    assert_eq!(report["rows"], 6);
    for (fate, count) in [("started", 2), ("moved", 1), ("duplicate", 1), ("no_match", 1)] {
        assert_eq!(report["fates"][fate], count, "{fate}: {report}");
    }
    assert_eq!(report["failures"][0]["row"], 6);
    let stage = &report["reports"][0]["stages"][0];
    assert_eq!((&stage["here"], &stage["completed"]), (&1.into(), &1.into()));
    assert_eq!(stage["mean_seconds"], 86_400.0);
    assert_eq!(run(&words).await.1, data);

    let mut later = words.to_vec();
    later.extend(["--until", "2026-01-06T00:00:00Z"]);
    let report = json(&run(&later).await.1);
    assert_eq!(report["reports"][0]["active"], 0);
    assert_eq!(report["reports"][0]["outcomes"][1]["outcome"], "lost", "{report}");

    later.pop();
    later.push("2025-01-01T00:00:00Z");
    let (exit, _, stderr) = run(&later).await;
    assert_eq!(exit, Exit::Usage, "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bench_measures_calls_and_streams_in_closed_and_open_loop() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let url = server.url();

    for more in [vec![], vec!["--stream"], vec!["--open", "500"], vec!["--open", "500", "--stream"]]
    {
        let mut words = vec![
            "bench",
            "signals",
            "--server",
            &url,
            "--in-flight",
            "1,8",
            "--customers",
            "50",
            "--connections",
            "2",
            "--seconds",
            "1",
            "--rounds",
            "1",
            "--no-echo",
            "--json",
        ];
        words.extend(more.iter().copied());

        let (exit, data, stderr) = run(&words).await;
        assert_eq!(exit, Exit::Done, "{more:?}: {stderr}");

        let report = json(&data);
        for run in report["runs"].as_array().expect("a list") {
            let server = &run["server"];
            let answers = server["answers"].as_u64().expect("a number");
            assert!(answers > 50, "{more:?}: {report}");
            if more.contains(&"--open") {
                assert!((450..=550).contains(&answers), "{more:?}: {report}");
            }
            let p50 = &server["latency_us"]["p50"];
            let max = &server["latency_us"]["max"];
            assert!(p50.as_u64() > Some(0) && p50.as_u64() <= max.as_u64(), "{report}");
        }
    }
    assert!(world.state().published.contains_key("bench"));

    let (exit, data, stderr) = run(&[
        "bench",
        "executions",
        "--server",
        &url,
        "--count",
        "2000",
        "--connections",
        "2",
        "--json",
    ])
    .await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert_eq!(json(&data)["started"], 2_000);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_cluster_benchmark_sends_to_each_shard_owner() {
    let world = MockCluster::faultless();
    world.state().topology.forwards = true;
    let servers: Vec<Server> = (1..=2).map(|id| world.join(id)).collect();
    world.set_owners(&[1, 2]);
    let urls = format!("{},{}", servers[0].url(), servers[1].url());
    for more in [vec![], vec!["--stream"], vec!["--open", "500", "--stream"]] {
        let mut words = vec!["bench", "signals", "--server", &urls];
        words.extend(["--in-flight", "1,5", "--customers", "400", "--seconds", "1"]);
        words.extend(["--rounds", "1", "--no-echo", "--json", "--connections", "3"]);
        words.extend(more.iter().copied());
        let (exit, data, stderr) = run(&words).await;
        assert_eq!(exit, Exit::Done, "{more:?}: {stderr}");
        for run in json(&data)["runs"].as_array().expect("a list") {
            assert!(run["server"]["answers"].as_u64() > Some(50), "{more:?}: {run}");
        }
    }
    let (straight, astray) = world.take_routing_counts();
    // The signals that start the executions may reach the wrong node, because the topology is not
    // known yet.
    assert!(straight > 0 && astray <= 3 * 400, "{straight} straight, {astray} astray");
}
