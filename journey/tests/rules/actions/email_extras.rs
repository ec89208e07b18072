//! An email's attachments, copies, invitation and `track`.

use crate::helper::World;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::email_extras::{CalendarPeriod, EmailExtras};
use sojourn_journey::testing::testfile;
use std::sync::Arc;

fn journey(keys: &str) -> String {
    let email = format!("to: '{{{{ customer.email }}}}', subject: Hi, text: Hi, {keys}");
    format!(
        "journey: j\nzone: Europe/Amsterdam\nentry: [{{ on: a.start }}]\n\
         stages: [{{ stage: one, end: done, enter: [{{ email: {{ {email} }} }}] }}]"
    )
}

/// The extras of a required email for a signal with this data; `None` if no email is created.
fn extras(keys: &str, data: &str) -> Option<EmailExtras> {
    let mut world = World::new(&[&journey(&format!("required: true, {keys}"))]);
    world.step("0s", &format!(r#"a.start {data} attributes={{"email":"a@x.test"}}"#));
    let action = &world.simulation.actions().first()?.action;
    Some(EmailExtras::read(&action.fields()).expect("valid extras"))
}

#[test]
fn an_invalid_use_is_a_warning_and_is_ignored() {
    for (keys, expected) in [
        ("attachments: []", "did you mean `attach`?"),
        ("tracking: false", "did you mean `track`?"),
        ("track: 'no'", "must be true or false"),
        ("attach: terms.pdf", "an attachment must be a map"),
        ("attach: [{ name: a.pdf }]", "an attachment needs `url`"),
        ("attach: [{ name: a.pdf, url: a.pdf }]", "must start with https://"),
        ("attach: [{ name: a.pdf, endpoint: '{{ customer.x }}', operation: pdf }]", "fixed name"),
        ("bcc: books@x.test", "add `required: true`"),
        ("required: true, cc: books", "not an email address"),
        ("calendar: { title: A, start: 2027-01-01 }", "did you mean `starts`?"),
        ("calendar: { title: A, starts: '{{ customer.at }}' }", "needs `ends` or `lasts`"),
        ("calendar: { title: A, starts: 2027-01-02, ends: 2027-01-01 }", "end after it starts"),
    ] {
        let checked = Journey::compile(&journey(keys), &CompileContext::default()).expect(keys);
        let mut advice = checked.warnings.iter().filter_map(|warning| warning.help.as_ref());
        assert!(advice.any(|help| help.contains(expected)), "{keys}: {:?}", checked.warnings);
        assert!(checked.compiled.actions().all(|action| !action.options.has_extras), "{keys}");
    }
}

#[test]
fn a_version_from_before_the_keys_existed_still_ignores_them() {
    let text = journey("required: true, bcc: books@x.test");
    let tests = "tests: [{ test: copy, customer: { email: a@x.test }, steps: \
        [{ signal: a.start, expect: { sent: [{ bcc: [books@x.test], track: false }] } }] }]";
    for is_earlier in [false, true] {
        let known = CompileContext { ignores_email_extras: is_earlier, ..Default::default() };
        let checked = Journey::compile(&text, &known).expect("a journey");
        assert_eq!(checked.warnings.len(), usize::from(is_earlier), "{:?}", checked.warnings);

        let journey = Arc::new(checked.compiled);
        let report = testfile::run_with(tests, &journey, &|_| Err(String::new()), &[]);
        assert_eq!(report.expect("a test file").tests[0].failures.is_empty(), !is_earlier);
    }
}

#[test]
fn a_signal_can_supply_urls_but_cannot_choose_an_endpoint() {
    let keys = "attach: '{{ signal.data.files | json }}'";
    let names = |files: &str| {
        let found = extras(keys, &format!(r#"{{"files":{files}}}"#))?;
        Some(Vec::from_iter(found.attachments.into_iter().map(|file| file.name)))
    };
    assert_eq!(names("[]"), Some(Vec::new()));
    assert_eq!(
        names(r#"[{"name":"../a.pdf","url":"https://x.test/a"}]"#),
        Some(vec!["..-a.pdf".into()])
    );
    assert_eq!(names(r#"[{"name":"a.pdf","endpoint":"billing","operation":"refund"}]"#), None);
    assert_eq!(names(r#"[{"name":"a.pdf","url":""}]"#), None);
}

#[test]
fn an_invitation_reads_its_start_in_any_form_and_refuses_an_ambiguous_one() {
    let keys = "calendar: { title: A, starts: '{{ signal.data.at }}', lasts: 1d }";
    for (at, expected) in [
        (r#""2027-07-01T10:00""#, Some("2027-07-01T08:00:00Z")),
        (r#""2027-07-01T10:00:00-04:00""#, Some("2027-07-01T14:00:00Z")),
        ("1814436000", Some("2027-07-01T10:00:00Z")),
        (r#""2027-07-01""#, Some("2027-07-01 to 2027-07-01")),
        (r#""01/07/2027""#, None),
        ("null", None),
    ] {
        let entry = extras(keys, &format!(r#"{{"at":{at}}}"#)).and_then(|found| found.calendar);
        let found = entry.map(|entry| match entry.period {
            CalendarPeriod::Timed { starts, .. } => starts.to_string(),
            CalendarPeriod::Days { first, last } => format!("{first} to {last}"),
        });
        assert_eq!(found.as_deref(), expected, "{at}");
    }
}

#[test]
fn copies_are_split_between_addresses_but_not_within_a_name() {
    let found =
        extras("cc: ['Lee, Ann <a@x.test>; b@x.test,', '{{ customer.x | default: \"\" }}']", "{}");
    assert_eq!(found.expect("an email").cc, ["Lee, Ann <a@x.test>", "b@x.test"]);
}
