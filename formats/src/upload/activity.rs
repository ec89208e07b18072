//! Tells a log, in which a column names each row's activity, from a plain list such as one of
//! orders, in which every row has the same activity.

use super::columns::Column;
use super::propose::{count_distinct, find_by_heading, has_heading_word, is_identifier};
use crate::order_items::order_column;
use std::collections::HashSet;

/// Headings that name the activity in a log, but only describe an order in a list of orders.
const STATUS_COLUMN_HEADINGS: [&str; 3] = ["newvalue", "status", "state"];
const ACTIVITY_TYPE_HEADINGS: [&str; 2] = ["type", "what"];
/// Words in the headings of a list of sales.
const SALES_WORDS: [&str; 6] = ["amount", "total", "price", "revenue", "sales", "quantity"];

/// Words that differ between the names of exports of the same list. They may be abbreviated.
const IGNORED_FILE_NAME_WORDS: &str = "january february march april may june july august september october november december export copy";

/// The column that numbers the orders, if all rows of each order have the same time.
pub(super) fn order_number_column<'a>(columns: &[&'a Column], time: &Column) -> Option<&'a Column> {
    let headings = Vec::from_iter(columns.iter().map(|column| column.name.clone()));
    let orders = columns[order_column(&headings, |_| true)?];
    let moments: HashSet<_> = orders.values.iter().zip(&time.values).collect();
    (moments.len() <= count_distinct(orders)).then_some(orders)
}

/// The column that seems to name the activity, in a file without a heading such as `Activity`.
pub(super) fn guess_activity_column<'a>(
    candidates: &[&'a Column],
    customer: Option<&Column>,
    is_order_list: bool,
) -> Option<&'a Column> {
    let state = find_by_heading(candidates, &STATUS_COLUMN_HEADINGS).filter(|_| !is_order_list);
    let by_heading = state.or_else(|| find_by_heading(candidates, &ACTIVITY_TYPE_HEADINGS));

    let has_sales = candidates.iter().any(|column| has_heading_word(column, &SALES_WORDS));
    let customers_repeat =
        customer.is_some_and(|column| count_distinct(column) < column.values.len());
    if by_heading.is_some() || is_order_list || has_sales || !customers_repeat {
        return by_heading;
    }

    candidates
        .iter()
        .copied()
        .filter(|column| holds_activity_names(column))
        .min_by_key(|column| count_distinct(column))
}

/// Warns that a list's rows all count alike, although some may be cancelled or refunded.
pub(super) fn mixed_status_note(columns: &[Column]) -> Option<String> {
    let status = columns
        .iter()
        .find(|column| has_heading_word(column, &["status"]) && count_distinct(column) > 1)?;
    Some(format!(
        "every row counts as the same activity, whatever its {:?}; to tell rows such as cancelled orders apart, \
         choose that column as the activity",
        status.name
    ))
}

fn holds_activity_names(column: &Column) -> bool {
    let has_letters = column.values.iter().any(|value| value.contains(char::is_alphabetic));
    has_letters && !is_identifier(column) && count_distinct(column) > 1
}

/// An activity for the rows of a list. It has no date, so that each month's export gets the same.
pub(super) fn activity_name_from_file_name(file_name: &str) -> String {
    let name = file_name_words(file_name);
    if name.is_empty() { "Event".to_owned() } else { name }
}

/// The words of a file's name that stay the same from one export to the next.
pub(super) fn file_name_words(file_name: &str) -> String {
    let name = file_name.rsplit_once('.').map_or(file_name, |(name, _)| name);
    let stem = name.split('.').find(|part| part.contains(char::is_alphabetic));
    let words = stem.unwrap_or_default().split(|c: char| c.is_ascii() && !c.is_ascii_alphabetic());
    let describes_rows = |word: &&str| {
        let word = word.to_lowercase();
        word.len() > 1
            && !IGNORED_FILE_NAME_WORDS.split(' ').any(|known| word == known || word == known[..3])
    };

    Vec::from_iter(words.filter(describes_rows)).join(" ")
}
