//! Liquid in the actions of a journey.

use super::rows;
use crate::helper::{World, problems};
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::template::Syntax;

fn journey(action: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: shop.cart.left }}]
stages:
  - stage: one
    end: done
    enter:
      - {action}
"
    )
}

#[test]
fn liquid_tags_in_actions_can_read_signals_and_facts() {
    let table = r#"
        log: '{% for i in shop.cart.items %}{{ i.n }}{{ i.n * 2 }}{% endfor %} of {{ shop.cart.items.size }}' => "1224 of 2"
        log: '{{ shop.cart.size | downcase }}' => "xl"
        log: '{% if happened(shop.order.paid) %}again{% else %}new{% endif %}' => "new"
        webhook: { to: crm, body: ['{% assign a = signal.data.items %} {{ a | map: "n" | json }}'] } => [[1,2]]
        call: { to: sms, text: '{% raw %}{{ 1 }}{% endraw %}' } => {"text":"{{ 1 }}"}
    "#;
    for (action, body) in rows(table) {
        let text = journey(&action);
        assert_eq!(problems(&text), "", "{action}");
        let mut world = World::new(&[&text]);
        world.step("0s", r#"shop.cart.left {"items":[{"n":1},{"n":2}],"size":"XL"}"#);
        assert_eq!(world.bodies(), [body], "{action}");
    }
}

#[test]
fn a_liquid_error_is_reported_with_its_line_except_in_an_already_published_version() {
    let text = journey("log: |\n          Hello\n\n          and {% include 'a' %}");
    let found = Journey::compile(&text, &CompileContext::default()).unwrap_err();
    assert_eq!((found[0].line, found[0].column), (10, 15));
    let earlier = CompileContext { syntax: Syntax::Placeholders, ..CompileContext::default() };
    let compiled = Journey::compile(&text, &earlier).unwrap().compiled;
    assert!(compiled.has_literal_tags);
    assert!(Journey::compile_published(&text).is_ok());
    assert!(
        problems(&journey("log: '{% if plan %}a{% endif %}'")).contains("nothing provides `plan`")
    );
}

#[test]
fn a_foreign_merge_tag_is_refused_in_an_email_but_allowed_in_a_webhook() {
    let email = journey("email: { to: a@b.c, subject: 'Hi *|FNAME|*', text: Hi }");
    assert!(Journey::compile(&email, &CompileContext::default()).is_err());
    let webhook = journey("webhook: { to: mailer, body: 'Hi *|FNAME|*' }");
    assert!(Journey::compile(&webhook, &CompileContext::default()).is_ok());
    assert!(problems(&webhook).contains("customer.first_name"));
}

#[test]
fn template_tags_meant_for_a_relay_or_receiver_pass_through_with_a_warning() {
    let table = "
        email: { to: a@b.c, subject: Hi, text: 'TAG' } => %unsubscribe_url%
        email: { to: a@b.c, subject: 'TAG', text: Hi } => %recipient.name%
        email: { to: a@b.c, subject: Hi, text: '{{ 1 | plus: 1 }} TAG' } => [[UNSUB_LINK_EN]]
        email: { to: a@b.c, subject: Hi, text: 'TAG' } => <%asm_group_unsubscribe_raw_url%>
        webhook: { to: mailer, body: '{{ 1 }} TAG' } => {% unsubscribe %}
        call: { to: mailer, text: 'TAG' } => {% web_view %}
        call: { to: mailer, text: 'TAG' } => {% now %}
    ";
    for (action, tag) in rows(table) {
        let text = journey(&action.replace("TAG", &tag));
        assert!(problems(&text).contains("sent as written"), "{text}");
        let mut world = World::new(&[&text]);
        world.step("0s", "shop.cart.left");
        assert!(world.bodies().concat().contains(&tag), "{text}");
    }

    for valid in [
        "webhook: { to: mailer, body: '%unsubscribe_url%' }",
        "email: { to: a@b.c, subject: Hi, text: '{% raw %}%unsubscribe_url%{% endraw %}' }",
    ] {
        assert!(Journey::compile(&journey(valid), &CompileContext::default()).is_ok(), "{valid}");
    }

    for mistake in [
        "email: { to: a@b.c, subject: Hi, text: '%unsubscribe_url% *|FNAME|*' }",
        "email: { to: a@b.c, subject: Hi, text: '{% unsubscribe %}' }",
        "webhook: { to: mailer, body: '{% include footer %}' }",
        "call: { to: mailer, text: '{% abort_message() %}' }",
        "webhook: { to: mailer, body: '{% asign a = 1 %}' }",
        "webhook: { to: mailer, body: '{% if true %}{% unsubscribe %}{% endif %}' }",
    ] {
        let compiled = Journey::compile(&journey(mistake), &CompileContext::default());
        assert!(compiled.is_err(), "{mistake}");
    }
}

#[test]
fn the_customers_locale_applies_only_to_messages_sent_to_them() {
    let table = "
        email: { to: '{{ customer.address }}', subject: TEXT, text: Hi } => janvier 09
        call: { to: sms, text: TEXT } => janvier 09
        email: { to: desk@b.c, subject: TEXT, text: Hi } => Januar 01
        email: { to: '{{ customer.address }}', internal: true, subject: Hi, text: TEXT } => Januar 01
        task: { title: TEXT } => Januar 01
        update: { to: crm, due: TEXT } => Januar 01
    ";
    for (action, expected) in rows(table) {
        let text = journey(&action.replace("TEXT", r#"'{{ 0 | date: "%B %H" }}'"#));
        let mut world = World::new(&[&format!("zone: Europe/Berlin\nlanguage: de\n{text}")]);
        world.step(
            "0s",
            r#"shop.cart.left attributes={"address":"a@b.c","language":"fr","time_zone":"Asia/Tokyo"}"#,
        );
        let bodies = world.bodies().concat();
        assert!(bodies.contains(&expected), "{action}: {bodies}");
    }
}

#[test]
fn an_owner_expression_may_test_the_customers_address_but_not_return_it() {
    let table = r#"
        customer.email => true
        customer['email'] => true
        customer["Work email"].trim() => true
        customer.rep | default: customer.email | downcase => true
        has(customer.rep) ? customer.rep : customer.email => true
        {% assign to = customer.email %}{{ to }} => true
        customer.owner_email => false
        customer.owner.email => false
        customer.email.endsWith(".de") ? "a@b.c" : "d@b.c" => false
        {% if customer.email contains ".de" %}a{% else %}d{% endif %}@b.c => false
    "#;
    for (owner, is_refused) in rows(table) {
        let found = problems(&format!("owner: |\n  {owner}\n{}", journey("log: Hi")));
        let refused = found.contains("the owner cannot be the customer");
        assert_eq!(refused.to_string(), is_refused, "{owner}: {found}");
    }
}

#[test]
fn a_hyphen_that_liquid_would_not_read_as_subtraction_is_reported() {
    let table = "
        {{- customer.n }} => true
        {{-customer.n}} {{ customer.name | upcase }} => true
        {{-customer.n}} {{ - customer.n }} => false
        {{- customer.n -}} {{- customer.name | upcase }} => false
    ";
    for (text, is_reported) in rows(table) {
        let found = problems(&journey(&format!("log: '{text}'")));
        assert_eq!(found.contains("minus sign").to_string(), is_reported, "{text}");
    }
}
