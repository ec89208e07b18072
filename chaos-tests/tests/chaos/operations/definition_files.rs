//! Commands refuse an oversized definition without loading it.

use crate::support::says;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::{Server, Setup};
use std::fs::File;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_files_and_streams_are_refused() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let file = tempfile::NamedTempFile::new()?;
    file.as_file().set_len(3 << 30)?;
    let path = file.path().display().to_string();
    for (words, source) in [
        ("audience put", path.as_str()),
        ("journey publish", &path),
        ("template put big", &path),
        ("contact put", "-"),
        ("journey lint", "/dev/zero"),
    ] {
        let mut command = server
            .commands()
            .command(words.split(' ').chain([source]))?;
        let output = command.stdin(File::open(&path)?).output()?;
        ensure!(!output.status.success(), "{words}");
        says(
            &String::from_utf8_lossy(&output.stderr),
            "the limit is 16 MiB",
        )?;
    }
    Ok(())
}
