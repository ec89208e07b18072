//! Which webhooks and calls are messages because of their recipient.

use crate::helper::World;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_journey::language::compile::{CompileContext, Journey};
use std::sync::Arc;

const SIGNAL: &str = r#"a.start {"phone":"+447700900121","to":"07700 900121","driver":"+447700900999"} attributes={"phone":"+447700900121","email":"ann@example.org","manager_phone":"+447700900555","unsubscribed":true}"#;

fn journey(action: &str) -> String {
    let action = action
        .replace("PHONE", r#""{{ customer.phone }}""#)
        .replace("EMAIL", r#""{{ customer.email }}""#);
    format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages: [{{ stage: one, enter: [{{ {action} }}], end: neutral }}]"
    )
}

/// Whether a customer's opt-out stops an action, in a workspace whose policy names no channel.
fn is_stopped(action: &str, level: u32) -> bool {
    let mut world = World::new(&[&journey(action)]);
    world.simulation.set_level(level);
    world.simulation.use_outbox(ContactPolicy::default());
    world.step("0s", SIGNAL);

    assert_eq!(world.simulation.actions().len(), 1, "{action}");
    let mut reasons = world.simulation.messages().iter().map(|one| one.withdrawn.as_deref());
    reasons.any(|reason| reason == Some("the customer has unsubscribed"))
}

fn webhook(body: &str) -> String {
    format!("webhook: {{ to: api, body: {body} }}")
}

#[test]
fn an_opt_out_stops_a_request_whose_recipient_is_the_customer() {
    for body in [
        "{ to: PHONE, text: Hi }",
        "{ To: 'whatsapp:{{ customer.phone }}', Body: Hi }",
        "{ recipients: [PHONE], body: Hi }",
        "{ phone: PHONE, message: Hi }",
        "{ phone: PHONE, first_name: Ann, text: Hi }",
        "{ payload: { to: PHONE, text: Hi } }",
        "{ PhoneNumber: PHONE, Message: Hi }",
        "{ messages: [{ destinations: [{ to: PHONE }], text: Hi }] }",
        "[{ to: PHONE, text: Hi }]",
        "{ to: EMAIL, subject: Hi }",
        "{ email: EMAIL, template_id: 7 }",
        "{ personalizations: [{ to: [{ email: EMAIL, name: Ann }] }] }",
        "{ to: '{{ signal.data.phone }}', text: Hi }",
        "{ to: '{{ signal.data.to }}', text: Hi }",
    ] {
        assert!(is_stopped(&webhook(body), NEWEST_LEVEL), "{body}");
        assert!(!is_stopped(&webhook(body), OLDEST_LEVEL), "{body}");
    }
    assert!(is_stopped("call: { to: sms, phone: PHONE, text: Hi }", NEWEST_LEVEL));
}

#[test]
fn an_opt_out_does_not_stop_a_record_a_message_to_someone_else_or_a_login_code() {
    for body in [
        "{ email: EMAIL, phone: PHONE, stage: lead }",
        "{ phone: PHONE, first_name: Ann, message: Please call me }",
        "{ phone: PHONE, status: churned }",
        "{ email: EMAIL, phone: PHONE, message: Please call me }",
        "{ email: EMAIL, subject: Refund, body: Where is it }",
        "{ changes: { email: { to: EMAIL } } }",
        "{ recipient: { name: Ann, street: High Street, phone: PHONE } }",
        "{ to: '+447700900555', text: 'Call {{ customer.phone }}' }",
        "{ to: '{{ customer.manager_phone }}', text: Hi }",
        "{ to: '{{ signal.data.driver }}', text: Hi }",
    ] {
        assert!(!is_stopped(&webhook(body), NEWEST_LEVEL), "{body}");
    }

    let code = "webhook: { to: api, required: true, body: { to: PHONE, text: Your code } }";
    assert!(!is_stopped(code, NEWEST_LEVEL));
}

#[test]
fn an_opt_out_of_text_messages_does_not_stop_an_email_by_webhook() {
    for (body, is_sent) in [("{ to: PHONE }", false), ("{ to: EMAIL }", true)] {
        let mut world = World::new(&[&journey(&webhook(body))]);
        world.simulation.use_outbox(ContactPolicy::default());
        world.step("0s", &SIGNAL.replace("unsubscribed", "phone_opted_out"));

        let [message] = world.simulation.messages() else { panic!("expected a message: {body}") };
        assert_eq!(message.withdrawn.is_none(), is_sent, "{body}");
    }
}

#[test]
fn a_request_to_the_customer_can_have_a_topic_without_being_a_channel() {
    let policy = ContactPolicy::read("topics: [{ topic: offers }]").expect("a policy");
    let context = CompileContext { contact: Some(Arc::new(policy)), ..CompileContext::default() };
    for (body, is_valid) in [("{ to: PHONE }", true), ("{ phone: PHONE }", false)] {
        let text = journey(&format!("webhook: {{ to: api, topic: offers, body: {body} }}"));
        assert_eq!(Journey::compile(&text, &context).is_ok(), is_valid, "{body}");
    }
}
