//! Follows the choice of purchases as a workspace connects, disconnects and publishes things.

use super::*;
use crate::meanings::tests::application;
use crate::meanings::{Source, resolve_workspace};

/// A workspace whose rules are saved after each change, as the job does.
#[derive(Default)]
struct Workspace {
    sources: Vec<Source>,
    own: &'static str,
    received: Vec<&'static str>,
    context: PurchaseContext,
}

impl Workspace {
    /// Saves the rules. Returns their source, or `undecided` or `none`.
    fn counted(&mut self) -> String {
        let own = OwnMeanings::parse(self.own).unwrap();
        let is_received = |kind: &str| self.received.contains(&kind);
        let resolved = resolve_workspace(self.sources.clone(), &own, &self.context, &is_received);
        self.context.saved = resolved.rules;
        match &self.context.saved {
            Some(rules) => rules.source.clone(),
            None if resolved.listed.purchase_undecided => "undecided".to_owned(),
            None => "none".to_owned(),
        }
    }

    fn connect(&mut self, name: &str, meaning: &str) -> String {
        self.sources.push(application(name, meaning));
        self.counted()
    }

    fn receive(&mut self, kind: &'static str) -> String {
        self.received.push(kind);
        self.counted()
    }

    fn add_goal(&mut self, journey: &str, amount: &str, condition: Option<&str>) {
        let goal = SignalGoal {
            on: vec!["web.order".to_owned()],
            condition: condition.map(str::to_owned),
            within: None,
            amount: Some(amount.to_owned()),
            currency: Vec::new(),
            default_currency: "EUR".to_owned(),
            once_per: None,
            instance_key: None,
        };
        self.context.goals.insert(journey.to_owned(), goal);
    }
}

#[test]
fn connecting_a_second_source_does_not_change_what_counts() {
    let mut workspace = Workspace::default();
    assert_eq!(workspace.connect("shop", "order.placed"), "shop");
    assert_eq!(workspace.connect("bank", "payment.received"), "shop");
    assert_eq!(workspace.receive("bank.event"), "shop");
    assert_eq!(workspace.connect("app", "order.placed"), "shop");
    workspace.own = "purchases: bank";
    assert_eq!(workspace.counted(), "bank");

    // It stays even after the signal catalogue has forgotten its payments.
    workspace.own = "";
    workspace.received.clear();
    assert_eq!(workspace.counted(), "bank");
}

#[test]
fn a_payment_provider_gives_way_to_a_shop_only_before_its_first_payment() {
    for (received, expected) in [(None, "shop"), (Some("bank.event"), "bank")] {
        let mut workspace = Workspace { received: Vec::from_iter(received), ..Default::default() };
        assert_eq!(workspace.connect("bank", "payment.received"), "bank");
        assert_eq!(workspace.connect("shop", "order.placed"), expected);
    }
}

#[test]
fn an_upgrade_asks_only_if_several_sources_have_reported_purchases() {
    let upgrade = |received: &[&'static str]| {
        let sources =
            vec![application("bank", "payment.received"), application("shop", "order.placed")];
        Workspace { sources, received: received.to_vec(), ..Default::default() }.counted()
    };
    assert_eq!(upgrade(&[]), "shop");
    assert_eq!(upgrade(&["bank.event"]), "bank");
    assert_eq!(upgrade(&["bank.event", "shop.event"]), "undecided");
}

#[test]
fn revenue_outlives_a_disconnected_shop_but_not_a_removed_meaning() {
    let mut workspace = Workspace::default();
    workspace.connect("shop", "order.placed");
    workspace.receive("shop.event");
    workspace.add_goal("welcome", "signal.data.total", None);
    workspace.context.goals.get_mut("welcome").unwrap().on = vec!["shop.event".to_owned()];
    let connected = std::mem::take(&mut workspace.sources);
    assert_eq!(workspace.counted(), "shop");

    workspace.sources = connected;
    workspace.context.goals.clear();
    workspace.own = "signals: [{ type: shop.event, means: {} }]";
    assert_eq!(workspace.counted(), "none");
}

#[test]
fn goals_stand_in_for_a_meaning_unless_they_disagree() {
    let mut agreeing = Workspace::default();
    agreeing.add_goal("big", "signal.data.total", Some("signal.data.total > 100"));
    agreeing.add_goal("welcome", "signal.data.total", None);
    assert_eq!(agreeing.receive("web.order"), "@goal:big");
    let fields = &agreeing.context.saved.as_ref().unwrap().meanings[0].fields;
    assert_eq!(
        (fields.condition.as_ref(), &fields.currency[..]),
        (None, &[r#""EUR""#.to_owned()][..])
    );

    agreeing.add_goal("another", "signal.data.tax", None);
    assert_eq!(agreeing.connect("shop", "order.placed"), "@goal:big");
    agreeing.own =
        "signals: [{ type: web.order, means: { order.placed: { order: signal.data.id } } }]";
    assert_eq!(agreeing.counted(), "@own");

    let mut disagreeing = Workspace::default();
    disagreeing.add_goal("gross", "signal.data.total", None);
    disagreeing.add_goal("net", "signal.data.net", None);
    assert_eq!(disagreeing.counted(), "undecided");
    disagreeing.own = "purchases: '@goal:net'";
    assert_eq!(disagreeing.counted(), "@goal:net");
}

#[test]
fn a_write_key_without_orders_gives_way_to_any_other_source() {
    let mut workspace = Workspace::default();
    workspace.context.segment_prefixes.push("web.".to_owned());
    assert_eq!(workspace.counted(), "@segment");
    assert_eq!(workspace.connect("bank", "payment.received"), "bank");
}

#[test]
fn the_main_currency_is_the_chosen_one_or_else_follows_a_clear_lead() {
    let main = |current: &'static str, counts: &[(&str, u64)]| {
        let orders = counts.iter().map(|(code, count)| ((*code).to_owned(), *count)).collect();
        main_currency_for(current, &orders).to_owned()
    };
    assert_eq!(main("", &[]), "");
    assert_eq!(main("", &[("", 9), ("JPY", 1)]), "JPY");
    assert_eq!(main("USD", &[("EUR", 2), ("USD", 1)]), "EUR");
    assert_eq!(main("USD", &[("EUR", 110), ("USD", 100)]), "USD");

    let mut workspace = Workspace { own: "currency: chf", ..Default::default() };
    workspace.connect("shop", "order.placed");
    assert_eq!(workspace.context.saved.unwrap().main_currency, "CHF");
    assert!(OwnMeanings::parse("currency: euro").unwrap_err().contains("not a currency code"));
}
