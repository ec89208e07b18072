//! Says in one sentence why a customer does or does not get broadcasts.

use sojourn_engine::actions::gate::{Forecast, Refusal};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::message_only::is_message_only;
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_proto::v1::{self, ConsentSource, ConsentState, SuppressionReason};

/// `consent` is the customer's, with its evidence.
pub(super) fn check(
    forecast: &Forecast<'_>,
    policy: &ContactPolicy,
    consent: &v1::CustomerConsent,
) -> v1::BroadcastCheck {
    let (allowed, refused): (Vec<&Topic>, Vec<&Topic>) = (policy.topics().iter())
        .partition(|topic| forecast.check_broadcast_consent(Some(&topic.topic)).is_ok());

    let (code, explanation) = match forecast.check_broadcast_consent(None) {
        Ok(()) => {
            let why = reason_to_send(forecast, consent);
            let exceptions = match list_titles(&refused) {
                Some(titles) => format!(", but they are not subscribed to {titles}"),
                None => String::new(),
            };
            ("", format!("Gets broadcasts, because {why}{exceptions}."))
        }
        Err(refusal) => {
            let why = reason_to_skip(&refusal, forecast, consent);
            match list_titles(&allowed) {
                Some(titles) => {
                    ("", format!("Gets {titles}, but no other broadcasts, because {why}."))
                }
                None => (refusal.code, format!("Does not get broadcasts, because {why}.")),
            }
        }
    };
    v1::BroadcastCheck { receives: code.is_empty(), code: code.to_owned(), explanation }
}

fn list_titles(topics: &[&Topic]) -> Option<String> {
    let titles = Vec::from_iter(topics.iter().map(|topic| format!("“{}”", topic.title(""))));
    Some(match titles.split_last()? {
        (only, []) => only.clone(),
        (last, others) => format!("{} and {last}", others.join(", ")),
    })
}

/// A form's title in quotation marks, or else its name.
fn form_label(forecast: &Forecast<'_>, name: &str) -> String {
    match forecast.context.endpoints.hooks().form_title(forecast.workspace, name) {
        Some(title) => format!("“{title}”"),
        None => name.to_owned(),
    }
}

fn reason_to_send(forecast: &Forecast<'_>, consent: &v1::CustomerConsent) -> String {
    if consent.state() != ConsentState::Subscribed {
        return "this customer was never asked and the contact policy does not require consent"
            .into();
    }

    let evidence = consent.evidence.as_deref().cloned().unwrap_or_default();
    match evidence.source() {
        ConsentSource::Form => {
            format!(
                "this customer subscribed with the form {}",
                form_label(forecast, &evidence.form)
            )
        }
        ConsentSource::Link => "this customer subscribed with a link in an email".into(),
        ConsentSource::Import => "an imported list says that this customer has subscribed".into(),
        ConsentSource::Operator => "this customer's consent was recorded manually".into(),
        ConsentSource::Signal => "an application reported this customer's consent".into(),
        ConsentSource::SuppressionList | ConsentSource::Unspecified => {
            "this customer has subscribed".into()
        }
    }
}

fn reason_to_skip(
    refusal: &Refusal,
    forecast: &Forecast<'_>,
    consent: &v1::CustomerConsent,
) -> String {
    match refusal.code {
        "no_address" => "this customer has no valid email address".into(),
        "no_consent" if is_message_only(forecast.customer) => {
            "this customer has only been sent transactional email, and was never asked".into()
        }
        "no_consent" => "this customer was never asked, and broadcasts need consent".into(),
        Refusal::UNREADABLE_POLICY => refusal.reason.clone(),
        "left_topics" => "this customer has left the topics that they signed up for".into(),
        "left_every_topic" => "this customer has left every topic".into(),
        "unconfirmed" => match forecast.customer.open_sign_ups().next() {
            Some(sign_up) if sign_up.awaits_confirmation() => {
                let form = form_label(forecast, &sign_up.form);
                format!("this customer has not confirmed their sign-up on the form {form}")
            }
            Some(sign_up) => {
                let form = form_label(forecast, &sign_up.form);
                format!("this customer came from the form {form} and has not subscribed")
            }
            None => "this customer has not confirmed their sign-up".into(),
        },
        "suppressed" => {
            let email_block = consent.blocks.iter().find(|entry| entry.address.contains('@'));
            match email_block.map(v1::Suppression::reason) {
                Some(SuppressionReason::HardBounce) => "an email to this address bounced".into(),
                Some(SuppressionReason::Complaint) => {
                    "this customer reported an email as spam".into()
                }
                _ => "this address is on the suppression list".into(),
            }
        }
        _ if consent.state() == ConsentState::NoConsent => {
            "an imported list left this customer's consent blank".into()
        }
        _ => "this customer has unsubscribed".into(),
    }
}
