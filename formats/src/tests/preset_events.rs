//! The customer, profile, meanings and amounts that the presets find in their vendors' events.

use super::skip;
use crate::hook::{Definition, Event, Item, Request, Scope, preview};
use crate::meanings::{combine, validate};
use crate::presets::{Files, Preset};
use serde_json::{Map, Value as Json, json};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::document;
use sojourn_journey::language::expr::{EvalFailure, EvalSettings, Expression};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A built-in preset, as a new integration has it.
struct Application {
    hook: Definition,
    events: Vec<v1::BusinessEvent>,
}

impl Application {
    fn connect(name: &str) -> Application {
        let (_, files) = Files::built_in().find(|(own, _)| *own == name).unwrap();
        let preset = Preset::parse(files).unwrap();
        let values = preset.example_values().unwrap();
        let meanings = preset.meanings(&values).unwrap();
        validate(&meanings).unwrap();

        let document = values.fill_placeholders(&preset.files.hook).unwrap();
        Application {
            hook: Definition::parse(&document).unwrap(),
            events: combine(&v1::MeaningSource::default(), &meanings, &|_| false),
        }
    }

    fn receive(&self, topic: &str, body: &Json) -> Item {
        let headers = ["x-shopify-topic", "x-wc-webhook-topic"];
        let request = Request {
            headers: headers.map(|name| (name.to_owned(), topic.to_owned())).into(),
            body: body.to_string().into_bytes(),
            ..Request::default()
        };
        preview::map_request_by_document("app", &self.hook, &request).unwrap().items.remove(0)
    }

    /// The fields of each meaning that a signal has, and whether it could count as revenue.
    fn meanings_of(&self, signal: &v1::Signal) -> Map<String, Json> {
        let data: Json = serde_json::from_slice(&signal.data).unwrap();
        let bound = json!({ "type": signal.r#type, "data": data }).to_string();
        let bound = Value::from_json(bound.as_bytes()).unwrap();
        let holds = |condition: &str| condition.is_empty() || evaluate(condition, &bound) == true;

        let mut meanings = Map::new();
        for event in self.events.iter().filter(|event| event.on.contains(&signal.r#type)) {
            if !holds(&event.condition) {
                continue;
            }
            let mut fields = json!({ "is_real": holds(&event.revenue_condition) });
            for (name, expression) in &event.fields {
                fields[name] = evaluate(expression, &bound);
            }
            meanings.insert(event.meaning.clone(), fields);
        }
        meanings
    }
}

/// Evaluates an expression as a journey would. An unknown value is null, and an error fails the test.
fn evaluate(source: &str, signal: &Value) -> Json {
    let expression = Expression::parse(source).unwrap();
    match expression.eval_with(&EvalSettings::with_cost(100_000), &[("signal", signal)]) {
        Ok(value) => serde_json::from_str(&value.to_json()).unwrap(),
        Err(EvalFailure::Unknown(_)) => Json::Null,
        Err(EvalFailure::Error(why)) => panic!("{source}: {why}"),
    }
}

/// Whether `found` has all the fields of `expected`, with the same values.
fn includes(found: &Json, expected: &Json) -> bool {
    match (found, expected) {
        (_, Json::Object(fields)) => fields.iter().all(|(name, one)| includes(&found[name], one)),
        (Json::Array(found), Json::Array(expected)) => {
            found.len() == expected.len() && found.iter().zip(expected).all(|(a, b)| includes(a, b))
        }
        (Json::Number(a), Json::Number(b)) => {
            (a.as_f64().unwrap() - b.as_f64().unwrap()).abs() < 1e-9
        }
        _ => found == expected,
    }
}

fn describe_customer(event: &Event) -> String {
    let identifiers = event.signal.identifiers.iter().map(|id| format!("{}={}", id.name, id.value));
    match &event.about {
        Some(about) => about.to_string(),
        None => Vec::from_iter(identifiers).join(" "),
    }
}

fn describe_profile(event: &Event) -> String {
    let profile = event.profile.clone().unwrap_or_default();
    let set = profile.set.iter().map(|(name, value)| format!("{name}={value}"));
    let fill = profile.fill.iter().map(|(name, value)| format!("{name}?={value}"));
    let consent = profile.consent.map(|kind| format!("{kind:?}"));
    Vec::from_iter(set.chain(fill).chain(consent)).join(", ")
}

/// Checks the cases of one part of `preset_events.yaml`.
fn check_cases(part: &str, body_of: impl Fn(&str, &Json) -> Json) {
    let file = document::to_json(include_str!("preset_events.yaml")).unwrap();
    let mut file: BTreeMap<String, BTreeMap<String, Vec<Json>>> =
        serde_json::from_str(&file).unwrap();

    let mut faults = Vec::new();
    for (preset, cases) in file.remove(part).unwrap() {
        let application = Application::connect(&preset);
        for case in cases {
            let topic = case["topic"].as_str().unwrap_or_default();
            let event = application.receive(topic, &body_of(&preset, &case)).event;
            let event = event.unwrap_or_else(|why| panic!("{case}: {why:?}"));
            let copy = event.about.as_ref().map(|about| about.signal(&event.signal));
            let meanings = application.meanings_of(copy.as_ref().unwrap_or(&event.signal));
            let expected = case["means"].as_object().cloned().unwrap_or_default();

            let customer = describe_customer(&event);
            let profile = describe_profile(&event);
            let is_right = event.notes.is_empty()
                && case["customer"] == customer
                && case["profile"].as_str().unwrap_or_default() == profile
                && meanings.len() == expected.len()
                && expected.keys().all(|name| meanings.contains_key(name))
                && includes(&Json::Object(meanings.clone()), &Json::Object(expected));
            if !is_right {
                let found = json!([customer, profile, meanings, event.notes]);
                faults.push(format!("{preset}, {}: {found}", case["case"]));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn each_event_gives_the_right_customer_profile_meanings_and_amounts() {
    check_cases("own", |_, case| case["body"].clone());
}

/// The folder of the public samples of webhooks. Without it, the test is skipped.
pub(super) fn public_samples() -> Option<PathBuf> {
    let named = std::env::var_os("SOJOURN_SHARED").map(PathBuf::from);
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared");
    let folder = named.unwrap_or_else(beside).join("data/webhooks");
    if !folder.exists() {
        skip::skipped("the public samples of webhooks are missing");
        return None;
    }
    Some(folder)
}

#[test]
fn each_public_sample_gives_the_right_customer_profile_meanings_and_amounts() {
    let Some(folder) = public_samples() else { return };

    check_cases("public", |preset, case| {
        let file = folder.join(preset).join(format!("{}.json", case["case"].as_str().unwrap()));
        serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
    });
}

#[test]
fn an_order_that_is_too_large_for_a_signal_keeps_its_items_and_total() {
    let line = json!({
        "title": "Mug", "variant_title": "Blue", "name": "Mug - Blue", "quantity": 2, "price": "4.50",
        "total": "9.00", "description": "x".repeat(1_000),
    });
    let order = json!({
        "id": 1, "email": "ann@example.org", "billing": { "email": "ann@example.org" },
        "status": "processing", "total_price": "2700.00", "total": "2700.00", "line_items": vec![line; 300],
    });
    let item = json!({ "name": "Mug - Blue", "variant": "", "quantity": 2, "total": 9 });
    let expected = json!({ "total": 2700, "items": vec![item; 300] });

    for (preset, topic) in [("shopify", "orders/create"), ("woocommerce", "order.created")] {
        let application = Application::connect(preset);
        let event = application.receive(topic, &order).event.unwrap();
        assert!(event.notes[0].contains("trim_to"), "{preset}");
        assert!(includes(&application.meanings_of(&event.signal)["order.placed"], &expected));
    }
}

#[test]
fn woocommerce_answers_its_ping_and_identifies_an_event_by_its_order_and_utc_time() {
    let shop = Application::connect("woocommerce");
    let reply_to = |body: &str| {
        let sample = v1::PreviewHookRequest { body: body.to_owned(), ..Default::default() };
        let scope = Scope::from_request(&preview::request_from_sample(&sample)).unwrap();
        shop.hook.handshake_reply(&scope).map(|reply| reply.status)
    };
    assert_eq!(reply_to("webhook_id=12"), Some(200));
    assert_eq!(reply_to(r#"{"id":1,"webhook_id":12}"#), None);

    let signal_of = |id: u32, status: &str| {
        let order = json!({
            "id": id, "status": status, "billing": { "email": "ann@example.org" },
            "date_modified": "2026-03-05T04:30:00", "date_modified_gmt": "2026-03-05T09:30:00",
        });
        shop.receive("order.updated", &order).event.unwrap().signal
    };
    let unpaid = signal_of(1, "pending");
    let paid = signal_of(1, "processing");
    assert_eq!(unpaid.time, Some(1_772_703_000_000_000));
    assert!(paid.time > unpaid.time && paid.id != unpaid.id);
    assert_eq!(signal_of(1, "processing").id, paid.id);
    assert_ne!(signal_of(2, "processing").id, paid.id);

    let order = json!({ "id": 1, "customer_id": 7, "date_modified_gmt": "2026-03-05T09:30:00" });
    let id_in = |topic: &str| shop.receive(topic, &order).event.unwrap().signal.id;
    assert_ne!(id_in("order.created"), id_in("order.updated"));
}

#[test]
fn a_shopify_order_does_not_make_undated_consent_look_new() {
    let shop = Application::connect("shopify");
    for (field, value) in [
        ("email_marketing_consent", json!({ "state": "subscribed", "consent_updated_at": null })),
        ("accepts_marketing", json!(true)),
    ] {
        let mut order = json!({
            "id": 1, "created_at": "2026-03-02T10:00:00Z", "buyer_accepts_marketing": true,
            "customer": { "id": 7, "email": "ann@example.org", "created_at": "2020-01-01T00:00:00Z" },
        });
        order["customer"][field] = value;

        for topic in ["orders/create", "checkouts/update"] {
            let profile = shop.receive(topic, &order).event.unwrap().profile.unwrap();
            assert_eq!(profile.consent_time, Some(1_577_836_800_000_000), "{field} in {topic}");
        }
    }
}

#[test]
fn a_tick_in_a_shopify_order_may_be_old_unless_the_order_shows_no_earlier_consent() {
    let shop = Application::connect("shopify");
    for (state, earliest) in [(None, Some(1_577_836_800_000_000)), (Some("not_subscribed"), None)] {
        let mut order = json!({
            "id": 1, "email": "ann@example.org", "buyer_accepts_marketing": true,
            "customer": { "id": 7, "email": "ann@example.org", "created_at": "2020-01-01T00:00:00Z" },
        });
        if let Some(state) = state {
            order["customer"]["email_marketing_consent"] = json!({ "state": state });
        }

        let profile = shop.receive("orders/create", &order).event.unwrap().profile.unwrap();
        assert!(profile.consent.is_some());
        assert_eq!(profile.earliest_consent, earliest, "{state:?}");
    }
}

#[test]
fn at_level_12_profiles_stay_off_in_an_integration_that_was_created_without_them() {
    let (_, new) = Files::built_in().find(|(name, _)| *name == "calendly").unwrap();
    let old = Files { preset: "title: Calendly".to_owned(), ..Files::default() };
    let mut saved_again = new.clone();
    saved_again.keep_level_12_behaviour(Some(&old));
    let booking = json!({ "event": "invitee.created", "payload": { "email": "ann@example.org" } });

    for (installed, setting, is_on) in [
        (&new, None, true),
        (&new, Some("false"), false),
        (&old, None, false),
        (&saved_again, None, false),
        (&old, Some("true"), true),
    ] {
        let mut files = new.clone();
        files.keep_level_12_behaviour(Some(installed));
        let preset = Preset::parse(files).unwrap();
        let given = setting.iter().map(|value| ("profiles".to_owned(), (*value).to_owned()));
        let values = preset.values(&given.collect(), "").unwrap();
        let document = values.fill_placeholders(&preset.files.hook).unwrap();

        let calendly = Application { hook: Definition::parse(&document).unwrap(), events: vec![] };
        assert_eq!(calendly.receive("", &booking).event.unwrap().profile.is_some(), is_on);
    }
}

#[test]
fn a_profile_refuses_reserved_attributes_and_skips_unusable_values() {
    let document = |profile: &str| {
        let text =
            format!("type: '\"a.b\"'\ncustomer: {{ email: body.email }}\nprofile: {profile}");
        Definition::parse(&text)
    };
    for name in ["tags", "Unsubscribed", "email"] {
        let error = document(&format!("{{ fill: {{ {name}: body.x }} }}")).unwrap_err();
        assert!(error.contains("a profile cannot have"), "{error}");
    }

    let rule =
        "{ set: { name: body.name, time_zone: body.zone, city: body.city }, consent: body.ok }";
    let application = Application { hook: document(rule).unwrap(), events: vec![] };
    let body = json!({
        "email": "ann@example.org", "name": "x".repeat(300), "zone": "Mars", "city": "Oslo", "ok": "yes",
    });
    let event = application.receive("", &body).event.unwrap();
    assert_eq!(describe_profile(&event), "city=Oslo");
    assert_eq!(event.notes.len(), 3, "{:?}", event.notes);
}
