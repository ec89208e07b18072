//! Every card type and an experiment's revenue on a generated shop, compared with SQL over what was sent.

use crate::support::senders::{python, run_script};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::binary::sojourn;

#[tokio::test]
#[ignore = "slow"]
async fn every_number_equals_sql_over_the_truth() -> Result<()> {
    let Some(mut script) = python("every_number_equals_sql_over_the_truth", "shop/check.py") else {
        return Ok(());
    };
    script.arg(sojourn()?).env("PYTHONDONTWRITEBYTECODE", "1");
    let result = run_script(script, Value::Null).await?;
    ensure!(result["differences"] == json!([]), "{result:#}");
    Ok(())
}
