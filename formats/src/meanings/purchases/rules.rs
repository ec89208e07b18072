//! Turns the meanings of the source that counts into the rules of the ledger.

use super::{ORDER_MEANING, PurchaseContext};
use crate::meanings::{OwnMeanings, combine, segment};
use sojourn_journey::customers::results::rules::{
    OrderFields, OrderMeaning, PurchaseBlock, Role, RulesDefinition,
};
use sojourn_proto::v1;

/// The purchases that earlier releases wrote into cards, where they differ from this release's: the
/// preset, the condition, the key and the amount.
const EARLIER_BLOCKS: [[&str; 4]; 3] = [
    [
        "shopify",
        "!(has(signal.data.test) && signal.data.test == true)",
        "string(signal.data.id)",
        "signal.data.total_price == null ? null : double(signal.data.total_price)",
    ],
    [
        "woocommerce",
        r#"signal.data.status in ["processing", "completed"] && !(has(signal.data.is_edit) && signal.data.is_edit == true)
            && !(has(signal.data.is_old_order) && signal.data.is_old_order == true)"#,
        "string(signal.data.id)",
        "signal.data.total == null ? null : double(signal.data.total)",
    ],
    [
        "stripe",
        "signal.data.amount_paid != null && signal.data.amount_paid > 0
            && !(has(signal.data.livemode == false) && signal.data.livemode == false)",
        "string(signal.data.id)",
        r#"signal.data.amount_paid == null ? null : double(signal.data.amount_paid)
            / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
            : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
            ? 1.0 : 100.0)"#,
    ],
];

/// The rules of the source that `purchase` belongs to.
pub(super) fn of_source(
    purchase: &v1::BusinessEvent,
    listed: &v1::ListMeaningsResponse,
) -> RulesDefinition {
    let meanings = listed.meanings.iter().filter(|one| one.source == purchase.source);
    let mut rules = from_meanings(purchase, meanings);

    let source = listed.sources.iter().find(|source| source.name == purchase.source);
    for [preset, condition, once_per, amount] in EARLIER_BLOCKS {
        if source.is_some_and(|source| source.preset == preset) {
            rules.blocks.push(PurchaseBlock {
                condition: condition.to_owned(),
                once_per: once_per.to_owned(),
                amount: amount.to_owned(),
                currency: Vec::new(),
            });
        }
    }
    rules
}

/// Segment's rules cover every spelling, so that they do not change as events arrive.
pub(super) fn of_segment(own: &OwnMeanings, context: &PurchaseContext) -> RulesDefinition {
    let mut meanings = Vec::new();
    for standard in segment::all_spellings(&context.segment_prefixes) {
        match own.by_type.get(&standard.r#type) {
            Some(replacements) => meanings.extend_from_slice(replacements),
            None => meanings.push(standard),
        }
    }
    segment::assume_currency(&mut meanings, &own.currency);

    let events = combine(&v1::MeaningSource::default(), &meanings, &|_| false);
    let purchase = events.iter().find(|event| event.meaning == ORDER_MEANING);
    purchase.map(|purchase| from_meanings(purchase, meanings.iter())).unwrap_or_default()
}

fn from_meanings<'a>(
    purchase: &v1::BusinessEvent,
    meanings: impl Iterator<Item = &'a v1::SignalMeaning>,
) -> RulesDefinition {
    let field = |name: &str| purchase.fields.get(name).cloned();
    let block = PurchaseBlock {
        condition: purchase.revenue_condition.clone(),
        once_per: field("order").or_else(|| field("invoice")).unwrap_or_default(),
        amount: field("total").unwrap_or_default(),
        currency: Vec::from_iter(field("currency")),
    };

    let counts_orders = purchase.meaning == ORDER_MEANING;
    let meanings = meanings.filter_map(|meaning| {
        let role = role_of(&meaning.meaning, counts_orders)?;
        let fields = fields_of(meaning, role);
        Some(OrderMeaning { signal_type: meaning.r#type.clone(), role, fields })
    });
    RulesDefinition { meanings: meanings.collect(), blocks: vec![block], ..Default::default() }
}

/// A source's ledger has either its orders or its payments, because both describe the same sales.
fn role_of(meaning: &str, counts_orders: bool) -> Option<Role> {
    match (meaning, counts_orders) {
        ("order.updated", _) => Some(Role::Update),
        (ORDER_MEANING, true) | ("payment.received", false) => Some(Role::Purchase),
        ("order.cancelled", true) => Some(Role::Cancellation),
        ("order.refunded", true) | ("payment.refunded", false) => Some(Role::Refund),
        _ => None,
    }
}

fn fields_of(meaning: &v1::SignalMeaning, role: Role) -> OrderFields {
    let field = |name: &str| meaning.fields.get(name).cloned();
    let unless_empty = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
    let common = OrderFields {
        condition: unless_empty(&meaning.condition),
        test: unless_empty(&meaning.test),
        key: field("order").or_else(|| field("invoice")),
        refunded_total: field("refunded_total"),
        ..OrderFields::default()
    };

    match role {
        Role::Cancellation => common,
        Role::Refund => {
            // A refund's `total` is either its own or, if it is a full one, the order's.
            let total = field("total").filter(|_| common.refunded_total.is_none());
            let refund_amount = field("refund_amount").or(total);
            OrderFields { refund: field("refund"), refund_amount, ..common }
        }
        Role::Update | Role::Purchase => OrderFields {
            alias: field("payment"),
            placed_at: field("placed_at"),
            total: field("total"),
            currency: Vec::from_iter(field("currency")),
            paid: field("paid"),
            cancelled: field("cancelled"),
            recurring: field("recurring"),
            ..common
        },
    }
}
