//! Imported history does not affect running executions, unless the import is asked to wake them.

use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, execution, publish};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::Setup;

const UPSELL_JOURNEY: &str = r#"
journey: upsell
entry: [{ on: web.signup }]
stages:
  - stage: free
    transitions: [{ to: gold, when: customer.plan == "gold" }]
  - stage: gold
    enter: [{ email: { to: "{{ customer.email }}", subject: Gold, text: x } }]
    end: converted
"#;

/// Bo has since gone back to the free plan.
const ROWS: &str = "id,time,type,who,plan
1,2023-01-01T00:00:00Z,crm.changed,ann,gold
2,2023-01-01T00:00:00Z,crm.changed,bo,gold
3,2023-06-01T00:00:00Z,crm.changed,bo,free
4,2023-01-01T00:00:00Z,crm.changed,cy,gold
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_wakes_live_executions_once_and_only_within_its_limit() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, UPSELL_JOURNEY).await?;
    for who in ["ann", "bo", "cy"] {
        shop.send_with_address("web.signup", who).await?;
    }
    let file = shop.server.scratch().join("plans.csv");
    std::fs::write(&file, ROWS)?;
    let import = async |shop: &Shop, code: i32, options: &str| {
        let command = format!(
            "signal import {} --history --id id --time time --type type --customer id=who --attributes plan {options}",
            file.display()
        );
        let args: Vec<&str> = command.split_whitespace().collect();
        shop.server.commands().expect_exit(code, &args).await
    };
    let stages = async |shop: &Shop| {
        let mut stages = Vec::new();
        for who in ["ann", "bo", "cy"] {
            let run = execution(&shop.client, &customer(who), "upsell").await?;
            stages.push(run.stage);
        }
        anyhow::Ok(stages)
    };

    ensure_contains(&import(&shop, 0, "").await?, "--wake-at-most 3")?;
    ensure_contains(&import(&shop, 1, "--wake-at-most 2").await?, "nothing was woken")?;
    ensure!(stages(&shop).await? == ["free", "free", "free"]);
    ensure!(shop.relay.attempted_recipients().is_empty());

    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;
    ensure_contains(&import(&shop, 0, "--wake-at-most 3").await?, "woke 3")?;
    ensure_contains(&import(&shop, 0, "--wake-at-most 3").await?, "woke 0 of 3")?;
    ensure!(stages(&shop).await? == ["gold", "free", "gold"]);
    for (who, count) in [("ann", 1), ("bo", 0), ("cy", 1)] {
        shop.wait_until_settled(who, "upsell").await?;
        ensure!(shop.subjects(&format!("{who}@example.org")).len() == count);
    }
    Ok(())
}
