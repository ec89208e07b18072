//! A shop with journeys, orders and readers, and random events that happen to it.

use crate::engine::Engine;
use crate::past::{customer, perform};
use crate::random::Random;
use crate::script::{self, Step, WORKSPACE, object};
use serde_json::json;
use sojourn_engine::messages::all_events_request;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::request::{CustomerInput, ExecutionKey, Reply};
use sojourn_journey::customers::results::rules::{
    OrderFields, OrderMeaning, Role, RulesDefinition,
};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Span;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored;
use sojourn_proto::v1::message_event::Kind;

const HOUR: i64 = 3_600;
pub const DAY: i64 = 24 * HOUR;

/// Reminds a customer of their cart, and counts any order as its goal.
pub fn cart_journey(within: &str) -> Step {
    let text = format!(
        "journey: cart
reentry: {{ mode: after_exit }}
goal: {{ on: shop.ordered, within: {within} }}
entry: [{{ on: shop.cart }}]
stages:
  - stage: reminded
    enter: [{{ email: {{ to: '{{{{ customer.email }}}}', subject: Cart, text: Hello. }} }}]
    transitions: [{{ to: done, on: shop.ordered }}, {{ to: done, after: 2d }}]
  - {{ stage: done, end: neutral }}"
    );
    Step::Publish("cart", text)
}

/// Writes to whoever becomes a buyer.
const THANKS_JOURNEY: &str = "journey: thanks
entry: [{ joins: buyers, per_day: 100 }]
stages:
  - stage: thanked
    enter: [{ email: { to: '{{ customer.email }}', subject: Thanks, text: Hello. } }]
    end: neutral";

/// Something that happens to the shop. Customers are numbered from 0 to 2.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "most events are steps")]
pub enum Event {
    Script(Step),
    /// The relay accepts every pending email.
    Deliver {
        is_tracked: bool,
    },
    /// A click on the customer's latest email, which arrives this many seconds late.
    Click {
        who: usize,
        delay: i64,
    },
    Erase(usize),
}

pub struct Shop {
    pub engine: Engine,
}

impl Shop {
    /// A shop with the cart journey, and no purchase rules yet.
    pub fn open() -> Shop {
        let mut engine = Engine::start();
        perform(&mut engine, &cart_journey("7d"));
        Shop { engine }
    }

    /// Saves purchase rules that take an order's total from this field of its signal.
    pub fn count_purchases(&mut self, total_field: &str) {
        let field = |name: &str| Some(format!("signal.data.{name}"));
        let meaning = |signal_type: &str, role, fields| OrderMeaning {
            signal_type: signal_type.to_owned(),
            role,
            fields: OrderFields { key: field("order"), ..fields },
        };
        let order = OrderFields {
            total: field(total_field),
            currency: Vec::from_iter(field("currency")),
            ..OrderFields::default()
        };
        let refund = OrderFields {
            refund: field("refund"),
            refund_amount: field("amount"),
            ..OrderFields::default()
        };
        let rules = RulesDefinition {
            main_currency: "EUR".to_owned(),
            meanings: vec![
                meaning("shop.ordered", Role::Purchase, order),
                meaning("shop.refunded", Role::Refund, refund),
                meaning("shop.cancelled", Role::Cancellation, OrderFields::default()),
            ],
            ..RulesDefinition::default()
        };

        let at = self.engine.now().0;
        self.engine.change_catalog(|catalog| {
            catalog.purchase_rules.put(SavedText {
                workspace: WORKSPACE.to_owned(),
                name: "purchases".to_owned(),
                text: rules.to_json(),
                revision: catalog.position,
                at,
                ..Default::default()
            });
        });
    }

    /// Adds an audience of buyers, and a journey that writes to whoever joins it.
    pub fn thank_buyers(&mut self) {
        let buyers = "audience: buyers\nwhen: purchases.count > 0".to_owned();
        perform(&mut self.engine, &Step::SaveAudience("buyers", buyers));
        perform(&mut self.engine, &Step::Publish("thanks", THANKS_JOURNEY.to_owned()));
    }

    pub fn perform(&mut self, event: &Event) {
        match event {
            Event::Script(step) => match self.engine.perform(step) {
                None | Some(Reply::Receipt(_)) => {}
                Some(Reply::Error(error)) if error.cause == "erased" => {}
                Some(reply) => panic!("{step} got {reply:?}"),
            },
            Event::Deliver { is_tracked } => self.deliver_emails(*is_tracked),
            Event::Click { who, delay } => self.click_latest_email(*who, *delay),
            Event::Erase(who) => self.erase(*who),
        }
    }

    fn deliver_emails(&self, is_tracked: bool) {
        let delivery = json!({ "class": "journey", "untracked": !is_tracked }).to_string();
        for record in self.engine.records() {
            let executions = record.executions.iter();
            let pending = executions.flat_map(|e| e.owed.iter().map(move |owed| (e, owed.number)));
            for (execution, action) in pending {
                let sent = CustomerInput::ActionResult {
                    execution: ExecutionKey::from_execution(execution),
                    action,
                    attempt: 1,
                    result: AttemptResult::Completed {
                        result: Value::from_json(delivery.as_bytes()).unwrap(),
                        detail: "250 OK".to_owned(),
                    },
                };
                self.engine.submit(&record.customer.key, sent);
            }
        }
    }

    fn click_latest_email(&self, who: usize, delay: i64) {
        let Some(record) = self.engine.customer(&customer(who)) else { return };
        let events = self.engine.read_past(&record, all_events_request()).messages.into_iter();
        let sent = events.filter(|event| event.kind() == Kind::Sent && !event.untracked);
        let Some(email) = sent.max_by_key(|event| event.time) else { return };

        let now = self.engine.now();
        let id = format!("{}.email.clicked.{}", email.id, now.0);
        let click = Signal {
            identifiers: vec![customer(who)],
            time: Some(now.plus(Span::from_seconds(-delay))),
            data: object(
                json!({ "journey": email.journey, "version": email.version, "place": email.place }),
            ),
            ..Signal::new("sojourn", &id, "email.clicked")
        };
        self.engine.send(&click, None);
    }

    /// Erases all of a customer's records.
    fn erase(&self, who: usize) {
        let Some(record) = self.engine.customer(&customer(who)) else { return };
        for key in record.customer.owned_identifiers() {
            let request = stored::EraseRecord {
                record: RecordId::from_key(WORKSPACE, key).to_string(),
                at: self.engine.now().0,
                ..Default::default()
            };
            let reply = self.engine.submit(key, CustomerInput::Erase(Box::new(request)));
            assert!(matches!(reply, Reply::Receipt(_)), "{reply:?}");
        }
    }
}

/// A signal that is recorded whatever the definitions are, because it sets an attribute.
pub fn signal(id: usize, kind: &str, who: usize, data: serde_json::Value) -> Signal {
    Signal {
        data: object(data),
        attributes: object(json!({ "email": format!("{who}@example.org") })),
        ..script::signal(&id.to_string(), kind, &customer(who))
    }
}

/// Carts, emails, clicks, orders, refunds and cancellations, some of them late, and now and then a
/// merge, an unlink, an erasure or a restart.
pub fn events(random: &mut Random) -> Vec<Event> {
    // Begin with a click, which chance alone would rarely bring about.
    let mut events = vec![
        Event::Script(Step::Send(signal(100, "shop.cart", 0, json!({})))),
        Event::Deliver { is_tracked: true },
        Event::Click { who: 0, delay: 0 },
    ];
    let mut now = script::start();
    for id in 0..15 + random.below(20) {
        now = now.plus(Span::from_seconds(random.pick(&[2, 2, 60, HOUR, HOUR, 3 * DAY])));
        events.push(Event::Script(Step::Advance(now)));

        let pair = random.pick_distinct(&[0, 1, 2], 2);
        let who = pair[0];
        let delay = random.pick(&[0, 0, 0, 61, DAY + 1]);
        let order = random.below(4);
        let send = |kind: &str, data| {
            let time = Some(now.plus(Span::from_seconds(-delay)));
            Event::Script(Step::Send(Signal { time, ..signal(id, kind, who, data) }))
        };
        events.push(match random.below(20) {
            0..4 => send("shop.cart", json!({})),
            4..7 => Event::Deliver { is_tracked: random.one_in(2) },
            7..9 => Event::Click { who, delay },
            9..14 => {
                let total = random.pick(&[19.99, 50.0, 120.5]);
                let currency = random.pick(&["EUR", "EUR", "USD"]);
                let data =
                    json!({ "order": order, "total": total, "net": 10, "currency": currency });
                send("shop.ordered", data)
            }
            14 => send("shop.refunded", json!({ "order": order, "refund": id, "amount": 7.5 })),
            15 => send("shop.cancelled", json!({ "order": order })),
            16 => Event::Script(Step::Merge { from: customer(who), into: customer(pair[1]) }),
            17 => Event::Script(Step::Unlink(customer(who))),
            18 if random.one_in(2) => Event::Erase(who),
            _ => Event::Script(Step::Restart),
        });
    }
    events
}
