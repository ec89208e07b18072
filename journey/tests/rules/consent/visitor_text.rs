//! Which emails can repeat a form's field `name` to an address that is not confirmed.

use crate::helper::compile;
use sojourn_journey::language::visitor_text::VisitorControlledFields;

/// The values that the journeys' emails would leak. `MAIL` stands for an email's keys up to its text.
fn exposed_values(journeys: &[&str]) -> String {
    let compiled = Vec::from_iter(journeys.iter().map(|rules| {
        let rules = rules.replace("MAIL", "to: '{{ customer.email }}', subject: s, text:");
        compile(&format!("journey: j\n{rules}"))
    }));
    let journeys = Vec::from_iter(compiled.iter().map(|journey| &**journey));

    let text = VisitorControlledFields::trace("web.guide.asked", &["name".to_owned()], &journeys);
    let emails = journeys.iter().flat_map(|journey| text.emails_before_confirmation(journey));
    Vec::from_iter(emails.filter_map(|email| Some(email.printed?.to_string()))).join(" ")
}

#[test]
fn a_form_field_is_flagged_however_an_email_prints_it() {
    let journey = "entry: [{ on: web.guide.asked }]
variables:
  name: { from: signal.data.name }
  greeting: { from: '\"Dear \" + vars.name' }
  other: { on: crm.lead.saved, from: signal.data.name }
stages: [{ stage: asked, enter: [{ email: { MAIL TEXT } }] }]";

    for (text, expected) in [
        ("'{{ signal.data.name | default: \"there\" }}'", "signal.data.name"),
        ("'{{ signal.data[\"name\"] }}', required: true", "signal.data.name"),
        ("'All: {{ signal.data }}'", "signal.data.name"),
        ("'{% assign n = signal.data.name %}{{ n | upcase }}'", "signal.data.name"),
        ("'{{ vars.greeting }}'", "vars.greeting"),
        ("'{{ web.guide.name }}'", "web.guide.name"),
        ("'{{ signal.data.name }}', internal: true", ""),
        ("'{% if signal.data.name %}Hello{% endif %}'", ""),
        ("'{{ vars.other }} {{ customer.name }} {{ signal.data.plan }}'", ""),
    ] {
        assert_eq!(exposed_values(&[&journey.replace("TEXT", text)]), expected, "{text}");
    }
}

#[test]
fn form_fields_are_not_flagged_in_a_stage_reached_only_after_confirmation() {
    let journey = "entry: [{ on: web.guide.asked }]
variables: { name: { from: signal.data.name } }
stages:
  - { stage: asked, transitions: [{ to: welcomed, TRIGGER }] }
  - { stage: welcomed, enter: [{ email: { MAIL '{{ vars.name }}' } }] }";

    for (trigger, expected) in [
        ("on: email.subscription.confirmed", ""),
        ("on: email.preferences.changed", ""),
        ("all: [email.subscribed, web.page.viewed]", ""),
        ("on: [email.subscribed, web.page.viewed]", "vars.name"),
        ("after: 1d", "vars.name"),
    ] {
        assert_eq!(exposed_values(&[&journey.replace("TRIGGER", trigger)]), expected, "{trigger}");
    }
}

#[test]
fn a_form_field_is_traced_into_another_journey_through_signal_data_or_attributes() {
    let sender = "entry: [{ on: web.guide.asked }]
stages: [{ stage: asked, enter: [{ signal: { type: crm.lead.saved, KEY: { who: '{{ signal.data.name }}' } } }] }]";
    let reader = "entry: [{ on: crm.lead.saved }]
stages: [{ stage: saved, enter: [{ email: { MAIL '{{ signal.data.who }} {{ customer.who }}' } }] }]";

    assert_eq!(exposed_values(&[reader]), "");
    assert_eq!(exposed_values(&[reader, &sender.replace("KEY", "data")]), "signal.data.who");
    assert_eq!(exposed_values(&[reader, &sender.replace("KEY", "attributes")]), "customer.who");

    let tagger = "entry: [{ on: web.guide.asked }]
stages: [{ stage: asked, enter: [{ add_tags: ['{{ signal.data.name }}'] }] }]";
    assert_eq!(exposed_values(&[&reader.replace("who", "tags"), tagger]), "customer.tags");
}
