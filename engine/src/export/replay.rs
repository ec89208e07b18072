//! Replays a customer's decisions into visits and executions.
//!
//! A row is final once its visit or execution has ended, and is written at that decision. The rows
//! of live executions follow at the end, unless they are the same as in the previous export.
//!
//! A merge moves live executions to another shard, whose exported log range (its *window*) may end
//! before or after the merge. To avoid duplicates, the rows come from the last record that held the
//! execution within its own window. If this shard cannot tell which that is, it tags the row with
//! the merge, and the node that serves the export asks the other shard ([`adoption`]).

use super::Page;
use super::rows::{self, VisitEnd};
use crate::convert::Unreadable;
use crate::convert::value::{identifier_from_proto, identifier_to_proto};
use crate::shard::decision::Decision;
use crate::shard::queries::read::{ReadError, Replica, records_while};
use crate::shard::replica::customer::unpack_merged;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{cause::Cause, link_step::Step};
use sojourn_proto::v1::{self, ExportTable};
use std::collections::BTreeMap;

/// The customer key, journey, instance key and run of an execution.
type ReplayedExecutionKey = (Identifier, String, Option<String>, u32);

/// An execution that has not ended.
struct LiveExecution {
    execution: Execution,
    /// If a merge moved the execution here, the key and revision of the record that it came from.
    adopted_from: Option<(Option<v1::Identifier>, u64)>,
    /// The execution's row at the end of the previous export.
    exported: Option<v1::ExportRow>,
    /// The execution's row and visit number at the end of the exported log range.
    current: Option<(v1::ExportRow, u32)>,
    /// The merge that is moving the execution, unless the merge was declined.
    handover: Option<v1::ExecutionHandover>,
}

impl LiveExecution {
    fn new(execution: Execution) -> LiveExecution {
        LiveExecution {
            execution,
            adopted_from: None,
            exported: None,
            current: None,
            handover: None,
        }
    }
}

/// A visit or execution that a decision has ended.
enum Ending<'a> {
    Visit(&'a Execution, VisitEnd<'a>),
    Execution(&'a Execution),
}

/// The live executions of the customers of one hash.
#[derive(Default)]
struct Replay {
    live: BTreeMap<ReplayedExecutionKey, LiveExecution>,
    /// Executions that were merged away, or ended after the exported log range, but may still need
    /// a row.
    departed: Vec<LiveExecution>,
}

impl Replay {
    fn apply(
        &mut self,
        decision: &Decision,
        mut ended: impl FnMut(Ending<'_>),
    ) -> Result<(), Unreadable> {
        if let Cause::Link(link) = &decision.cause
            && let Some(step) = &link.step
        {
            self.apply_link_step(decision, step)?;
        }

        for part in &decision.parts {
            let Some(first) = part.events.first() else {
                continue;
            };
            let journey = part.journey.clone();
            let instance = part.instance.clone();
            let key = (decision.customer.clone(), journey, instance, part.run);
            let started = || Execution::begin(first).map(LiveExecution::new);
            // Events after the end, such as the results of actions, change no row.
            let Some(mut live) = self.live.remove(&key).or_else(started) else {
                continue;
            };

            for event in &part.events {
                if let EventKind::Moved { .. } | EventKind::Ended { .. } = event.what {
                    ended(Ending::Visit(&live.execution, VisitEnd::By(event)));
                }
                evolve(&mut live.execution, event);
            }
            if live.execution.is_ended() {
                ended(Ending::Execution(&live.execution));
                // If the execution ended after the export's window, its row as of the window's end
                // is still exported.
                live.handover = None;
                self.departed.extend(live.current.is_some().then_some(live));
            } else {
                self.live.insert(key, live);
            }
        }
        Ok(())
    }

    fn apply_link_step(&mut self, decision: &Decision, step: &Step) -> Result<(), Unreadable> {
        let is_own = |key: &ReplayedExecutionKey| key.0 == decision.customer;
        match step {
            Step::Freeze(freeze) => {
                for (_, live) in self.live.iter_mut().filter(|(key, _)| is_own(key)) {
                    live.handover = Some(v1::ExecutionHandover {
                        execution: live.execution.id(&decision.workspace).to_string(),
                        from: Some(identifier_to_proto(&decision.customer)),
                        revision: freeze.revision + 1,
                        to: freeze.into.as_ref().and_then(|into| into.key.clone()),
                    });
                }
            }
            Step::Finish(finish) if finish.adopted => {
                let gone = self.live.extract_if(.., |key, _| is_own(key));
                self.departed.extend(gone.map(|(_, live)| live));
            }
            Step::Finish(_) => {
                for (_, live) in self.live.iter_mut().filter(|(key, _)| is_own(key)) {
                    live.handover = None;
                }
            }
            Step::Adopt(adopt) => {
                let link = adopt.link.as_ref();
                let adopted = unpack_merged(&adopt.packed)?.executions;
                for e in adopted.iter().filter(|e| !e.is_ended()) {
                    let journey = e.journey.clone();
                    let instance = e.instance.clone();
                    let key = (decision.customer.clone(), journey, instance, e.run);
                    let live = LiveExecution {
                        adopted_from: link.map(|link| (link.identifier.clone(), link.revision)),
                        ..LiveExecution::new((**e).clone())
                    };
                    self.live.insert(key, live);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn into_executions(self) -> impl Iterator<Item = LiveExecution> {
        self.departed.into_iter().chain(self.live.into_values())
    }
}

/// Adds the visit or execution rows of the customers with this hash to a page.
pub(super) fn add_rows(
    page: &mut Page<'_>,
    replica: &impl Replica,
    hash: u64,
) -> Result<(), ReadError> {
    let request = page.request;
    let selection = page.selection;
    let window = page.window;
    let workspace = request.workspace.as_str();
    let is_visits = selection.table() == ExportTable::Visits;

    let live_row = |e: &Execution| {
        if is_visits {
            rows::visit_row(selection, workspace, e, VisitEnd::Open)
        } else {
            rows::execution_row(selection, workspace, e)
        }
    };
    // Captures the rows of live executions at the end of the exported log range, and returns how
    // many differ from the previous export.
    let close = |replay: &mut Replay| {
        let mut count = 0;
        for live in replay.live.values_mut().chain(&mut replay.departed) {
            let row = live_row(&live.execution).filter(|row| live.exported.as_ref() != Some(row));
            live.current = row.map(|row| (row, live.execution.visit.number));
            count += usize::from(live.current.is_some());
        }
        count
    };

    let mut replay = Replay::default();
    let mut is_opened = false;
    let mut is_closed = false;
    records_while(replica, hash, 0, |record| {
        if record.index > window.after && !std::mem::replace(&mut is_opened, true) {
            for live in replay.live.values_mut() {
                live.exported = live_row(&live.execution);
            }
        }
        // Beyond the exported range, keep replaying only to find out whether a merge moved any
        // execution that has a row.
        if record.index > window.up_to
            && !std::mem::replace(&mut is_closed, true)
            && close(&mut replay) == 0
        {
            return Ok(false);
        }

        let decision = Decision::decode(&record.bytes)?;
        if decision.workspace != workspace {
            return Ok(true);
        }

        page.begin_decision(record.index, record.sub);
        let is_within = is_opened && !is_closed;
        replay.apply(&decision, |ending| {
            let row = match ending {
                Ending::Visit(e, end) if is_within && is_visits => {
                    rows::visit_row(selection, workspace, e, end)
                }
                Ending::Execution(e) if is_within && !is_visits => {
                    rows::execution_row(selection, workspace, e)
                }
                Ending::Visit(..) | Ending::Execution(_) => None,
            };
            if let Some(row) = row {
                page.push(row, None);
            }
        })?;
        if record.index <= window.settled {
            replay.departed.clear();
        }
        Ok(!page.is_full())
    })?;
    if !is_closed {
        close(&mut replay);
    }

    // Sort the rows, so that page cursors stay valid if executions end or move between two
    // requests.
    let mut all: Vec<LiveExecution> = replay.into_executions().collect();
    all.sort_by_cached_key(|live| {
        let e = &live.execution;
        (e.id(workspace).to_string(), e.run)
    });
    page.begin_decision(u64::MAX, 0);
    for live in all {
        if let Some((row, visit)) = live.current {
            // If this visit ended before the merge, the other shard cannot export it, so emit it
            // unconditionally.
            let is_shared = !is_visits || visit == live.execution.visit.number;
            page.push(row, live.handover.filter(|_| is_shared));
        }
    }
    Ok(())
}

/// Finds out whether a merge had moved an execution to its new customer by a log index.
///
/// # Errors
/// The history cannot be read.
pub fn find_adoption(
    replica: &impl Replica,
    workspace: &str,
    handover: &v1::ExecutionHandover,
    up_to: u64,
) -> Result<v1::ExecutionAdoption, ReadError> {
    let to = identifier_from_proto(handover.to.clone().unwrap_or_default());
    let merge = (handover.from.clone(), handover.revision);

    let mut replay = Replay::default();
    let mut adopted = false;
    records_while(replica, customer_hash(workspace, &to), 0, |record| {
        let decision = Decision::decode(&record.bytes)?;
        if decision.workspace != workspace || decision.customer != to {
            return Ok(true);
        }
        if let Cause::Link(step) = &decision.cause
            && let Some(Step::Adopt(adopt)) = &step.step
            && let Some(link) = &adopt.link
        {
            adopted = record.index <= up_to && (link.identifier.clone(), link.revision) == merge;
        }
        replay.apply(&decision, |_| {})?;
        Ok(!adopted)
    })?;

    let mut all = replay.into_executions();
    let found = all.find(|live| {
        live.adopted_from.as_ref() == Some(&merge)
            && live.execution.id(workspace).to_string() == handover.execution
    });
    Ok(v1::ExecutionAdoption {
        adopted,
        onward: found.and_then(|live| live.handover).filter(|_| !adopted),
    })
}
