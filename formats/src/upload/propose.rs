//! Proposes which columns hold the customer, the activity and the time, from their headings and
//! values.

use super::activity;
use super::columns::{Column, Layout};
use crate::audience::snake_case;
use crate::mapping::{DateOrder, Format};
use crate::stages::text_between;
use crate::values::{fold, squash};
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1::EventLogMapping;
use std::collections::HashSet;

/// Usual headings, the most telling first, in lower case and without punctuation.
const CUSTOMER_HEADINGS: [&str; 23] = [
    "caseconceptname",
    "caseid",
    "case",
    "subject",
    "customerid",
    "userid",
    "distinctid",
    "userpseudoid",
    "recordid",
    "dealid",
    "opportunityid",
    "contactid",
    "leadid",
    "orderid",
    "ticketid",
    "applicationid",
    "accountid",
    "customer",
    "user",
    "email",
    "deal",
    "order",
    "ticket",
];
const ACTIVITY_HEADINGS: [&str; 10] = [
    "conceptname",
    "activity",
    "activityname",
    "eventname",
    "eventtype",
    "event",
    "step",
    "action",
    "stage",
    "tostage",
];
/// Words in the headings of columns that describe the buyer, rather than a seller or a recipient.
const BUYER_WORDS: [&str; 7] =
    ["customer", "client", "buyer", "billing", "billed", "contact", "user"];
const KEY_WORDS: [&str; 4] = ["id", "no", "number", "key"];
const TIME_HEADINGS: [&str; 10] = [
    "timetimestamp",
    "timestamp",
    "eventtime",
    "eventtimestamp",
    "time",
    "datetime",
    "occurredat",
    "when",
    "date",
    "day",
];
const ID_HEADINGS: [&str; 3] = ["eventid", "messageid", "insertid"];
/// What CRMs write before and after the name of a stage in the heading of its date column.
const STAGE_HEADINGS: [(&str, &str); 6] = [
    ("Date entered", ""),
    ("hs_date_entered_", ""),
    ("", " date"),
    ("", "_date"),
    ("", " at"),
    ("", "_at"),
];
/// Columns whose dates are not the start of a stage.
const NON_STAGE_WORDS: [&str; 5] = ["exited", "modified", "updated", "last", "birth"];

/// For each column of a table that holds dates, its entry for `stage_columns`.
pub(super) fn stage_column_entries(layout: &Layout) -> Vec<Option<String>> {
    let stage = |column: &Column| {
        let name = &column.name;
        let activity =
            STAGE_HEADINGS.iter().find_map(|(before, after)| text_between(name, before, after));
        match activity.filter(|activity| !activity.contains('=')) {
            Some(activity) => format!("{activity}={name}"),
            None => name.clone(),
        }
    };
    let is_stage = |column: &Column| {
        layout.format == Format::Csv && column.holds_dates() && !is_identifier(column)
    };
    layout.columns.iter().map(|column| is_stage(column).then(|| stage(column))).collect()
}

/// Whether the heading names an ID. Such columns are never dates, although ten-digit IDs would
/// parse as Unix times.
pub(super) fn is_identifier(column: &Column) -> bool {
    snake_case(&column.name).rsplit('_').next() == Some("id")
}

pub(super) fn fill_in_mapping(
    file_name: &str,
    layout: &Layout,
    stages: &[Option<String>],
    mapping: &mut EventLogMapping,
) {
    let columns: Vec<&Column> = layout.columns.iter().collect();
    let (dates, others): (Vec<&Column>, Vec<&Column>) =
        columns.iter().partition(|column| column.holds_dates() && !is_identifier(column));
    let name =
        |column: Option<&Column>| column.map(|column| column.name.clone()).unwrap_or_default();

    let id = find_by_heading(&others, &ID_HEADINGS);
    let activity = find_by_heading(&others, &ACTIVITY_HEADINGS);
    let is_free =
        |column: &&Column| ![id, activity].iter().flatten().any(|used| used.name == column.name);
    let free: Vec<&Column> = others.iter().copied().filter(is_free).collect();
    let by_name = || free.iter().copied().find(|column| is_identifier(column));
    let customer =
        find_by_heading(&free, &CUSTOMER_HEADINGS).or_else(by_name).or(free.first().copied());
    mapping.customer = name(customer);
    mapping.id = name(id);

    let is_stage =
        |stage: &&String| !NON_STAGE_WORDS.iter().any(|word| stage.to_lowercase().contains(word));
    let mut stages: Vec<String> = stages.iter().flatten().filter(is_stage).cloned().collect();
    let is_entry = |stage: &String| stage.to_lowercase().contains("entered");
    if stages.iter().filter(|stage| is_entry(stage)).count() > 1 {
        stages.retain(is_entry);
    }
    // A table with a date column per stage has one row for each customer.
    let is_wide = stages.len() > 1
        && customer.is_some_and(|column| count_distinct(column) == column.values.len());
    (mapping.activity, mapping.time, mapping.time_of_day) = Default::default();
    mapping.stage_columns.clear();
    let has_constant = !mapping.constant_activity.is_empty();
    if is_wide && !has_constant && (activity.is_none() || stages.len() > 2) {
        mapping.stage_columns = stages;
    } else {
        let time = find_by_heading(&dates, &TIME_HEADINGS)
            .or(dates.first().copied())
            .or_else(|| find_by_heading(&columns, &TIME_HEADINGS));
        mapping.time = name(time);
        let is_date_only = |value: &String| !value.contains(':') && value.contains(['-', '/', '.']);
        if time.is_some_and(|column| {
            !column.values.is_empty() && column.values.iter().all(is_date_only)
        }) {
            mapping.time_of_day =
                name(others.iter().copied().find(|column| is_time_of_day(column)));
        }

        let orders = time.and_then(|time| activity::order_number_column(&free, time));
        let rest: Vec<&Column> = free
            .iter()
            .copied()
            .filter(|c| c.name != mapping.customer && !is_time_of_day(c))
            .collect();
        let guess = || activity::guess_activity_column(&rest, customer, orders.is_some());
        if !has_constant {
            match activity.or_else(guess) {
                Some(column) => mapping.activity.clone_from(&column.name),
                None => {
                    mapping.constant_activity = activity::activity_name_from_file_name(file_name)
                }
            }
        }
        if let Some(orders) = orders.filter(|_| mapping.activity.is_empty()) {
            mapping.customer = name(buyer_column(&free, orders).or(customer));
        }
    }

    // A list's rows belong to the contacts with those addresses, whatever the column is called.
    let lists_contacts = !mapping.constant_activity.is_empty()
        && free
            .iter()
            .any(|column| column.name == mapping.customer && holds_email_addresses(column));
    mapping.identifier =
        identifier_name_for(if lists_contacts { "email" } else { mapping.customer.as_str() });

    // An order is proposed only if some date rules the other one out.
    let times = |order| dates.iter().map(|column| column.count_times(Some(order))).sum::<usize>();
    let order = match times(DateOrder::Day).cmp(&times(DateOrder::Month)) {
        std::cmp::Ordering::Greater => "day",
        std::cmp::Ordering::Less => "month",
        std::cmp::Ordering::Equal => "",
    };
    order.clone_into(&mut mapping.date_order);
}

/// Gives a plain list its proposed activity if the mapping names none.
pub(super) fn with_default_activity(
    file_name: &str,
    layout: &Layout,
    stages: &[Option<String>],
    mapping: &EventLogMapping,
) -> EventLogMapping {
    let mut proposal = mapping.clone();
    if mapping.activity.is_empty() && mapping.constant_activity.is_empty() {
        fill_in_mapping(file_name, layout, stages, &mut proposal);
    }
    EventLogMapping { constant_activity: proposal.constant_activity, ..mapping.clone() }
}

/// In a list of orders, a path follows the buyer, because each order has only one event.
fn buyer_column<'a>(columns: &[&'a Column], orders: &Column) -> Option<&'a Column> {
    let others =
        Vec::from_iter(columns.iter().copied().filter(|column| column.name != orders.name));
    let of_buyer =
        || others.iter().copied().filter(|column| has_heading_word(column, &BUYER_WORDS));

    // A name comes last, because two people can share it.
    find_by_heading(&others, &CUSTOMER_HEADINGS)
        .or_else(|| find_by_heading(&others, &["emailaddress"]))
        .or_else(|| of_buyer().find(|column| holds_email_addresses(column)))
        .or_else(|| of_buyer().find(|column| has_heading_word(column, &KEY_WORDS)))
        .or_else(|| of_buyer().find(|column| has_heading_word(column, &["name"])))
}

fn holds_email_addresses(column: &Column) -> bool {
    let addresses = column.values.iter().filter(|value| value.contains('@')).count();
    addresses * 2 > column.values.len()
}

pub(super) fn has_heading_word(column: &Column, words: &[&str]) -> bool {
    snake_case(&column.name).split('_').any(|word| words.contains(&word))
}

/// The column with the first of these headings. Of a JSON path, only the last part counts.
pub(super) fn find_by_heading<'a>(columns: &[&'a Column], headings: &[&str]) -> Option<&'a Column> {
    let heading =
        |column: &Column| squash(&fold(column.name.rsplit('.').next().unwrap_or_default()));
    headings.iter().find_map(|wanted| {
        columns
            .iter()
            .copied()
            .filter(|column| heading(column) == *wanted)
            .min_by_key(|column| column.name.matches('.').count())
    })
}

pub(super) fn count_distinct(column: &Column) -> usize {
    column.values.iter().collect::<HashSet<_>>().len()
}

fn is_time_of_day(column: &Column) -> bool {
    let is_clock = |value: &String| {
        value.len() <= 12 && value.split_once(':').is_some_and(|(h, _)| h.parse::<u8>().is_ok())
    };
    !column.values.is_empty() && column.values.iter().all(is_clock)
}

/// The identifier's name, which is the heading where that is a valid name.
fn identifier_name_for(heading: &str) -> String {
    let name = snake_case(heading.rsplit('.').next().unwrap_or_default());
    match name.as_str() {
        "e_mail" | "email_address" => "email".to_owned(),
        _ if name == "case_concept_name" || Identifier::new(&name, "x").is_err() => {
            "case".to_owned()
        }
        _ => name,
    }
}
