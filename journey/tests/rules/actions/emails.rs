//! Rendering of email actions, and routing of the signals that report on an email.

use crate::helper::{World, check, check_all};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::{CompileContext, Journey};

fn journey(email: &str) -> String {
    format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - stage: one\n    end: done\n    enter:\n      - email:\n          to: a@x.test\n          {email}\n"
    )
}

/// The value of one key of the email for a customer with these attributes; `None` if there is no
/// email.
fn rendered_field(key: &str, text: &str, attributes: &str) -> Option<String> {
    let mut world = World::new(&[&journey(&format!("{key}: |-\n            {text}"))]);
    world.step("0s", &format!("a.start attributes={attributes}"));
    let action = &world.simulation.actions().first()?.action;
    let Ok(Value::Map(body)) = Value::from_json(&action.body) else {
        panic!("{action:?}");
    };
    Some(body[key].to_text())
}

#[test]
fn a_default_replaces_missing_null_and_empty_values() {
    let name = r#"{{ customer.name | default: "there" }}"#;
    let first_name = r#"{{ customer.name.split("_")[0] | default: "there" }}"#;
    let chain = "{{ customer.nick|default:customer.name|default:'a | b }}' }}";
    for (text, attributes, expected) in [
        (name, r#"{"name":"Ann"}"#, Some("Ann")),
        (name, "{}", Some("there")),
        (name, r#"{"name":null}"#, Some("there")),
        (name, r#"{"name":""}"#, Some("there")),
        (name, r#"{"name":"\u0020"}"#, Some("there")),
        (name, r#"{"name":[]}"#, Some("there")),
        (name, r#"{"name":0}"#, Some("0")),
        (name, r#"{"name":false}"#, Some("false")),
        (first_name, r#"{"name":"Ann_Lee"}"#, Some("Ann")),
        (first_name, r#"{"name":null}"#, Some("there")),
        // The default does not hide a type error.
        (first_name, r#"{"name":5}"#, None),
        (chain, r#"{"name":"Ann"}"#, Some("Ann")),
        (chain, "{}", Some("a | b }}")),
        ("{{ customer.nick | default: customer.name }}", "{}", None),
        ("{{ false || true }}", "{}", Some("true")),
    ] {
        let found = rendered_field("subject", text, attributes);
        assert_eq!(found.as_deref(), expected, "{text} with {attributes}");
    }
}

#[test]
fn the_default_filter_compiles_and_unknown_filters_are_refused() {
    let compile = |text: &str| {
        let text = journey(&format!("subject: '{text}'"));
        Journey::compile(&text, &CompileContext::default())
    };
    assert!(compile(r#"{{ customer.name | default: "there" }}"#).is_ok());
    for text in ["{{ customer.name | fallback: 1 }}", "{{ customer.name | default: }}"] {
        let problems = compile(text).map(drop).expect_err(text);
        assert!(problems[0].message.contains("default"), "{problems:?}");
    }
}

#[test]
fn values_in_links_are_url_encoded_in_the_html_and_text_parts() {
    let known = r#"{"mail":"ann+x@y.test","path":"/a/b","site":"javascript:alert(1)"}"#;
    let url = "https://x.test{{ customer.path }}?e={{ customer.mail }}";
    let expected = "https://x.test/a/b?e=ann%2Bx%40y.test";
    assert_eq!(
        rendered_field("text", &format!("{url} {{{{ customer.mail }}}}"), known),
        Some(format!("{expected} ann+x@y.test"))
    );
    assert_eq!(
        rendered_field("html", &format!("<a href='{url}'>Go</a>"), known),
        Some(format!("<a href=\"{expected}\">Go</a>"))
    );
    let script = rendered_field("html", "<a href='{{ customer.site }}'>Go</a>", known);
    assert_eq!(script.as_deref(), Some("<a>Go</a>"));
}

fn email_listener_journey(name: &str, rule: &str) -> String {
    format!(
        "journey: {name}\n{rule}\nentry: [{{ on: a.start }}]\nstages:
  - {{ stage: one, transitions: [{{ to: two, on: [email.opened, email.unsubscribed] }}] }}
  - {{ stage: two, transitions: [{{ to: over, on: a.end }}] }}
  - {{ stage: over, end: done }}"
    )
}

/// The executions that have left the first stage, as `journey/instance/run`.
fn moved_executions(world: &World) -> Vec<String> {
    let executions = world.simulation.executions();
    let moved = executions.filter(|e| e.visit.stage == "two").map(|e| {
        let instance = e.instance.as_deref().unwrap_or_default();
        format!("{}/{instance}/{}", e.journey, e.run)
    });
    moved.collect()
}

#[test]
fn a_signal_about_an_email_moves_only_the_instance_that_sent_it() {
    let orders = email_listener_journey("order", "instance_key: signal.data.order");
    let other = email_listener_journey("other", "");
    let all = ["order/a/1", "order/b/1", "other//1"];
    for (signal, expected) in [
        (r#"email.opened {"journey":"order","instance":"b","run":1}"#, &all[1..]),
        (r#"email.opened {"journey":"order","instance":"gone","run":1}"#, &all[2..]),
        (r#"email.opened {"journey":"other","instance":null,"run":1}"#, &all[..]),
        (r#"email.opened {"journey":"order"}"#, &all[..]),
        (r#"email.unsubscribed {"journey":"order","instance":"b"}"#, &all[..]),
    ] {
        let steps = [
            ("0s", r#"a.start {"order":"a"}"#, "started", "*"),
            ("1m", r#"a.start {"order":"b"}"#, "started", "*"),
            ("2m", signal, "moved", "*"),
        ];
        let world = check_all(&[&orders, &other], &steps);
        assert_eq!(moved_executions(&world), expected, "{signal}");
    }
}

#[test]
fn an_email_signal_moves_only_the_concurrent_run_that_sent_it() {
    let opened = r#"email.opened {"journey":"j","instance":null,"run":2}"#;
    let world = check(
        &email_listener_journey("j", "reentry: { mode: concurrent }"),
        &[
            ("0s", "a.start", "started", "*"),
            ("1m", "a.start", "started", "*"),
            ("2m", opened, "moved", "*"),
        ],
    );
    assert_eq!(moved_executions(&world), ["j//2"]);
}

#[test]
fn a_link_built_by_string_concatenation_gets_a_warning() {
    for (html, warns) in [
        (r#"<a href="{{ 'https://a.test/?q=' + customer.v }}">"#, true),
        (r#"<img src="{{ customer.site + customer.v | strip }}">"#, true),
        ("{% assign u = customer.site + '?q=' + string(customer.v) %}{{ u }}", true),
        ("{{ true ? 'tel:' + customer.v : '' }}", true),
        (r#"<a href="{{ 'https://a.test/?q=' | append: customer.v }}">"#, false),
        (r#"<a href="{{ customer.site + '?q=1' }}">"#, false),
        (r#"<a href="https://a.test/?q={{ customer.a + customer.b }}">"#, false),
        ("{{ 'See https://a.test/ soon, ' + customer.name }}", false),
    ] {
        let text = journey(&format!("subject: Hi\n          html: |-\n            {html}"));
        let warnings = Journey::compile(&text, &CompileContext::default()).unwrap().warnings;
        let found = warnings.iter().any(|w| w.message.contains("with `+`"));
        assert_eq!(found, warns, "{html}");
    }
}
