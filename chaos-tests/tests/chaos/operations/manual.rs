//! Runs the manual's commands as they are written, one after another in an empty directory.

mod guides;

use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::{binary, cli};

/// The words of a command's output, with a placeholder for each time.
fn without_times(output: &str) -> Vec<&str> {
    let is_time = |word: &str| word.starts_with("20") && word.ends_with('Z');
    let words = output.split_whitespace();
    words.map(|word| if is_time(word) { "TIME" } else { word }).collect()
}

#[tokio::test]
async fn the_readme_shows_what_its_commands_print() -> Result<()> {
    let page = std::fs::read_to_string(binary::workspace().join("README.md"))?;
    let block = |start: &str| {
        page.split("```")
            .find_map(|part| part.strip_prefix(start))
            .with_context(|| format!("no block starts with {start:?}"))
    };

    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("cart.yaml"), block("yaml\n")?)?;
    let relay = MailRelay::listen(0).await?;
    let server = Server::start(
        Setup::default()
            .env("SOJOURN_EMAIL__RELAY", &relay.url())
            .env("SOJOURN_EMAIL__FROM", "shop@example.com")
            .env("SOJOURN_LISTEN__PUBLIC_URL", "https://sojourn.example.com"),
    )
    .await?;

    for step in block("console\n$ sojourn ")?.split("$ sojourn ") {
        let (line, shown) = step.split_once('\n').context("a command and its output")?;
        let mut command = server.commands().command(line.split(' '))?;
        command.current_dir(folder.path());
        let output = cli::output(command).await?;
        let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(
            output.status.success() && without_times(&printed) == without_times(shown),
            "{line}: {printed}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "slow: takes two minutes and the default ports; needs bash, curl and openssl"]
fn the_manual_for_operators_can_be_followed() -> Result<()> {
    // Each page continues with the cluster that the previous one left.
    let mut page = String::new();
    for name in ["operate.md", "backups.md", "upgrading.md", "recovery.md"] {
        page += &std::fs::read_to_string(binary::workspace().join("docs/production").join(name))?;
    }
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let script =
        format!("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{}", blocks.collect::<String>());
    let folder = tempfile::tempdir()?;
    let programs = binary::sojourn()?.parent().context("it is in a folder")?;
    let status = std::process::Command::new("timeout")
        .args(["400", "bash", "-evc", &script])
        .env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH")?))
        .env("XDG_CONFIG_HOME", folder.path())
        .current_dir(folder.path())
        .status()?;
    ensure!(
        status.success(),
        "it ended with {status}; the logs are in {}",
        folder.keep().display()
    );
    Ok(())
}
