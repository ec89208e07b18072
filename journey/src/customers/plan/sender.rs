//! Routes signals about an email to the execution that sent it. If a customer has a run for each
//! order, opening one order's email advances only that run.

use super::Instance;
use crate::data::signal::{REPLIED, Signal};
use crate::data::value::Value;
use crate::language::compiled::{CompiledJourney, Reentry};

/// The signals about one message. `email.unsubscribed` is about the customer, and reaches all their
/// executions.
const MESSAGE_SIGNAL_TYPES: [&str; 6] =
    ["email.sent", "email.bounced", "email.complained", "email.opened", "email.clicked", REPLIED];

/// The instance of this journey that sent the email, if the signal names one.
pub(super) fn sending_instance(signal: &Signal, journey: &str) -> Option<Instance> {
    match email_signal_field(signal, journey, "instance")? {
        Value::String(instance) => Some(Instance::Known(Some(instance.clone()))),
        Value::Null => Some(Instance::Known(None)),
        _ => None,
    }
}

/// Whether the signal is about an email that another of the customer's concurrent runs sent.
pub(crate) fn is_about_other_run(compiled: &CompiledJourney, signal: &Signal, run: u32) -> bool {
    compiled.reentry == Reentry::Concurrent
        && sending_run(signal, &compiled.name).is_some_and(|sender| sender != run)
}

/// The run of this journey that sent the email, if the signal names one.
fn sending_run(signal: &Signal, journey: &str) -> Option<u32> {
    match email_signal_field(signal, journey, "run")? {
        Value::Int(run) => u32::try_from(*run).ok(),
        _ => None,
    }
}

fn email_signal_field<'a>(signal: &'a Signal, journey: &str, name: &str) -> Option<&'a Value> {
    let is_ours = MESSAGE_SIGNAL_TYPES.contains(&signal.kind.as_str())
        && matches!(signal.data.get("journey"), Some(Value::String(sender)) if sender == journey);
    is_ours.then(|| signal.data.get(name))?
}
