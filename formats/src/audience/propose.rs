//! Proposes a role, name and format for each column, from its heading and values.

use super::members::{boolean, decimal_comma, readings};
use super::table::Table;
use super::{ColumnHints, email_address};
use crate::addresses::EMAIL_COLUMNS;
use crate::mapping::{DateOrder, Mapping};
use crate::number_columns::is_code;
use crate::numbers;
use crate::values::{fold, shortened, squash};
use jiff::tz::TimeZone;
use sojourn_journey::limits::ATTRIBUTES;
use sojourn_proto::v1::{AudienceColumn, ColumnFormat, ColumnRole};
use std::collections::{BTreeMap, HashSet};

/// Headings of columns that can serve as the key when there is no email address.
const ID_COLUMNS: [&str; 5] = ["customerid", "userid", "contactid", "id", "phone"];
/// The usual attribute names for common headings.
const SYNONYMS: [(&str, &[&str]); 4] = [
    ("name", &["fullname"]),
    ("first_name", &["firstname", "givenname", "fname"]),
    ("last_name", &["lastname", "surname", "familyname", "lname"]),
    ("phone", &["phonenumber", "telephone"]),
];
/// Columns that are not proposed as attributes, because they say the same for everyone who is enrolled.
#[rustfmt::skip]
const UNUSED_FLAGS: [&str; 17] = [
    "unsubscribed", "unsubscribe", "optout", "optedout", "emailoptout", "hasoptedoutofemail", "donotemail", "donotcontact",
    "unsubscribedfromallemail", "subscribed", "optin", "optedin", "emailoptin", "consent", "marketingconsent",
    "acceptsmarketing", "acceptsemailmarketing",
];
/// Longer runs of digits are more likely to be codes than amounts.
const NUMBER_DIGITS: usize = 9;

/// Whether a cell is the usual heading of a column that identifies people.
pub(super) fn names_a_person(cell: &str) -> bool {
    let heading = squash(cell);
    EMAIL_COLUMNS.contains(&heading.as_str()) || ID_COLUMNS.contains(&heading.as_str())
}

pub(super) fn columns(table: &Table, hints: &ColumnHints) -> Vec<AudienceColumn> {
    let headings: Vec<String> = table.headings.iter().map(|h| squash(&fold(h))).collect();
    let email = email_column(table, &headings);
    let column_for = |name: &str| match name {
        "email" => email,
        name => headings.iter().position(|h| *h == squash(name)),
    };
    let key = hints.keys.iter().find_map(|name| column_for(name));
    let key = key.or(email);
    let key = key.or_else(|| ID_COLUMNS.into_iter().find_map(column_for));

    let mut taken = HashSet::from(["email".to_owned()]);
    let mut columns = Vec::new();
    for (index, heading) in headings.iter().enumerate() {
        let own = snake_case(&table.headings[index]);
        let synonym = SYNONYMS.iter().find(|(_, s)| s.contains(&heading.as_str()));
        let own = synonym.map_or(own, |(name, _)| (*name).to_owned());
        let is_same = |name: &String| [heading, &squash(&own)].contains(&&squash(&fold(name)));
        let known = |fields: &BTreeMap<String, String>| {
            let found = fields.iter().find(|(name, _)| is_same(name));
            found.map(|(name, kind)| (name.clone(), kind.clone()))
        };
        let identifier = hints.identifiers.iter().find(|name| is_same(name));
        let (mut role, name, kind) = if email == Some(index) {
            (ColumnRole::Identifier, "email".to_owned(), String::new())
        } else if let Some(name) = identifier {
            (ColumnRole::Identifier, name.clone(), String::new())
        } else if let Some((name, kind)) = known(&hints.data) {
            (ColumnRole::Data, name, kind)
        } else if let Some((name, kind)) = known(&hints.attributes) {
            (ColumnRole::Attribute, name, kind)
        } else {
            (ColumnRole::Attribute, own.clone(), String::new())
        };
        let is_free = email == Some(index) || taken.insert(name.clone());
        if key == Some(index) {
            role = ColumnRole::Key;
        } else if name.is_empty()
            || !is_free
            || taken.len() > ATTRIBUTES
            || table.values(index).next().is_none()
            || UNUSED_FLAGS.contains(&heading.as_str())
        {
            role = ColumnRole::Unspecified;
        }
        let format = match role {
            ColumnRole::Attribute | ColumnRole::Data => format(table, index, &own, &kind),
            _ => ColumnFormat::Unspecified,
        };
        columns.push(AudienceColumn {
            role: role.into(),
            name,
            format: format.into(),
            ..AudienceColumn::default()
        });
    }
    columns
}

/// The column headed "Email", or else the only one that mostly holds addresses. Between several, the user must choose.
fn email_column(table: &Table, headings: &[String]) -> Option<usize> {
    let named = EMAIL_COLUMNS.into_iter().find_map(|name| {
        let has_address = |index: &usize| table.values(*index).any(|cell| cell.contains('@'));
        (0..headings.len()).find(|index| headings[*index] == name && has_address(index))
    });
    named.or_else(|| {
        let mut found = (0..headings.len()).filter(|index| {
            let values = || table.values(*index).take(100);
            values().filter_map(email_address).count() * 2 > values().count()
        });
        found.next().filter(|_| found.next().is_none())
    })
}

fn format(table: &Table, column: usize, name: &str, known_kind: &str) -> ColumnFormat {
    match known_kind {
        "text" => return ColumnFormat::Unspecified,
        "number" => return ColumnFormat::Number,
        "boolean" => return ColumnFormat::Boolean,
        _ => {}
    }
    // Looking for the decimal mark can read the whole column, which is wasted on text.
    let first = table.values(column).next();
    let may_be_numbers = !is_code(name) && first.is_some_and(|c| readings(c).contains(&true));
    let comma = may_be_numbers
        .then(|| decimal_comma(table, column))
        .flatten();
    let is_amount = |cell: &str| {
        let has_leading_zero = matches!(cell.as_bytes(), [b'0', b'0'..=b'9', ..]);
        let number = numbers::json(cell, comma, table.separator == b';');
        !has_leading_zero
            && !cell.starts_with('+')
            && (!cell.contains(['e', 'E']) || cell.contains(['.', ',']))
            && number.is_ok_and(|n| {
                n.split('.')
                    .next()
                    .is_some_and(|w| w.len() <= NUMBER_DIGITS)
            })
    };
    // A column of "NO" is more likely to be Norway, and one of "N" a compass point.
    let is_flag = table.values(column).any(|cell| cell.len() > 2)
        && table.values(column).all(|cell| boolean(cell).is_some());
    if may_be_numbers && table.values(column).all(is_amount) {
        ColumnFormat::Number
    } else if is_flag {
        ColumnFormat::Boolean
    } else {
        ColumnFormat::Unspecified
    }
}

/// Warns of a column that is imported as text although it looks like numbers or dates, which conditions cannot compare.
pub(super) fn text_warning(table: &Table, column: usize) -> Option<String> {
    let heading = table.heading(column);
    let first: Vec<&str> = table.values(column).take(100).collect();
    let numeric = first.iter().filter(|cell| readings(cell).contains(&true));
    if numeric.count() * 2 > first.len() {
        let (comma, semicolons) = (decimal_comma(table, column), table.separator == b';');
        let mut values = table.values(column);
        let odd = values.find(|cell| numbers::json(cell, comma, semicolons).is_err())?;
        return (!is_code(&snake_case(&heading))).then(|| {
            let odd = shortened(odd);
            format!("column {heading:?} looks like numbers but is imported as text: {odd} is not an unambiguous number")
        });
    }
    // Journeys read dates in ISO form from text.
    let cell = first.first()?;
    let is_iso = cell.as_bytes().get(4) == Some(&b'-');
    let is_date = [DateOrder::Day, DateOrder::Month].into_iter().any(|order| {
        let mapping = Mapping {
            zone: Some(TimeZone::UTC),
            date_order: Some(order),
            ..Mapping::default()
        };
        mapping.time("", cell).is_ok()
    });
    (is_date && !is_iso).then(|| {
        format!("column {heading:?} looks like dates but is imported as text; choose a date format to use it in waits and conditions")
    })
}

/// `First Name`, `firstName` and `FIRST-NAME` all become `first_name`.
pub(crate) fn snake_case(heading: &str) -> String {
    let mut spaced = String::new();
    let mut after_lowercase = false;
    for c in heading.chars() {
        if after_lowercase && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(c);
        after_lowercase = c.is_lowercase();
    }
    // Accents are dropped only where that leaves a name that expressions can write without brackets.
    let text = Some(fold(&spaced)).filter(|folded| folded.is_ascii());
    let text = text.unwrap_or_else(|| spaced.to_lowercase());
    let words = text.split(|c: char| !c.is_alphanumeric());
    Vec::from_iter(words.filter(|word| !word.is_empty())).join("_")
}
