//! Imports files of events, as live signals or as history.
//!
//! Signals cannot be taken back, so the files are first [surveyed](survey) in full. The result is a
//! [plan], which an [event log](event_log) gets from its preview instead. A run then reads the
//! planned [rows] in order, [sends](send) them, and keeps a [tally].

mod event_log;
mod old_rows;
mod plan;
mod rows;
mod run;
mod send;
mod survey;
mod tally;
mod workspace;

use super::FileSource;
use super::problem::Problem;
use crate::imports::context::Context;
use crate::imports::source::Checkpoint;
use plan::Plan;
use sojourn_formats::{NamedFile, RejectedRows};
use sojourn_proto::v1::import_options::Kind;
use sojourn_proto::v1::{ImportReading, ImportSummary};
use std::sync::Arc;
use tonic::Status;

/// How the files are read, and their plan unless the reading has a problem.
type Planned = (ImportReading, Result<Plan, Problem>);

/// The latest plan that could be made.
pub(super) struct CachedPlan {
    /// The options without those that a plan does not depend on. It is `None` once a run has used
    /// up the plan's opt-outs.
    key: Option<Kind>,
    reading: ImportReading,
    plan: Arc<Plan>,
}

fn plan_key(kind: &Kind) -> Kind {
    let mut key = kind.clone();
    if let Kind::Signals(options) = &mut key {
        options.send_old_rows = false;
        options.no_gather = false;
    }
    key
}

/// Removes the questions that the options answer.
fn apply_answers(reading: &mut ImportReading, kind: &Kind) {
    if let Kind::Signals(options) = kind {
        if options.send_old_rows {
            reading.old_rows.clear();
        }
        if options.no_gather {
            reading.order_column.clear();
        }
    }
}

fn check_answered(reading: &ImportReading) -> Result<(), Problem> {
    let ImportReading { old_rows, order_column, .. } = reading;
    if !order_column.is_empty() {
        return Err(Problem::in_options(format!(
            "the file seems to have a row per order item; set `gather` in the mapping to \
             {order_column:?} to make one event of each order, or set `no_gather`"
        )));
    }
    if !old_rows.is_empty() {
        return Err(Problem::in_options(format!(
            "{old_rows}; set `history` to import them without actions, or `send_old_rows`"
        )));
    }
    Ok(())
}

impl FileSource {
    async fn plan_signals(
        &self,
        cx: &Context,
        kind: &Kind,
    ) -> Result<(ImportReading, Result<Arc<Plan>, Problem>), Status> {
        let key = Some(plan_key(kind));
        let cached = self.signals.lock().take().filter(|cached| cached.key == key);
        let (mut reading, plan) = match (cached, kind) {
            (Some(cached), _) => (cached.reading, Ok(cached.plan)),
            (None, Kind::EventLog(options)) => {
                let (reading, plan) = event_log::plan(cx, self.only_file()?, options).await?;
                (reading, plan.map(Arc::new))
            }
            (None, Kind::Signals(options)) => {
                let (reading, plan) = plan::from_mapping(cx, &self.files, options).await?;
                (reading, plan.map(Arc::new))
            }
            (None, _) => return Err(Status::internal("these options are not for signals")),
        };

        if let Ok(plan) = &plan {
            let cached = CachedPlan { key, reading: reading.clone(), plan: plan.clone() };
            *self.signals.lock() = Some(cached);
        }
        apply_answers(&mut reading, kind);
        Ok((reading, plan))
    }

    pub(super) async fn read_signals(
        &self,
        cx: &Context,
        kind: &Kind,
    ) -> Result<ImportReading, Status> {
        Ok(match self.plan_signals(cx, kind).await? {
            (reading, Ok(_)) => reading,
            (reading, Err(problem)) => problem.added_to(reading),
        })
    }

    pub(super) async fn import_signals(
        &self,
        cx: &Context,
        kind: &Kind,
        dry_run: bool,
        from: Checkpoint,
    ) -> Result<ImportSummary, Status> {
        let (reading, plan) = self.plan_signals(cx, kind).await?;
        let plan = plan?;
        check_answered(&reading)?;
        if dry_run {
            return run::review(cx, plan).await;
        }

        if let Some(cached) = &mut *self.signals.lock() {
            cached.key = None;
        }
        run::import(cx, plan, from).await
    }

    pub(super) fn write_rejected_signals(
        &self,
        file: &NamedFile,
        rejected: RejectedRows<'_>,
    ) -> std::io::Result<()> {
        let plan = self.signals.lock().as_ref().map(|cached| cached.plan.clone());
        rejected.write_signals(plan.as_ref().map(|plan| &plan.settings), &file.name)
    }
}
