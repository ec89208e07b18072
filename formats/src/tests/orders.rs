//! Tables with a row per item, and shops' exports of orders.

use crate::{LogUpload, Mapping, ReadSettings, Reader, TypeNames};
use serde_json::{Value, json};
use sojourn_proto::v1::{EventLogMapping, EventLogPreview, ImportSource};
use sojourn_types::Signal;

const LIST_MAPPING: &str = r#"
customer = ["email=email"]
type_const = "order"
time = "date"
time_zone = "UTC"
detect_numbers = true
"#;
const GATHER: &str = "gather = 'order'";

fn open(text: &str, keys: &str) -> Result<Reader, String> {
    let (file, mut settings) = ReadSettings::parse_toml(&format!("{LIST_MAPPING}{keys}"))?;
    settings.mapping = Mapping::from_file(file)?;
    settings.open_bytes("orders.csv", text.to_owned().into()).map_err(|error| error.to_string())
}

fn read_rows(reader: &mut Reader) -> Vec<Result<Signal, String>> {
    let rows = std::iter::from_fn(|| reader.next_row().unwrap());
    rows.map(|row| row.signal.map_err(|error| format!("line {}, {error}", row.line))).collect()
}

fn data(signal: &Signal) -> Value {
    serde_json::from_slice(signal.data_json()).unwrap()
}

/// The total or the error of each order in a table whose rows start with a customer and a date.
fn totals(headings: &str, rows: &[&str], keys: &str) -> Result<Vec<String>, String> {
    let rows =
        String::from_iter(rows.iter().map(|row| format!("\na@example.org,2026-03-01,{row}")));
    let mut reader =
        open(&format!("email,date,order,{headings}{rows}"), &format!("{GATHER}\n{keys}"))?;
    let total = |signal: Signal| data(&signal)["total"].to_string();
    Ok(read_rows(&mut reader)
        .into_iter()
        .map(|row| row.map_or_else(|error| error, total))
        .collect())
}

#[test]
fn an_orders_rows_become_one_signal_even_if_they_are_apart_and_only_one_has_the_customer() {
    let text = "order,email,date,channel,Total,Product,Colour,Qty,Unit price\n\
                7,,,,,Cap,red,1,0.20\n\
                8,bo@example.org,2026-03-02,shop,5,Pen,blue,1,5\n\
                7,ann@example.org,2026-03-01,web,4.50,Mug,blue,3,0.10\n";
    let rows = read_rows(&mut open(text, GATHER).unwrap());
    assert_eq!(rows.len(), 2);

    let first = rows[0].as_ref().unwrap();
    assert_eq!(first.signal_id(), "7");
    assert_eq!(first.wire.identifiers[0].value, "ann@example.org");
    let items = json!([
        {"name": "Cap", "Colour": "red", "quantity": 1, "price": 0.2, "total": 0.2},
        {"name": "Mug", "Colour": "blue", "quantity": 3, "price": 0.1, "total": 0.3},
    ]);
    let expected =
        json!({"order": "7", "channel": "web", "Total": 4.5, "total": 4.5, "items": items});
    assert_eq!(data(first), expected);
}

#[test]
fn the_total_is_counted_once_or_added_up_as_the_headings_and_rows_show() {
    for (headings, rows, expected) in [
        ("Order total", ["1,30", "1,30"], "30"),
        ("Line total", ["1,30", "1,30"], "60"),
        ("Total", ["1,30", "1,"], "30"),
        ("Total", ["1,30", "1,12.5"], "42.5"),
        ("Quantity,Price", ["1,2,0.1", "1,1,0.1"], "0.3"),
        ("Quantity,Price,Total", ["1,1,10,25", "1,1,10,25"], "25"),
        ("Quantity,Price,Total", ["1,2,10,20", "1,2,10,20"], "40"),
        ("Line total,Total (EUR)", ["1,10,25", "1,10,25"], "25"),
    ] {
        assert_eq!(totals(headings, &rows, "").unwrap(), [expected], "{headings} {rows:?}");
    }
}

#[test]
fn an_amount_that_could_be_the_orders_or_the_items_raises_a_question() {
    let rows = ["1,10", "1,10", "1,10"];
    let question = totals("amount", &rows, "").unwrap_err();
    assert!(
        question.ends_with("use --order-total 'amount' or --item-total 'amount'"),
        "{question}"
    );
    assert_eq!(totals("amount", &rows, "order_total = 'amount'").unwrap(), ["10"]);
    assert_eq!(totals("amount", &rows, "item_total = 'amount'").unwrap(), ["30"]);
}

#[test]
fn one_odd_order_does_not_turn_a_repeated_total_into_each_items_amount() {
    let rows = ["1,30", "1,30", "2,8", "2,8", "3,20", "3,-5"];
    let question = totals("Total", &rows, "").unwrap_err();
    assert!(question.contains("the same on all rows of most orders"), "{question}");

    let priced = ["1,1,5,5", "1,1,5,5", "2,1,4,4", "2,1,4,4", "3,2,4,8", "3,1,5,5"];
    assert_eq!(totals("Quantity,Price,Total", &priced, "").unwrap(), ["10", "8", "13"]);
}

#[test]
fn an_order_with_a_bad_row_is_rejected_as_a_whole() {
    for (headings, bad_row, expected) in [
        (
            "Line total",
            "1,ten",
            "on line 4 of the same order, \"ten\" is not an unambiguous amount",
        ),
        ("Line total", "1,", "on line 4 of the same order, it is empty"),
        ("Line total", "1,5,extra", "the row has 5 columns"),
        ("Order total", "1,6", "the order's total is 6, but was 5"),
    ] {
        let found = totals(headings, &["1,5", "2,7", bad_row], "").unwrap();
        assert!(found[0].contains(expected), "{found:?}");
        assert_eq!(found[1..], ["7"]);
    }

    let rounded = totals("Line total", &["1.2E+12,5", "1.2E+12,7"], "").unwrap();
    assert!(rounded[0].contains("rounded"), "{rounded:?}");

    let text = "order,email,date\n1,a@example.org,2026-03-01\n1,b@example.org,2026-03-01";
    let shared = read_rows(&mut open(text, GATHER).unwrap()).remove(0).unwrap_err();
    assert!(shared.contains("expected one value"), "{shared}");
}

/// A seeded linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) as usize % limit
    }
}

fn money(cents: usize) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

/// Each order's ID, customer, time, channel and total, and its items' names, sorted.
fn outlines(mut reader: Reader, names: impl Fn(&Value) -> Vec<String>) -> Vec<String> {
    let outline = |signal: Signal| {
        let data = data(&signal);
        let mut items = names(&data);
        items.sort();
        let wire = &signal.wire;
        let total = data["total"].as_f64().unwrap();
        format!(
            "{} {:?} {:?} {} {total} {items:?}",
            wire.id, wire.identifiers, wire.time, data["channel"]
        )
    };
    let mut all =
        Vec::from_iter(read_rows(&mut reader).into_iter().map(|row| outline(row.unwrap())));
    all.sort();
    all
}

#[test]
fn a_row_per_item_in_any_order_gathers_to_the_same_signals_as_a_row_per_order() {
    const SHAPES: [&str; 4] = ["Order total", "Total", "Amount", "Quantity,Price"];
    for seed in 0..24_usize {
        let mut random = Random(seed as u64);
        let shape = SHAPES[seed % SHAPES.len()];
        let mut by_order = String::from("order,email,date,channel,total,products");
        let mut by_item = Vec::new();

        for order in 0..40 {
            let customer = random.below(9);
            let common = format!(
                "c{customer}@example.org,2026-03-{:02},channel{customer}",
                1 + random.below(28)
            );
            let count = 1 + random.below(4);
            let lines =
                Vec::from_iter((0..count).map(|_| (1 + random.below(3), 1 + random.below(9_999))));
            let total = money(lines.iter().map(|(quantity, price)| quantity * price).sum());
            let names = Vec::from_iter((0..count).map(|item| format!("p{order}-{item}")));
            by_order += &format!("\n{order},{common},{total},{}", names.join(" "));

            for (item, (quantity, price)) in lines.into_iter().enumerate() {
                let cells = match shape {
                    "Order total" => format!("{common},{total}"),
                    "Total" if item == 0 => format!("{common},{total}"),
                    "Total" => ",,,".to_owned(),
                    "Amount" => format!("{common},{}", money(quantity * price)),
                    _ => format!("{common},{quantity},{}", money(price)),
                };
                let place = random.below(by_item.len() + 1);
                by_item.insert(place, format!("{order},{},{cells}", names[item]));
            }
        }

        let by_item = format!("order,product,email,date,channel,{shape}\n{}", by_item.join("\n"));
        let gathered = outlines(open(&by_item, GATHER).unwrap(), |data| {
            let items = data["items"].as_array().unwrap().iter();
            items.map(|item| item["name"].as_str().unwrap().to_owned()).collect()
        });
        let whole = outlines(open(&by_order, "id = 'order'").unwrap(), |data| {
            data["products"].as_str().unwrap().split(' ').map(str::to_owned).collect()
        });
        assert_eq!(gathered, whole, "seed {seed}");
    }
}

/// Uploads a file to a workspace that has connected these presets, with the proposed mapping.
pub(super) fn upload(
    presets: &[&str],
    text: &str,
    currency: &str,
) -> (EventLogPreview, Result<Reader, String>) {
    let source = |preset: &&str| ImportSource {
        name: "shop".to_owned(),
        preset: (*preset).to_owned(),
        own_paid_statuses: vec!["in-transit".to_owned()],
        ..ImportSource::default()
    };
    let file = LogUpload::new("orders.csv", text.to_owned().into())
        .with_orders(presets.iter().map(source).collect(), true);
    let mapping = EventLogMapping {
        time_zone: "Europe/Berlin".to_owned(),
        currency: currency.to_owned(),
        ..EventLogMapping::default()
    };
    let mut preview = EventLogPreview::default();
    let reader = file.open(mapping, true, TypeNames::default(), &mut preview);
    (preview, reader)
}

const SHOPIFY_ORDERS: &str = "\
Name,Email,Financial Status,Accepts Marketing,Currency,Total,Created at,Lineitem quantity,Lineitem name,Lineitem price,Cancelled at,Payment Method,Id,Receipt Number
#1005,ann@example.org,refunded,no,EUR,54.50,2026-03-05 10:00:00 +0100,2,Mug - Blue,20.00,,Shopify Payments,7410991464715,
#1005,ann@example.org,,,,,2026-03-05 10:00:00 +0100,1,Cap,9.50,,,,
#1004,bo@example.org,refunded,yes,EUR,9.50,2026-03-04 10:00:00 +0100,1,Cap,9.50,2026-03-04 11:00:00 +0100,Shopify Payments,7410991464714,
#1003,bo@example.org,paid,yes,EUR,9.50,2026-03-03 10:00:00 +0100,1,Cap,9.50,,(for testing) Bogus Gateway,7410991464713,
#1002,,paid,no,EUR,9.50,2026-03-02 10:00:00 +0100,1,Cap,9.50,,Cash,7410991464712,
#1001,bo@example.org,paid,yes,EUR,9.50,2026-03-01 10:00:00 +0100,1,Cap,9.50,,Shopify Payments,7.41099E+12,
";

#[test]
fn shopifys_export_becomes_the_orders_that_its_webhooks_would_have_sent() {
    let (preview, reader) = upload(&["shopify"], SHOPIFY_ORDERS, "");
    assert_eq!(preview.mapping.unwrap().orders_of, "shop");
    let mut reader = reader.unwrap();
    let rows = read_rows(&mut reader);
    assert_eq!(rows.len(), 3);
    let guest = &rows[1].as_ref().unwrap().wire.identifiers[0];
    assert_eq!([&guest.name, &guest.value], ["guest_order", "shop-7410991464712"]);
    assert!(
        rows[2]
            .as_ref()
            .unwrap_err()
            .contains("line 7, column Id: \"7.41099E+12\" is an ID that a spreadsheet")
    );

    let order = rows[0].as_ref().unwrap();
    assert_eq!((order.kind(), order.source_name()), ("shopify.orders.create", "hook-shop"));
    assert_eq!(order.happened().unwrap().to_string(), "2026-03-05T09:00:00Z");
    assert!(order.attributes_json().is_empty() && reader.consent().is_none());

    let data = data(order);
    assert_eq!(data["id"], 7_410_991_464_715_i64);
    assert_eq!([&data["name"], &data["total_price"], &data["currency"]], ["#1005", "54.50", "EUR"]);
    assert_eq!(data["line_items"][0]["quantity"], 2);
    assert_eq!(data["line_items"][1]["price"], "9.50");

    let left_out = Vec::from_iter(reader.order_summary().unwrap().left_out.keys().cloned());
    assert_eq!(left_out, ["cancelled", "paid with the test gateway"]);
}

#[test]
fn an_export_needs_only_the_customers_id_and_lists_everything_that_it_lacks() {
    let by_id = "Order Number,Order Status,Order Date,Customer User ID,Order Total Amount\n\
                 727,Completed,2026-03-01 10:00,12,29.35";
    let rows = read_rows(&mut upload(&["woocommerce"], by_id, "eur").1.unwrap());
    assert_eq!(rows[0].as_ref().unwrap().wire.identifiers[0].name, "woocommerce_id");

    let incomplete = "Order Number,Order Date,Email (Billing)\n727,2026-03-01 10:00,a@example.org";
    let error = upload(&["woocommerce"], incomplete, "").1.err().unwrap();
    for part in ["Order Total Amount", "Order Status", "--currency"] {
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn the_export_of_a_shop_that_is_not_connected_is_gathered_with_a_warning() {
    let (preview, reader) = upload(&[], SHOPIFY_ORDERS, "");
    assert_eq!(preview.mapping.unwrap().gather, "Name");
    assert!(reader.unwrap().notes().concat().contains("connect Shopify first"));
}

#[test]
fn woocommerces_exports_count_only_paid_orders_and_link_no_guest() {
    let by_item = "\
Order Number,Order Status,Order Date,Email (Billing),Customer User ID,Order Total Amount,Item Name,Quantity (- Refund),Item Cost
727,Completed,2026-03-01 10:00,ann@example.org,0,29.35,Mug,2,9
727,Completed,2026-03-01 10:00,ann@example.org,0,29.35,Cap,1,6.5
728,Pending payment,2026-03-02 10:00,bo@example.org,12,9,Mug,1,9
729,Refunded,2026-03-03 10:00,bo@example.org,12,9,Mug,1,9";
    let by_order = "\
order_id,order_number,order_date,status,order_total,order_currency,customer_id,billing_email,line_item_1,line_item_2
727,A-1,2026-03-01 10:00:00,completed,29.35,EUR,0,ann@example.org,name:Mug|sku:|quantity:2|total:18.00,name:Cap|quantity:1|total:6.50
728,A-2,2026-03-02 10:00:00,failed,9.00,EUR,12,bo@example.org,name:Mug|quantity:1|total:9.00,
729,A-3,2026-03-03 10:00:00,wc-refunded,9.00,EUR,12,bo@example.org,name:Mug|quantity:1|total:9.00,";

    let (preview, reader) = upload(&["woocommerce"], by_item, "");
    assert!(preview.needs_currency && reader.err().unwrap().contains("--currency"));

    for (text, currency, key) in [(by_item, "eur", "number"), (by_order, "", "id")] {
        let rows = read_rows(&mut upload(&["woocommerce"], text, currency).1.unwrap());
        let orders = Vec::from_iter(rows.into_iter().map(Result::unwrap));
        assert_eq!(Vec::from_iter(orders.iter().map(|order| order.wire.identifiers.len())), [1, 2]);
        assert_eq!(orders[0].wire.backfill.as_ref().unwrap().fields[0].name, key);

        let data = data(&orders[0]);
        assert_eq!(data["id"], 727);
        assert_eq!(
            [&data["status"], &data["total"], &data["currency"]],
            ["processing", "29.35", "EUR"]
        );
        let items = json!([
            {"name": "Mug", "sku": null, "quantity": 2, "total": "18.00"},
            {"name": "Cap", "sku": null, "quantity": 1, "total": "6.50"},
        ]);
        assert_eq!(data["line_items"], items);
    }
}

#[test]
fn an_order_with_one_of_the_shops_own_paid_statuses_is_imported() {
    let text = "\
Order Number,Order Status,Order Date,Email (Billing),Order Total Amount
727,In transit,2026-03-01 10:00,ann@example.org,9
728,wc-in-transit,2026-03-02 10:00,ann@example.org,9
729,Quote sent,2026-03-03 10:00,ann@example.org,9";
    let rows = read_rows(&mut upload(&["woocommerce"], text, "eur").1.unwrap());
    let ids = Vec::from_iter(rows.iter().map(|row| data(row.as_ref().unwrap())["id"].clone()));
    assert_eq!(ids, [727, 728]);
}

#[test]
fn orders_are_summed_by_currency_and_an_order_in_two_currencies_is_refused() {
    let with_symbols = ["$4.00", "$6.00", "$5.00", "¥1500", "€9.00", "$1.00", "€1.00"];
    let with_column = ["4,USD", "6,USD", "5,USD", "1500,JPY", "9,EUR", "1,USD", "1,EUR"];
    for (headings, cells) in [("Line total", with_symbols), ("Line total,currency", with_column)] {
        let rows = [1, 1, 2, 3, 4, 5, 5].iter().zip(cells);
        let rows = rows.map(|(order, cell)| format!("a@example.org,2026-03-01,{order},{cell}\n"));
        let text = format!("email,date,order,{headings}\n{}", String::from_iter(rows));
        let mut reader = open(&text, GATHER).unwrap();

        let orders = read_rows(&mut reader);
        let currencies = orders.iter().flatten().map(|order| data(order)["currency"].clone());
        assert_eq!(Vec::from_iter(currencies), ["USD", "USD", "JPY", "EUR"], "{headings}");
        assert!(orders[4].as_ref().unwrap_err().contains("expected one currency"));

        let totals = json!(reader.order_summary().unwrap().totals);
        assert_eq!(totals, json!({ "USD": 15.0, "JPY": 1500.0, "EUR": 9.0 }));
        assert!(!reader.notes().concat().contains("read as text"));
    }
}
