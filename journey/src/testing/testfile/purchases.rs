//! Finds the rules by which a file's tests count orders.

use super::form::File;
use super::problem;
use crate::customers::results::rules::PurchaseRules;
use crate::language::compiled::CompiledJourney;
use crate::problem::Problem;
use crate::reports::goal::SignalGoal;
use schemars::JsonSchema;
use serde::Deserialize;
use std::sync::Arc;

/// The signals that are paid orders.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Purchases {
    /// The type of the signals.
    on: String,
    /// An expression for an order's total.
    amount: Option<String>,
    /// An expression for an order's ID, so that it counts once.
    once_per: Option<String>,
}

/// The file's own rules, or else those of the workspace, or else a goal with an amount.
pub(super) fn find_rules(
    file: &File,
    of_workspace: Option<Arc<PurchaseRules>>,
    journey: &CompiledJourney,
) -> Result<Option<Arc<PurchaseRules>>, Problem> {
    let Some(written) = &file.purchases else {
        let goal = journey.signal_goal.as_ref().filter(|goal| goal.amount.is_some());
        let of_goal = || Some(Arc::new(PurchaseRules::from_goal(goal?).ok()?));
        return Ok(of_workspace.filter(|rules| !rules.is_empty()).or_else(of_goal));
    };

    let Purchases { on, amount, once_per } = &written.value;
    let goal = SignalGoal {
        on: vec![on.clone()],
        condition: None,
        within: None,
        amount: amount.clone(),
        currency: Vec::new(),
        default_currency: journey.base.formats.currency.clone().unwrap_or_default(),
        once_per: once_per.clone(),
        instance_key: None,
    };
    let (line, column) = (written.referenced.line(), written.referenced.column());
    let located = |why| problem(line, column, format!("`purchases`: {why}"));
    PurchaseRules::from_goal(&goal).map(|rules| Some(Arc::new(rules))).map_err(located)
}
