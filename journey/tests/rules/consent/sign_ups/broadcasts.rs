//! The consent that broadcasts and journeys need, as described in docs/messages/consent.md.

use super::{CONFIRMATION_JOURNEY, History, MARKETING_JOURNEY, THANK_YOU_JOURNEY, ann};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::permission::MissingConsent::{
    self, LeftEveryTopic, LeftTopics, NeverAsked, Unconfirmed,
};
use sojourn_journey::customers::contact::permission::{ConsentRules, MessageOrigin};
use sojourn_journey::customers::contact::state::{ConsentSource, ConsentState};
use sojourn_journey::customers::contact::statement::{
    Confirmation, ConsentAnswers, ConsentStatement,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Settings;
use std::sync::Arc;

const SYNC: &str = r#"crm.synced attributes={"lifecycle":"lead"}"#;
const VOUCH: &str = r#"crm.synced attributes={"only_from_form":false}"#;

/// A policy under which only the rules that always apply keep a broadcast away.
const NO_REQUIREMENT: &str = "require_consent: none";

/// Takes the steps of [`History`], and those that concern topics. The steps before `upgrade` leave
/// a record like those written before level 12.
fn history_after(journeys: &[&str], policy: &str, steps: &str) -> History {
    let mut history = History::from_steps(journeys, "wait");
    history.world.simulation.use_outbox(ContactPolicy::read(policy).expect("a policy"));
    let mut is_before_upgrade = steps.contains("upgrade");

    for step in steps.split(' ') {
        match step.split_once(':').unwrap_or((step, "")) {
            ("upgrade", _) => is_before_upgrade = false,
            ("sync", _) => history.send(SYNC, None),
            ("message", _) => {
                history.world.simulation.record_all_customers();
                history.send("customer.message_requested", None);
            }
            ("delivered_with_attributes", _) => {
                history.send(r#"relay.delivered attributes={"mailbox":"Gmail"}"#, None);
            }
            ("vouch", _) => history.send(VOUCH, None),
            ("confirm", topics) if !topics.is_empty() => confirm_topics(&mut history, topics),
            ("join", topic) => choose_topic(&mut history, topic, ConsentState::Subscribed),
            ("leave", topic) => choose_topic(&mut history, topic, ConsentState::OptedOut),
            ("blank", topic) if !topic.is_empty() => {
                choose_topic(&mut history, topic, ConsentState::NoConsent)
            }
            ("yes", _) => {
                let overall = ConsentState::Subscribed;
                let source = ConsentSource::Import;
                let answers = ConsentAnswers { overall, source, ..Default::default() };
                history.send("customer.imported", Some(&ConsentStatement::Answers(answers)));
            }
            _ => history.take_step(step),
        }
        if is_before_upgrade {
            history.world.simulation.edit_customer(&ann(), remove_fields_of_level_12);
        }
        history.now = history.now.plus(crate::helper::parse_span("1h"));
        history.world.simulation.advance(history.now);
    }
    history
}

fn remove_fields_of_level_12(customer: &mut Customer) {
    if let Some(record) = customer.consent.as_mut().map(Arc::make_mut) {
        record.basis = None;
        record.list_answers.clear();
    }
}

fn confirm_topics(history: &mut History, topics: &str) {
    let topics = topics.split('+').map(|topic| (topic.to_owned(), ConsentState::Subscribed));
    let confirmation = ConsentStatement::Confirmation(Confirmation {
        submitted_at: history.first_submission.take(),
        form: "news".to_owned(),
        topics: topics.collect(),
        ..Confirmation::default()
    });
    history.send("email.subscription.confirmed", Some(&confirmation));
}

fn choose_topic(history: &mut History, topic: &str, state: ConsentState) {
    let topics = [(topic.to_owned(), state)].into();
    let answers = ConsentAnswers { source: ConsentSource::Link, topics, ..Default::default() };
    history.send("email.preferences.changed", Some(&ConsentStatement::Answers(answers)));
}

/// What a customer lacks for a broadcast on a topic. The form offers the topic `news`.
fn missing_for_broadcast(
    customer: &Customer,
    policy: &str,
    topic: Option<&str>,
) -> Option<MissingConsent> {
    let policy = ContactPolicy::read(policy).expect("a policy");
    let chosen = customer.consent_record().topics.iter();
    let choices = chosen.map(|(name, e)| (name.as_str(), e.state == ConsentState::Subscribed));
    let form_topics = |_: &str| vec!["news".to_owned()];
    let rules = ConsentRules::new(MessageOrigin::Broadcast, &policy, customer, &form_topics);
    rules.missing_consent(customer, topic, &choices.collect())
}

fn customer_after(steps: &str) -> Customer {
    history_after(&[CONFIRMATION_JOURNEY, THANK_YOU_JOURNEY], "{}", steps).customer()
}

#[test]
fn someone_known_only_from_a_transactional_email_gets_only_the_broadcasts_that_they_ask_for() {
    for (steps, gets_news, gets_others) in [
        ("message", false, false),
        ("message message", false, false),
        ("message relay.delivered", false, false),
        ("message delivered_with_attributes", false, false),
        ("message submit", false, false),
        ("message join:news", true, false),
        ("message email.subscribed", true, true),
        ("message shop.ordered", true, true),
        ("message sync", true, true),
        ("message customer.imported", true, true),
        ("shop.ordered message", true, true),
    ] {
        let customer = customer_after(steps);
        let gets = |topic| missing_for_broadcast(&customer, NO_REQUIREMENT, topic).is_none();
        assert_eq!([gets(Some("news")), gets(None)], [gets_news, gets_others], "{steps}");
    }
}

#[test]
fn a_journey_does_not_write_to_someone_known_only_from_a_transactional_email() {
    // A delivery report starts the journey that thanks, but shows no relationship.
    for (steps, expected) in [
        ("message relay.delivered", ""),
        ("message email.subscribed relay.delivered", "Thanks"),
        ("message shop.ordered", "Thanks"),
        ("message submit", "Confirm"),
    ] {
        let history = history_after(&[CONFIRMATION_JOURNEY, THANK_YOU_JOURNEY], "{}", steps);
        assert_eq!(history.subjects(), expected, "{steps}");
    }
}

#[test]
fn a_customer_whom_a_form_created_gets_broadcasts_only_after_consenting() {
    for (steps, expected) in [
        ("submit", Some(Unconfirmed)),
        ("submit sync", Some(Unconfirmed)),
        ("submit shop.ordered sync", Some(Unconfirmed)),
        ("submit customer.imported", Some(Unconfirmed)),
        ("submit join:news", Some(Unconfirmed)),
        ("submit sync submit submit submit submit submit submit", Some(Unconfirmed)),
        ("submit sync confirm", None),
        ("submit sync email.subscribed", None),
        ("submit sync yes", None),
        ("submit vouch", None),
        ("submit sync vouch", None),
        ("sync submit", None),
        ("sync submit sync", None),
        ("sync submit vouch", None),
        ("submit upgrade sync", Some(Unconfirmed)),
        ("submit sync upgrade", Some(Unconfirmed)),
        (
            "submit sync upgrade wait submit wait submit wait submit wait submit wait submit wait submit",
            Some(Unconfirmed),
        ),
        ("submit sync upgrade vouch", None),
        ("sync submit sync upgrade", None),
    ] {
        assert_eq!(
            missing_for_broadcast(&customer_after(steps), NO_REQUIREMENT, None),
            expected,
            "{steps}"
        );
    }
    assert_eq!(
        missing_for_broadcast(&customer_after("submit join:news"), NO_REQUIREMENT, Some("news")),
        None
    );
}

#[test]
fn clearing_only_from_form_subscribes_only_someone_who_signed_up_and_has_not_opted_out() {
    for (steps, expected) in [
        ("submit vouch", ConsentState::Subscribed),
        ("sync vouch", ConsentState::NotAsked),
        ("submit email.unsubscribed vouch", ConsentState::OptedOut),
        ("no submit vouch", ConsentState::OptedOut),
        ("submit pending vouch", ConsentState::Pending),
    ] {
        assert_eq!(customer_after(steps).consent_state(), expected, "{steps}");
    }
}

#[test]
fn consent_that_only_a_confirmation_gave_ends_with_its_last_topic() {
    for (steps, expected) in [
        ("submit confirm:news", None),
        ("submit confirm:news leave:news", Some(LeftTopics)),
        ("sync submit confirm:news leave:news sync", Some(LeftTopics)),
        ("submit confirm:news leave:offers", None),
        ("submit confirm:news+events leave:news", None),
        ("submit confirm:news+events leave:news leave:events", Some(LeftTopics)),
        ("submit confirm:news submit confirm:events leave:events", None),
        ("submit confirm:news join:events leave:news", None),
        ("submit confirm:news leave:news join:news", None),
        ("submit confirm:news join_as_stranger leave:news", Some(LeftTopics)),
        ("submit confirm leave:news", None),
        ("yes submit confirm:news leave:news", None),
        ("submit confirm:news yes leave:news", None),
        ("submit confirm:news leave:news yes", Some(LeftTopics)),
        ("submit confirm:news leave:news email.subscribed", None),
        ("yes no submit confirm:news leave:news", Some(LeftTopics)),
        ("submit confirm:news leave:news upgrade", Some(LeftTopics)),
        ("submit confirm:news upgrade yes leave:news", None),
        ("yes submit confirm:news leave:news upgrade", None),
    ] {
        let customer = customer_after(steps);
        assert_eq!(customer.consent_state(), ConsentState::Subscribed, "{steps}");
        assert_eq!(missing_for_broadcast(&customer, "{}", None), expected, "{steps}");
    }
}

#[test]
fn removing_a_topic_from_the_policy_resumes_nobodys_broadcasts() {
    let policy = ContactPolicy::default();
    for (steps, expected) in [
        ("submit confirm:news", None),
        ("submit confirm:news leave:news", Some(LeftTopics)),
        ("submit confirm:news+events leave:news", Some(LeftTopics)),
    ] {
        let customer = customer_after(steps);
        let rules =
            ConsentRules::new(MessageOrigin::Broadcast, &policy, &customer, &|_| Vec::new());
        assert_eq!(
            rules.missing_consent(&customer, None, &Default::default()),
            expected,
            "{steps}"
        );
    }
}

#[test]
fn required_consent_leaves_out_those_who_were_never_asked() {
    for (setting, steps, topic, expected) in [
        ("none", "sync", None, None),
        ("broadcasts", "sync", None, Some(NeverAsked)),
        ("all", "sync", None, Some(NeverAsked)),
        ("broadcasts", "sync yes", None, None),
        ("broadcasts", "sync join:news", None, Some(NeverAsked)),
        ("broadcasts", "sync join:news", Some("news"), None),
        ("broadcasts", "sync join:news", Some("offers"), Some(NeverAsked)),
    ] {
        let policy = format!("require_consent: {setting}");
        let missing = missing_for_broadcast(&customer_after(steps), &policy, topic);
        assert_eq!(missing, expected, "{setting}: {steps}");
    }
}

#[test]
fn a_broadcast_needs_consent_by_default_unless_it_is_from_before_level_13() {
    let customer = customer_after("sync");
    for (origin, policy, expected) in [
        (MessageOrigin::Broadcast, "{}", Some(NeverAsked)),
        (MessageOrigin::EarlierBroadcast, "{}", None),
        (MessageOrigin::EarlierBroadcast, "require_consent: broadcasts", Some(NeverAsked)),
    ] {
        let policy = ContactPolicy::read(policy).expect("a policy");
        let rules = ConsentRules::new(origin, &policy, &customer, &|_| Vec::new());
        let missing = rules.missing_consent(&customer, None, &Default::default());
        assert_eq!(missing, expected, "{origin:?}: {policy:?}");
    }
}

#[test]
fn a_broadcast_without_a_topic_skips_those_who_have_left_every_topic() {
    let policy =
        "topics: [{ topic: news }, { topic: offers }, { topic: beta, default: unsubscribed }]";
    for (steps, expected) in [
        ("yes", None),
        ("yes leave:news", None),
        ("yes leave:news leave:offers", Some(LeftEveryTopic)),
        ("yes leave:news leave:offers email.subscribed", Some(LeftEveryTopic)),
        ("yes leave:news leave:offers join:beta", None),
        ("yes leave:news leave:offers join:news", None),
        ("yes blank:news blank:offers", None),
        ("yes blank:news leave:offers", Some(LeftEveryTopic)),
        ("sync leave:news leave:offers", Some(LeftEveryTopic)),
    ] {
        assert_eq!(
            missing_for_broadcast(&customer_after(steps), policy, None),
            expected,
            "{steps}"
        );
    }

    let only_opt_in = "topics: [{ topic: beta, default: unsubscribed }]";
    assert_eq!(missing_for_broadcast(&customer_after("yes"), only_opt_in, None), None);
}

#[test]
fn a_journey_needs_consent_only_if_it_or_the_policy_asks_for_it() {
    let with_key = |value: &str| {
        THANK_YOU_JOURNEY.replace("entry:", &format!("require_consent: {value}, entry:"))
    };
    let receipt = with_key("true").replace("text: x", "text: x, required: true");

    for (journey, setting, steps, subjects) in [
        (THANK_YOU_JOURNEY, "broadcasts", "submit shop.ordered", "Confirm Thanks"),
        (
            THANK_YOU_JOURNEY,
            "none",
            "submit confirm:news leave:news shop.ordered",
            "Confirm Thanks",
        ),
        (THANK_YOU_JOURNEY, "all", "shop.ordered", ""),
        (THANK_YOU_JOURNEY, "all", "submit confirm shop.ordered", "Confirm Thanks"),
        (MARKETING_JOURNEY, "all", "submit", "Confirm"),
        (&with_key("true"), "none", "shop.ordered", ""),
        (&with_key("true"), "none", "yes shop.ordered", "Thanks"),
        (&with_key("false"), "all", "shop.ordered", ""),
        (&receipt, "all", "shop.ordered", "Thanks"),
    ] {
        let policy = format!("require_consent: {setting}");
        let history = history_after(&[CONFIRMATION_JOURNEY, journey], &policy, steps);
        assert_eq!(history.subjects(), subjects, "{setting}: {steps}");
    }
}

#[test]
fn a_merge_restricts_nobody_who_could_be_emailed_and_confirms_no_sign_up() {
    let other = Identifier::new("crm", "7").expect("an identifier");
    for (steps, attributes, expected) in [
        ("submit", r#"{"stage":"lead"}"#, Some(Unconfirmed)),
        ("submit", r#"{"email":"ann@example.org"}"#, None),
        ("submit upgrade", r#"{"stage":"lead"}"#, Some(Unconfirmed)),
        ("submit confirm:news leave:news", r#"{"stage":"lead"}"#, Some(LeftTopics)),
    ] {
        let mut history = history_after(&[CONFIRMATION_JOURNEY], "{}", steps);
        let simulation = &mut history.world.simulation;
        let names = vec!["crm".to_owned(), "email".to_owned()];
        simulation.link_identifiers(Settings { names, ..Settings::default() });

        let text = format!("crm.created attributes={attributes}");
        let mut created = crate::helper::signal(&text, "created", history.now);
        created.identifiers = vec![other.clone()];
        simulation.signal(&created);
        simulation.merge(&ann(), &other).expect("a merge");

        let merged = simulation.customer(&other).expect("a record");
        assert_eq!(
            missing_for_broadcast(merged, NO_REQUIREMENT, None),
            expected,
            "{steps} {attributes}"
        );
    }
}

#[test]
fn a_restore_brings_back_what_consent_rests_on() {
    for (backed_up, later, expected) in [
        ("submit upgrade", "sync", Some(Unconfirmed)),
        ("submit sync", "vouch", None),
        ("submit confirm:news leave:news", "sync", Some(LeftTopics)),
        ("submit confirm:news", "yes leave:news", None),
    ] {
        let latest = customer_after(&format!("{backed_up} {later}"));
        let logged = latest.consent_record().without_personal_data();

        let mut restored = customer_after(backed_up);
        restored.apply(&restored.change_to_restore_logged_evidence(&logged, true));
        assert_eq!(missing_for_broadcast(&restored, "{}", None), expected, "{backed_up}, {later}");
    }
}

#[test]
#[ignore = "slow"]
fn an_upgrade_makes_nobody_contactable_and_changes_nothing_for_journeys() {
    let steps = "submit confirm:news leave:news sync shop.ordered yes no blank email.subscribed";
    let steps = Vec::from_iter(steps.split(' '));
    let journeys = [CONFIRMATION_JOURNEY, THANK_YOU_JOURNEY];

    for number in 0..steps.len().pow(3) {
        let step = |place: u32| steps[number / steps.len().pow(place) % steps.len()];
        let sequence = ["submit", step(0), step(1), step(2), "shop.ordered"];
        let with_upgrade_after = |count: usize| {
            let (before, after) = sequence.split_at(count);
            history_after(&journeys, "{}", &[before, &["upgrade"], after].concat().join(" "))
        };

        // Broadcasts go at most to the people whose state allows them, however old the record.
        let old = with_upgrade_after(sequence.len());
        for count in 0..sequence.len() {
            let new = with_upgrade_after(count);
            let states = [&new, &old].map(|history| history.customer().consent_state());
            assert_eq!(states[0], states[1], "{sequence:?}, upgraded after {count}");
            assert_eq!(new.subjects(), old.subjects(), "{sequence:?}, upgraded after {count}");
        }
    }
}
