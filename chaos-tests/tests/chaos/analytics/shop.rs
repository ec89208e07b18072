//! Every card type and an experiment's revenue on a generated shop, compared with SQL over what was
//! sent.

use crate::support::senders::{python, run_script};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::binary::sojourn;

#[tokio::test]
#[ignore = "slow"]
async fn every_dashboard_value_matches_sql_over_the_source_data() -> Result<()> {
    check("shop/check.py").await
}

#[tokio::test]
#[ignore = "slow"]
async fn default_cards_answer_a_managers_questions() -> Result<()> {
    check("shop/questions.py").await
}

#[tokio::test]
#[ignore = "slow"]
async fn the_consoles_suggested_questions_give_the_same_results_as_equivalent_sql() -> Result<()> {
    check("shop/offered.py").await
}

#[tokio::test]
#[ignore = "slow"]
async fn gathered_rows_of_items_give_the_same_cards_as_rows_of_orders_and_as_sql() -> Result<()> {
    check("shop/order_files.py").await
}

async fn check(file: &str) -> Result<()> {
    let Some(mut script) = python(file) else {
        return Ok(());
    };
    script.arg(sojourn()?).env("PYTHONDONTWRITEBYTECODE", "1");
    let result = run_script(script, Value::Null).await?;
    ensure!(result["differences"] == json!([]), "{result:#}");
    Ok(())
}
