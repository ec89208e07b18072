//! Values in actions: `round`, and `| json`.

use crate::helper::{World, problems};

fn journey(keys: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
stages:
  - stage: one
    {keys}
    transitions: [{{ to: end, on: a.end }}, {{ to: one, on: a.again }}]
  - {{ stage: end, end: done }}
"
    )
}

fn bodies(keys: &str, data: &str) -> Vec<String> {
    let mut world = World::new(&[&journey(keys)]);
    world.step("0s", &format!("a.start {data}"));
    world.step("9d", "wait");
    assert_eq!(world.execution().incident, None);
    world.bodies()
}

#[test]
fn a_repeat_can_read_its_round_number() {
    let repeat = |rest: &str| bodies(&format!("repeat: {{ every: 1d, at_most: 3, {rest} }}"), "{}");
    assert_eq!(repeat("do: [log: '{{ round }}']"), [r#""1""#, r#""2""#, r#""3""#]);
    assert_eq!(repeat("when: round != 2, do: [log: '{{ round | json }}']"), ["1", "3"]);
    let email = r#"when: round > 1, do: [email: { to: a@b.c, template: "{{ round == 3 ? 'offer' : 'nudge' }}" }]"#;
    assert_eq!(
        repeat(email),
        [r#"{"round":2,"template":"nudge"}"#, r#"{"round":3,"template":"offer"}"#]
    );
}

#[test]
fn the_round_variable_exists_only_in_repeats_and_reminders() {
    let inside = journey("repeat: { every: 1d, do: [log: '{{ round }}'] }");
    assert_eq!(problems(&inside), "");
    assert_eq!(problems(&journey("enter: [log: '{{ round }}']")), "nothing provides `round`");
    let with_signal = journey("repeat: { every: 1d, when: signal.data.x == 1, do: [log: x] }");
    assert!(problems(&with_signal).contains("a repeat has no signal"));
}

#[test]
fn only_the_json_filter_preserves_a_values_type_in_an_action_body() {
    let data = r#"{"n":5,"x":2.5,"ok":true,"no":null,"zip":"007","items":[{"sku":"a\"b"}]}"#;
    for (written, sent) in [
        ("{{ signal.data.n }}", r#""5""#),
        ("{{ signal.data.n | json }}", "5"),
        (" {{ signal.data.x * 2.5|json }} ", "6.25"),
        ("{{ signal.data.ok | json }}", "true"),
        ("{{ signal.data.no | json }}", "null"),
        ("{{ signal.data.zip | json }}", r#""007""#),
        ("{{ signal.data.items | json }}", r#"[{"sku":"a\"b"}]"#),
        ("{{ signal.data.gone | default: 0 | json }}", "0"),
        ("zip={{ signal.data.zip | json }}", r#""zip=\"007\"""#),
    ] {
        let actions = format!(
            "enter: [webhook: {{ to: crm, body: {{ v: ['{written}'] }} }}, call: {{ to: work, v: ['{written}'] }}]"
        );
        let expected = format!(r#"{{"v":[{sent}]}}"#);
        assert_eq!(bodies(&actions, data), [expected.as_str(); 2], "{written}");
    }
    let misplaced = journey("enter: [log: '{{ customer.n | json | default: 0 }}']");
    assert!(problems(&misplaced).contains("must come last"));
}
