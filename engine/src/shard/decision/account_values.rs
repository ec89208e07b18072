//! Hides the copy of an account's values that an email leaves in a member's history. Copies from before
//! feature level 13 have all of the account's values, whatever the email read, until they are
//! [purged](crate::shard::replica::purge).

use super::Decision;
use sojourn_journey::customers::member_email::{holds_account_values, remove_account_values};
use sojourn_journey::data::signal::MEMBER_EMAIL;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::EventKind;
use sojourn_proto::stored::{AccountValuesPurge, cause::Cause};
use sojourn_proto::v1;

/// Removes the account's values, if the signal is an email to a member.
pub(crate) fn remove_values_from_signal(sent: &mut v1::Signal) {
    if sent.r#type == MEMBER_EMAIL
        && let Ok(Value::Map(mut data)) = Value::from_json(&sent.data)
        && remove_account_values(&mut data)
    {
        sent.data = Value::Map(data).to_json().into_bytes().into();
    }
}

impl Decision {
    /// The purge of its record's history that this decision orders.
    pub fn purge(&self) -> Option<&AccountValuesPurge> {
        self.counted.as_ref()?.purge.as_deref()
    }

    /// This decision as timelines and exports show it. The result must never be applied.
    #[must_use]
    pub fn without_account_values(mut self) -> Decision {
        if let Cause::Signal(sent) = &mut self.cause {
            remove_values_from_signal(sent);
        }

        for part in self.parts.iter_mut().filter(|part| holds_account_values(&part.journey)) {
            part.events.retain_mut(|event| match &mut event.what {
                EventKind::Fact { .. } | EventKind::Variable { .. } => false,
                EventKind::Unrendered { context, .. } => {
                    context.signal = None;
                    true
                }
                _ => true,
            });
        }
        self
    }
}
