//! Filter flags for listing and counting executions.

use crate::period;
use sojourn_proto::v1;
use sojourn_sdk::Identifier;

/// Filters for listing and counting executions.
#[derive(Debug, clap::Args)]
pub struct FilterArgs {
    /// Only executions of this journey
    #[arg(long, value_name = "NAME")]
    pub(super) journey: Option<String>,
    /// Only executions in this stage
    #[arg(long)]
    pub(super) stage: Option<String>,
    /// Only executions with one of these statuses
    #[arg(long, value_delimiter = ',')]
    pub(super) status: Vec<StatusArg>,
    /// Only executions of this customer
    #[arg(long, value_name = "NAME=VALUE")]
    pub(super) customer: Option<Identifier>,
    /// Only executions of this journey version
    #[arg(long, value_name = "N")]
    pub(super) version: Option<u32>,
    /// Only executions with an incident
    #[arg(long)]
    pub(super) incident: bool,
    /// Only executions that have passed a stage deadline
    #[arg(long)]
    pub(super) overdue: bool,
    /// Only stalled executions
    #[arg(long)]
    pub(super) stalled: bool,
    /// Only executions that have visited this stage
    #[arg(long, value_name = "STAGE")]
    pub(super) visited: Vec<String>,
    /// Only executions that have moved directly from FROM to TO
    #[arg(long, value_name = "FROM:TO", value_parser = parse_stage_move)]
    pub(super) moved: Vec<v1::StageMove>,
    /// Only executions that this batch changed
    #[arg(long, value_name = "N")]
    pub(super) batch: Vec<u64>,
    /// Only executions of this audience's current members
    #[arg(long, value_name = "NAME")]
    pub(super) audience: Vec<String>,
    /// Only executions that started in this period, such as 7d, 2026-11-21 or
    /// 2026-11-01..2026-11-30 (days are in UTC, and the last is included); either end can be
    /// omitted or be a time, an age or `now`
    #[arg(long, value_name = "PERIOD", value_parser = period::parse_past_range)]
    pub(super) started: Vec<v1::TimeRange>,
    /// Only executions that entered their current stage in this period
    #[arg(long, value_name = "PERIOD", value_parser = period::parse_past_range)]
    pub(super) entered: Vec<v1::TimeRange>,
    /// Only executions that ended in this period
    #[arg(long, value_name = "PERIOD", value_parser = period::parse_past_range)]
    pub(super) ended: Vec<v1::TimeRange>,
    /// Only executions whose next deadline falls in this period; 7d means within the next 7 days
    #[arg(long, value_name = "PERIOD", value_parser = period::parse_future_range)]
    pub(super) due: Vec<v1::TimeRange>,
    /// Only executions whose current stage belongs to this application
    #[arg(long, value_name = "NAME")]
    pub(super) application: Option<String>,
    /// Only executions with this owner
    #[arg(long, value_name = "ADDRESS")]
    pub(super) owner: Option<String>,
    /// Only executions for which this expression is true, such as "vars.amount > 1000"
    #[arg(long = "where", value_name = "EXPRESSION")]
    pub(super) condition: Option<String>,
}

impl FilterArgs {
    /// `--where`, combined with the flags that are short for a condition.
    pub(super) fn combined_condition(&self) -> String {
        let owner = self.owner.clone().map(|o| if o.contains('@') { o.to_lowercase() } else { o });
        let fields = [("application", self.application.clone()), ("owner", owner)];
        let tests = fields.into_iter().filter_map(|(field, value)| {
            let quoted = serde_json::Value::from(value?);
            Some(format!("execution.{field} == {quoted}"))
        });
        let all = self.condition.clone().into_iter().chain(tests);
        all.reduce(|one, other| format!("({one}) && {other}")).unwrap_or_default()
    }

    pub(crate) fn into_proto(self) -> v1::ExecutionFilter {
        let condition = self.combined_condition();
        let statuses = self.status.into_iter().map(status_to_proto);
        v1::ExecutionFilter {
            journeys: self.journey.into_iter().collect(),
            stages: self.stage.into_iter().collect(),
            statuses: statuses.map(i32::from).collect(),
            customers: self.customer.iter().map(Identifier::wire).collect(),
            versions: self.version.into_iter().collect(),
            incident: self.incident.then_some(true),
            overdue: self.overdue.then_some(true),
            stalled: self.stalled.then_some(true),
            r#where: condition,
            visited: self.visited,
            moved: self.moved,
            batches: self.batch,
            audiences: self.audience,
            started: self.started,
            entered: self.entered,
            ended: self.ended,
            due: self.due,
            ..Default::default()
        }
    }
}

fn parse_stage_move(text: &str) -> Result<v1::StageMove, String> {
    let (from, to) = text.split_once(':').ok_or("expected two stages, such as applied:offered")?;
    Ok(v1::StageMove { from: from.to_owned(), to: to.to_owned() })
}

/// A status to filter by.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum StatusArg {
    Active,
    Held,
    Completed,
    Exited,
    Expired,
    Stopped,
}

pub(super) fn status_to_proto(status: StatusArg) -> v1::Status {
    match status {
        StatusArg::Active => v1::Status::Active,
        StatusArg::Held => v1::Status::Held,
        StatusArg::Completed => v1::Status::Completed,
        StatusArg::Exited => v1::Status::Exited,
        StatusArg::Expired => v1::Status::Expired,
        StatusArg::Stopped => v1::Status::Stopped,
    }
}
