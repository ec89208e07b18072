//! Decides whose relay carries a pending email. The scheduler's queues and the attempt both ask here.

use crate::actions::attempt::{ActionContext, Attempt};
use crate::actions::gate::{RecipientKind, screen_pending_action};
use crate::catalog::View;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_journey::customers::contact::message::action_at;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::executions::execution::{Execution, PendingAction};

/// The class whose relay carries an email; `None` while its definition cannot be read. A journey's
/// request to confirm a sign-up travels like a form's own.
pub(in crate::actions) fn message_class_of_pending_email(
    context: &ActionContext,
    view: &View,
    workspace: &str,
    who: (&Customer, &Execution),
    owed: &PendingAction,
) -> Option<MessageClass> {
    let (customer, execution) = who;
    if customer.open_sign_ups().next().is_some() {
        let screened = screen_pending_action(context, view, workspace, who, owed, None, &|_| true);
        if matches!(screened.audience, RecipientKind::SignUp { .. }) {
            return Some(MessageClass::Required);
        }
    }

    let version = execution.version_of(&owed.action);
    let compiled = Catalog::version(view.workspace(workspace)?, &execution.journey, version)?;
    let defined = action_at(&compiled, &owed.action.place)?;
    Some(MessageClass::for_relay(&execution.journey, defined, customer))
}

pub(super) fn message_class_of_attempt(
    context: &ActionContext,
    attempt: &Attempt,
) -> Option<MessageClass> {
    let known = attempt.snapshot()?;
    let view = attempt.shard.as_ref()?.view();
    let owed = known.execution.owed.iter().find(|owed| owed.number == attempt.number)?;
    let who = (&*known.customer, &*known.execution);
    message_class_of_pending_email(context, &view, &attempt.customer.workspace, who, owed)
}
