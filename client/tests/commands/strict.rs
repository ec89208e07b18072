//! Tests imports that stop early, as with `signal import --strict`.

use super::{Folder, import, json};
use crate::world::{Fault, MockCluster, Server};
use sojourn_client::cli::Exit;
use std::collections::HashMap;

#[tokio::test(flavor = "multi_thread")]
async fn nothing_after_an_unreadable_row_is_sent() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let folder = Folder::new();
    let mut rows = ["id,app,act", "first,ada,A", ",ada,A"].map(String::from).to_vec();
    rows.extend((0..2000).map(|n| format!("e{n},c{n},A")));
    let file = folder.file("a.csv", rows.join("\n"));
    let (exit, data, stderr) = import(&server.url(), &file, &["--strict"]).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert_eq!(json(&data)["rows"], 1);
    assert!(!stderr.contains("later rows"), "{stderr}");
    let first = HashMap::from([("ada".to_owned(), vec!["first".to_owned()])]);
    assert_eq!(world.state().applied, first);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_strict_import_stopped_by_a_rejected_row_says_how_many_later_rows_may_be_imported() {
    let world = MockCluster::new(|_, signal| match signal.id.as_str() {
        "e1" => Fault::Invalid,
        _ => Fault::None,
    });
    let server = Server::start(&world);
    let folder = Folder::new();
    let file = folder.file("a.csv", "id,app,act\ne1,ada,A\ne2,bo,A\ne3,cy,A\n");
    let (exit, _, stderr) = import(&server.url(), &file, &["--strict"]).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert!(stderr.contains("up to 2 may have been imported"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_corrected_row_is_not_skipped_when_it_sorts_earlier() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let folder = Folder::new();
    // The correction keeps the file's size and its first MiB.
    let note = "x".repeat(11_000);
    let mut rows = vec!["id,app,act,at,note".to_owned()];
    rows.extend((0..100).map(|n| format!("e{n},c{n},A,2020-06-01T10:00:00Z,{note}")));
    let save = |day: &str| {
        folder.file("a.csv", format!("{}\nlast,ada,A,{day}T10:00:00Z,\n", rows.join("\n")))
    };
    let flags = ["--strict", "--time", "at", "--order", "time", "--yes"];
    let (exit, data, stderr) = import(&server.url(), &save("2020-13-01"), &flags).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert_eq!(json(&data)["rows"], 100);

    // A state file from 0.3.0 has no hash of the contents, and gains one when the import resumes.
    let file = save("2020-13-01");
    let state_file = file.with_extension("csv.sojourn-import");
    let mut state = json(&std::fs::read_to_string(&state_file).expect("the state file"));
    state.as_object_mut().expect("an object").remove("contents");
    std::fs::write(&state_file, state.to_string()).expect("the state file");
    let (_, _, stderr) = import(&server.url(), &file, &flags).await;
    assert!(stderr.contains("resuming after row 100"), "{stderr}");

    save("2020-01-13");
    let (exit, data, stderr) = import(&server.url(), &file, &flags).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert!((data + &stderr).contains("earlier version of the data"), "{stderr}");

    std::fs::remove_file(state_file).expect("the state file");
    let (exit, _, stderr) = import(&server.url(), &file, &flags).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert_eq!(world.state().applied["ada"], ["last"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_that_cannot_resume_warns_about_its_opt_outs() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let folder = Folder::new();
    folder.file("a.csv.sojourn-import", "damaged");
    for (column, warns) in [("unsubscribed", true), ("gift", false)] {
        let file = folder.file("a.csv", format!("id,app,act,{column}\ne1,ada,A,yes\n"));
        let (exit, _, stderr) = import(&server.url(), &file, &[]).await;
        assert_eq!(exit, Exit::No, "{stderr}");
        let warned = stderr.contains("opt-outs may not be recorded");
        assert_eq!(warned, warns, "{stderr}");
    }
}
