use crate::language::compile::{CompileContext, Journey};
use crate::language::seen::{Fields, SeenNames};

const BOOKING: &str = "journey: j
reorder_within: 3d
entry: [{ on: cal.booking.created }]
exit: [{ on: cal.booking.deleted, outcome: cancelled }]
stages:
  - { stage: booked, transitions: [{ to: done, on: sms.reply.received }, { to: done, after: 1d }] }
  - { stage: done, end: done }
";

/// The warnings that mention `instance_key`, given the fields of the types that have been received.
fn warnings(text: &str, received: &[(&str, &str)]) -> Vec<String> {
    let types = received.iter().map(|(kind, field)| {
        ((*kind).to_owned(), Fields { paths: [(*field).to_owned()].into(), ..Fields::default() })
    });
    let seen = SeenNames { types: types.collect(), ..SeenNames::default() };
    let context = CompileContext { seen: Some(seen), ..CompileContext::default() };

    let warnings = Journey::compile(text, &context).expect("a valid journey").warnings;
    let texts =
        warnings.into_iter().map(|w| format!("{}; {}", w.message, w.help.unwrap_or_default()));
    texts.filter(|text| text.contains("`instance_key`")).collect()
}

#[test]
fn a_journey_in_which_a_rebooking_could_overtake_its_cancellation_is_told_to_use_instance_key() {
    let start = "variables: { start: { type: time, on: cal.booking.created, from: signal.data.start } }\nstages:";
    let with_variable = BOOKING.replace("stages:", start);
    let without_exit = BOOKING.replace("cal.booking.deleted", "crm.contact.deleted");

    for (text, is_warned) in [
        (BOOKING.to_owned(), true),
        (without_exit.replace("sms.reply.received", "cal.booking.canceled"), true),
        (with_variable.replace("after: 1d", "at: vars.start"), true),
        (with_variable, false),
        (BOOKING.replace("cal.booking", "app.user"), false),
        (BOOKING.replace("booking.deleted", "booking.completed"), false),
        (without_exit.replace("sms.reply.received", "cal.booking.attended"), false),
        (BOOKING.replace("sms.reply.received", "cal.booking.created"), false),
        (BOOKING.replace("outcome: cancelled", "outcome: converted"), false),
        (BOOKING.replace("reorder_within: 3d\n", ""), false),
        (format!("{BOOKING}reentry: {{ mode: never }}"), false),
        (format!("{BOOKING}reentry: {{ mode: after_exit, wait: 30d }}"), false),
        (format!("{BOOKING}instance_key: signal.data.id"), false),
    ] {
        assert_eq!(warnings(&text, &[]).len(), usize::from(is_warned), "{text}");
    }
}

#[test]
fn a_signal_type_that_has_never_had_the_instance_key_is_reported() {
    let received = [
        ("cal.booking.created", "id"),
        ("cal.booking.deleted", "booking"),
        ("sms.reply.received", "text"),
        ("web.page.viewed", "url"),
    ];
    for (key, expected) in [
        ("signal.data.id", vec!["cal.booking.deleted", "sms.reply.received"]),
        (
            "'has(signal.data.id) ? signal.data.id : signal.data.booking'",
            vec!["sms.reply.received"],
        ),
        ("customer.account", vec![]),
    ] {
        let found = warnings(&format!("{BOOKING}instance_key: {key}"), &received);
        let types = Vec::from_iter(found.iter().filter_map(|text| text.split('`').nth(1)));
        assert_eq!(types, expected, "{key}");
    }
}
