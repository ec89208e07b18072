//! Commands refuse an oversized definition without loading it.

use crate::support::ensure_contains;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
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
        ("serve --config", &path),
        ("export signals --state", &path),
        ("contact put", "-"),
        ("journey lint", "/dev/zero"),
    ] {
        let mut command = server.commands().command(words.split(' ').chain([source]))?;
        let output = command.stdin(File::open(&path)?).output()?;
        ensure!(!output.status.success(), "{words}");
        ensure_contains(&String::from_utf8_lossy(&output.stderr), "the limit is 16 MiB")?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journey_with_thousands_of_large_patterns_is_refused() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let mut text = "journey: big\nentry: [{ on: a.b }]\nstages:\n".to_owned();
    for stage in 0..100 {
        let calls = (0..30).map(|n| format!("a.b.c.matches('[a-z]{{3000}}{stage}-{n}')"));
        let when = Vec::from_iter(calls).join("||");
        text += &format!(
            "- {{ stage: s{stage}, transitions: [{{ to: s{}, when: \"{when}\" }}] }}\n",
            stage + 1
        );
    }
    text += "- { stage: s100, end: done }";
    let client = server.client()?.with_deadline(HEALTHY_TIMEOUT);
    let refusal = client.publish(&text, "test").await;
    ensure_contains(&format!("{refusal:?}"), "need more than 32 MiB")
}
