//! Tests which pending actions wait while a stored contact policy cannot be parsed.

use crate::engine::Engine;
use crate::script::{self, Step, WORKSPACE};
use sojourn_engine::actions::gate::{UNREADABLE_POLICY_REASON, check_under_policy};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::contact_policy::{CONTACT_POLICY_NAME, UnreadablePolicy};
use sojourn_journey::customers::contact::message::SendStatus;
use sojourn_journey::customers::contact::screen::SendScreen;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::saved_text::SavedText;

const READABLE_POLICY: &str = "channels: [sms]\n";
const UNREADABLE_POLICY: &str = "channels: [sms]\nno_such_key: 1\n";

fn save_policy(state: &mut CatalogState, text: &str) {
    state.contact_policies.put(SavedText {
        workspace: WORKSPACE.to_owned(),
        name: CONTACT_POLICY_NAME.to_owned(),
        text: text.to_owned(),
        ..Default::default()
    });
}

/// An engine with one customer, for whom this action is pending.
fn engine_with_pending(action: &str) -> Engine {
    let journey = format!(
        "journey: greet
entry: [{{ on: shop.joined }}]
stages:
  - stage: greeting
    enter:
      - {action}
    transitions: [{{ to: left, on: shop.left }}]
  - {{ stage: left, end: lost }}
"
    );
    let mut engine = Engine::start();
    engine.perform(&Step::Publish("greet", journey));

    let mut signal = script::signal("1", "shop.joined", &Identifier::new("user", "ann").unwrap());
    signal.attributes = script::object(r#"{"email": "ann@example.org"}"#);
    engine.send(&signal, None);
    engine
}

fn send_status(engine: &Engine, state: &CatalogState) -> SendStatus {
    let view = engine.shard.view();
    let records = engine.records();
    let execution = &records[0].executions[0];
    let screen = SendScreen {
        catalog: view.workspace_or_empty(WORKSPACE),
        customer: &records[0].customer,
        execution,
        is_channel: &|action| state.is_contact_channel(WORKSPACE, &action.to),
        is_swept: &|| true,
        template_text: &|_| String::new(),
        now: engine.now(),
        resumed: None,
    };
    check_under_policy(&screen, state, WORKSPACE, &execution.owed[0]).send_status
}

#[test]
fn an_unreadable_policy_pauses_the_messages_that_it_may_govern_until_it_is_corrected() {
    let paused = SendStatus::Paused(UNREADABLE_POLICY_REASON);
    for (action, expected) in [
        (r#"email: { to: "{{ customer.email }}", subject: Hi, text: Hi }"#, &paused),
        ("webhook: { to: sms, body: { text: Hi } }", &paused),
        (
            r#"email: { to: "{{ customer.email }}", subject: Hi, text: Hi, required: true }"#,
            &SendStatus::Wanted,
        ),
        ("webhook: { to: crm, body: { text: Hi } }", &SendStatus::Wanted),
    ] {
        let engine = engine_with_pending(action);
        let mut state = CatalogState::default();

        save_policy(&mut state, UNREADABLE_POLICY);
        assert_eq!(state.contact_policy(WORKSPACE), Err(UnreadablePolicy));
        assert_eq!(state.contact_policy("other"), Ok(None));
        assert_eq!(&send_status(&engine, &state), expected, "{action}");

        save_policy(&mut state, READABLE_POLICY);
        assert_eq!(send_status(&engine, &state), SendStatus::Wanted, "{action}");
    }
}
