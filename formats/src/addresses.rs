//! Files for the suppression list: one address per line, or a table as mail providers and spreadsheets export it.

use super::open::{self, Opened};
use super::unpack::Options;
use super::values::squash;
use sojourn_journey::time::Time;
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::io::Read as _;
use std::path::Path;

/// The most text that is read, after decompression.
const TEXT_BYTES: u64 = 128 << 20;
/// The most rows that are read; a cluster holds no more entries than this.
const ROWS: usize = 500_000;
/// How many rows may precede the header or the first address.
const PREAMBLE: usize = 20;
const SEPARATORS: [u8; 4] = *b",;\t|";
pub(super) const EMAIL_COLUMNS: [&str; 7] = [
    "email",
    "emails",
    "emailaddress",
    "emailaddresses",
    "mail",
    "recipient",
    "contactemail",
];
const OTHER_ADDRESS_COLUMNS: [&str; 4] = ["address", "phone", "phonenumber", "mobile"];
const REASON_COLUMNS: [&str; 5] = [
    "reason",
    "suppressionreason",
    "status",
    "subscriptionstatus",
    "type",
];

/// The entries of a file. The server validates the addresses.
#[derive(Debug, Default)]
pub struct AddressList {
    /// Each entry with its line number.
    pub rows: Vec<(u64, Suppression)>,
    /// What the user should know about how the file was read.
    pub notes: Vec<String>,
}

type Row = (u64, Vec<String>);

impl AddressList {
    /// Reads a file; `-` is the standard input. `column` names the column of addresses, or is empty to detect it. Rows that
    /// name no reason get `reason`, which is "unsubscribed" if unspecified.
    ///
    /// # Errors
    /// The file cannot be read, is too large, or has no single column of addresses.
    pub fn open(
        path: &Path,
        column: &str,
        reason: SuppressionReason,
    ) -> Result<AddressList, String> {
        read(
            open::open(path, None).map_err(|e| e.to_string())?,
            column,
            reason,
        )
    }

    /// The same from bytes.
    ///
    /// # Errors
    /// As for [`AddressList::open`].
    pub fn from_bytes(
        bytes: Vec<u8>,
        column: &str,
        reason: SuppressionReason,
    ) -> Result<AddressList, String> {
        let opened = open::from_bytes(bytes.into(), None, &Options::upload());
        read(opened.map_err(|e| e.to_string())?, column, reason)
    }
}

fn read(opened: Opened, column: &str, default: SuppressionReason) -> Result<AddressList, String> {
    let mut text = String::new();
    let read = opened.reader.take(TEXT_BYTES + 1).read_to_string(&mut text);
    if read.map_err(|e| e.to_string())? as u64 > TEXT_BYTES {
        return Err("the file has more than 128 MiB of text; split it".to_owned());
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let mut rows = rows(&text);
    let first: Vec<Row> = rows.by_ref().take(PREAMBLE).collect::<Result<_, _>>()?;
    let (header, start, address) = locate(&first, column)?;
    let find = |names: &[&str]| -> Vec<usize> {
        let named = |n: &usize| names.contains(&squash(&header[*n]).as_str());
        (0..header.len()).filter(named).collect()
    };
    let (reasons, times, notes) = (find(&REASON_COLUMNS), find(&["at"]), find(&["note"]));
    // A full contact list must not suppress the contacts who are still subscribed.
    let (opted_out, opted_in) = (
        find(&["unsubscribed", "optedout", "optout", "emailoptout"]),
        find(&["subscribed"]),
    );

    let mut list = AddressList {
        rows: Vec::new(),
        notes: opened.notes.all(),
    };
    if header.is_empty() && start > 0 {
        list.notes.push(format!(
            "the text before line {} was treated as a heading",
            first[start].0
        ));
    }
    let mut subscribed = 0;
    for row in first[start..].iter().cloned().map(Ok).chain(rows) {
        let (line, cells) = row?;
        let cell = |n: &usize| cells.get(*n).map_or("", String::as_str);
        let any = |columns: &[usize], words: &[&str]| {
            columns
                .iter()
                .any(|n| words.contains(&squash(cell(n)).as_str()))
        };
        let named = reasons.iter().find_map(|n| reason_named(cell(n)));
        let not_opted_out = !opted_out.is_empty()
            && opted_out
                .iter()
                .all(|n| ["", "false", "no", "0"].contains(&squash(cell(n)).as_str()));
        let is_subscribed = not_opted_out
            || (opted_out.is_empty()
                && (any(&opted_in, &["true", "yes", "1"]) || any(&reasons, &["subscribed"])));
        if named.is_none() && is_subscribed {
            subscribed += 1;
            continue;
        }
        if list.rows.len() == ROWS {
            return Err(format!(
                "the file has more than {ROWS} addresses, the most that a cluster can list"
            ));
        }
        let reason = match (named, default) {
            (None, SuppressionReason::Unspecified) => SuppressionReason::Unsubscribed,
            (named, default) => named.unwrap_or(default),
        };
        let unnamed = reasons.iter().filter(|_| named.is_none());
        let entry = Suppression {
            address: cell(&address).to_owned(),
            reason: reason.into(),
            at: times
                .iter()
                .find_map(|n| Time::parse(cell(n)).ok())
                .map_or(0, |time| time.0),
            note: notes
                .iter()
                .chain(unnamed)
                .map(cell)
                .next()
                .unwrap_or_default()
                .chars()
                .take(200)
                .collect(),
            actor: String::new(),
        };
        list.rows.push((line, entry));
    }
    if subscribed > 0 {
        list.notes.push(format!(
            "rows skipped because they are marked as subscribed: {subscribed}"
        ));
    }
    Ok(list)
}

/// The rows that are not blank.
fn rows(text: &str) -> impl Iterator<Item = Result<Row, String>> {
    let reader = |separator| {
        let mut builder = csv::ReaderBuilder::new();
        builder
            .has_headers(false)
            .flexible(true)
            .delimiter(separator)
            .from_reader(text.as_bytes())
    };
    // The right separator leaves the first address in a cell of its own.
    let fit = |separator: &u8| {
        let records = reader(*separator).into_records().take(PREAMBLE).flatten();
        let cells = records.map(|record| {
            (
                record
                    .iter()
                    .filter(|cell| is_address(&plain(cell)))
                    .count(),
                record.len(),
            )
        });
        cells.fold((0, 0), |sum, row| (sum.0 + row.0, sum.1 + row.1))
    };
    let separator = SEPARATORS.into_iter().rev().max_by_key(fit).unwrap_or(b',');
    let mut line = (0, 1);
    let rows = reader(separator).into_records().map(move |record| {
        let record = record.map_err(|error| error.to_string())?;
        // The reader's position is that of any blank lines before the record.
        let from = record
            .position()
            .map_or(line.0, |position| position.byte() as usize);
        let start = from
            + text[from..]
                .bytes()
                .take_while(|byte| *byte == b'\n')
                .count();
        line = (
            start,
            line.1 + text[line.0..start].matches('\n').count() as u64,
        );
        // An unclosed quote swallows the rows after it, whose opt-outs would be lost.
        if record.iter().any(|cell| {
            cell.split('\n')
                .skip(1)
                .any(|rest| rest.split(char::from(separator)).any(is_address))
        }) {
            return Err(format!("line {} has a quote that is not closed", line.1));
        }
        Ok((line.1, record.iter().map(plain).collect::<Vec<_>>()))
    });
    rows.filter(|row: &Result<Row, String>| {
        row.as_ref()
            .map_or(true, |(_, cells)| cells.iter().any(|cell| !cell.is_empty()))
    })
}

/// A cell without padding and without the quoting that keeps spreadsheets from reading it as a formula.
fn plain(cell: &str) -> String {
    let cell = cell.trim();
    let cell = cell
        .strip_prefix('\'')
        .filter(|rest| rest.starts_with('+'))
        .unwrap_or(cell);
    match cell
        .strip_prefix('=')
        .unwrap_or(cell)
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'))
    {
        Some(inner) => inner.replace("\"\"", "\""),
        None => cell.to_owned(),
    }
}

/// The header (empty if there is none), the index of the first data row, and the column of addresses.
fn locate<'a>(first: &'a [Row], column: &str) -> Result<(&'a [String], usize, usize), String> {
    let matching = |cells: &[String], test: &dyn Fn(&str) -> bool| -> Vec<usize> {
        (0..cells.len()).filter(|n| test(&cells[*n])).collect()
    };
    let only = |found: Vec<usize>, cells: &[String]| match found[..] {
        [one] => Ok(one),
        _ => {
            let cells: Vec<String> = found.iter().map(|n| format!("{:?}", cells[*n])).collect();
            Err(format!(
                "several columns could hold the addresses ({}): name one with --column",
                cells.join(", ")
            ))
        }
    };
    let data = first
        .iter()
        .position(|(_, cells)| cells.iter().any(|cell| is_address(cell)));
    let before = &first[..data.unwrap_or(first.len())];
    let wanted = squash(column);
    let names: &[&[&str]] = if column.is_empty() {
        &[&EMAIL_COLUMNS, &OTHER_ADDRESS_COLUMNS]
    } else {
        &[&[wanted.as_str()]]
    };
    for names in names {
        for (row, (_, cells)) in before.iter().enumerate().rev() {
            let found = matching(cells, &|cell| names.contains(&squash(cell).as_str()));
            // `Address` may be the postal one, and a title row may say `Emails`.
            let holds_addresses = |n: &usize| {
                data.is_none()
                    || first
                        .iter()
                        .any(|(_, cells)| cells.get(*n).is_some_and(|cell| is_address(cell)))
            };
            if found.iter().any(holds_addresses) {
                return Ok((cells, row + 1, only(found, cells)?));
            }
        }
    }
    if !column.is_empty() {
        return Err(format!(
            "the file has no column {column:?} with addresses in it"
        ));
    }
    let data = data.ok_or(format!(
        "no email address was found in the first {PREAMBLE} rows"
    ))?;
    let cells = &first[data].1;
    let header = before
        .last()
        .map(|(_, header)| &header[..])
        .filter(|header| header.len() > 1);
    Ok((
        header.unwrap_or_default(),
        data,
        only(matching(cells, &is_address), cells)?,
    ))
}

fn is_address(cell: &str) -> bool {
    let bare = cell
        .strip_suffix('>')
        .and_then(|rest| rest.rsplit('<').next())
        .unwrap_or(cell);
    let is_phone = bare.strip_prefix('+').is_some_and(|number| {
        number.len() > 6
            && number
                .chars()
                .all(|c| c.is_ascii_digit() || " -.()/".contains(c))
    });
    is_phone || (bare.matches('@').count() == 1 && !bare.contains([' ', ',', ';', '\t', '|']))
}

pub(super) fn reason_named(text: &str) -> Option<SuppressionReason> {
    Some(match squash(text).as_str() {
        "unsubscribed" | "unsubscribe" | "optout" | "optedout" => SuppressionReason::Unsubscribed,
        "hardbounce" | "bounce" | "bounced" | "cleaned" | "invalid" => {
            SuppressionReason::HardBounce
        }
        "complaint" | "complained" | "spam" | "spamreport" | "spamcomplaint" => {
            SuppressionReason::Complaint
        }
        "manual" | "manualsuppression" => SuppressionReason::Manual,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(
        bytes: impl Into<Vec<u8>>,
        column: &str,
    ) -> Result<Vec<(u64, String, SuppressionReason)>, String> {
        let list = AddressList::from_bytes(bytes.into(), column, SuppressionReason::Unspecified)?;
        Ok(list
            .rows
            .into_iter()
            .map(|(line, entry)| (line, entry.address.clone(), entry.reason()))
            .collect())
    }

    #[test]
    fn a_list_is_read_however_it_was_saved() {
        let utf16 = |text: &str| {
            format!("\u{feff}{text}")
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect::<Vec<u8>>()
        };
        for file in [
            b"ann@example.org\nbo@example.org".to_vec(),
            b"Opt-outs, March\r\rann@example.org\rbo@example.org\r".to_vec(),
            b"\xef\xbb\xbfName,E-Mail Address\r\n\"Smith, Ann\",ann@example.org\r\n,\r\nBo, bo@example.org\r\n".to_vec(),
            b"sep=;\nName;Adresse\nM\xfcller, Ann;ann@example.org\nBo;bo@example.org\n".to_vec(),
            b"address,email,owner\nHigh St,ann@example.org,rep@example.com\n,bo@example.org,rep@example.com".to_vec(),
            b"email,unsubscribed\nann@example.org,TRUE\ncy@example.org,FALSE\ndi@example.org,\nbo@example.org,2026-01-05".to_vec(),
            b"email,status\nann@example.org,Unsubscribed\ncy@example.org,Subscribed\nbo@example.org,unsubscribed".to_vec(),
            utf16("Export\nEMAIL\tname\nann@example.org\tAnn\nbo@example.org\tBo\n"),
        ] {
            let rows = read(file.clone(), "").unwrap();
            let found: Vec<_> = rows.iter().map(|(_, address, reason)| (address.as_str(), *reason)).collect();
            let unsubscribed = SuppressionReason::Unsubscribed;
            assert_eq!(found, [("ann@example.org", unsubscribed), ("bo@example.org", unsubscribed)], "{}", file.escape_ascii());
        }
    }

    #[test]
    fn rows_keep_their_line_and_reason() {
        let rows = read(
            "address,reason\n\n\"=\"\"+15550100200\"\"\",Spam report\nbo@example.org,hard_bounce",
            "",
        );
        let expected = vec![
            (3, "+15550100200".to_owned(), SuppressionReason::Complaint),
            (
                4,
                "bo@example.org".to_owned(),
                SuppressionReason::HardBounce,
            ),
        ];
        assert_eq!(rows, Ok(expected));
    }

    #[test]
    fn an_ambiguous_or_broken_file_is_refused() {
        let two = "customer,owner\nann@example.org,rep@example.com";
        assert!(read(two, "").unwrap_err().contains("--column"));
        assert_eq!(read(two, "Owner").unwrap()[0].1, "rep@example.com");
        assert!(read(two, "email").unwrap_err().contains("no column"));
        assert!(
            read("id,name\n1,Ann", "")
                .unwrap_err()
                .contains("no email address")
        );
        let unclosed = "email,name\nann@example.org,\"Ann\nbo@example.org,Bo\n";
        assert!(read(unclosed, "").unwrap_err().contains("line 2"));
    }
}
