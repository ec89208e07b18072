//! Carries out the actions that go to an account's members, or to a person's accounts.

use super::{Key, Simulation};
use crate::customers::contact::message::{SendStatus, action_at};
use crate::customers::contact::screen::{RecipientKind, SendScreen};
use crate::customers::customer::Customer;
use crate::customers::member_email::{self, Sender};
use crate::data::member_of::ACCOUNT_IDENTIFIER;
use crate::data::reason::SkipReason;
use crate::data::signal::{Identifier, MEMBER_EMAIL_SOURCE, Signal};
use crate::data::value::Value;
use crate::executions::decide::AttemptResult;
use crate::executions::event::Action;
use crate::executions::execution::{Execution, PendingAction};
use crate::executions::owed::ready_actions;
use crate::language::action_kind::ActionKind;
use crate::language::compiled::Body;
use crate::language::recipient_group::RecipientGroup;
use crate::testing::simulate::Message;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The most signals that may follow from one input. This stops journeys in which members and their
/// account answer each other without end.
const MAX_GROUP_SIGNALS_PER_INPUT: usize = 10_000;
const ACTION_SIGNAL_SOURCE: &str = "sojourn";

/// The traffic between accounts and their members.
#[derive(Default)]
pub(super) struct GroupTraffic {
    /// The customers that may have an action to carry out.
    unchecked: VecDeque<Identifier>,
    /// Set while those are being worked through, so that long exchanges do not nest.
    is_running: bool,
    /// The members who have been handed an email, by the key of the account that sent it.
    emailed: BTreeMap<Identifier, BTreeSet<Identifier>>,
}

struct ReadyGroupAction {
    execution: Arc<Execution>,
    owed: PendingAction,
    group: RecipientGroup,
    withdrawn: Option<SkipReason>,
}

impl Simulation<'_> {
    /// Runs the customer's actions for members or accounts, and then those that these cause.
    pub(super) fn run_ready_group_actions(&mut self, customer: &Identifier) {
        self.group_traffic.unchecked.push_back(customer.clone());
        if std::mem::replace(&mut self.group_traffic.is_running, true) {
            return;
        }

        let mut signals = 0;
        while let Some(next) = self.group_traffic.unchecked.pop_front() {
            // Recording the action's result puts its customer in the queue again.
            let Some(action) = self.next_group_action(&next) else { continue };
            signals += self.run_group_action(&action).max(1);
            if signals > MAX_GROUP_SIGNALS_PER_INPUT {
                let trouble =
                    format!("the customer {next} and others signal each other without end");
                self.problems.push(trouble);
                self.group_traffic.unchecked.clear();
            }
        }
        self.group_traffic.is_running = false;
    }

    fn next_group_action(&self, key: &Identifier) -> Option<ReadyGroupAction> {
        let customer = self.customer(key)?;
        self.unsettled_executions(key).iter().find_map(|execution| {
            ready_actions(execution).find_map(|owed| {
                let group = owed.action.recipient_group()?;
                let status = if owed.action.is_email_to_members() {
                    self.status_for_members(customer, execution, owed)
                } else {
                    SendStatus::Wanted
                };
                let withdrawn = match status {
                    SendStatus::Wanted => None,
                    SendStatus::Withdrawn(reason) => Some(reason),
                    SendStatus::Paused(_) | SendStatus::Queued => return None,
                };
                let execution = execution.clone();
                Some(ReadyGroupAction { execution, owed: owed.clone(), group, withdrawn })
            })
        })
    }

    /// Returns the number of signals that the action has sent.
    fn run_group_action(&mut self, action: &ReadyGroupAction) -> usize {
        let signals = match action.withdrawn {
            Some(_) => Vec::new(),
            None => self.group_signals(action),
        };
        for signal in &signals {
            self.route((signal, None));
        }

        let is_email = action.owed.action.is_email_to_members();
        let result = if signals.is_empty() {
            let reason = action.withdrawn.clone().unwrap_or_else(|| action.group.empty_reason());
            if is_email {
                self.list_skipped_email(action, &reason);
            }
            AttemptResult::Skipped { reason }
        } else {
            AttemptResult::Done { detail: action.group.describe_delivery(signals.len()) }
        };
        if is_email {
            let members = signals.iter().flat_map(|signal| signal.identifiers.clone());
            let account = action.execution.customer.clone();
            self.group_traffic.emailed.entry(account).or_default().extend(members);
        }

        self.record_attempt(&Key::from_execution(&action.execution), action.owed.number, result);
        signals.len()
    }

    /// One signal for each recipient, in the order of their keys.
    fn group_signals(&self, action: &ReadyGroupAction) -> Vec<Signal> {
        let ReadyGroupAction { execution, owed, group, .. } = action;
        let Some(sender) = self.customer(&execution.customer) else { return Vec::new() };

        let mut body = owed.action.fields();
        let kind = body.get("type").map(Value::to_text).unwrap_or_default();
        let mut take_map = |key: &str| match body.remove(key) {
            Some(Value::Map(map)) => map,
            _ => BTreeMap::new(),
        };
        let id = format!("{}/{}", execution.id(&self.workspace), owed.number);
        let common = Signal {
            data: take_map("data"),
            attributes: take_map("attributes"),
            ..Signal::new(ACTION_SIGNAL_SOURCE, id, kind)
        };
        let signal_to = |key: Identifier| Signal { identifiers: vec![key], ..common.clone() };

        if *group == RecipientGroup::Accounts {
            return sender.accounts().map(|account| signal_to(account.account_key())).collect();
        }
        let is_email = owed.action.is_email_to_members();
        let members = self.members_of(sender, group).into_iter();
        members
            .filter_map(|(member, joined_as)| {
                let mut signal = signal_to(member);
                if is_email {
                    MEMBER_EMAIL_SOURCE.clone_into(&mut signal.source);
                    signal.data = member_email::signal_data(&owed.action, owed.number, &joined_as)?;
                }
                Some(signal)
            })
            .collect()
    }

    /// The key of each member in a group, and the ID under which they joined the account.
    fn members_of(&self, account: &Customer, group: &RecipientGroup) -> Vec<(Identifier, String)> {
        let ids: Vec<&Identifier> =
            account.owned_identifiers().filter(|id| id.name == ACCOUNT_IDENTIFIER).collect();
        let people = self.customers.iter().filter(|(key, _)| !self.pointers.contains_key(*key));
        people
            .filter_map(|(key, person)| {
                let joined_as = ids.iter().find(|id| {
                    let membership = person.customer.current_membership(&id.value);
                    membership.is_some_and(|known| group.includes_role(&known.role))
                })?;
                Some((key.clone(), joined_as.value.clone()))
            })
            .collect()
    }

    /// Lists an email that no member was handed among the withdrawn messages.
    fn list_skipped_email(&mut self, action: &ReadyGroupAction, reason: &SkipReason) {
        let ReadyGroupAction { execution, owed, .. } = action;
        let version = self.version(&execution.journey, execution.version_of(&owed.action));
        let defined = version.as_deref().and_then(|v| action_at(v, &owed.action.place));

        // Only a member's execution can render the keys that are not fixed.
        let mut fixed = BTreeMap::new();
        if let Some(Body::Map(keys)) = defined.map(|defined| &defined.body) {
            for (key, body) in keys {
                if let Body::Plain(value) = body {
                    fixed.insert(key.clone(), value.clone());
                }
            }
        }

        let body = Value::Map(fixed).to_json().into_bytes();
        self.list_message(Message {
            execution: Key::before_merges(execution),
            number: owed.number,
            at: self.now(),
            action: Action { kind: ActionKind::Email, body, ..owed.action.clone() },
            audience: RecipientKind::Customer,
            withdrawn: Some(reason.to_string()),
        });
    }

    /// Whether the account still wants the email of this execution, if it is a member's.
    pub(super) fn status_at_sender(&self, member_execution: &Execution) -> SendStatus {
        let Some(sender) = Sender::of_execution(member_execution) else {
            return SendStatus::Wanted;
        };
        let id = sender.execution_id(&self.workspace);
        let key = self.key_of(&sender.account);

        // An execution that a merge has moved comes before the copy that it left behind.
        let execution = self.executions_of(key).find(|one| one.id(&self.workspace) == id);
        match self.customer(key).zip(execution) {
            Some((account, execution)) => {
                self.status_for_members(account, execution, &sender.to_pending_action(execution))
            }
            None => {
                SendStatus::Withdrawn("withdrawn: the account's execution no longer exists".into())
            }
        }
    }

    fn status_for_members(
        &self,
        account: &Customer,
        execution: &Execution,
        owed: &PendingAction,
    ) -> SendStatus {
        let screen = SendScreen {
            catalog: &self.journeys,
            customer: account,
            execution,
            is_channel: &|_| false,
            is_swept: &|| true,
            template_text: &|_| String::new(),
            now: self.now(),
            resumed: None,
        };
        screen.status_for_members(owed)
    }

    /// Checks the emails of an account's members again, because they may have waited for its hold.
    pub(super) fn check_messages_of_members(&mut self, account: &Identifier) {
        for member in self.group_traffic.emailed.get(account).cloned().unwrap_or_default() {
            self.check_messages(&member);
        }
    }
}
