//! Recognises, by their types, the signals that report what became of a message.

/// Words in a signal's type that name a channel or a provider of messages.
const CHANNEL_WORDS: &str = "email mail sms whatsapp push sendgrid twilio mailgun postmark ses resend mandrill mailchimp \
    mailjet sparkpost brevo";
/// Last words of a signal's type that say what became of a message.
const DELIVERY_RESULT_WORDS: &str = "accepted queued scheduled processed sending send sent deferred delayed delivered delivery \
    undelivered failed canceled dropped rejected blocked bounce bounced open opened read click clicked spamreport \
    spamcomplaint complaint complained unsubscribe unsubscribed";

/// The results that suggest a message even without a channel, unlike the one in `payment.failed`.
const MESSAGE_SPECIFIC_RESULT_WORDS: &str = "deferred delivered delivery undelivered dropped bounce bounced open opened click \
    clicked spam spamreport spamcomplaint complaint complained unsubscribe unsubscribed";

/// Whether a signal type reports on a message that was sent earlier, as `email.opened` and
/// `sendgrid.bounce` do.
pub fn is_delivery_report(kind: &str) -> bool {
    let mut words = kind.rsplit(['.', '_', '-']);
    // Every new customer's first signal comes here, so the shorter list is searched first.
    let last = words.next().unwrap_or_default();
    words.any(|word| contains_word(CHANNEL_WORDS, word))
        && contains_word(DELIVERY_RESULT_WORDS, last)
}

/// Like [`is_delivery_report`], but also true for an unknown provider or an unknown result.
pub(super) fn may_be_delivery_report(kind: &str) -> bool {
    let words = || kind.rsplit(['.', '_', '-']);
    words().any(|word| contains_word(CHANNEL_WORDS, word))
        || words().next().is_some_and(|last| contains_word(MESSAGE_SPECIFIC_RESULT_WORDS, last))
}

fn contains_word(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_customers_own_activity_is_not_a_delivery_report() {
        for kind in [
            "email.opened",
            "sendgrid.group_unsubscribe",
            "twilio.message.delivered",
            "Postmark.Bounce",
        ] {
            assert!(is_delivery_report(kind), "{kind}");
        }
        for kind in
            ["shop.opened", "chat.message.sent", "email.subscribed", "twilio.message.received"]
        {
            assert!(!is_delivery_report(kind), "{kind}");
        }
    }
}
