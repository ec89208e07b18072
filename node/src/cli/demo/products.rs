//! The sample shop's products. Their pictures are `data:` URLs, so that the demo loads nothing from
//! other hosts.

use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::LazyLock;

/// The number of main products. Accessories follow them.
const MAIN_PRODUCT_COUNT: usize = 8;

static PRODUCTS: LazyLock<Vec<Product>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("products.json")).expect("the sample products are valid")
});

#[derive(Deserialize)]
pub(super) struct Product {
    name: String,
    german: String,
    pub price: f64,
    image: String,
}

impl Product {
    pub fn name(&self, in_german: bool) -> &str {
        if in_german { &self.german } else { &self.name }
    }

    /// The English name as a list shows it, with a capital letter.
    fn title(&self) -> String {
        let (first, rest) = self.name.split_at(1);
        first.to_uppercase() + rest
    }
}

pub(super) fn main_products() -> Vec<&'static Product> {
    PRODUCTS[..MAIN_PRODUCT_COUNT].iter().collect()
}

/// A product, and the accessories that this customer adds, each with its quantity.
fn cart_lines(product: &Product, customer: usize) -> Vec<(&Product, u32)> {
    let mut lines: Vec<(&Product, u32)> =
        PRODUCTS[MAIN_PRODUCT_COUNT..].iter().zip([3, 2]).skip(customer % 3).collect();
    lines.insert(0, (product, 1));
    lines
}

fn total(lines: &[(&Product, u32)]) -> f64 {
    let pence = lines.iter().map(|(p, quantity)| (p.price * 100.0).round() * f64::from(*quantity));
    pence.sum::<f64>() / 100.0
}

/// The data of `shop.cart.updated`.
pub(super) fn cart_data(product: &Product, customer: usize, in_german: bool) -> Value {
    let lines = cart_lines(product, customer);
    let items = lines.iter().map(|(p, quantity)| {
        json!({ "name": p.name(in_german), "quantity": quantity, "price": p.price, "image": p.image })
    });
    json!({ "item": product.name(in_german), "items": items.collect::<Value>(), "total": total(&lines) })
}

/// The data that a checkout and an order share.
pub(super) fn purchase_data(product: &Product, customer: usize) -> Value {
    let lines = cart_lines(product, customer);
    let items = lines
        .iter()
        .map(|(p, quantity)| json!({ "name": p.title(), "quantity": quantity, "price": p.price }));
    json!({
        "item": product.title(), "items": items.collect::<Value>(), "total": total(&lines),
        "currency": "GBP",
    })
}
