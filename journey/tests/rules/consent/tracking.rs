//! Each reader's choice about tracking, as described in docs/messages/tracking.md.

use crate::helper::{World, at, parse_span, signal};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::state::ConsentSource;
use sojourn_journey::customers::contact::statement::{Confirmation, ConsentStatement, Submission};
use sojourn_journey::customers::contact::tracking::checkbox_label;
use sojourn_journey::customers::contact::unconfirmed::UNVERIFIED_ADDRESS_TIME;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_journey::linking::{Link, LinkCause, Settings};

const OPEN_JOURNEY: &str =
    "{ journey: read, entry: [{ on: email.opened }], stages: [{ stage: s, end: done }] }";

fn ann() -> Identifier {
    Identifier::new("email", "ann@example.org").expect("an identifier")
}

/// A known customer after these steps, which are an hour apart.
fn customer_after(steps: &str) -> Customer {
    let mut world = World::new(&[OPEN_JOURNEY]);
    let mut now = at("1h");
    let mut submitted_at: Option<Time> = None;
    for step in ["known"].into_iter().chain(steps.split_whitespace()) {
        let copy = |value| format!(r#"crm.synced attributes={{"email_tracking_consent":{value}}}"#);
        let (text, statement) = match step {
            "known" => (r#"crm.synced attributes={"name":"Ann"}"#.to_owned(), None),
            "agree" | "late_agree" => ("email.tracking.agreed".to_owned(), None),
            "decline" => ("email.tracking.declined".to_owned(), None),
            "open" => ("email.opened".to_owned(), None),
            "yes" => (copy("true"), None),
            "no" => (copy("false"), None),
            "blank" => (copy("null"), None),
            "unclear" => (copy(r#""perhaps""#), None),
            "submit" => {
                submitted_at = Some(now);
                let form = "news".to_owned();
                let submission = Submission { form, double_opt_in: true, ..Default::default() };
                let text = r#"form.sent {"email_tracking_consent":true}"#.to_owned();
                (text, Some(ConsentStatement::Submission(submission)))
            }
            "confirm" => {
                let form = "news".to_owned();
                let confirmation = Confirmation { submitted_at, form, ..Default::default() };
                let text = "email.subscription.confirmed".to_owned();
                (text, Some(ConsentStatement::Confirmation(confirmation)))
            }
            other => panic!("unknown step {other}"),
        };

        let mut signal = signal(&text, &now.0.to_string(), now);
        signal.identifiers = vec![ann()];
        match step {
            "submit" => signal.address_time = Some(UNVERIFIED_ADDRESS_TIME),
            "late_agree" => signal.time = Some(at("1h")),
            "open" => signal.source = "sojourn".to_owned(),
            _ => {}
        }
        world.simulation.send_signal_with_consent((&signal, statement.as_ref()));
        now = now.plus(parse_span("1h"));
        world.simulation.advance(now);
    }
    world.simulation.customer(&ann()).expect("a record").clone()
}

#[test]
fn each_setting_tracks_the_documented_readers() {
    // Who is tracked of a reader who agreed, one who was not asked, and one who declined.
    for (policy, cluster_tracks, expected) in [
        ("{}", false, [false, false, false]),
        ("{}", true, [true, true, false]),
        ("tracking: default", true, [true, true, false]),
        ("tracking: everyone", false, [true, true, false]),
        ("tracking: agreed", false, [true, false, false]),
        ("tracking: agreed", true, [true, false, false]),
        ("tracking: nobody", true, [false, false, false]),
    ] {
        let mode = ContactPolicy::read(policy).expect("a policy").tracking_mode();
        let tracked = [Some(true), None, Some(false)].map(|one| mode.tracks(one, cluster_tracks));
        assert_eq!(tracked, expected, "{policy}");
    }
    assert!(ContactPolicy::read("tracking: true").is_err());
}

#[test]
fn an_outdated_copy_never_undoes_a_readers_choice() {
    for (steps, expected) in [
        ("", None),
        ("blank", None),
        ("yes", Some(true)),
        ("yes blank", Some(true)),
        ("yes unclear", Some(false)),
        ("no yes", Some(true)),
        ("yes decline yes", Some(false)),
        ("decline no yes", Some(false)),
        ("decline agree", Some(true)),
        ("decline late_agree", Some(false)),
        ("no agree no", Some(true)),
        ("yes agree no", Some(false)),
        ("submit", None),
        ("submit confirm", Some(true)),
        ("decline submit", Some(false)),
        ("decline submit confirm", Some(true)),
        ("submit decline confirm", Some(false)),
        ("no submit confirm no", Some(true)),
    ] {
        assert_eq!(customer_after(steps).tracking_choice(), expected, "{steps}");
    }
}

#[test]
fn a_confirmed_choice_names_its_form() {
    let customer = customer_after("submit confirm yes");
    let evidence = &customer.consent_record().tracking.as_ref().expect("a choice").evidence;
    assert_eq!((evidence.source, evidence.form.as_str()), (ConsentSource::Form, "news"));
    assert_eq!(evidence.at, at("2h"));
}

#[test]
fn earlier_emails_stop_reporting_opens_when_the_reader_declines() {
    assert_eq!(customer_after("agree open").runs.len(), 1);
    assert_eq!(customer_after("agree decline open").runs.len(), 0);
}

#[test]
fn a_merge_keeps_a_refusal_and_otherwise_an_agreement() {
    for (one, other, expected) in [
        ("decline", "known agree", Some(false)),
        ("no", "known yes", Some(false)),
        ("agree", "", Some(true)),
    ] {
        for sides in [[one, other], [other, one]] {
            let [mut into, from] = sides.map(customer_after);
            let cause = LinkCause::Backfill;
            let link = Link {
                identifier: ann(),
                into: ann(),
                revision: 0,
                at: at("9d"),
                cause,
                inherits_forgotten_runs: true,
            };
            into.absorb(&from, link);
            assert_eq!(into.tracking_choice(), expected, "{sides:?}");
        }
    }
}

/// The choice after steps an hour apart. `crm1:yes` is a copy from the source `crm` about `id=1`,
/// and `merge` joins `id=1` and `id=2`. The cluster is a level behind until `upgrade`.
fn choice_of_merged_customer(steps: &str) -> Option<bool> {
    let id = |value: &str| Identifier::new("id", value).expect("an identifier");
    let mut simulation = World::new(&[]).simulation;
    simulation.link_identifiers(Settings { names: vec!["id".to_owned()], ..Settings::default() });
    if steps.contains("upgrade") {
        simulation.set_level(OLDEST_LEVEL);
    }

    for (hour, step) in steps.split(' ').enumerate() {
        let now = at(&format!("{}h", hour + 1));
        simulation.advance(now);
        match step.split_once(':') {
            Some((sender, answer)) => {
                let (source, subject) = sender.split_at(sender.len() - 1);
                let text = match answer {
                    "agree" => "email.tracking.agreed".to_owned(),
                    "none" => r#"crm.synced attributes={"name":"Ann"}"#.to_owned(),
                    _ => {
                        format!(r#"crm.synced attributes={{"email_tracking_consent":"{answer}"}}"#)
                    }
                };
                let mut signal = signal(&text, &hour.to_string(), now);
                signal.identifiers = vec![id(subject)];
                signal.source = source.to_owned();
                simulation.signal(&signal);
            }
            None if step == "merge" => simulation.merge(&id("2"), &id("1")).expect("a merge"),
            None => simulation.set_level(NEWEST_LEVEL),
        }
    }
    simulation.customer(&id("1")).expect("a record").tracking_choice()
}

#[test]
fn after_a_merge_only_a_changed_answer_lifts_a_refusal() {
    for (steps, is_tracked) in [
        ("crm1:yes list2:no merge crm1:yes", false),
        ("list1:no crm2:yes merge crm2:yes", false),
        ("crm1:yes list2:no merge list2:no crm1:yes list2:no crm1:yes", false),
        // The CRM has the person twice.
        ("crm1:yes crm2:no merge crm2:no crm1:yes", false),
        ("crm1:yes list2:no merge export1:yes", false),
        ("crm1:yes list2:no merge crm1:no crm1:yes", true),
        ("crm1:yes list2:no merge crm1:yes list2:yes", true),
        ("crm1:yes list2:no merge list2:yes list2:no crm1:yes", false),
        ("crm1:yes list2:no merge app1:agree", true),
        ("crm1:none list2:no merge crm1:yes", true),
        // The earlier release did not keep the other record's answer.
        ("crm1:yes list2:no merge upgrade crm1:yes", false),
        ("crm1:yes list2:no merge upgrade app1:agree", true),
        ("crm1:none list2:none merge crm1:no upgrade crm1:yes", true),
    ] {
        assert_eq!(choice_of_merged_customer(steps), Some(is_tracked), "{steps}");
    }
}

#[test]
fn a_restore_keeps_the_choice_that_was_made_after_the_backup() {
    for (backed_up, later, expected) in [
        ("agree", "agree decline", false),
        ("decline", "decline agree", true),
        ("submit", "submit confirm decline", false),
    ] {
        let logged = customer_after(later).consent_record().without_personal_data();
        let mut restored = customer_after(backed_up);
        restored.apply(&restored.change_to_restore_logged_evidence(&logged, false));
        assert_eq!(restored.tracking_choice(), Some(expected), "{later}");
    }
}

#[test]
fn the_checkbox_is_labelled_in_the_readers_language_or_else_in_english() {
    assert!(checkbox_label("de-AT").contains("E-Mails"));
    assert_eq!(checkbox_label("fi"), checkbox_label("en"));
}
