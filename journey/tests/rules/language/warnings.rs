//! Warnings about branches, past dates, shared `await` names, habits from other products and what a
//! migration loses.

use crate::helper::{at, compile};
use sojourn_journey::executions::migration::{Migration, MigrationVersions, describe_losses};
use sojourn_journey::language::changes::diff_versions;
use sojourn_journey::language::compile::{CompileContext, Journey};

/// A journey whose first stage has these keys.
fn journey(stage: &str) -> String {
    format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - {{ stage: one, {stage} }}\n  - {{ stage: end, end: done }}\n"
    )
}

/// Checks that, on 5 January 2026, each stage gets a warning that contains the given text, or no
/// warning if that text is empty.
fn check(table: &[(&str, &str)]) {
    let known = CompileContext { now: Some(at("0s")), ..CompileContext::default() };
    for (stage, words) in table {
        let checked = Journey::compile(&journey(stage), &known).expect(stage);
        let found: Vec<String> = checked.warnings.into_iter().map(|w| w.message).collect();
        match *words {
            "" => assert!(found.is_empty(), "{stage}: {found:?}"),
            _ => assert!(found.iter().any(|w| w.contains(words)), "{stage}: {found:?}"),
        }
    }
}

#[test]
fn branches_without_a_fallback_for_a_missing_value_get_a_warning() {
    let branches = "{ to: end, when: customer.age > 17 }, { to: end, when: customer.age < 18 }";
    let with = |more: &str| format!("transitions: [{branches}{more}]");
    check(&[
        (&with(""), "customers without `customer.age` cannot leave"),
        (&with(", { to: end, otherwise: true }"), ""),
        (&with(", { to: end, after: 1d }"), ""),
        (
            &with(", { to: end, after: 1d }, { to: end, otherwise: true }"),
            "`otherwise` leaves the stage at once",
        ),
    ]);
}

#[test]
fn ordinary_emails_without_a_wait_between_them_get_a_warning() {
    let email = |keys: &str| format!("{{ email: {{ template: hello, {keys} }} }}");
    let count_warnings = |stage: &str| {
        let text = format!(
            "{}  - {{ stage: branch, transitions: [{{ to: mail, when: customer.vip }}, {{ to: end, otherwise: true }}] }}\n  \
             - {{ stage: mail, enter: [EMAIL], end: neutral }}\n",
            journey(stage)
        )
        .replace("EMAIL", &email("to: '{{ customer.email }}'"))
        .replace("NAMED", &email("to: 'You <{{customer.email}}>'"))
        .replace("RECEIPT", &email("to: '{{ customer.email }}', required: true"))
        .replace("PARTNER", &email("to: '{{ customer.partner_email }}'"))
        .replace("STAFF", &email("to: sales@example.com"));
        let checked = Journey::compile(&text, &CompileContext::default()).expect(stage);
        checked.warnings.iter().filter(|warning| warning.message.contains("same moment")).count()
    };

    for (stage, expected) in [
        ("enter: [EMAIL, EMAIL, NAMED]", 2),
        ("enter: [EMAIL, RECEIPT, PARTNER, STAFF, STAFF]", 0),
        ("enter: [EMAIL], transitions: [{ to: mail, after: 2d }]", 0),
        ("enter: [EMAIL], transitions: [{ to: mail, when: customer.vip }]", 0),
        ("enter: [EMAIL], transitions: [{ to: mail, otherwise: true }]", 1),
        ("enter: [EMAIL], transitions: [{ to: branch, otherwise: true }]", 1),
        ("enter: [EMAIL], repeat: [{ every: 1d, do: [EMAIL] }]", 0),
        ("repeat: [{ every: 1d, do: [EMAIL, EMAIL] }]", 1),
        ("transitions: [{ to: mail, on: a.b, do: [EMAIL] }]", 1),
        ("leave: [EMAIL], transitions: [{ to: mail, on: a.b }]", 1),
        ("leave: [EMAIL], transitions: [{ on: a.b, do: [EMAIL] }]", 0),
        ("deadline: { after: 1d, escalate: [EMAIL], move: mail }", 1),
    ] {
        assert_eq!(count_warnings(stage), expected, "{stage}");
    }
}

#[test]
fn an_entry_action_that_reads_the_signal_after_a_wait_gets_a_warning() {
    let entered_by = |trigger: &str| {
        let action = "{ log: '{{ signal.data.total }}' }";
        format!(
            "enter: [{action}], transitions: [{{ to: one, {trigger} }}, {{ to: end, on: a.stop }}]"
        )
    };
    check(&[
        (&entered_by("after: 1d"), "there is none when a wait"),
        (&entered_by("on: a.again"), ""),
    ]);
}

#[test]
fn a_fixed_date_in_the_past_gets_a_warning() {
    let wait = |year: u32, keys: &str| {
        format!("transitions: [{{ to: end, at: 'timestamp(\"{year}-01-01T00:00:00Z\")'{keys} }}]")
    };
    check(&[
        (&wait(2026, ""), "take this transition without waiting"),
        (&wait(2026, ", if_past: skip"), "nobody takes this"),
        (&wait(2027, ""), ""),
    ]);
}

#[test]
fn duplicate_await_names_in_a_stage_get_a_warning() {
    let tasks = |second: &str| {
        format!(
            "enter: [{{ task: {{ to: q, title: A, await: a }} }}, {{ task: {{ to: q, title: B, await: {second} }} }}], \
             transitions: [{{ to: end, when: 'action.a.status == \"done\" && action.{second}.status == \"done\"' }}]"
        )
    };
    check(&[(&tasks("a"), "also has `await: a`"), (&tasks("b"), "")]);
}

#[test]
fn syntax_from_other_products_gets_a_warning_and_the_suggested_fix_does_not() {
    for (condition, words) in [
        ("event.data.amount > 1", "provides `event.data.amount`"),
        ("data.amount > 1", "provides `data.amount`"),
        ("user.plan == 'pro'", "provides `user.plan`"),
        ("user.plan == 'pro' && happened('user.updated', '1d')", ""),
        ("customer.attributes.plan == 'pro'", "provides `customer.attributes.plan`"),
        ("customer.plan == 'pro' && signal.data.event.amount > 1", ""),
        ("items.length > 1", "a field named `length`"),
        ("signal.data.items.length > 1", "a field named `length`"),
        ("size(signal.data.items) > signal.data.length + a.length", ""),
        ("action.x.status == 'success'", "is never \"success\""),
        ("action.x.status in ['done', 'error']", "is never \"error\""),
        ("action.x.status in ['done', 'skipped']", ""),
        ("now - execution.entered_at > 3", "cannot be compared with a number"),
        ("3 * 86400 < signal.time - timestamp(customer.since)", "cannot be compared with a number"),
        ("duration('72h') == 3", "cannot be compared with a number"),
        ("now - execution.entered_at > duration('72h')", ""),
        ("(now - execution.entered_at).getHours() > 3", ""),
    ] {
        let stage = format!(
            "enter: [{{ call: {{ to: q, await: x }} }}], \
             transitions: [{{ to: end, on: a.x, where: \"{condition}\" }}, {{ to: end, after: 1d }}]"
        );
        check(&[(&stage, words)]);
    }
}

#[test]
fn a_variables_signal_type_filter_appears_in_plans() {
    let with_keys = |keys: &str| {
        let stages = journey("transitions: [{ to: end, on: a.x }]");
        compile(&format!("{stages}variables: {{ url: {{ from: signal.data.url{keys} }} }}"))
    };
    let old = &*with_keys("");
    let new = &*with_keys(", on: a.start");

    let changed = diff_versions(Some(old), new).journey;
    assert!(changed.len() == 1 && changed[0].text.contains("a.start"), "{changed:?}");

    let migration = &Migration { from: 1, to: 2, ..Migration::default() };
    let losses = describe_losses(MigrationVersions { migration, old, new }, "one");
    assert!(losses.len() == 1 && losses[0].contains("keeps its current value"), "{losses:?}");
}

#[test]
fn a_migration_warns_of_signals_and_action_results_that_will_no_longer_be_handled() {
    let task = "enter: [{ task: { to: q, title: A, await: check } }]";
    let old = compile(&journey(&format!(
        "{task}, transitions: [{{ to: end, all: [a.x, a.y] }}, {{ to: end, when: has(action.check.status) }}]"
    )));
    let new = compile(&journey(&format!("{task}, transitions: [{{ to: end, all: [a.x, a.z] }}]")));
    let migration = &Migration { from: 1, to: 2, ..Migration::default() };
    let old = &*old;
    let lost = |new| describe_losses(MigrationVersions { migration, old, new }, "one");
    assert_eq!(lost(old), [] as [String; 0]);
    let found = lost(&new);
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].contains("version 1 did not use `a.z`"), "{found:?}");
    assert!(found[1].contains("the result of `check`"), "{found:?}");
}
