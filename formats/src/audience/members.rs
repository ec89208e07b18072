//! Converts the rows of an audience file to members.

use super::profile::is_missing;
use super::table::Table;
use super::{AudienceFile, ListOptions, extract_email_address, opt_outs, truncate_sample};
use crate::consent::{Channel, ConsentVerdict, address_channel};
use crate::mapping::{DateOrder, Mapping};
use crate::placeholders::is_placeholder;
use crate::table::list::Row;
use crate::values::{excerpt_for_error, json_string};
use crate::whole_numbers::{check_precision, float_to_integer_text};
use crate::{cells, days, numbers};
use sojourn_journey::data::phone::Phone;
use sojourn_journey::data::reading;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::limits::{
    MAX_ATTRIBUTES_PER_CUSTOMER, MAX_SIGNAL_DATA_BYTES, MAX_SIGNAL_IDENTIFIERS,
};
use sojourn_proto::v1::{self, AudienceColumn, ColumnFormat, ColumnRole, ListPurpose};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};

pub(super) const MAX_NAME_BYTES: usize = 64;
/// Phone numbers are compared by this many trailing digits, so that they match with or without a
/// country code.
const COMPARED_PHONE_DIGITS: usize = 9;

pub(super) struct RowConverter<'a> {
    table: &'a Table,
    /// The columns in use, the key first.
    fields: Vec<MappedColumn<'a>>,
    file: &'a AudienceFile,
    /// The columns with a person's own addresses, whether or not they are imported.
    addresses: Vec<(usize, Channel)>,
}

struct MappedColumn<'a> {
    index: usize,
    column: &'a AudienceColumn,
    /// Holds the zone, date order and decimal mark.
    mapping: Mapping,
    file: &'a AudienceFile,
}

pub(super) fn parse_boolean(cell: &str) -> Option<bool> {
    match cell.to_lowercase().as_str() {
        "true" | "yes" | "y" | "1" | "wahr" | "ja" | "vrai" | "oui" | "verdadero" => Some(true),
        "false" | "no" | "n" | "0" | "falsch" | "nein" | "nee" | "faux" | "non" | "falso" => {
            Some(false)
        }
        _ => None,
    }
}

impl<'a> RowConverter<'a> {
    pub fn new(
        file: &'a AudienceFile,
        columns: &'a [AudienceColumn],
        zone: &str,
    ) -> Result<RowConverter<'a>, String> {
        file.consent.check_questions_and_answers()?;
        validate_columns(columns)?;
        if columns.len() > file.profiles.len() {
            return Err(format!("the file has only {} columns", file.profiles.len()));
        }
        if file.is_import() && columns.iter().any(|column| column.role() == ColumnRole::Data) {
            return Err(
                "an import has no signal data; import the column as an attribute".to_owned()
            );
        }

        let table = &file.table;
        let zone = match zone {
            "" => None,
            name => Some(
                reading::parse_zone_name(name)
                    .map_err(|_| format!("unknown time zone {name:?}"))?,
            ),
        };

        let used = columns
            .iter()
            .enumerate()
            .filter(|(_, column)| column.role() != ColumnRole::Unspecified);
        let mut fields = Vec::new();
        for (index, column) in used {
            let profile = &file.profiles[index];
            let date_order = match (column.format(), file.options.date_order) {
                (ColumnFormat::TimeDayFirst, _) => Some(DateOrder::Day),
                (ColumnFormat::TimeMonthFirst, _) => Some(DateOrder::Month),
                (ColumnFormat::Date, None) => Some(profile.orders.order().map_err(|why| {
                    format!(
                        "in column {:?}, {why}; choose a day-first or month-first format",
                        column.heading
                    )
                })?),
                (ColumnFormat::Date, given) => given,
                _ => None,
            };
            let mapping = Mapping {
                zone: zone.clone(),
                date_order,
                decimal_comma: file.uses_decimal_comma(index),
                ..Mapping::default()
            };
            fields.push(MappedColumn { index, column, mapping, file });
        }
        fields.sort_by_key(|field| field.column.role() != ColumnRole::Key);

        let addresses = columns.iter().enumerate().filter_map(|(index, column)| {
            Some((
                index,
                address_channel(&column.name).or_else(|| address_channel(&column.heading))?,
            ))
        });
        Ok(RowConverter { table, fields, file, addresses: addresses.collect() })
    }

    pub fn each_row(
        &self,
        mut take: impl FnMut(v1::AudienceRow) -> Result<(), String>,
    ) -> Result<(), String> {
        let opted_out = self.opt_out_lines()?;
        // These maps find duplicate rows. They grow with the file, so they hold only an
        // identifier's hash and the part and line where it appeared.
        let mut first_rows: HashMap<u64, (u32, u32)> = HashMap::with_capacity(self.file.rows);
        let mut mentions: HashMap<u64, (u32, u32)> = HashMap::new();
        let hasher = RandomState::new();

        let read = self.table.each_row(|part, row| {
            let verdict = self.consent_verdict(&row);
            let member = self.to_audience_member(&row, &verdict).and_then(|member| {
                if !opted_out.is_empty()
                    && let Some(line) = self.person_keys(&row).find_map(|name| opted_out.get(&name))
                {
                    return Err(format!("opted out on line {line}"));
                }

                let mut hashes = member
                    .identifiers
                    .iter()
                    .map(|given| hasher.hash_one((&given.name, &given.value)));
                let key = hashes.next().unwrap_or_default();
                // Rows with different keys may share an address. But if one row's key is another
                // row's secondary identifier, the later row is a duplicate.
                let others = Vec::from_iter(hashes.filter(|_| self.file.is_import()));
                let earlier = others.iter().chain([&key]).find_map(|hash| first_rows.get(hash));
                if let Some(&(part, line)) = earlier.or_else(|| mentions.get(&key)) {
                    return Err(match self.table.part_name(part as usize) {
                        "" => format!("duplicate of line {line}"),
                        file => format!("duplicate of line {line} in {file}"),
                    });
                }

                let place = (part as u32, row.line as u32);
                first_rows.insert(key, place);
                mentions.extend(others.into_iter().map(|hash| (hash, place)));
                Ok(member)
            });

            let mut error = member.as_ref().err().cloned().unwrap_or_default();
            if row.is_shifted
                && !verdict.has_no_findings()
                && self.file.options.purpose != ListPurpose::Unspecified
            {
                error += "; an opt-out in this row may not have been recorded";
            }

            let mut member = member.ok();
            let customer = match self.file.options.purpose {
                ListPurpose::Unspecified => None,
                ListPurpose::EnrolAndOptOut => self.to_imported_customer(&row, &verdict, None),
                ListPurpose::Import => self.to_imported_customer(&row, &verdict, member.take()),
            };
            take(v1::AudienceRow {
                line: row.line,
                file: self.table.part_name(part).to_owned(),
                key: truncate_sample(row.cell(self.key_field(&row).index)),
                error,
                member,
                customer,
            })
        });
        read.map(drop)
    }

    fn consent_verdict(&self, row: &Row) -> ConsentVerdict {
        self.file.consent.row_verdict(|column| row.cell(column))
    }

    /// Maps the keys and addresses of people who must not be enrolled to the line of their opt-out.
    /// An opt-out in one row excludes all of that person's rows.
    fn opt_out_lines(&self) -> Result<HashMap<String, u64>, String> {
        let mut lines = HashMap::new();
        if !self.file.is_import() && !self.file.consent_columns().is_empty() {
            self.table.each_row(|_, row| {
                if self.opt_out_column(&self.consent_verdict(&row)).is_some() {
                    for name in self.person_keys(&row) {
                        lines.entry(name).or_insert(row.line);
                    }
                }
                Ok(())
            })?;
        }
        Ok(lines)
    }

    /// Builds the customer to import for a row. Without a `member`, the result has only the row's
    /// opt-outs, which must be recorded even if the row is rejected.
    fn to_imported_customer(
        &self,
        row: &Row,
        verdict: &ConsentVerdict,
        member: Option<v1::AudienceMember>,
    ) -> Option<v1::ImportedCustomer> {
        if let Some(member) = member {
            let consents = verdict.consents_to(Channel::Email) || verdict.consents_to(Channel::All);
            return Some(v1::ImportedCustomer {
                identifiers: member.identifiers,
                attributes: member.attributes,
                opt_outs: opt_outs::from_row(row, verdict, &self.addresses, true, false),
                subscribed: consents && verdict.refusals(Channel::Email).next().is_none(),
            });
        }

        let field = self.key_field(row);
        let key = field
            .parse_identifier(row.cell(field.index))
            .ok()
            .filter(|_| row.error.is_none() && !field.is_empty(row.cell(field.index)));

        let mut opt_outs = opt_outs::from_row(row, verdict, &self.addresses, key.is_some(), true);
        // The cells of a damaged row may have shifted, and a "no" from another column must not
        // unsubscribe anyone.
        let is_certain =
            !row.is_shifted || verdict.refusals(Channel::Email).any(|r| r.has_reason());
        opt_outs.retain(|opt_out| is_certain && !opt_out.only_if_new);

        let unsubscribes = opt_outs.iter().any(|opt_out| opt_out.address.is_empty());
        (!opt_outs.is_empty()).then(|| v1::ImportedCustomer {
            identifiers: Vec::from_iter(key.filter(|_| unsubscribes)),
            opt_outs,
            ..v1::ImportedCustomer::default()
        })
    }

    /// The column that identifies a row. Like a signal import, a customer import falls back on the
    /// next identifier.
    fn key_field(&self, row: &Row) -> &MappedColumn<'a> {
        let filled = self
            .fields
            .iter()
            .filter(|field| field.is_identifier())
            .find(|field| !field.is_empty(row.cell(field.index)));
        filled.filter(|_| self.file.is_import()).unwrap_or(&self.fields[0])
    }

    /// The column that keeps this person from being enrolled. It counts even if it is not imported.
    fn opt_out_column(&self, verdict: &ConsentVerdict) -> Option<usize> {
        let ListOptions { channels, purpose, .. } = self.file.options;
        // An email opt-out normally prevents enrolment. The exception is a phone-only journey for
        // someone who consents to phone messages, provided that this enrolment does not record the
        // opt-out, which would block every channel.
        let by_email = channels.email || !verdict.consents_to(Channel::Phone);
        let email = verdict.refusals(Channel::Email).find(|refusal| {
            by_email
                || (purpose == ListPurpose::EnrolAndOptOut
                    && !refusal.is_undecided()
                    && !refusal.is_email_bounce())
        });
        let phone = verdict.refusals(Channel::Phone).find(|_| channels.phone);
        email.or(phone).map(|refusal| refusal.column)
    }

    /// The key and the addresses by which other rows of the same person are recognised.
    fn person_keys(&self, row: &Row) -> impl Iterator<Item = String> {
        let field = &self.fields[0];
        let key =
            field.parse_identifier(row.cell(field.index)).map(|key| format!("key {}", key.value));
        let addresses = self
            .addresses
            .iter()
            .filter(|(_, channel)| *channel == Channel::Email || self.file.options.channels.phone)
            .filter_map(|(column, _)| {
                let cell = row.cell(*column);
                extract_email_address(cell).map(str::to_lowercase).or_else(|| {
                    let (Phone::International(digits) | Phone::Bare(digits)) = Phone::read(cell)?;
                    Some(digits[digits.len().saturating_sub(COMPARED_PHONE_DIGITS)..].to_owned())
                })
            });
        key.into_iter().chain(addresses)
    }

    fn to_audience_member(
        &self,
        row: &Row,
        verdict: &ConsentVerdict,
    ) -> Result<v1::AudienceMember, String> {
        if let Some(error) = &row.error {
            return Err(error.clone());
        }
        if !self.file.is_import()
            && let Some(index) = self.opt_out_column(verdict)
        {
            let heading = self.table.heading(index);
            let cell = excerpt_for_error(row.cell(index));
            return Err(format!("must not be contacted: {heading} is {cell}"));
        }

        let mut identifiers = Vec::new();
        let mut attributes = Vec::new();
        let mut data = Vec::new();
        for field in &self.fields {
            let role = field.column.role();
            let mut cell = row.cell(field.index);
            let wrong = |why: String| format!("{}: {why}", field.column.heading);
            if self.table.is_workbook {
                cell = cells::workbook_value(cell).map_err(|why| wrong(why.to_owned()))?;
            }
            match role {
                ColumnRole::Key
                    if field.is_empty(cell) && self.key_field(row).index == field.index =>
                {
                    return Err(format!("{} is empty", field.column.heading));
                }
                _ if field.is_empty(cell) => {}
                ColumnRole::Key | ColumnRole::Identifier => {
                    identifiers.push(field.parse_identifier(cell).map_err(wrong)?);
                }
                ColumnRole::Attribute | ColumnRole::Data | ColumnRole::Unspecified => {
                    let Some(value) = field.to_json(cell).map_err(wrong)? else {
                        continue;
                    };
                    let entry = format!("{}:{value}", json_string(&field.column.name));
                    match role {
                        ColumnRole::Data => data.push(entry),
                        _ => attributes.push(entry),
                    }
                }
            }
        }

        let object = |entries: Vec<String>| {
            if entries.is_empty() { String::new() } else { format!("{{{}}}", entries.join(",")) }
        };
        let attributes = object(attributes);
        let data = object(data);
        if attributes.len() + data.len() > MAX_SIGNAL_DATA_BYTES {
            return Err("the row has more than 256 KiB".to_owned());
        }
        Ok(v1::AudienceMember { identifiers, attributes: attributes.into(), data: data.into() })
    }
}

impl MappedColumn<'_> {
    fn parse_identifier(&self, cell: &str) -> Result<v1::Identifier, String> {
        cells::reject_rounded_id(cell)?;
        check_precision(cell)?;
        let whole =
            float_to_integer_text(cell).filter(|_| self.column.format() == ColumnFormat::Number);
        let value = match self.column.name.as_str() {
            "email" => extract_email_address(cell).ok_or_else(|| {
                format!("{} is not a valid email address", excerpt_for_error(cell))
            })?,
            _ => whole.as_deref().unwrap_or(cell),
        };
        let Identifier { name, value } = Identifier::new(&self.column.name, value)?;
        Ok(v1::Identifier { name, value })
    }

    fn is_identifier(&self) -> bool {
        matches!(self.column.role(), ColumnRole::Key | ColumnRole::Identifier)
    }

    /// Whether a cell is empty, or has a placeholder that this column reads as empty.
    fn is_empty(&self, cell: &str) -> bool {
        !self.file.table.is_usable_value(cell)
            || if self.is_identifier() {
                self.file.is_import() && (is_placeholder(cell) || cell == "-")
            } else {
                self.column.format() != ColumnFormat::Unspecified && is_missing(cell)
            }
    }

    /// Converts a cell to JSON. Returns `None` for a placeholder date such as `0000-00-00`.
    fn to_json(&self, cell: &str) -> Result<Option<String>, String> {
        // Enrolment stores a timestamp rather than a date if the cell has a time of day, or if the
        // column is signal data with an explicit date order and time zone.
        let is_timed_data = self.column.role() == ColumnRole::Data
            && self.column.format() != ColumnFormat::Date
            && self.mapping.zone.is_some();
        let is_moment = || !self.file.is_import() && (is_timed_data || days::has_time_of_day(cell));

        let (value, expected) = match self.column.format() {
            ColumnFormat::Unspecified => return Ok(Some(json_string(cell))),
            ColumnFormat::Number => {
                let number = numbers::to_json(
                    cell,
                    self.mapping.decimal_comma,
                    self.file.table.separator == b';',
                );
                (number.ok(), "an unambiguous number")
            }
            ColumnFormat::Boolean => (parse_boolean(cell).map(|b| b.to_string()), "true or false"),
            format => {
                if format != ColumnFormat::Time {
                    let date = days::normalise_date_cell(&self.mapping, &self.column.heading, cell)
                        .map_err(|_| {
                            format!(
                                "{} is not a date in the chosen format",
                                excerpt_for_error(cell)
                            )
                        })?;
                    if date.is_none() || !is_moment() {
                        return Ok(date.as_deref().map(json_string));
                    }
                }
                let time = self.mapping.parse_time("", cell).ok();
                let expected = match self.mapping.zone {
                    Some(_) => "a date in the chosen format",
                    None => "a time with an offset, and no time zone was given",
                };
                (time.map(|time| json_string(&time.to_string())), expected)
            }
        };
        value.map(Some).ok_or_else(|| format!("{} is not {expected}", excerpt_for_error(cell)))
    }
}

fn validate_columns(columns: &[AudienceColumn]) -> Result<(), String> {
    let count = |role| columns.iter().filter(|c| c.role() == role).count();
    match count(ColumnRole::Key) {
        0 => return Err("choose the column that identifies each person".to_owned()),
        1 => {}
        _ => return Err("only one column can be the primary identifier".to_owned()),
    }
    if count(ColumnRole::Identifier) >= MAX_SIGNAL_IDENTIFIERS {
        return Err(format!("at most {MAX_SIGNAL_IDENTIFIERS} columns can be identifiers"));
    }
    if count(ColumnRole::Attribute) > MAX_ATTRIBUTES_PER_CUSTOMER {
        return Err(format!("at most {MAX_ATTRIBUTES_PER_CUSTOMER} columns can be attributes"));
    }

    let mut names = HashSet::new();
    for column in columns {
        let AudienceColumn { heading, name, .. } = column;
        match column.role() {
            ColumnRole::Unspecified => {}
            _ if name.trim() != name || name.is_empty() || name.len() > MAX_NAME_BYTES => {
                return Err(format!(
                    "column {heading:?} needs a name of 1 to {MAX_NAME_BYTES} characters, without spaces around it"
                ));
            }
            ColumnRole::Key | ColumnRole::Identifier if Identifier::new(name, "x").is_err() => {
                return Err(format!(
                    "the identifier name {name:?} must start with a lowercase letter, followed by lowercase letters, \
                     digits or underscores"
                ));
            }
            // Identifiers and attributes share the `customer` namespace, while signal data has its
            // own.
            role if !names.insert((role == ColumnRole::Data, name)) => {
                return Err(format!("two columns are both imported as {name:?}"));
            }
            _ => {}
        }
    }
    Ok(())
}
