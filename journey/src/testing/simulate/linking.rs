//! Links identifiers in a simulation, with the rules and in the order that a server uses.

use super::Simulation;
use crate::customers::adoption::{
    MergeParameters, RunPosition, decide_merge_events, merge_customer_runs,
};
use crate::customers::audience::{ChangeCause, Memberships};
use crate::customers::customer::Customer;
use crate::customers::turn::Changes;
use crate::data::signal::{Identifier, Signal};
use crate::executions::decide::ExecutionInput;
use crate::executions::event::Attribution;
use crate::linking::{Conflict, Link, LinkCause, Route, Settings, exceeds_limits};
use std::sync::Arc;

impl Simulation<'_> {
    /// Links identifiers from now on, as a workspace with these settings does.
    pub fn link_identifiers(&mut self, settings: Settings) {
        self.journeys.identity = Some(settings);
    }

    /// The identity settings; `None` if identifiers are not linked.
    pub fn identity(&self) -> Option<&Settings> {
        self.journeys.identity.as_ref()
    }

    /// The key of the customer that a signal with these identifiers is routed to before any merge;
    /// `None` if there are no identifiers.
    ///
    /// # Errors
    /// A server would refuse the signal, because every listed identifier is junk.
    pub fn key_for(&self, sent: &[Identifier]) -> Result<Option<Identifier>, String> {
        let route = self.identity().map(|settings| settings.route(sent)).transpose()?.flatten();
        let start = route.as_ref().map_or(sent, |route| &route.identifiers).first();
        Ok(start.map(|start| self.key_of(start).clone()))
    }

    /// Links identifiers, as `sojourn customer link` does.
    ///
    /// # Errors
    /// They cannot be linked, or belong to different people.
    pub fn link(&mut self, identifiers: &[Identifier]) -> Result<(), String> {
        let route = self
            .settings()?
            .route(identifiers)?
            .filter(|route| route.identifiers.len() > 1)
            .ok_or("expected two linked identifiers with different names")?;
        self.advance_to_input(None);
        let (_, conflicts) = self.link_route(&route, None);
        self.deliver();
        conflicts.first().map_or(Ok(()), |conflict| Err(conflict.note().to_string()))
    }

    /// Merges two customers, as `sojourn customer merge FROM --into INTO` does.
    ///
    /// # Errors
    /// One of them does not exist, or they do not fit into one record.
    pub fn merge(&mut self, from: &Identifier, into: &Identifier) -> Result<(), String> {
        self.advance_to_input(None);
        let theirs = self.existing_customer(from)?;
        let ours = self.existing_customer(into)?;
        if ours.key == theirs.key {
            return Ok(());
        }
        exceeds_limits(&ours, &theirs).map_or(Ok(()), Err)?;
        let sides = if self.settings()?.keeps_key(&ours.key, &theirs.key) {
            [&theirs.key, &ours.key]
        } else {
            [&ours.key, &theirs.key]
        };
        self.merge_records(sides, None, Some(into));
        self.deliver();
        Ok(())
    }

    /// Separates an identifier from its customer, as `sojourn customer unlink` does.
    ///
    /// # Errors
    /// It is not linked, or is the customer's key.
    pub fn unlink(&mut self, identifier: &Identifier) -> Result<(), String> {
        self.advance_to_input(None);
        self.catch_up(&self.key_of(identifier).clone());
        let mut customer = Customer::clone(&*self.existing_customer(identifier)?);
        let links = customer.unlink(identifier)?;
        let mut detached =
            Customer::from_unlinked(identifier.clone(), links, customer.consent_attributes());
        detached.inherit_missing_answer(&customer);
        detached.forgotten = self.record(identifier).highest_run();
        self.audiences().initialize_record(&mut detached);

        let leaving = self.records_of(&detached).flat_map(|record| record.activity.signals.keys());
        let types = Vec::from_iter(leaving.cloned());
        customer.activity.forget_signal_types(&types);
        self.recount(&mut customer, &types);
        self.recount(&mut detached, &types);

        self.pointers.remove(identifier);
        self.check_messages(&customer.key);
        for mut customer in [customer, detached] {
            (self.audiences()).reevaluate(&mut customer, ChangeCause::Merge, self.now());
            let key = customer.key.clone();
            self.record_mut(&key).customer = Arc::new(customer);
            self.schedule_audience_wake(&key);
        }
        self.deliver();
        Ok(())
    }

    /// After an unlink, recomputes a customer's orders, and their activity and audience totals for
    /// these signal types, from the records that still belong to them.
    fn recount(&self, customer: &mut Customer, types: &[String]) {
        for record in self.records_of(&customer.clone()) {
            for (kind, seen) in
                record.activity.signals.iter().filter(|(kind, _)| types.contains(kind))
            {
                customer.activity.record(kind, *seen);
            }
        }
        *customer = self.with_activity(customer);
        self.recount_orders(customer);
        let audiences = self.audiences();
        let now = self.now();
        let mut fill =
            audiences.start_recount(customer, now, |measure| types.contains(&measure.signal_type));
        self.collect_history(customer, &mut fill);
        audiences.recount(customer, fill);
    }

    fn settings(&self) -> Result<&Settings, &'static str> {
        self.identity().ok_or("identifiers are not linked")
    }

    fn existing_customer(&self, identifier: &Identifier) -> Result<Arc<Customer>, String> {
        let record = self.customers.get(self.key_of(identifier));
        let customer = record.map(|record| record.customer.clone());
        customer.ok_or_else(|| format!("there is no customer {identifier}"))
    }

    pub(crate) fn key_of<'a>(&'a self, identifier: &'a Identifier) -> &'a Identifier {
        self.merge_chain(identifier).last().unwrap_or(identifier)
    }

    /// Follows merge pointers, yielding each key from `start` to the surviving customer's.
    pub(super) fn merge_chain<'a>(
        &'a self,
        start: &'a Identifier,
    ) -> impl Iterator<Item = &'a Identifier> {
        std::iter::successors(Some(start), |at| self.pointers.get(*at))
    }

    /// Merges the customers of a signal's identifiers. Returns the surviving key and the conflicts.
    pub(super) fn link_route(
        &mut self,
        route: &Route,
        signal: Option<&Signal>,
    ) -> (Identifier, Vec<Conflict>) {
        let mut key = self.key_of(route.identifiers.first().unwrap_or(&route.first)).clone();
        let mut conflicts = Vec::new();
        for connecting in &route.identifiers {
            let other = self.key_of(connecting).clone();
            let Some(settings) = self.identity().filter(|_| other != key) else {
                continue;
            };

            let ours = self.record(&key);
            let theirs = self.record(&other);
            if let Some(reason) = settings.conflict(&ours, &theirs, &route.identifiers, connecting)
            {
                conflicts.push(Conflict {
                    identifier: connecting.clone(),
                    owner: other,
                    reason: reason.into(),
                    at: self.now(),
                });
            } else if settings.keeps_key(&key, &other) {
                self.merge_records([&other, &key], signal, None);
            } else {
                self.merge_records([&key, &other], signal, None);
                key = other;
            }
        }
        (key, conflicts)
    }

    fn record(&self, key: &Identifier) -> Arc<Customer> {
        self.customers
            .get(key)
            .map(|known| known.customer.clone())
            .unwrap_or_else(|| Arc::new(Customer::new(key.clone())))
    }

    fn merge_records(
        &mut self,
        [from, into]: [&Identifier; 2],
        signal: Option<&Signal>,
        target: Option<&Identifier>,
    ) {
        self.catch_up(from);
        self.catch_up(into);
        let [mut theirs, ours] = [from, into].map(|key| self.with_activity(&self.record(key)));
        let at = self.now();

        let record = self.record_mut(from);
        // As on a server, the surviving customer inherits the first and last time of every signal
        // type.
        theirs.activity.merge(&record.activity);
        let moving = std::mem::take(&mut record.unsettled);
        record.executions.retain(|_, e| !e.is_unsettled());
        Arc::make_mut(&mut record.customer).audiences = Memberships::default();
        for state in &moving {
            self.unqueue(state);
        }
        self.schedule_audience_wake(from);
        self.pointers.insert(from.clone(), into.clone());

        let positions: Vec<RunPosition> = self
            .unsettled_executions(into)
            .iter()
            .chain(&moving)
            .map(|e| RunPosition::from_execution(&self.workspace, e))
            .collect();
        let occurred = signal.map(|signal| signal.occurred_at(at));
        let link = Link {
            identifier: from.clone(),
            into: into.clone(),
            revision: 0,
            at,
            cause: match signal {
                Some(signal) => LinkCause::Signal {
                    source: signal.source.clone(),
                    id: signal.id.clone(),
                    kind: signal.kind.clone(),
                },
                None => LinkCause::Manual(Attribution {
                    actor: "simulation".to_owned(),
                    reason: String::new(),
                }),
            },
            inherits_forgotten_runs: true,
        };
        let merge = MergeParameters {
            workspace: &self.workspace,
            link,
            level: self.level,
            history: occurred.filter(|_| signal.is_some_and(|signal| signal.history)),
            target,
            positions: &positions,
        };

        let moment = merge.moment();
        let mut merged = ours.clone();
        let mut freeze = Changes::new(Arc::new(theirs.clone()), moment);
        freeze.keep_values_before_merge();
        let adoption = merge_customer_runs(&self.journeys, &mut merged, &theirs, &moving, &merge);
        (self.audiences()).merge(&mut merged, &theirs, merge.is_quiet(occurred), at);
        let mut changes = Changes::new(Arc::new(merged), moment);
        changes.keep_replaced_values(&ours);
        self.keep_decision(&freeze, None);
        let record = self.record_mut(into);
        record.unsettled.extend_from_slice(&adoption.executions);
        let merged = changes.customer.clone();
        for state in &adoption.executions {
            self.store(state);
        }

        let all = self.unsettled_executions(into);
        for (state, events) in decide_merge_events(&self.journeys, &merged, all, &adoption, moment)
        {
            changes.add_events(state, events);
        }

        let input = signal.map_or(ExecutionInput::Customer, ExecutionInput::Signal);
        self.commit(*changes, &input, None);
        self.run_immediate_work(into);
        self.release_queues(into);
    }
}
