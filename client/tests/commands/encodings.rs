//! Tests files that are not UTF-8.

use super::{Folder, run};
use sojourn_client::cli::Exit;

#[tokio::test]
async fn an_offline_command_refuses_such_a_file_until_its_encoding_is_named() {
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
