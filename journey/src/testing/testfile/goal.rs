//! Works out the results of a journey's goal. For a signal goal, a test collects the same facts
//! that a customer's results rest on, and applies the same rules.

use super::TestRun;
use super::form::Expect;
use crate::customers::contact::addressed::is_written_to_customer;
use crate::customers::contact::message::action_at;
use crate::customers::contact::screen::RecipientKind;
use crate::data::identifier::slot_hash;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::executions::event::{ActionOutcome, EventKind};
use crate::executions::execution::{Execution, Status};
use crate::executions::split::GroupAssignment;
use crate::language::compiled::Action;
use crate::linking::MERGED_OUTCOME;
use crate::reports::goal::{
    GoalResult, GoalRun, GoalSignal, Occurrence, SignalGoal, distinct_signals, is_customer_message,
};
use crate::reports::marks::VariableSources;
use crate::testing::simulate::{Key, WatchedEvent};
use std::collections::BTreeMap;

/// Amounts that differ by less than this are equal, whatever the order in which they were added.
const AMOUNT_TOLERANCE: f64 = 1e-6;

/// What has happened in a test, as far as a signal goal is concerned.
#[derive(Default)]
pub(super) struct GoalFacts {
    /// The number of steps and signals so far, which serves as the [arrival](Occurrence::arrival).
    arrival: i64,
    is_importing: bool,
    /// The live runs, by their keys before any merge.
    runs: BTreeMap<Key, GoalRun>,
    signals: Vec<(Identifier, Occurrence, Signal)>,
    assignments: Vec<CountedAssignment>,
    /// How many of the simulation's actions, and of its messages, have been examined.
    noted_actions: usize,
    noted_messages: usize,
}

struct CountedAssignment {
    customer: Identifier,
    at: Occurrence,
    assigned: GroupAssignment,
}

impl GoalFacts {
    pub(super) fn record(&mut self, happened: &WatchedEvent<'_>) {
        let key = || happened.before.map_or_else(|| happened.key.clone(), Key::before_merges);
        let at = Occurrence { time: happened.event.occurred, arrival: self.arrival };
        match &happened.event.what {
            EventKind::Started { journey, instance, .. } if !self.is_importing => {
                let instance = instance.as_deref().map(|key| slot_hash(journey, Some(key)));
                self.runs.insert(key(), GoalRun::new(instance, at));
            }
            EventKind::Ended { status, outcome, .. } => {
                if let Some(run) = self.runs.get_mut(&key()) {
                    run.ended_at = at.arrival;
                    run.is_merged =
                        *status == Status::Stopped && outcome.as_deref() == Some(MERGED_OUTCOME);
                }
            }
            EventKind::Assigned(assigned) if assigned.counted => {
                let customer = happened.key.customer.clone();
                let assigned = assigned.clone();
                self.assignments.push(CountedAssignment { customer, at, assigned });
            }
            EventKind::Settled { action, outcome: ActionOutcome::Done { .. }, .. } => {
                let mut pending = happened.before.into_iter().flat_map(|before| &before.owed);
                if pending.any(|owed| owed.number == *action && owed.action.is_email_to_members()) {
                    self.record_message(&key(), happened.event.at);
                }
            }
            _ => {}
        }
    }

    fn record_message(&mut self, execution: &Key, time: Time) {
        if let Some(run) = self.runs.get_mut(execution) {
            run.first_message.get_or_insert(Occurrence { time, arrival: self.arrival });
        }
    }
}

impl TestRun<'_> {
    /// Call this before each step and each signal, so that its effects share its arrival.
    pub(super) fn note_arrival(&self, is_imported: bool) {
        self.note_messages();
        let facts = &mut self.observations.borrow_mut().goal_facts;
        facts.arrival += 1;
        facts.is_importing = is_imported;
    }

    /// Call this after sending a signal. `customer` is absent for a duplicate.
    pub(super) fn note_signal(&self, customer: Option<Identifier>, signal: Signal) {
        let facts = &mut self.observations.borrow_mut().goal_facts;
        facts.is_importing = false;
        if let Some((customer, time)) = customer.zip(signal.time) {
            facts.signals.push((customer, Occurrence { time, arrival: facts.arrival }, signal));
        }
    }

    /// Notes the messages since the last call. Without an outbox, each is sent as it is created.
    pub(super) fn note_messages(&self) {
        let facts = &mut self.observations.borrow_mut().goal_facts;
        let messages = self.simulation.messages();
        for message in messages.iter().skip(facts.noted_messages) {
            if message.withdrawn.is_none() && message.audience != RecipientKind::Staff {
                facts.record_message(&message.execution, message.at);
            }
        }
        facts.noted_messages = messages.len();

        if self.contact.is_some() {
            return;
        }
        let actions = self.simulation.actions();
        for made in actions.iter().skip(facts.noted_actions) {
            let Some(state) = self.simulation.execution(&made.execution) else { continue };
            let version = self.version_of(state);
            // An email to members may reach nobody, so it is noted only when its action is done.
            let defined = action_at(&version, &made.action.place);
            if defined.is_some_and(|one| self.is_message(one) && !one.is_email_to_members()) {
                facts.record_message(&Key::before_merges(state), made.at);
            }
        }
        facts.noted_actions = actions.len();
    }

    fn is_message(&self, action: &Action) -> bool {
        let is_channel =
            |name: &str| self.contact.as_ref().is_some_and(|policy| policy.names_channel(name));
        is_customer_message(action, &is_channel) || is_written_to_customer(action)
    }

    /// Credits the groups whose customers have now reached a signal goal.
    pub(super) fn credit_signal_goals(&self) {
        let observations = &mut *self.observations.borrow_mut();
        let facts = &mut observations.goal_facts;
        for index in 0..facts.assignments.len() {
            let CountedAssignment { customer, at, assigned } = &facts.assignments[index];
            // Merged customers count once, where they were first.
            let is_first = !facts.assignments[..index].iter().any(|earlier| {
                earlier.assigned.split == assigned.split
                    && self.is_same_customer(&earlier.customer, customer)
            });
            let version = self.simulation.version(&self.compiled.name, assigned.version);
            let goal = version.as_ref().and_then(|version| version.signal_goal.as_ref());
            let Some(goal) = goal.filter(|_| is_first && !assigned.credited) else { continue };

            let signals = self.goal_signals(goal, facts, customer);
            if goal.signals_after_split(*at, &signals).next().is_some() {
                observations.credited.push(format!("{}/{}", assigned.split, assigned.group));
                facts.assignments[index].assigned.credited = true;
            }
        }
    }

    fn is_same_customer(&self, one: &Identifier, other: &Identifier) -> bool {
        self.simulation.key_of(one) == self.simulation.key_of(other)
    }

    fn goal_signals(
        &self,
        goal: &SignalGoal,
        facts: &GoalFacts,
        customer: &Identifier,
    ) -> Vec<GoalSignal> {
        let expressions = Vec::from_iter(goal.expressions());
        let named = expressions.iter().map(|text| ("goal", text.as_str()));
        // The journey's compiler has checked them.
        let sources = VariableSources::read(named).unwrap_or_default();

        let own = facts.signals.iter().filter(|(sender, _, signal)| {
            goal.on.contains(&signal.kind) && self.is_same_customer(sender, customer)
        });
        let read = own.filter_map(|(_, at, signal)| {
            let values = sources.values_of(signal);
            let mut read = goal.read_signal(&self.compiled.name, *at, |wanted| {
                let index = expressions.iter().position(|text| *text == wanted);
                index.and_then(|index| values.get(index)).map_or("", String::as_str)
            })?;

            let Some(order) = self.simulation.order_of_signal(customer, signal, *at) else {
                return Some(read);
            };
            if read.record.is_empty() {
                read.record.clone_from(&order.id);
            }
            order.can_reach(goal).then_some(read)
        });
        distinct_signals(read.collect())
    }

    /// An execution's result under a signal goal, and its revenue by currency.
    fn signal_goal_result(&self, state: &Execution) -> Option<(GoalResult, BTreeMap<String, f64>)> {
        let goal = self.compiled.signal_goal.as_ref()?;
        let facts = &self.observations.borrow().goal_facts;
        let own = facts.runs.iter();
        let (keys, runs): (Vec<&Key>, Vec<GoalRun>) = own
            .filter(|(key, _)| self.is_same_customer(&key.customer, &state.customer))
            .map(|(key, run)| (key, *run))
            .unzip();
        let signals = self.goal_signals(goal, facts, &state.customer);
        let sends_messages = self.compiled.actions().any(|action| self.is_message(action));

        let wanted = Key::before_merges(state);
        let results = goal.results(&runs, &signals, sends_messages);
        let found = results.into_iter().find(|result| *keys[result.run] == wanted)?;
        let mut revenue = BTreeMap::new();
        for signal in found.earned {
            if let Some(amount) = signal.amount {
                *revenue.entry(signal.currency.clone()).or_default() += amount;
            }
        }
        Some((found.result, revenue))
    }

    /// The value of the expectation `goal`.
    pub(super) fn goal_word(&self, state: Option<&Execution>) -> &'static str {
        let Some(state) = state else { return "none" };
        let result = if self.compiled.signal_goal.is_some() {
            self.signal_goal_result(state).map(|(result, _)| result)
        } else {
            let in_time = self.observations.borrow().goals.get(&Key::before_merges(state)).copied();
            in_time.map(|in_time| if in_time { GoalResult::InTime } else { GoalResult::Late })
        };
        match result {
            Some(GoalResult::InTime) => "in_time",
            Some(GoalResult::Late) => "late",
            Some(GoalResult::BeforeMessage) => "before_message",
            Some(GoalResult::NotReached) | None => "none",
        }
    }

    /// An execution's revenue.
    ///
    /// # Errors
    /// It is in several currencies, which the error lists.
    pub(super) fn revenue(&self, state: Option<&Execution>) -> Result<f64, String> {
        let found = state.and_then(|state| self.signal_goal_result(state));
        let revenue = found.map(|(_, revenue)| revenue).unwrap_or_default();
        if revenue.len() > 1 {
            let amounts = revenue.iter().map(|(currency, amount)| format!("{amount} {currency}"));
            return Err(Vec::from_iter(amounts).join(" and "));
        }
        Ok(revenue.into_values().next().unwrap_or(0.0))
    }

    /// Describes how the goal and the revenue differ from those expected.
    pub(super) fn compare_goal(
        &self,
        expect: &Expect,
        state: Option<&Execution>,
    ) -> Result<Vec<String>, String> {
        let mut wrong = Vec::new();
        if let Some(expected) = &expect.goal {
            if !["in_time", "before_message", "late", "none"].contains(&expected.as_str()) {
                return Err(format!(
                    "`goal` is {:?}: expected in_time, before_message, late or none",
                    crate::problem::shorten(expected)
                ));
            }
            let found = self.goal_word(state);
            if found != expected {
                wrong.push(format!("goal: expected `{expected}`, found `{found}`"));
            }
        }

        if let Some(expected) = expect.revenue {
            if self.compiled.signal_goal.as_ref().is_none_or(|goal| goal.amount.is_none()) {
                return Err("`revenue` needs a goal with an `amount`".to_owned());
            }
            match self.revenue(state) {
                Ok(found) if (found - expected).abs() < AMOUNT_TOLERANCE => {}
                Ok(found) => wrong.push(format!("revenue: expected `{expected}`, found `{found}`")),
                Err(found) => wrong.push(format!("revenue: expected `{expected}`, found {found}")),
            }
        }
        Ok(wrong)
    }
}
