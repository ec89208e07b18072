//! Runs the manual's commands as they are written, one after another in an empty directory.

mod guides;

use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::binary;

#[test]
#[ignore = "slow: takes two minutes and the default ports; needs bash, curl and openssl"]
fn the_manual_for_operators_can_be_followed() -> Result<()> {
    let page = std::fs::read_to_string(binary::workspace().join("docs/operate.md"))?;
    let blocks = page
        .split("```sh\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    let script = format!(
        "trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{}",
        blocks.collect::<String>()
    );
    let folder = tempfile::tempdir()?;
    let programs = binary::sojourn()?.parent().context("it is in a folder")?;
    let status = std::process::Command::new("timeout")
        .args(["400", "bash", "-evc", &script])
        .env(
            "PATH",
            format!("{}:{}", programs.display(), std::env::var("PATH")?),
        )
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
