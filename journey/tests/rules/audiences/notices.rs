//! `joins`, `leaves`, `in_audience` and `per_day` in journeys. The clock starts on 5 January 2026
//! at 08:00 UTC.

use crate::helper::{World, at, check, compile, problems};
use sojourn_journey::customers::audience::{Audience, Audiences, DateEntries, SavedAudience};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::message::SendStatus;
use sojourn_journey::customers::contact::screen::SendScreen;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::language::changes::diff_versions;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::graph::mermaid;
use sojourn_journey::language::seen::{Fields, SeenNames};
use sojourn_journey::reports::conformance::expected_order;
use std::sync::Arc;

const PRO_AUDIENCE: &str = "{ audience: pro, when: customer.plan == 'pro' }";
const JOINING_SIGNAL: &str = r#"a.set attributes={"plan":"pro"}"#;
const LEAVING_SIGNAL: &str = r#"a.set attributes={"plan":"free"}"#;

/// A journey with these top-level keys, whose first stage has these transitions.
fn journey(keys: &str, transitions: &str) -> String {
    format!(
        "{{ journey: j, {keys}, stages: [{{ stage: one, transitions: [{transitions}] }}, {{ stage: two, end: done }}] }}"
    )
}

fn parse(text: &str) -> Arc<Audience> {
    Arc::new(Audience::parse(text).expect("an audience"))
}

fn world(journeys: &[&str]) -> World {
    let mut world = World::new(journeys);
    world.simulation.put_audience(parse(PRO_AUDIENCE)).expect("room for an audience");
    world
}

/// Checks the events of each step. Ignores the `unmatched` events of the signals that only set the
/// plan.
fn check_events(journeys: &[&str], steps: &[(&str, &str, &str)]) -> World {
    let mut world = world(journeys);
    for (when, what, expected) in steps {
        let (_, found) = world.step(when, what);
        let found = Vec::from_iter(found.split(" | ").filter(|e| *e != "unmatched a.set"));
        assert_eq!(found.join(" | "), *expected, "{when} {what}");
    }
    world
}

#[test]
fn audience_notices_start_move_and_end_executions_after_the_settle_period() {
    let entry = "entry: [{ joins: pro, per_day: 9 }], exit: [{ leaves: pro, outcome: gone }]";
    check_events(
        &[&journey(entry, "{ to: two, on: a.done }")],
        &[
            ("0s", JOINING_SIGNAL, ""),
            ("59s", "wait", ""),
            ("1m", "wait", "start one 1"),
            ("1h", LEAVING_SIGNAL, ""),
            ("1h1m", "wait", "exited one gone"),
        ],
    );

    let moved = "one>two 2 (signal one/0) | completed two done";
    for (trigger, joined, left) in [
        ("joins: pro", moved.to_owned(), String::new()),
        ("leaves: pro", String::new(), moved.to_owned()),
        (
            "sequence: [{ joins: pro }, { leaves: pro }]",
            "saw one/0 #0".to_owned(),
            format!("saw one/0 #1 | {moved}"),
        ),
    ] {
        let text = journey("entry: [{ on: a.start }]", &format!("{{ to: two, {trigger} }}"));
        let steps = [
            ("0s", "a.start", "start one 1"),
            ("0s", JOINING_SIGNAL, ""),
            ("1m", "wait", &*joined),
            ("1h", LEAVING_SIGNAL, ""),
            ("1h1m", "wait", &*left),
        ];
        check_events(&[&text], &steps);
    }
}

#[test]
fn a_notice_reaches_only_executions_that_listen_for_it() {
    let listener = journey("entry: [{ joins: pro, per_day: 9 }]", "{ to: two, on: a.done }");
    let bystander = journey("entry: [{ on: a.start }]", "{ to: two, on: a.done }")
        .replace("journey: j", "journey: other");
    check_events(
        &[&listener, &bystander],
        &[
            ("0s", JOINING_SIGNAL, ""),
            ("30s", "a.start", "start one 1"),
            ("30s", "hold", "held ann"),
            // The held execution queues nothing.
            ("1m", "wait", "start one 1"),
        ],
    );

    // A running execution does not receive a notice that only an entry rule names.
    check_events(
        &[&listener],
        &[
            ("0s", JOINING_SIGNAL, ""),
            ("1m", "wait", "start one 1"),
            ("2d", LEAVING_SIGNAL, ""),
            ("3d", JOINING_SIGNAL, ""),
            ("4d", "wait", ""),
        ],
    );

    check_events(
        &[&journey("entry: [{ on: a.start }]", "{ to: two, joins: pro }")],
        &[
            ("0s", JOINING_SIGNAL, ""),
            ("30s", "a.start", "start one 1"),
            ("30s", "hold", "held ann"),
            ("1m", "wait", "queue customer.pro.joined"),
        ],
    );
}

#[test]
fn audience_notices_start_a_journey_at_most_once_in_24_hours_regardless_of_reentry() {
    for mode in ["after_exit", "concurrent"] {
        let keys = format!(
            "reentry: {{ mode: {mode} }}, entry: [{{ joins: pro, stage: two, per_day: 9 }}, \
             {{ leaves: pro, stage: two, per_day: 9 }}, {{ on: a.start, stage: two }}]"
        );
        check_events(
            &[&journey(&keys, "")],
            &[
                ("0s", JOINING_SIGNAL, ""),
                ("1m", "wait", "start two 1 | completed two done"),
                ("1h", LEAVING_SIGNAL, ""),
                ("23h59m59s", JOINING_SIGNAL, ""),
                ("1d59s", "wait", ""),
                ("1d1h", LEAVING_SIGNAL, ""),
                ("1d1h1m", "wait", "start two 2 | completed two done"),
                ("1d2h", "a.start", "start two 3 | completed two done"),
            ],
        );
    }
}

#[test]
fn the_daily_entry_cap_resets_each_day_and_combines_with_the_total_cap() {
    let text =
        journey("entry: [{ on: a.start, per_day: 2, at_most: 3 }]", "{ to: two, on: a.done }");
    let today = "refused: entry rule 1 is full for today (`per_day: 2`)";
    let ever = "refused: entry rule 1 is full (`at_most: 3`)";
    check(
        &text,
        &[
            ("0s", "a.start of=c1", "started", "*"),
            ("0s", "a.start of=c2", "started", "*"),
            ("15h59m59s", "a.start of=c3", today, ""),
            ("16h", "a.start of=c4", "started", "*"),
            ("16h", "a.start of=c5", ever, ""),
        ],
    );

    let in_tokyo =
        CompileContext { time_zone: "Asia/Tokyo".to_owned(), ..CompileContext::default() };
    let compiled = Journey::compile(&text, &in_tokyo).expect("a journey").compiled;
    let day = |when| compiled.daily_cap(&compiled.entry[0], at(when));
    assert_eq!(day("0s"), day("6h59m59s"));
    assert_ne!(day("0s"), day("7h"));
}

#[test]
fn an_audience_join_refused_by_the_daily_cap_is_not_retried() {
    let text = journey("entry: [{ joins: pro, per_day: 1 }]", "{ to: two, on: a.done }");
    check_events(
        &[&text],
        &[
            ("0s", JOINING_SIGNAL, ""),
            ("1s", &format!("{JOINING_SIGNAL} of=c2"), ""),
            ("1h", "wait", "start one 1"),
            ("2d", "wait", ""),
            ("2d", &format!("{JOINING_SIGNAL} of=c3"), ""),
            ("2d1m", "wait", "start one 1"),
        ],
    );
}

#[test]
fn the_in_audience_function_ignores_the_settle_period() {
    let text =
        journey("entry: [{ on: a.start, when: in_audience(pro) }]", "{ to: two, on: a.done }");
    let steps =
        [("0s", "a.start", ""), ("0s", JOINING_SIGNAL, ""), ("0s", "a.start", "start one 1")];
    check_events(&[&text], &steps);
}

const OFFER_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
exit: [{ leaves: pro }]
stages:
  - stage: one
    enter:
      - email: { to: "{{ customer.id }}@example.org", subject: offer, text: t }
      - email: { to: "{{ customer.id }}@example.org", subject: receipt, text: t, required: true }
    transitions: [{ to: two, on: a.done }]
  - { stage: two, end: done }
"#;

/// Starts a journey for a member in quiet hours that end at 09:00, so that its optional email is
/// pending.
fn world_with_pending_email(text: &str) -> World {
    let mut world = world(&[text]);
    let policy = ContactPolicy::read("quiet: [{ of: email, from: '21:00', to: '09:00' }]");
    world.simulation.use_outbox(policy.expect("a policy"));
    world.step("0s", JOINING_SIGNAL);
    world.step("5m", "a.start");
    world
}

/// Why each message was withdrawn, or `sent`.
fn outcomes(mut world: World) -> Vec<String> {
    world.step("2h", "wait");
    let mut messages = world.simulation.messages().to_vec();
    messages.sort_by_key(|message| message.number);
    let reasons = messages.into_iter().map(|message| message.withdrawn);
    Vec::from_iter(reasons.map(|why| why.unwrap_or("sent".to_owned())))
}

#[test]
fn a_journey_that_exits_on_leaving_an_audience_sends_only_to_members() {
    const NOT_A_MEMBER_REASON: &str = "withdrawn: the customer is not in the audience `pro`";
    let conditional =
        |when: &str| OFFER_JOURNEY.replace("leaves: pro", &format!("leaves: pro, when: {when}"));
    let settling: &[_] = &[("59m30s", LEAVING_SIGNAL)];
    for (text, steps, expected) in [
        (OFFER_JOURNEY.to_owned(), &[][..], "sent"),
        (OFFER_JOURNEY.to_owned(), settling, NOT_A_MEMBER_REASON),
        (
            OFFER_JOURNEY.to_owned(),
            &[("10m", "a.done"), ("20m", LEAVING_SIGNAL)],
            NOT_A_MEMBER_REASON,
        ),
        (OFFER_JOURNEY.replace("leaves: pro", "on: a.stop"), settling, "sent"),
        (conditional("customer.plan == 'free'"), settling, NOT_A_MEMBER_REASON),
        (conditional("customer.plan == 'none'"), settling, "sent"),
    ] {
        let mut world = world_with_pending_email(&text);
        for (when, what) in steps {
            world.step(when, what);
        }
        assert_eq!(outcomes(world), [expected, "sent"], "{steps:?} {text}");
    }

    let mut world = world_with_pending_email(OFFER_JOURNEY);
    let edited = parse(&PRO_AUDIENCE.replace("'pro'", "'gold'"));
    world.simulation.put_audience(edited).expect("a revision");
    assert_eq!(outcomes(world), [NOT_A_MEMBER_REASON, "sent"]);

    let farewell = "    leave: [{ email: { to: '{{ customer.id }}@example.org', subject: bye, text: t } }]\n    transitions:";
    let mut world = world_with_pending_email(&OFFER_JOURNEY.replace("    transitions:", farewell));
    world.step("10m", LEAVING_SIGNAL);
    assert_eq!(outcomes(world)[1..], ["sent", "sent"]);
}

/// A catalog whose audience was saved after the customer's record was last updated.
struct EditedCatalog(Audiences);

impl Catalog for EditedCatalog {
    fn live(&self, _: &str) -> Option<(u32, Arc<CompiledJourney>)> {
        Some((1, compile(OFFER_JOURNEY)))
    }

    fn version(&self, _: &str, _: u32) -> Option<Arc<CompiledJourney>> {
        Some(compile(OFFER_JOURNEY))
    }

    fn journeys_starting_on(&self, _: &str) -> Vec<String> {
        Vec::new()
    }

    fn state(&self, _: &str) -> JourneyState {
        JourneyState::Active
    }

    fn audiences(&self) -> &Audiences {
        &self.0
    }
}

#[test]
fn a_message_waits_for_the_sweep_if_a_new_revision_may_exclude_its_customer() {
    let world = world_with_pending_email(OFFER_JOURNEY);
    let execution = world.execution();
    let computing = SendStatus::Paused("paused: the audience is being computed");
    // Only the customer's history can tell whether they have had a refund.
    let no_refund = "== 'pro' && count(a.refund, 1m) == 0";
    for (condition, is_swept, expected) in [
        ("!= 'free'", false, SendStatus::Wanted),
        ("== 'gold'", false, computing.clone()),
        (no_refund, false, computing),
        (no_refund, true, SendStatus::Wanted),
    ] {
        let edited = parse(&format!("audience: pro\nwhen: customer.plan {condition}"));
        let screen = SendScreen {
            template_text: &|_| String::new(),
            catalog: &EditedCatalog(Audiences::default().with_audience(edited, at("6m"))),
            customer: world.simulation.customer(&execution.customer).expect("a customer"),
            execution,
            is_channel: &|_| false,
            is_swept: &|| is_swept,
            now: at("7m"),
            resumed: None,
        };
        assert_eq!(screen.check_action(&execution.owed[0]).send_status, expected, "{condition}");
    }
}

#[test]
fn an_audience_revision_that_reaches_a_shard_late_does_not_repeat_a_notice() {
    let index = |revision, saved_at| {
        let saved = SavedAudience {
            audience: parse("{ audience: dormant, when: '!happened(a.login, 1h)' }"),
            revision,
            at: at(saved_at),
            has_listeners: true,
        };
        Audiences::new(vec![saved], DateEntries::default(), None)
    };
    let mut customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let mut notice = |audiences: &Audiences, now| {
        let fill = audiences.start_backfill(&customer);
        audiences.catch_up(&mut customer, fill, at(now));
        let taken = audiences.take_notice(&mut customer, at(now));
        taken.map(|signal| signal.kind)
    };
    let first = index(1, "0s");
    let second = index(2, "30m");
    assert_eq!(notice(&first, "0s"), None);
    let joined = notice(&first, "2h");
    assert_eq!(joined.as_deref(), Some("customer.dormant.joined"));
    assert_eq!(notice(&second, "3h"), None);
    assert_eq!(customer.audiences.recorded_audiences().count(), 1);
}

#[test]
fn invalid_audience_rules_are_reported() {
    const START: &str = "entry: [{ on: a.start }]";
    const DONE_TRANSITION: &str = "{ to: two, on: a.done }";
    const NOT_REEVALUATED_WARNING: &str = "not evaluated again when the customer joins or leaves";
    let exit = format!("{START}, exit: [{{ when: '!in_audience(pro)' }}]");
    for (keys, transitions, expected) in [
        ("entry: [{ joins: pro }]", DONE_TRANSITION, "needs `per_day`"),
        ("entry: [{ leaves: pro, at_most: 5 }]", DONE_TRANSITION, "needs `per_day`"),
        ("entry: [{ date: customer.d }]", DONE_TRANSITION, "needs `per_day`"),
        ("entry: [{ per_day: 5 }]", DONE_TRANSITION, "needs `on`, `joins`, `leaves` or `date`"),
        ("entry: [{ joins: pro, per_day: 100001 }]", DONE_TRANSITION, "`per_day` is 100001"),
        ("entry: [{ on: a.b, joins: pro, per_day: 1 }]", DONE_TRANSITION, "cannot be combined"),
        ("entry: [{ on: customer.pro.joined }]", DONE_TRANSITION, "cannot be a signal type"),
        (START, "{ to: two, joins: pro, after: 1d }", "found joins and after"),
        (START, "{ to: two, joins: [pro, pro] }", "named twice"),
        (START, "{ to: two, all: [{ where: 'true' }] }", "needs `on`, `joins` or `leaves`"),
        (START, "{ to: two, when: 'count(a.b, 1d) > 1' }", "only an audience can use"),
        (START, "{ to: two, when: in_audience(pro) }", NOT_REEVALUATED_WARNING),
        (exit.as_str(), DONE_TRANSITION, NOT_REEVALUATED_WARNING),
    ] {
        let found = problems(&journey(keys, transitions));
        assert!(found.contains(expected), "{keys} {transitions}: {found}");
    }
    let branches = "{ to: two, when: in_audience(pro) }, { to: two, otherwise: true }";
    assert_eq!(problems(&journey(START, branches)), "");
}

#[test]
fn publishing_audience_rules_needs_existing_audiences() {
    let received = ["a.start", "a.done"].map(|kind| (kind.to_owned(), Fields::default()));
    let known = CompileContext {
        audiences: Some(["dormant".to_owned()].into()),
        seen: Some(SeenNames { types: received.into(), ..SeenNames::default() }),
        ..CompileContext::default()
    };
    for (keys, transitions) in [
        ("entry: [{ joins: dormant, per_day: 1 }]", "{ to: two, on: a.done }"),
        ("entry: [{ on: a.start }]", "{ to: two, all: [a.done, { leaves: dormant }] }"),
        ("entry: [{ on: a.start, when: in_audience(dormant) }]", "{ to: two, on: a.done }"),
    ] {
        let text = journey(keys, transitions);
        let checked = Journey::compile(&text, &known).expect("a journey");
        assert_eq!(checked.warnings, [], "{text}");
        assert_eq!(Vec::from_iter(checked.compiled.audiences()), ["dormant"]);

        let found = Journey::compile(&text.replace("dormant", "dormnat"), &known).expect_err(&text);
        assert_eq!(found[0].message, "there is no audience `dormnat`");
        assert_eq!(found[0].help.as_deref(), Some("did you mean `dormant`?"));
    }
}

#[test]
fn explanations_name_audiences_and_dates_rather_than_signal_types() {
    let keys = "entry: [{ joins: pro, per_day: 500 }, { date: customer.d, every: year, offset: -3d, at: '09:00', per_day: 5 }], \
                exit: [{ leaves: pro }]";
    let text = journey(keys, "{ to: two, on: a.done }");
    let compiled = compile(&text);
    let plain = compile(&journey("entry: [{ on: a.start }]", "{ to: two, on: a.done }"));
    let preview = diff_versions(Some(&plain), &compiled).journey.into_iter();
    let preview = Vec::from_iter(preview.map(|change| change.text)).join("\n");
    for shown in [mermaid(&compiled), preview] {
        for part in [
            "joining pro",
            "leaving pro",
            "at most 500 a day",
            "the date customer.d, every year, offset -3d, at 09:00",
        ] {
            assert!(shown.contains(part), "{part}: {shown}");
        }
        assert!(!shown.contains("customer.pro"), "{shown}");
    }
    let world =
        check_events(&[&text], &[("0s", JOINING_SIGNAL, ""), ("1m", "wait", "start one 1")]);
    let exit = "exit: waits for the customer to leave `pro`";
    assert_eq!(world.why("1m").exits[0].text, exit);
}

#[test]
fn the_expected_signal_order_excludes_audience_notices() {
    let text = "
journey: j
reentry: { mode: never }
entry: [{ joins: pro, per_day: 1 }]
stages:
  - { stage: one, transitions: [{ to: two, on: a.first }] }
  - { stage: two, transitions: [{ to: three, leaves: pro }] }
  - { stage: three, transitions: [{ to: four, on: a.second }] }
  - { stage: four, end: done }
";
    let found = expected_order(&compile(text));
    assert_eq!(found.kinds, ["a.first", "a.second"]);
    assert_eq!(found.starts, ["a.first"]);
    assert_eq!(found.follows, [("a.first".to_owned(), "a.second".to_owned())]);
}
