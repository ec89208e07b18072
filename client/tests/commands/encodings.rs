//! Tests files that are not UTF-8.

use super::{Folder, csv, import, run};
use crate::world::{MockCluster, Server};
use sojourn_client::cli::Exit;

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_is_not_utf8_is_refused_whole_until_its_encoding_is_named() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let folder = Folder::new();
    let file = folder.file("a.csv", [csv(500, 10).as_bytes(), b"last,ren\xe9e,A\n"].concat());

    let (exit, _, stderr) = import(&server.url(), &file, &[]).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert!(stderr.contains("line 502") && stderr.contains("--encoding"), "{stderr}");
    assert_eq!(world.state().arrived, 0);

    let (exit, _, stderr) = import(&server.url(), &file, &["--encoding", "windows-1252"]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert_eq!(world.state().applied["renée"], ["last"]);
}

#[tokio::test]
async fn an_offline_command_refuses_such_a_file_too() {
    let folder = Folder::new();
    let file = folder.file("a.csv", b"path,total_conversions\nmail,1\ncaf\xe9 > shop,2\n");
    let file = file.display().to_string();

    let (exit, _, stderr) = run(&["path", "attribution", &file]).await;
    assert_eq!(exit, Exit::No, "{stderr}");
    assert!(stderr.contains("line 3") && stderr.contains("--encoding"), "{stderr}");

    let (exit, data, stderr) =
        run(&["path", "attribution", &file, "--encoding", "windows-1252"]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(data.contains("café"), "{data}");
}
