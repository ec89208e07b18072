//! What the ledger learns from vendors' webhooks and exports.

use super::orders::upload;
use crate::hook::{Definition, Request, preview};
use crate::meanings::{OwnMeanings, PurchaseContext, Source, resolve_workspace};
use crate::presets::{Files, Preset};
use serde_json::{Value as Json, json};
use sojourn_journey::customers::results::rules::PurchaseRules;
use sojourn_journey::customers::results::{OrderReport, from_millionths};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::reports::goal::SignalGoal;

/// The event time of every signal.
const NOW: &str = "2026-03-09T12:00:00Z";

fn compile(sources: Vec<Source>, own: &str, context: &PurchaseContext) -> PurchaseRules {
    let own = OwnMeanings::parse(own).unwrap();
    let rules = resolve_workspace(sources, &own, context, &|_| false).rules;
    PurchaseRules::compile(rules.unwrap()).unwrap()
}

/// Describes what a signal reports, or returns `nothing`.
fn read(rules: &PurchaseRules, kind: &str, id: &str, data: &[u8]) -> String {
    let Ok(Value::Map(data)) = Value::from_json(data) else { panic!("{kind} has no object") };
    let signal = Signal { data, ..Signal::new("app", id, kind) };
    let report = rules.read(&signal, Time::parse(NOW).unwrap());
    report.map_or_else(|| "nothing".to_owned(), describe)
}

fn describe(report: OrderReport) -> String {
    let amount = |millionths: i64| match millionths {
        i64::MAX => "all".to_owned(),
        _ => from_millionths(millionths.into()).to_string(),
    };
    let time = |at: Time| match Value::Timestamp(at).to_text() {
        _ if at == report.at => "now".to_owned(),
        text => text,
    };

    let mut words = vec![report.key.clone()];
    words.extend(report.alias.as_ref().map(|alias| format!("= {alias}")));
    words.extend(report.state.map(|state| format!("{state:?}").to_lowercase()));
    words.extend(report.total.map(amount));
    words.extend(report.currency.clone());
    words.extend(report.placed_at.map(|at| format!("placed {}", time(at))));
    words.extend(report.refunds.iter().map(|(id, sum)| format!("refund {id} of {}", amount(*sum))));
    let refunded = report.refunded_total.filter(|sum| *sum > 0);
    words.extend(refunded.map(|sum| format!("refunded {}", amount(sum))));
    words.extend(report.is_recurring.then(|| "renewal".to_owned()));
    words.extend(report.is_test.then(|| "test".to_owned()));
    words.join(" ")
}

fn with(base: &Json, changes: Json) -> Json {
    let mut changed = base.clone();
    for (name, value) in changes.as_object().unwrap() {
        changed[name] = value.clone();
    }
    changed
}

/// A workspace that has connected one application.
struct Connected {
    preset: &'static str,
    hook: Definition,
    rules: PurchaseRules,
}

impl Connected {
    fn to(name: &'static str) -> Connected {
        let (_, files) = Files::built_in().find(|(own, _)| *own == name).unwrap();
        let preset = Preset::parse(files).unwrap();
        let values = preset.example_values().unwrap();
        let source = Source {
            name: name.to_owned(),
            title: name.to_owned(),
            preset: name.to_owned(),
            types: preset.signals.iter().map(|signal| signal.kind.clone()).collect(),
            meanings: preset.meanings(&values).unwrap(),
        };
        let document = values.fill_placeholders(&preset.files.hook).unwrap();
        Connected {
            preset: name,
            hook: Definition::parse(&document).unwrap(),
            rules: compile(vec![source], "", &PurchaseContext::default()),
        }
    }

    fn receive(&self, topic: &str, record: &Json) -> String {
        let body = match self.preset {
            "stripe" => {
                json!({ "id": "evt_1", "type": topic, "created": 1_773_057_600, "data": { "object": record } })
            }
            _ => record.clone(),
        };
        let headers = ["x-shopify-topic", "x-wc-webhook-topic"];
        let request = Request {
            headers: headers.map(|name| (name.to_owned(), topic.to_owned())).into(),
            body: body.to_string().into_bytes(),
            ..Request::default()
        };
        let mut mapped = preview::map_request_by_document("app", &self.hook, &request).unwrap();
        let event = mapped.items.remove(0).event.unwrap_or_else(|why| panic!("{body}: {why:?}"));
        let copy = event.about.as_ref().map(|about| about.signal(&event.signal));
        let signal = copy.unwrap_or(event.signal);
        read(&self.rules, &signal.r#type, &signal.id, &signal.data)
    }

    /// Checks webhooks, each given as its topic, how it differs from `base` and what it reports.
    fn check(&self, base: &Json, webhooks: Vec<(&str, Json, &str)>) {
        for (topic, changes, expected) in webhooks {
            let found = self.receive(topic, &with(base, changes.clone()));
            assert_eq!(found, expected, "{topic} with {changes}");
        }
    }

    fn import(&self, text: &str) -> Vec<String> {
        let mut reader = upload(&[self.preset], text, "").1.unwrap();
        let rows = std::iter::from_fn(|| reader.next_row().unwrap());
        let signals = rows.map(|row| row.signal.unwrap().wire);
        signals.map(|signal| read(&self.rules, &signal.r#type, &signal.id, &signal.data)).collect()
    }
}

#[test]
fn a_shopify_order_is_followed_from_pending_to_refunded_or_cancelled() {
    let order = json!({
        "id": 7, "email": "ann@example.org", "total_price": "64.97", "currency": "EUR", "test": false,
        "created_at": NOW, "processed_at": NOW, "cancelled_at": null, "financial_status": "paid",
        "source_name": "web", "tags": "",
    });
    let status = |name: &str| json!({ "financial_status": name });
    let cancelled = json!({ "cancelled_at": NOW });
    let migrated = json!({ "processed_at": "2024-05-01T08:00:00-04:00" });
    let loop_renewal = json!({ "source_name": "subscription_contract_checkout_one" });
    let recharge = |tags: &str| json!({ "source_name": "294517", "tags": tags });
    let bare = json!({ "financial_status": null, "processed_at": null, "created_at": null, "source_name": null });

    #[rustfmt::skip]
    let webhooks = vec![
        ("orders/create", status("pending"), "7 unpaid 64.97 EUR placed now"),
        ("orders/create", status("authorized"), "7 unpaid 64.97 EUR placed now"),
        ("orders/create", bare, "7 paid 64.97 EUR placed now"),
        ("orders/paid", json!({}), "7 paid 64.97 EUR placed now"),
        ("orders/updated", json!({ "total_price": "70.00" }), "7 paid 70 EUR placed now"),
        ("orders/fulfilled", status("partially_refunded"), "7 paid 64.97 EUR placed now"),
        ("orders/updated", status("refunded"), "7 paid 64.97 EUR placed now refunded 64.97"),
        ("orders/cancelled", json!({}), "7 cancelled 64.97 EUR placed now"),
        ("orders/fulfilled", cancelled, "7 cancelled 64.97 EUR placed now"),
        ("orders/create", migrated, "7 paid 64.97 EUR placed 2024-05-01T12:00:00Z"),
        ("orders/create", json!({ "processed_at": "2030-01-01T00:00:00Z" }), "7 paid 64.97 EUR placed now"),
        ("orders/create", json!({ "test": true }), "7 paid 64.97 EUR placed now test"),
        ("orders/create", loop_renewal, "7 paid 64.97 EUR placed now renewal"),
        ("orders/create", recharge("Subscription, Subscription Recurring Order"), "7 paid 64.97 EUR placed now renewal"),
        ("orders/create", recharge("Subscription, Subscription First Order"), "7 paid 64.97 EUR placed now"),
        ("checkouts/update", json!({}), "nothing"),
    ];
    Connected::to("shopify").check(&order, webhooks);
}

#[test]
fn a_shopify_refund_is_the_money_that_went_back_in_the_shops_currency() {
    let paid_back =
        |amounts: &[(&str, &str, &str)]| {
            let each = amounts.iter();
            Json::from_iter(each.map(
                |(kind, status, sum)| json!({ "kind": kind, "status": status, "amount": sum }),
            ))
        };
    let money = |shop: &str, buyer: &str| json!({ "shop_money": { "amount": shop }, "presentment_money": { "amount": buyer } });
    let refund = json!({ "id": 31, "order_id": 7, "transactions": [], "refund_line_items": [], "order_adjustments": [] });

    let split = paid_back(&[("refund", "success", "19.99"), ("refund", "pending", "5.00")]);
    let failed = paid_back(&[("refund", "failure", "19.99"), ("void", "success", "64.97")]);
    let in_yen = paid_back(&[("refund", "success", "4800")]);
    let lines =
        json!([{ "subtotal_set": money("0.00", "0") }, { "subtotal_set": money("20.00", "3200") }]);
    let adjustments = json!([{ "amount_set": money("-30.00", "-4800") }]);

    #[rustfmt::skip]
    let webhooks = vec![
        ("refunds/create", json!({}), "7 refund 31 of 0"),
        ("refunds/create", json!({ "transactions": split }), "7 refund 31 of 24.99"),
        ("refunds/create", json!({ "transactions": failed }), "7 refund 31 of 0"),
        ("refunds/create", json!({ "transactions": in_yen, "refund_line_items": lines }), "7 refund 31 of 30"),
        ("refunds/create", json!({ "transactions": in_yen, "order_adjustments": adjustments }), "7 refund 31 of 30"),
    ];
    Connected::to("shopify").check(&refund, webhooks);
}

#[test]
fn every_edit_of_a_woocommerce_order_reports_its_state_at_its_original_time() {
    let order = json!({
        "id": 5, "status": "processing", "total": "4800", "currency": "JPY", "billing": { "email": "ann@example.org" },
        "date_created_gmt": "2026-01-02T10:00:00", "date_paid_gmt": null, "date_completed_gmt": null,
        "date_modified_gmt": "2026-03-09T12:00:00", "created_via": "checkout",
        "line_items": [], "refunds": [], "meta_data": [{ "key": "is_vat_exempt", "value": "no" }],
    });
    let status = |name: &str| json!({ "status": name });
    let shipped = json!({ "status": "shipped", "date_paid_gmt": "2026-01-02T10:01:00" });
    let refunds =
        json!({ "refunds": [{ "id": 6, "total": "-800" }, { "id": 8, "total": "-500" }] });
    let renewed = json!({ "meta_data": [{ "key": "_subscription_renewal", "value": "3" }] });

    #[rustfmt::skip]
    let webhooks = vec![
        ("order.created", status("pending"), "5 unpaid 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", status("on-hold"), "5 unpaid 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", status("failed"), "5 unpaid 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", json!({ "total": "5000" }), "5 paid 5000 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", status("shipped"), "5 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", shipped, "5 paid 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.updated", refunds, "5 paid 4800 JPY placed 2026-01-02T10:00:00Z refunded 1300"),
        ("order.updated", status("refunded"), "5 paid 4800 JPY placed 2026-01-02T10:00:00Z refunded 4800"),
        ("order.updated", status("cancelled"), "5 cancelled 4800 JPY placed 2026-01-02T10:00:00Z"),
        ("order.created", json!({ "created_via": "subscription" }), "5 paid 4800 JPY placed 2026-01-02T10:00:00Z renewal"),
        ("order.updated", renewed, "5 paid 4800 JPY placed 2026-01-02T10:00:00Z renewal"),
        ("order.restored", json!({}), "5 paid 4800 JPY placed 2026-01-02T10:00:00Z"),
    ];
    let shop = Connected::to("woocommerce");
    shop.check(&order, webhooks);
    assert_eq!(shop.receive("order.deleted", &json!({ "id": 5 })), "5 cancelled");
}

#[test]
fn a_stripe_sale_is_its_invoice_which_refunds_reach_in_old_and_new_api_versions() {
    let invoice = |changes: Json| {
        let paid = json!({ "object": "invoice", "id": "in_1", "amount_paid": 1999, "billing_reason": "subscription_create" });
        with(&paid, changes)
    };
    let charge = |changes: Json| {
        let refunded = json!({ "object": "charge", "id": "ch_1", "payment_intent": "pi_1", "amount": 1999, "amount_refunded": 500 });
        with(&refunded, changes)
    };
    let applied = json!({
        "object": "invoice_payment", "id": "inpay_1", "invoice": "in_1", "customer": null,
        "payment": { "type": "payment_intent", "payment_intent": "pi_1" },
    });
    let refund = |status: &str| json!({ "object": "refund", "id": "re_1", "payment_intent": "pi_1", "amount": 500, "status": status });
    let session = json!({ "object": "checkout.session", "id": "cs_1", "mode": "payment", "invoice": "in_1", "payment_intent": "pi_1", "payment_status": "paid", "amount_total": 1999 });

    #[rustfmt::skip]
    let webhooks = vec![
        ("invoice.paid", invoice(json!({})), "in_1 paid 19.99 USD placed now"),
        ("invoice.paid", invoice(json!({ "payment_intent": "pi_1" })), "in_1 = pi_1 paid 19.99 USD placed now"),
        ("invoice.paid", invoice(json!({ "billing_reason": "subscription_cycle" })), "in_1 paid 19.99 USD placed now renewal"),
        ("invoice.paid", invoice(json!({ "currency": "jpy" })), "in_1 paid 1999 JPY placed now"),
        ("invoice.paid", invoice(json!({ "livemode": false })), "in_1 paid 19.99 USD placed now test"),
        ("invoice.paid", invoice(json!({ "amount_paid": 0 })), "nothing"),
        ("invoice_payment.paid", applied, "in_1 = pi_1"),
        ("charge.succeeded", charge(json!({})), "nothing"),
        ("checkout.session.completed", session, "nothing"),
        ("charge.refunded", charge(json!({})), "pi_1 refunded 5"),
        ("charge.refunded", charge(json!({ "invoice": null, "currency": "krw" })), "pi_1 refunded 500"),
        ("charge.refunded", charge(json!({ "invoice": "in_1" })), "in_1 refunded 5"),
        ("refund.created", refund("succeeded"), "pi_1 refund re_1 of 5"),
        ("refund.created", refund("failed"), "nothing"),
    ];
    let common = json!({ "customer": "cus_1", "currency": "usd", "livemode": true });
    Connected::to("stripe").check(&common, webhooks);
}

#[test]
fn a_write_key_counts_its_first_order_in_dollars_unless_that_names_a_currency() {
    let context =
        PurchaseContext { segment_prefixes: vec!["web.".to_owned()], ..Default::default() };
    let rules = compile(Vec::new(), "", &context);
    assert!(rules.is_provisional());

    let products = json!([{ "price": 3.25, "quantity": 2 }, { "price": "1.5" }, { "sku": "7" }]);
    #[rustfmt::skip]
    let events = [
        ("Order_Completed", json!({ "order_id": 7, "total": 27.5 }), "7 paid 27.5 USD placed now"),
        ("order_completed", json!({ "orderId": "7", "revenue": "25", "currency": "eur" }), "7 paid 25 EUR placed now"),
        ("Order_Completed", json!({ "total": 5, "currency": "" }), "app/m1 paid 5 USD placed now"),
        ("Order_Cancelled", json!({ "order_id": 7, "total": 27.5 }), "7 cancelled"),
        ("Order_Refunded", json!({ "order_id": 7 }), "7 refunded all"),
        ("Order_Refunded", json!({ "order_id": 7, "total": -10 }), "7 refund app/m1 of 10"),
        ("Order_Refunded", json!({ "order_id": 7, "products": products }), "7 refund app/m1 of 8"),
        ("Order_Refunded", json!({ "order_id": 7, "total": "ten" }), "7"),
        ("Order_Refunded", json!({ "total": 10 }), "nothing"),
    ];
    for (name, data, expected) in events {
        let found = read(&rules, &format!("web.{name}"), "m1", data.to_string().as_bytes());
        assert_eq!(found, expected, "{name} with {data}");
    }

    let in_euros = compile(Vec::new(), "currency: EUR", &context);
    let order = br#"{"order_id": 7, "total": 5}"#;
    assert_eq!(read(&in_euros, "web.Order_Completed", "m1", order), "7 paid 5 EUR placed now");
}

#[test]
fn own_meanings_count_orders_or_payments_but_never_both() {
    let own = "
signals:
  - { type: a.order, means: { order.placed: { order: signal.data.id, total: signal.data.sum, paid: signal.data.paid, currency: EUR } } }
  - { type: a.refund, means: { order.refunded: { order: signal.data.id, total: signal.data.sum } } }
  - { type: a.payment, means: { payment.received: { invoice: signal.data.id, total: signal.data.sum } } }
";
    let rules = compile(Vec::new(), own, &PurchaseContext::default());
    let data = br#"{"id": 1, "sum": "0.30", "paid": "false"}"#;

    assert_eq!(read(&rules, "a.order", "s", data), "1 unpaid 0.3 EUR placed now");
    assert_eq!(read(&rules, "a.refund", "s", data), "1 refund app/s of 0.3");
    assert_eq!(read(&rules, "a.payment", "s", data), "nothing");
    assert!(rules.is_purchase_type("a.order") && !rules.is_purchase_type("a.refund"));
}

#[test]
fn imported_orders_keep_their_state_refunds_and_renewals() {
    let shopify = "\
Name,Email,Financial Status,Currency,Total,Created at,Lineitem name,Refunded Amount,Id,Tags,Source
#1,a@example.org,paid,EUR,10.00,2026-03-01 10:00:00 +0100,Mug,0.00,1,,web
#2,a@example.org,pending,EUR,20.00,2026-03-01 10:00:00 +0100,Mug,0.00,2,,web
#3,a@example.org,partially_refunded,EUR,30.00,2026-03-01 10:00:00 +0100,Mug,12.50,3,,web
#3,a@example.org,,,,2026-03-01 10:00:00 +0100,Cap,,,,
#4,a@example.org,refunded,EUR,40.00,2026-03-01 10:00:00 +0100,Mug,,4,,web
#5,a@example.org,paid,EUR,50.00,2026-03-01 10:00:00 +0100,Mug,0.00,5,,subscription_contract";
    let mut found = Connected::to("shopify").import(shopify);
    found.sort();
    let expected = [
        "1 paid 10 EUR placed 2026-03-01T09:00:00Z",
        "2 unpaid 20 EUR placed 2026-03-01T09:00:00Z",
        "3 paid 30 EUR placed 2026-03-01T09:00:00Z refunded 12.5",
        "4 paid 40 EUR placed 2026-03-01T09:00:00Z refunded 40",
        "5 paid 50 EUR placed 2026-03-01T09:00:00Z renewal",
    ];
    assert_eq!(found, expected);

    let woocommerce = "\
Order ID,Order Status,Order Date,Email (Billing),Order Total Amount,Currency,Order Refund Amount,Created Via
1,Completed,2026-03-01 10:00,a@example.org,10,EUR,2.5,checkout
2,Refunded,2026-03-01 10:00,a@example.org,20,EUR,,checkout
3,Processing,2026-03-01 10:00,a@example.org,30,EUR,0,subscription";
    let mut found = Connected::to("woocommerce").import(woocommerce);
    found.sort();
    let expected = [
        "1 paid 10 EUR placed now refunded 2.5",
        "2 paid 20 EUR placed now refunded 20",
        "3 paid 30 EUR placed now renewal",
    ];
    assert_eq!(found, expected);
}

#[test]
fn the_rules_recognise_the_cards_that_were_generated_for_them() {
    for name in ["shopify", "woocommerce", "stripe", "zoho_books"] {
        let rules = Connected::to(name).rules;
        let generated = rules.to_goal().unwrap();
        assert!(rules.describes(&generated), "{name}");

        let large_orders = Some("signal.data.total > 100".to_owned());
        assert!(!rules.describes(&SignalGoal { condition: large_orders, ..generated }), "{name}");
    }

    let rules = Connected::to("shopify").rules;
    let released = SignalGoal {
        condition: Some("!(has(signal.data.test) && signal.data.test == true)".to_owned()),
        ..rules.to_goal().unwrap()
    };
    assert!(rules.describes(&released));

    let keyed_by = |key: &str| SignalGoal { once_per: Some(key.to_owned()), ..released.clone() };
    assert!(rules.describes(&keyed_by("signal.data.id")));
    assert!(!rules.describes(&keyed_by("signal.data.name")));

    let of_goal = PurchaseRules::from_goal(&SignalGoal { once_per: None, ..released.clone() });
    assert!(of_goal.unwrap().describes(&keyed_by("signal.id")));
}
