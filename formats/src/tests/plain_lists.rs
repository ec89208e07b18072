//! Uploads without an activity column, such as a list of orders.

use crate::{LogUpload, Reader, TypeNames};
use sojourn_proto::v1::{EventLogMapping, EventLogPreview};

/// Opens a file with the proposed columns.
fn upload(name: &str, text: &str, constant_activity: &str) -> (EventLogMapping, Reader) {
    let mapping = EventLogMapping {
        time_zone: "UTC".to_owned(),
        constant_activity: constant_activity.to_owned(),
        ..EventLogMapping::default()
    };
    let mut preview = EventLogPreview::default();
    let file = LogUpload::new(name, text.to_owned().into());
    let reader = file.open(mapping, true, TypeNames::default(), &mut preview).unwrap();
    (preview.mapping.unwrap(), reader)
}

#[test]
fn an_upload_without_an_activity_column_gets_an_activity_named_after_the_file() {
    for (text, customer) in [
        ("mql_id,won_date,business_type\na,2026-03-01,reseller\nb,2026-03-02,maker\n", "mql_id"),
        (
            "Order ID,Email,Date,Status\n1,a@example.com,2026-03-01,paid\n2,a@example.com,2026-03-02,sent\n",
            "Email",
        ),
        ("Invoice,Client No,Item,Date\n1,c1,tea,2026-03-01\n1,c1,jam,2026-03-01\n", "Client No"),
        ("Order ID,Customer Type,Billed to,Date\n1,new,a@example.com,2026-03-01\n", "Billed to"),
        (
            "Order ID,Customer Name,Rep email,Billing Email,Date\n1,Ann,r@example.com,a@example.com,2026-03-01\n",
            "Billing Email",
        ),
        ("user,product,price,date\na,tea,3,2026-03-01\na,jam,4,2026-03-02\n", "user"),
        ("user,date\na,2026-03-01\na,2026-03-02\n", "user"),
    ] {
        let (mapping, reader) = upload("2026.03 shop_orders-March export (1).csv", text, "");
        assert_eq!(mapping.activity, "", "{text}");
        assert_eq!(mapping.constant_activity, "shop orders", "{text}");
        assert_eq!(mapping.customer, customer, "{text}");
        assert_eq!(
            reader.notes().concat().contains("cancelled orders"),
            text.contains("Status"),
            "{text}"
        );
        assert_eq!(mapping.identifier == "email", text.contains('@'), "{text}");
    }
}

#[test]
fn a_mapping_may_omit_the_activity_only_if_the_file_has_no_activity_column() {
    let send_back = |text: &str| {
        let (mut mapping, _) = upload("orders.csv", text, "");
        mapping.activity.clear();
        mapping.constant_activity.clear();
        let file = LogUpload::new("orders.csv", text.to_owned().into());
        file.open(mapping, false, TypeNames::default(), &mut EventLogPreview::default())
    };

    let mut reader = send_back("user,date\na,2026-03-01\n").unwrap();
    assert_eq!(reader.next_row().unwrap().unwrap().signal.unwrap().kind(), "orders");

    let refusal = send_back("user,event,date\na,paid,2026-03-01\n").err().unwrap();
    assert!(refusal.contains("names the activity"), "{refusal}");
}

#[test]
fn an_activity_column_is_detected_even_without_a_standard_heading() {
    for (text, activity) in [
        ("order_id,status,total,date\n1,paid,5,2026-03-01\n1,sent,5,2026-03-02\n", "status"),
        ("user,order_id,type,date\na,1,sale,2026-03-01\nb,2,refund,2026-03-02\n", "type"),
        ("Fall,Schritt,Datum\na,Antrag,2026-03-01\na,Zusage,2026-03-02\n", "Schritt"),
    ] {
        let (mapping, _) = upload("log.csv", text, "");
        assert_eq!(mapping.activity, activity, "{text}");
        assert_eq!(mapping.constant_activity, "", "{text}");
    }
}

#[test]
fn a_constant_activity_becomes_a_valid_type_and_keeps_its_name_as_the_title() {
    for (name, text) in [
        ("list.csv", "user,type,date\na,web,2026-03-01\n"),
        ("list.jsonl", r#"{"user": "a", "date": "2026-03-01"}"#),
    ] {
        let (_, mut reader) = upload(name, text, " Order placed ");
        let row = reader.next_row().unwrap().unwrap();
        assert_eq!(row.signal.unwrap().kind(), "Order_placed");
        assert_eq!(Vec::from_iter(reader.titles()), [("Order_placed", "Order placed")]);
    }
}
