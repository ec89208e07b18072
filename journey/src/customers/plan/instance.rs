//! Finds the instance of a journey that a signal is for.

use super::sender;
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::language::compiled::CompiledJourney;
use crate::language::expr::{EvalFailure, Scope};
use crate::limits;

/// The instance that a signal is for.
pub(crate) enum Instance {
    Known(Option<String>),
    Unknown,
    Invalid(String),
}

pub(crate) fn instance_of(
    compiled: &CompiledJourney,
    customer: &Customer,
    signal: &Signal,
    at: Time,
) -> Instance {
    let Some(key) = &compiled.instance_key else {
        return Instance::Known(None);
    };
    if let Some(instance) = sender::sending_instance(signal, &compiled.name) {
        return instance;
    }

    let scope = Scope { signal: Some(signal), customer, execution: None, now: at };
    let text = match key.eval(&compiled.base, &scope) {
        Err(EvalFailure::Unknown(_)) | Ok(Value::Null) => return Instance::Unknown,
        Err(EvalFailure::Error(error)) => {
            return Instance::Invalid(format!(
                "instance_key: `{}` cannot be computed: {error}",
                key.source
            ));
        }
        Ok(Value::String(text)) => text.trim().to_owned(),
        Ok(Value::Int(number)) => number.to_string(),
        Ok(_) => {
            return Instance::Invalid("instance_key: expected text or a whole number".to_owned());
        }
    };

    if text.is_empty() || text.len() > limits::MAX_INSTANCE_KEY_BYTES {
        return Instance::Invalid(format!(
            "instance_key: {} bytes: expected 1 to {}",
            text.len(),
            limits::MAX_INSTANCE_KEY_BYTES
        ));
    }
    Instance::Known(Some(text))
}
