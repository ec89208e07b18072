//! Ordinary inputs in a workspace that links identifiers: turns away those that this record must not decide, and prepares
//! the others.

use super::draft::Draft;
use super::{AwakeCustomer, Fault};
use crate::catalog::WorkspaceView;
use crate::linking::record::State;
use crate::linking::{Answer, MERGING, Routing};
use crate::request::{Input, Reply, Request};
use sojourn_journey::linking::{Conflict, Settings};
use sojourn_journey::plan::Catalog;
use sojourn_journey::signal::Signal;
use sojourn_journey::time::Time;
use sojourn_proto::v1;
use std::borrow::Cow;

impl AwakeCustomer {
    /// Answers a signal, command or timer that this record must not decide, and returns any other request.
    pub(super) fn unless_diverted(&mut self, request: Request) -> Result<Option<Request>, Fault> {
        let (reply, has_receipt) = match &*request.input {
            Input::Link(_)
            | Input::RepairTime
            | Input::BackdateConsent
            | Input::Audiences
            | Input::Evict => (None, false),
            Input::Signal {
                signal,
                sent,
                routing,
                ..
            } => (
                self.divert(signal, routing.as_deref()),
                !matches!(sent.history(), v1::History::End | v1::History::Wake),
            ),
            _ => (self.elsewhere().map(Reply::Link), true),
        };
        let Some(reply) = reply else {
            return Ok(Some(request));
        };
        let request = if has_receipt {
            self.unless_repeated(request)?
        } else {
            Some(request)
        };
        match (request, &reply) {
            // This needs no leadership check: if the record exists by now, it checks the offer and the signal again.
            (Some(request), Reply::Link(Answer::Unlinked(_))) if self.known.is_none() => {
                request.reply(reply);
            }
            (Some(request), _) => self.answer(request, reply),
            (None, _) => {}
        }
        Ok(None)
    }

    fn divert(&self, signal: &Signal, routing: Option<&Routing>) -> Option<Reply> {
        let view = self.context.view();
        let workspace = view.workspace(&self.me.workspace);
        let settings = workspace.and_then(|workspace| workspace.identity());
        let Some(routing) = routing else {
            // The node that sent this does not have the settings yet.
            let is_listed = settings.is_some_and(|s| s.rank(&self.me.key.name).is_some());
            return (is_listed || self.elsewhere().is_some()).then_some(MERGING);
        };
        let first = signal.identifiers.first();
        let is_listed = |s: &&Settings| first.is_some_and(|first| s.rank(&first.name).is_some());
        let Some(settings) = settings.filter(is_listed) else {
            return Some(Reply::Link(Answer::Busy));
        };
        if routing.receipt_only {
            return Some(Reply::Link(Answer::No));
        }
        if let Some(answer) = self.elsewhere() {
            return Some(Reply::Link(answer));
        }
        let known = self.known.as_ref();
        let owns = |i: &_| *i == self.me.key || known.is_some_and(|k| k.customer.owns(i));
        if signal.identifiers.iter().all(owns) {
            return None;
        }
        let Ok(Some(route)) = settings.route(&signal.identifiers) else {
            return Some(Reply::Link(Answer::Busy));
        };
        let conflicts = |i: &_| routing.conflicts.iter().any(|c| c.identifier == *i);
        let has_all = route.identifiers.iter().all(|i| owns(i) || conflicts(i));
        // The router takes a receipt as proof of this, even if its settings differ from the owner's.
        let has_claimed = routing.claim.as_ref().is_none_or(|c| owns(&c.identifier));
        (!has_all || !has_claimed).then(|| Reply::Link(Answer::Unlinked(self.for_claims())))
    }

    /// The answer of a record that is not a customer.
    pub(super) fn elsewhere(&self) -> Option<Answer> {
        match &self.known.as_ref()?.linking.state {
            State::Customer => None,
            State::Frozen(_) => Some(Answer::Busy),
            State::Pointer { to, .. } => Some(Answer::Pointer(to.clone())),
        }
    }

    /// Sends a reply once the decisions made so far have been applied.
    pub(super) fn answer(&self, request: Request, reply: Reply) {
        let last = self.known.as_ref().and_then(|known| known.last);
        let pending = &self.context.pending;
        pending.answer_after(last, request, reply, &self.session.confirm);
    }

    /// The conflicts that this customer has not recorded yet, dated `at`.
    pub(super) fn new_conflicts(&self, found: &[Conflict], at: Time) -> Vec<Conflict> {
        let mut new = match &self.known {
            Some(known) => {
                let mut new = known.customer.links.new_conflicts(found);
                new.retain(|conflict| !known.customer.owns(&conflict.identifier));
                new
            }
            None => found.to_vec(),
        };
        for conflict in &mut new {
            conflict.at = at;
        }
        new
    }

    /// Adds the origins of adopted executions to a decision's parts, so that their IDs can be read from it alone.
    pub(super) fn name_origins(&self, draft: &mut Draft) {
        let Some(known) = self
            .known
            .as_ref()
            .filter(|k| !k.linking.adopted.is_empty())
        else {
            return;
        };
        let executions = draft.afters.iter().chain(&known.executions);
        let executions = executions.map(|e| (&e.journey, &e.instance, e.run, &e.origin));
        let runs = known.customer.runs.iter();
        let all = executions.chain(runs.map(|r| (&r.journey, &r.instance, r.run, &r.origin)));
        for part in &mut draft.parts {
            let wanted = (&part.journey, &part.instance, part.run);
            let found = all.clone().find(|one| (one.0, one.1, one.2) == wanted);
            part.origin = found.and_then(|one| one.3.clone());
        }
    }

    /// Applies the workspace's identity settings to a signal. Returns the signal without the identifiers that were
    /// dropped, the notes for its receipt, and the conflicts to record.
    pub(super) fn linked<'a>(
        &self,
        workspace: &WorkspaceView,
        input: &Input,
        signal: &'a Signal,
        at: Time,
    ) -> (Cow<'a, Signal>, Vec<String>, Vec<Conflict>) {
        let mut signal = Cow::Borrowed(signal);
        let (
            Input::Signal {
                routing: Some(routing),
                ..
            },
            Some(settings),
            2..,
        ) = (input, workspace.identity(), signal.identifiers.len())
        else {
            return (signal, Vec::new(), Vec::new());
        };
        let route = settings.route(&signal.identifiers).ok().flatten();
        let mut notes = route.map_or_else(Vec::new, |route| route.notes);
        if !notes.is_empty() {
            drop(settings.clean(signal.to_mut()));
        }
        notes.extend(routing.conflicts.iter().map(Conflict::note));
        (signal, notes, self.new_conflicts(&routing.conflicts, at))
    }
}
