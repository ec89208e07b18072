//! The delivery failures that the providers' presets find in their events.

use crate::hook::{Definition, Item, Request, preview};
use crate::presets::{Files, Preset};
use serde_json::{Value, json};

const EMAIL: &str = "ann@example.org";

fn parse_preset(name: &str, suppress_after: Option<&str>) -> Result<Definition, String> {
    let (_, files) = Files::built_in().find(|(known, _)| *known == name).unwrap();
    let preset = Preset::parse(files)?;
    let mut settings = preset.examples();
    settings.extend(suppress_after.map(|count| ("suppress_after".to_owned(), count.to_owned())));
    Definition::parse(&preset.values(&settings, "")?.fill_placeholders(&preset.files.hook)?)
}

fn map_body(preset: &str, body: &str) -> Item {
    let sample = sojourn_proto::v1::PreviewHookRequest { body: body.into(), ..Default::default() };
    let request: Request = preview::request_from_sample(&sample);
    let definition = parse_preset(preset, None).unwrap();
    preview::map_request_by_document("mail", &definition, &request).unwrap().items.remove(0)
}

fn assert_reasons(preset: &str, body: &str, expected: &str) {
    let item = map_body(preset, body);
    let reasons = Vec::from_iter(item.opt_outs.iter().map(|report| report.reason.name()));
    assert_eq!(reasons.join(" "), expected, "{body}");
    assert_eq!(item.event.unwrap().notes, Vec::<String>::new(), "{body}");
}

fn ses_notification(mut message: Value) -> String {
    message["mail"] = json!({ "timestamp": "2026-03-05T09:30:00Z", "destination": [EMAIL] });
    message["mail"]["messageId"] = json!("0100018e-7f3a");
    json!({ "MessageId": "1", "Message": message.to_string() }).to_string()
}

#[test]
fn ses_reports_bounces_with_their_time_of_sending_but_not_delays_or_automatic_replies() {
    for (kind, subtype, status, expected) in [
        ("Permanent", "General", Some("5.1.1"), "hard_bounce"),
        ("Permanent", "UnsubscribedRecipient", None, "unsubscribed dropped"),
        ("Transient", "General", Some("5.4.4"), "soft_bounce"),
        ("Transient", "MailboxFull", None, "soft_bounce"),
        ("Transient", "General", Some("5.7.1"), "blocked"),
        ("Transient", "ContentRejected", None, "blocked"),
        ("Transient", "General", None, ""),
    ] {
        let mut recipient = json!({ "emailAddress": EMAIL });
        if let Some(status) = status {
            recipient["status"] = json!(status);
        }
        let bounce = json!({ "bounceType": kind, "bounceSubType": subtype, "bouncedRecipients": [recipient] });
        let body = ses_notification(json!({ "eventType": "Bounce", "bounce": bounce }));

        assert_reasons("amazon_ses", &body, expected);
        for report in map_body("amazon_ses", &body).opt_outs {
            assert_eq!(report.sent_at, Some(1_772_703_000_000_000));
            assert_eq!(report.provider_id.as_deref(), Some("0100018e-7f3a"));
        }
    }
    for (kind, expected) in [("Reject", "dropped"), ("DeliveryDelay", ""), ("Delivery", "")] {
        assert_reasons("amazon_ses", &ses_notification(json!({ "eventType": kind })), expected);
    }
}

#[test]
fn sendgrid_reports_blocks_and_drops_but_not_deferrals() {
    for (mut event, expected) in [
        (json!({ "event": "bounce", "status": "5.1.1" }), "hard_bounce"),
        (json!({ "event": "bounce", "type": "blocked", "status": "4.2.2" }), "soft_bounce"),
        (json!({ "event": "bounce", "type": "blocked", "status": "5.7.1" }), "blocked"),
        (json!({ "event": "bounce", "type": "blocked" }), "blocked"),
        (json!({ "event": "dropped", "reason": "Spam Content" }), "dropped"),
        (json!({ "event": "dropped", "reason": "Unsubscribed Address" }), "unsubscribed dropped"),
        (json!({ "event": "deferred" }), ""),
    ] {
        event["email"] = json!(EMAIL);
        assert_reasons("sendgrid", &json!([event]).to_string(), expected);
    }
}

#[test]
fn mailgun_reports_only_the_failures_that_it_does_not_retry() {
    for (severity, reason, expected) in [
        ("permanent", "old", "soft_bounce"),
        ("permanent", "espblock", "blocked"),
        ("permanent", "suppress-unsubscribe", "unsubscribed dropped"),
        ("temporary", "generic", ""),
    ] {
        let event = json!({ "event": "failed", "severity": severity, "reason": reason, "recipient": EMAIL });
        assert_reasons("mailgun", &json!({ "event-data": event }).to_string(), expected);
    }
}

#[test]
fn postmark_reports_failures_but_not_delays_or_automatic_replies() {
    for (kind, details, expected) in [
        ("SoftBounce", "", "soft_bounce"),
        ("Transient", "554 5.4.7 message timeout", "soft_bounce"),
        ("Transient", "400 4.4.7 Message delayed", ""),
        ("DMARCPolicy", "", "blocked"),
        ("SMTPApiError", "", "dropped"),
        ("AutoResponder", "", ""),
    ] {
        let event =
            json!({ "RecordType": "Bounce", "Type": kind, "Details": details, "Email": EMAIL });
        assert_reasons("postmark", &event.to_string(), expected);
    }
}

#[test]
fn twilio_reports_undelivered_and_failed_messages() {
    for (status, expected) in [
        ("undelivered&ErrorCode=30003", "soft_bounce"),
        ("undelivered&ErrorCode=30007", "blocked"),
        ("failed", "dropped"),
        ("delivered", ""),
    ] {
        assert_reasons("twilio", &format!("To=%2B15005550006&MessageStatus={status}"), expected);
    }

    let item = map_body("twilio", "To=%2B15005550006&MessageStatus=failed&MessageSid=SM00000001");
    assert_eq!(item.opt_outs[0].provider_id.as_deref(), Some("SM00000001"));
}

#[test]
fn a_soft_bounce_raises_no_vendor_neutral_signal() {
    let document = "type: body.kind\ncustomer: { email: body.to }\ndelivery: { failure: body.kind }\ncommon_signals: true";
    let body = json!({ "kind": "soft_bounce", "to": EMAIL }).to_string();
    let request = Request { body: body.into_bytes(), ..Request::default() };

    let items =
        preview::map_request_by_document("mail", &Definition::parse(document).unwrap(), &request);
    assert!(!items.unwrap().items[0].opt_outs[0].raises_signal);
}

#[test]
fn every_email_preset_rejects_a_suppress_after_value_outside_1_to_100() {
    for preset in ["amazon_ses", "mailgun", "postmark", "sendgrid"] {
        for (count, is_valid) in [("3", true), ("0", false), ("101", false), ("yes", false)] {
            assert_eq!(parse_preset(preset, Some(count)).is_ok(), is_valid, "{preset}: {count}");
        }
    }
}
