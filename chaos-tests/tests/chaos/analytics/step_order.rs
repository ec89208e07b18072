//! The keys that nudges and the order of steps added, which need feature level 12.

use crate::compatibility::upgrade::start_on_fixture;
use crate::support::ensure_contains;
use anyhow::Result;

const ORDERED_DEFINITION: &str = "
paths: ordered
touchpoints: [cart, paid]
goal: paid
order: [cart]
";
const LIVE_JOURNEY: &str = "
journey: live_only
entry: [{ on: cart, history: false }]
stages: [{ stage: entered, end: done }]
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn order_and_history_are_refused_until_the_upgrade_is_finished() -> Result<()> {
    let server = start_on_fixture("0.5.0").await?;
    let commands = server.commands();
    let publish = async |code: i32, command: &str, text: &str| -> Result<String> {
        let file = server.scratch().join(format!("{command}.yaml"));
        std::fs::write(&file, text)?;
        let file = file.display().to_string();
        commands.expect_exit(code, &["--workspace", "shop", command, "publish", &file]).await
    };

    let texts = [("path", ORDERED_DEFINITION), ("journey", LIVE_JOURNEY)];
    for (command, text) in texts {
        ensure_contains(&publish(1, command, text).await?, "feature level 12")?;
    }
    commands.expect_exit(0, &["cluster", "upgrade", "--finish"]).await?;
    for (command, text) in texts {
        publish(0, command, text).await?;
    }
    Ok(())
}
