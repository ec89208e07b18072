//! Decides whether a card's numbers would be wrong if its events were the items of orders, rather
//! than orders. The report then checks whether they look like items.

use super::conditions::Step;
use super::definition::{Card, Kind, Metric};
use sojourn_paths::{PURCHASE_ACTIVITY, Property};

/// Parts of names, in lower case, that suggest an order, its amount and its product.
const ORDER_WORDS: [&str; 8] =
    ["order", "purchas", "paid", "payment", "bought", "sale", "invoice", "transaction"];
const AMOUNT_WORDS: [&str; 5] = ["amount", "total", "price", "revenue", "sales"];
const PRODUCT_WORDS: [&str; 3] = ["product", "item", "sku"];

fn mentions(name: &str, words: &[&str]) -> bool {
    let name = name.to_lowercase();
    words.iter().any(|word| name.contains(word))
}

impl Card {
    /// The activities of which the card takes each event for a separate order.
    pub fn activities_counted_as_orders(&self) -> Vec<String> {
        if self.stages_of.is_some() {
            return Vec::new();
        }

        let mut activities = match self.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot | Kind::Emails => {
                self.orders_in_table()
            }
            Kind::Funnel | Kind::TimeToConvert => self.orders_in_funnel(),
            Kind::Attribution => self.likely_orders(&self.goals),
            // Cohorts count customers and add up amounts, so items give the same numbers.
            Kind::Cohort => Vec::new(),
        };
        // With `once_per`, purchases are known to be different orders.
        if self.purchase.iter().any(|purchase| purchase.once_per.is_some()) {
            activities.retain(|name| name != PURCHASE_ACTIVITY);
        }
        activities
    }

    fn orders_in_table(&self) -> Vec<String> {
        let properties = self.grouping_and_filter_properties();
        if properties.contains(&Property::FirstTime) && !self.counts_new_customers() {
            return self.activities.clone();
        }

        // A card about products means to count their rows.
        let is_product = |property: &Property| matches!(property, Property::Event(field) if mentions(field, &PRODUCT_WORDS));
        let counts_rows = matches!(self.metric(), Metric::Events | Metric::Mean);
        if counts_rows && !properties.iter().any(is_product) {
            self.likely_orders(&self.activities)
        } else {
            Vec::new()
        }
    }

    /// Whether the card counts each customer's first event, of which there is one either way.
    fn counts_new_customers(&self) -> bool {
        let first_time = Property::FirstTime.to_string();
        let selects_first = self
            .all_conditions()
            .any(|conditions| conditions.0.get(&first_time).is_some_and(|wanted| *wanted == true));
        selects_first && self.metric() != Metric::Sum && self.metric() != Metric::Mean
    }

    /// The activities in several steps, where an order's second item would pass for another order.
    fn orders_in_funnel(&self) -> Vec<String> {
        let all = Vec::from_iter(self.steps.iter().flat_map(Step::activities));
        let is_repeated = |name: &&String| all.iter().filter(|other| **other == *name).count() > 1;
        let mut repeated = Vec::from_iter(all.iter().copied().filter(is_repeated).cloned());
        repeated.sort();
        repeated.dedup();

        // Pages can repeat too, so only a funnel from a first time needs no other evidence.
        if self.grouping_and_filter_properties().contains(&Property::FirstTime) {
            repeated
        } else {
            self.likely_orders(&repeated)
        }
    }

    /// The activities that are named like orders, or all of them if the card measures an amount.
    fn likely_orders(&self, activities: &[String]) -> Vec<String> {
        let has_amount = self.variable.iter().any(|name| mentions(name, &AMOUNT_WORDS));
        activities
            .iter()
            .filter(|name| has_amount || mentions(name, &ORDER_WORDS))
            .cloned()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::dashboards::definition::Dashboard;

    #[test]
    fn only_cards_that_items_would_mislead_count_events_as_orders() {
        let amount = "variable: event.amount, activities: x";
        for (keys, expected) in [
            (format!("type: number, metric: sum, {amount}"), ""),
            (format!("type: number, metric: mean, {amount}"), "x"),
            (format!("type: bar, metric: mean, {amount}, by: event.product"), ""),
            (format!("type: bar, metric: sum, {amount}, by: first_time"), "x"),
            ("type: number, metric: customers, activities: x, where: { first_time: true }".into(), ""),
            ("type: number, metric: customers, activities: x, where: { first_time: false }".into(), "x"),
            ("type: number, metric: events, activities: [shop.paid, page]".into(), "shop.paid"),
            ("type: funnel, steps: [{ is: x, where: { first_time: true } }, x]".into(), "x"),
            ("type: funnel, steps: [page, page, order, order]".into(), "order"),
            ("type: funnel, steps: [cart, order]".into(), ""),
            ("type: attribution, goals: x, variable: event.amount".into(), "x"),
            (
                "type: number, metric: events, activities: (purchase), purchase: { on: x, once_per: signal.data.id }".into(),
                "",
            ),
        ] {
            let text = format!("{{ dashboard: sales, cards: [{{ title: Card, {keys} }}] }}");
            let card = Dashboard::read(&text).expect(&keys).cards.remove(0);
            assert_eq!(card.activities_counted_as_orders().join(" "), expected, "{keys}");
        }
    }
}
