//! Converts the rows of an audience file to members.

use super::table::{Row, Table};
use super::{AudienceFile, email_address, sample};
use crate::consent::{Channel, address_channel};
use crate::mapping::{DateOrder, Mapping};
use crate::values::{quoted, shortened};
use crate::whole_numbers::{check_precision, whole_number};
use crate::{cells, numbers};
use jiff::tz::TimeZone;
use sojourn_journey::limits::{ATTRIBUTES, SIGNAL_DATA_BYTES, SIGNAL_IDENTIFIERS};
use sojourn_journey::phone::Phone;
use sojourn_journey::signal::Identifier;
use sojourn_proto::v1::{self, AudienceColumn, ColumnFormat, ColumnRole};
use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

const NAME_BYTES: usize = 64;
/// The final digits by which a phone number is recognised, with or without its country.
const PHONE_DIGITS: usize = 9;

pub(super) struct Converter<'a> {
    table: &'a Table,
    /// The columns in use, the key first.
    fields: Vec<Field<'a>>,
    file: &'a AudienceFile,
    /// The columns with a person's own addresses on the channels in use, whether or not they are imported.
    addresses: Vec<usize>,
}

struct Field<'a> {
    index: usize,
    column: &'a AudienceColumn,
    /// Holds the zone, date order and decimal mark.
    mapping: Mapping,
}

pub(super) fn boolean(cell: &str) -> Option<bool> {
    match cell.to_lowercase().as_str() {
        "true" | "yes" | "y" | "1" | "wahr" | "ja" | "vrai" | "oui" | "verdadero" => Some(true),
        "false" | "no" | "n" | "0" | "falsch" | "nein" | "nee" | "faux" | "non" | "falso" => {
            Some(false)
        }
        _ => None,
    }
}

/// Whether a column's decimals follow a comma, if its values or else the file's other numbers settle that.
pub(super) fn decimal_comma(table: &Table, column: usize) -> Option<bool> {
    let mark = |cell: &str| {
        let [point, comma] = readings(cell);
        (point != comma).then_some(comma)
    };
    let in_file = || {
        let columns = 0..table.headings.len();
        let marks = columns.filter_map(|column| {
            let values = table.values(column);
            let mut numbers = values.take_while(|cell| readings(cell).contains(&true));
            numbers.find_map(mark)
        });
        let marks: Vec<bool> = marks.collect();
        let first = marks.first().copied();
        first.filter(|first| marks.iter().all(|mark| mark == first))
    };
    let in_column = table.values(column).find_map(mark);
    in_column.or_else(|| *table.decimal_comma.get_or_init(in_file))
}

/// Whether a cell is a number with a decimal point, and whether it is one with a decimal comma.
pub(super) fn readings(cell: &str) -> [bool; 2] {
    [false, true].map(|comma| numbers::json(cell, Some(comma), false).is_ok())
}

impl<'a> Converter<'a> {
    pub fn new(
        file: &'a AudienceFile,
        columns: &'a [AudienceColumn],
        zone: &str,
    ) -> Result<Converter<'a>, String> {
        validate(columns)?;
        let table = &file.table;
        let zone = match zone {
            "" => None,
            name => Some(TimeZone::get(name).map_err(|_| format!("unknown time zone {name:?}"))?),
        };
        let used = columns.iter().enumerate();
        let used = used.filter(|(_, column)| column.role() != ColumnRole::Unspecified);
        let mut fields: Vec<Field<'a>> = used
            .map(|(index, column)| {
                let mut mapping = Mapping {
                    zone: zone.clone(),
                    ..Mapping::default()
                };
                match column.format() {
                    ColumnFormat::Number => mapping.decimal_comma = decimal_comma(table, index),
                    ColumnFormat::TimeDayFirst => mapping.date_order = Some(DateOrder::Day),
                    ColumnFormat::TimeMonthFirst => mapping.date_order = Some(DateOrder::Month),
                    _ => {}
                }
                Field {
                    index,
                    column,
                    mapping,
                }
            })
            .collect();
        fields.sort_by_key(|field| field.column.role() != ColumnRole::Key);
        let is_address = |index: &usize| {
            let AudienceColumn { heading, name, .. } = &columns[*index];
            let channel = address_channel(name).or_else(|| address_channel(heading));
            channel.is_some_and(|channel| channel == Channel::Email || file.channels.phone)
        };
        Ok(Converter {
            table,
            fields,
            file,
            addresses: (0..columns.len()).filter(is_address).collect(),
        })
    }

    pub fn each_row(&self, mut take: impl FnMut(v1::AudienceRow)) {
        let key = &self.fields[0];
        // An opt-out counts for every row of that person, wherever it is in the file.
        let mut opted_out = HashMap::new();
        for row in &self.table.rows {
            if self.opt_out(row).is_some() {
                for name in self.names(row) {
                    opted_out.entry(name).or_insert(row.line);
                }
            }
        }
        let mut first_lines = HashMap::new();
        for row in &self.table.rows {
            let member = self.member(row).and_then(|member| {
                let person = &member.identifiers[0].value;
                if !opted_out.is_empty()
                    && let Some(line) = self.names(row).find_map(|name| opted_out.get(&name))
                {
                    return Err(format!("opted out on line {line}"));
                }
                match first_lines.entry(person.clone()) {
                    Entry::Occupied(first) => {
                        return Err(format!("duplicate of line {}", first.get()));
                    }
                    Entry::Vacant(first) => first.insert(row.line),
                };
                Ok(member)
            });
            take(v1::AudienceRow {
                line: row.line,
                key: sample(row.cell(key.index)),
                error: member.as_ref().err().cloned().unwrap_or_default(),
                member: member.ok(),
            });
        }
    }

    /// The column that says this person must not be contacted. It counts even if it is not imported.
    fn opt_out(&self, row: &Row) -> Option<usize> {
        let verdict = self.file.consent.verdict(|column| row.cell(column));
        let channels = self.file.channels;
        // An email opt-out stops every channel, unless the person has agreed to the only one in use.
        let by_email = channels.email || !verdict.consents_to(Channel::Phone);
        let email = verdict.refusals(Channel::Email).next().filter(|_| by_email);
        let phone = verdict
            .refusals(Channel::Phone)
            .next()
            .filter(|_| channels.phone);
        email.or(phone).map(|refusal| refusal.column)
    }

    /// The key and the addresses by which other rows of the same person are recognised.
    fn names(&self, row: &Row) -> impl Iterator<Item = String> {
        let key = &self.fields[0];
        let key = key
            .identifier(row.cell(key.index))
            .map(|key| format!("key {}", key.value));
        let addresses = self.addresses.iter().filter_map(|column| {
            let cell = row.cell(*column);
            email_address(cell).map(str::to_lowercase).or_else(|| {
                let (Phone::International(digits) | Phone::Bare(digits)) = Phone::read(cell)?;
                Some(digits[digits.len().saturating_sub(PHONE_DIGITS)..].to_owned())
            })
        });
        key.into_iter().chain(addresses)
    }

    fn member(&self, row: &Row) -> Result<v1::AudienceMember, String> {
        if let Some(error) = &row.error {
            return Err(error.clone());
        }
        if let Some(index) = self.opt_out(row) {
            let (heading, cell) = (self.table.heading(index), shortened(row.cell(index)));
            return Err(format!("must not be contacted: {heading} is {cell}"));
        }
        let mut identifiers = Vec::new();
        let (mut attributes, mut data) = (Vec::new(), Vec::new());
        for field in &self.fields {
            let (role, mut cell) = (field.column.role(), row.cell(field.index));
            let wrong = |why: String| format!("{}: {why}", field.column.heading);
            if self.table.is_workbook {
                cell = cells::workbook_value(cell).map_err(|why| wrong(why.to_owned()))?;
            }
            match role {
                ColumnRole::Key if cell.is_empty() => {
                    return Err(format!("{} is empty", field.column.heading));
                }
                _ if cell.is_empty() => {}
                ColumnRole::Key | ColumnRole::Identifier => {
                    identifiers.push(field.identifier(cell).map_err(wrong)?);
                }
                ColumnRole::Attribute | ColumnRole::Data | ColumnRole::Unspecified => {
                    let value = field.json(cell, self.table.separator).map_err(wrong)?;
                    let entry = format!("{}:{value}", quoted(&field.column.name));
                    match role {
                        ColumnRole::Data => data.push(entry),
                        _ => attributes.push(entry),
                    }
                }
            }
        }
        let object = |entries: Vec<String>| match entries.is_empty() {
            true => String::new(),
            false => format!("{{{}}}", entries.join(",")),
        };
        let (attributes, data) = (object(attributes), object(data));
        if attributes.len() + data.len() > SIGNAL_DATA_BYTES {
            return Err("the row has more than 256 KiB".to_owned());
        }
        Ok(v1::AudienceMember {
            identifiers,
            attributes: attributes.into(),
            data: data.into(),
        })
    }
}

impl Field<'_> {
    fn identifier(&self, cell: &str) -> Result<v1::Identifier, String> {
        cells::check_digits(cell)?;
        check_precision(cell)?;
        let whole = whole_number(cell).filter(|_| self.column.format() == ColumnFormat::Number);
        let value = match self.column.name.as_str() {
            "email" => email_address(cell)
                .ok_or_else(|| format!("{} is not a valid email address", shortened(cell)))?,
            _ => whole.as_deref().unwrap_or(cell),
        };
        let Identifier { name, value } = Identifier::new(&self.column.name, value)?;
        Ok(v1::Identifier { name, value })
    }

    fn json(&self, cell: &str, separator: u8) -> Result<String, String> {
        let (value, expected) = match self.column.format() {
            ColumnFormat::Unspecified => return Ok(quoted(cell)),
            ColumnFormat::Number => {
                let number = numbers::json(cell, self.mapping.decimal_comma, separator == b';');
                (number.ok(), "an unambiguous number")
            }
            ColumnFormat::Boolean => (boolean(cell).map(|b| b.to_string()), "true or false"),
            ColumnFormat::Time | ColumnFormat::TimeDayFirst | ColumnFormat::TimeMonthFirst => {
                let time = self.mapping.time("", cell).ok();
                let expected = match self.mapping.zone {
                    Some(_) => "a date in the chosen format",
                    None => "a time with an offset, and no time zone was given",
                };
                (time.map(|time| quoted(&time.to_string())), expected)
            }
        };
        value.ok_or_else(|| format!("{} is not {expected}", shortened(cell)))
    }
}

fn validate(columns: &[AudienceColumn]) -> Result<(), String> {
    let count = |role| columns.iter().filter(|c| c.role() == role).count();
    match count(ColumnRole::Key) {
        0 => return Err("choose the column that identifies each person".to_owned()),
        1 => {}
        _ => return Err("only one column can be the primary identifier".to_owned()),
    }
    if count(ColumnRole::Identifier) >= SIGNAL_IDENTIFIERS {
        return Err(format!(
            "at most {SIGNAL_IDENTIFIERS} columns can be identifiers"
        ));
    }
    if count(ColumnRole::Attribute) > ATTRIBUTES {
        return Err(format!("at most {ATTRIBUTES} columns can be attributes"));
    }
    let mut names = HashSet::new();
    for column in columns {
        let AudienceColumn { heading, name, .. } = column;
        match column.role() {
            ColumnRole::Unspecified => {}
            _ if name.trim() != name || name.is_empty() || name.len() > NAME_BYTES => {
                return Err(format!(
                    "column {heading:?} needs a name of 1 to {NAME_BYTES} characters, without spaces around it"
                ));
            }
            ColumnRole::Key | ColumnRole::Identifier if Identifier::new(name, "x").is_err() => {
                return Err(format!(
                    "the identifier name {name:?} must start with a lowercase letter, followed by lowercase letters, \
                     digits or underscores"
                ));
            }
            // Identifiers and attributes share the names below `customer`.
            role if !names.insert((role == ColumnRole::Data, name)) => {
                return Err(format!("two columns are both imported as {name:?}"));
            }
            _ => {}
        }
    }
    Ok(())
}
