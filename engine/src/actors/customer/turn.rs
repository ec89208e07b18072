//! Runs a [turn](sojourn_journey::customers::turn) on the pending state: fetches the data that it
//! needs, asks the executions' actors, and drafts the decision on its outcome.

use super::AwakeCustomer;
use super::draft::{Draft, Response, sweep};
use super::part::PartContext;
use crate::catalog::{View, WorkspaceView};
use crate::convert::event::by_to;
use crate::convert::signal::signal_to;
use crate::convert::state::execution_to;
use crate::convert::value::identifier_to;
use crate::linking::Answer;
use crate::messages::delivery;
use crate::request::{Input, Reply};
use sojourn_journey::customers::notice::is_internal;
use sojourn_journey::customers::turn::{
    self, Changes, Context, Fetched, InOrder, Need, Outcome, Prepared, Record, Replay, Turn,
};
use sojourn_journey::data::reason::WOKEN;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::event::By;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{self, cause::Cause};
use sojourn_proto::v1;
use std::sync::Arc;

impl AwakeCustomer {
    /// Decides `input`, after firing any timers that an import has left overdue. `sent` is the same
    /// input in the form that the decision records.
    pub(super) async fn take_turn(
        &mut self,
        sent: &Arc<Input>,
        input: turn::Input<'_>,
    ) -> Result<Response, Reply> {
        if let Some(replay) = Replay::before(input, self.unsettled()) {
            let unwoken = |all: &[Arc<Execution>]| all.iter().filter(|e| e.awaits_wake()).count();
            let before = unwoken(self.unsettled());
            Box::pin(self.replay(replay)).await?;
            if matches!(input, turn::Input::Wake) {
                let woken = before.saturating_sub(unwoken(self.unsettled()));
                return Ok(Response::Reply(Reply::Receipt(v1::Receipt {
                    notes: vec![format!("{WOKEN}{woken}")],
                    ..v1::Receipt::default()
                })));
            }
        }
        let moment = Moment::now(self.now());
        match self.corrected_time(sent, input, moment.at) {
            None => self.turn(sent, input, moment).await,
            Some(time) => Box::pin(self.turn_with_time(sent, time, moment)).await,
        }
    }

    /// Decides one input at `moment`, without firing overdue timers or correcting its time.
    pub(super) async fn turn(
        &mut self,
        sent: &Arc<Input>,
        input: turn::Input<'_>,
        moment: Moment,
    ) -> Result<Response, Reply> {
        let view = self.context.view();
        let workspace = view.workspace_or_empty(&self.me.workspace);
        let mut fetched = Fetched::default();
        let mut notice = None;
        let prepared = loop {
            match self.prepare(&view, workspace, input, moment, &fetched) {
                Ok(prepared) => break prepared,
                Err(need) => Box::pin(self.fetch(need, input, &view, &mut fetched)).await?,
            }
        };
        let ended = fetched.ended.flatten();
        let outcome = match prepared {
            Prepared::Done(outcome) => outcome,
            Prepared::Ask(mut turn) => {
                notice = turn.notice().or(turn.waited()).map(|notice| {
                    Arc::new(Input::Signal {
                        sent: Box::new(signal_to(notice)),
                        signal: Box::new(notice.clone()),
                        content: 0,
                        routing: None,
                    })
                });
                let sent = notice.as_ref().unwrap_or(sent);
                if let Input::Signal { signal, .. } = &**sent
                    && !matches!(input, turn::Input::Enrol(..) | turn::Input::Release(_))
                {
                    self.check_backlog(workspace, &turn, signal)?;
                    check_readable(workspace, &signal.kind, !turn.planned().is_empty())?;
                    self.date_new_consent(&mut turn.changes);
                }
                // Add an ended execution from history to the pending state only while it decides
                // this input.
                if let Some((known, ended)) = self.known.as_mut().zip(ended.clone()) {
                    known.executions.push(ended);
                }
                let asked = self.ask_executions(&mut turn, sent, workspace).await;
                if let Some((known, ended)) = self.known.as_mut().zip(ended.as_ref()) {
                    known.executions.retain(|e| !Arc::ptr_eq(e, ended));
                }
                asked?;
                super::quota::explain_waiting(workspace, sent, &mut turn.changes);
                turn.finish(&self.me.workspace, workspace, input)
            }
        };
        let Outcome::Changed(mut changes) = outcome else {
            return self.reply_to(sent, outcome, workspace, moment.at).map(Response::Reply);
        };
        if let Input::Signal { signal, sent, .. } = &**sent
            && changes.parts.is_empty()
            && !is_internal(&signal.kind)
        {
            (self.context).no_match(&self.me.workspace, sent, moment.at, true);
        }
        // An action's result is decided even if a merged record's history is unavailable. Don't
        // store memberships computed from that partial history; the audience sweep recomputes them.
        if matches!(input, turn::Input::ActionResult { .. })
            && fetched.fill.is_some_and(|fill| fill.is_partial)
            && let Some(known) = &self.known
        {
            Arc::make_mut(&mut changes.customer).audiences = known.customer.audiences.clone();
        }
        // Record a signal that the turn produced only if it is an audience notice that reached a
        // journey. A signal that waited to enter a journey was already recorded when it arrived.
        let notice = notice.filter(|_| !changes.parts.is_empty() && !changes.moment.waited);
        let sent = notice.as_ref().unwrap_or(sent);
        Ok(Response::Decision(Draft {
            cause: self.cause(sent, &changes, ended.as_deref()),
            changes,
            content: sent.content(),
            catalog: view.position,
            record: None,
        }))
    }

    fn prepare(
        &self,
        view: &View,
        workspace: &WorkspaceView,
        input: turn::Input<'_>,
        moment: Moment,
        fetched: &Fetched,
    ) -> Result<Prepared, Need> {
        let level = self.context.level();
        let context = Context {
            workspace: &self.me.workspace,
            catalog: workspace,
            key: &self.me.key,
            record: self.known.as_ref().map(|known| Record {
                customer: &known.customer,
                executions: &known.executions,
                last_at: known.last_at,
                is_vacant: self.is_vacant,
            }),
            moment: Moment { level, ..moment },
            is_swept: &|| {
                let sweeps = &self.context.state.lock().audiences;
                sweeps.is_swept(&self.me.workspace, workspace.audiences.fingerprint())
            },
            activity: match &self.recalled {
                Some((position, activity)) if *position == view.position => Some(activity),
                _ => None,
            },
            fetched,
        };
        turn::prepare(&context, input)
    }

    async fn ask_executions(
        &mut self,
        turn: &mut Turn,
        input: &Arc<Input>,
        workspace: &WorkspaceView,
    ) -> Result<(), Reply> {
        let moment = Moment { level: self.context.level(), ..turn.changes.moment };
        let mut search = InOrder::default();
        while let Some(asked) = turn.next_question() {
            let key = asked.execution;
            let all = self.unsettled();
            let place = search.position(all, |e| e.is_run(&key.journey, &key.instance, key.run));
            let pending = place.map(|place| all[place].clone());
            let context = PartContext {
                input,
                customer: turn.customer(),
                workspace,
                moment,
                touched: asked.touched,
            };
            let (part, after) = self.part(context, key, pending, asked.start).await?;
            turn.answer(part, after);
        }
        Ok(())
    }

    /// The reply for an outcome that is not recorded.
    fn reply_to(
        &self,
        input: &Input,
        outcome: Outcome,
        workspace: &WorkspaceView,
        at: Time,
    ) -> Result<Reply, Reply> {
        Ok(match (outcome, input) {
            (Outcome::Unrecorded(notes), Input::Signal { signal, sent, .. }) => {
                check_readable(workspace, &signal.kind, false)?;
                self.context.no_match(&self.me.workspace, sent, at, false);
                Reply::Receipt(v1::Receipt {
                    time_ahead: signal.time > Some(at),
                    ..self.unrecorded(sent, Moment::of(signal, at), notes)
                })
            }
            (Outcome::Duplicate, Input::Signal { signal, sent, .. }) => {
                Reply::Receipt(v1::Receipt {
                    duplicate: true,
                    no_match: false,
                    position: None,
                    ..self.unrecorded(sent, Moment::of(signal, at), Vec::new())
                })
            }
            (Outcome::Skipped(why), _) => Reply::Link(Answer::Skipped(why.to_owned())),
            (Outcome::Refused(why), _) => return Err(Reply::Refused(why)),
            (Outcome::NotFound(why), _) => return Err(Reply::NotFound(why)),
            _ => Reply::Receipt(v1::Receipt::default()),
        })
    }

    /// The receipt of a signal that is not recorded.
    pub(super) fn unrecorded(
        &self,
        sent: &v1::Signal,
        moment: Moment,
        notes: Vec<String>,
    ) -> v1::Receipt {
        v1::Receipt {
            signal_id: sent.id.clone(),
            source: sent.source.clone(),
            customer: Some(identifier_to(&self.me.key)),
            position: Some(v1::Position {
                shard: self.context.shard.into(),
                index: self.context.state.lock().applied,
            }),
            at: moment.at.0,
            occurred: moment.occurred.0,
            no_match: true,
            notes,
            ..v1::Receipt::default()
        }
    }

    /// The stored form of a turn's input. `ended` is its execution, if that was read from history.
    fn cause(&self, input: &Input, changes: &Changes, ended: Option<&Execution>) -> Cause {
        if let Input::Signal { sent, .. } = input {
            return Cause::Signal(v1::Signal {
                exact_time: false,
                unless_erased_since: None,
                ..v1::Signal::clone(sent)
            });
        }
        let id = changes.executions.first().map(|e| e.id(&self.me.workspace));
        let execution = id.map(|id| id.to_string()).unwrap_or_default();
        match input {
            Input::Command { command, .. } => Cause::Command(stored::CommandCause {
                id: command.id.clone(),
                kind: command.what.word().into(),
                by: Some(by_to(&By {
                    actor: command.actor.clone(),
                    reason: command.reason.clone(),
                })),
                execution,
                content: input.content(),
                left: ended.map(execution_to).map(Box::new),
            }),
            Input::Timer { visit, place, round, .. } => {
                let timer = Some(v1::event::TimerRef {
                    visit: *visit,
                    place: place.clone(),
                    round: *round,
                });
                Cause::Timer(stored::TimerCause { execution, timer })
            }
            &Input::ActionResult { action, attempt, .. } => Cause::Action(stored::ActionCause {
                execution,
                action,
                attempt,
                delivery: (self.known.as_ref())
                    .and_then(|known| delivery::to_store(&self.context, known, input))
                    .map(Into::into)
                    .unwrap_or_default(),
            }),
            Input::Release { .. } => Cause::Release(stored::ReleaseCause { execution }),
            _ if !changes.parts.is_empty() => sweep("the customer left an audience", false),
            _ => sweep("audiences", true),
        }
    }
}

/// Converts an internally built signal, command or action result for the journey rules.
pub(super) fn turn_input(sent: &Input) -> Result<turn::Input<'_>, Reply> {
    (sent.for_turn()).ok_or_else(|| Reply::internal("the input has no turn"))
}

/// Rejects a signal that may concern a journey which this build cannot compile. Acknowledging the
/// signal would lose it, because the sender would not retry.
fn check_readable(workspace: &WorkspaceView, kind: &str, is_matched: bool) -> Result<(), Reply> {
    let journey = workspace.unreadable_for(kind, is_matched);
    let why = journey.map(|journey| journey.unreadable_message());
    why.map_or(Ok(()), |why| Err(Reply::unavailable("unreadable_journey", why, 1_000)))
}
