//! Files with one identifier in each row, such as a list of customers to erase. Erasing cannot be
//! undone, so a column is chosen without being named only if there is no doubt about it.

use super::propose::{is_identifier_heading, snake_case};
use super::table::{Table, list_file_from_upload};
use super::{extract_email_address, truncate_sample};
use crate::FileError;
use crate::addresses::EMAIL_COLUMNS;
use crate::cells;
use crate::table::list::Row;
use crate::values::squash;
use crate::whole_numbers::{check_precision, float_to_integer_text};
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1::{self, ErasureList, ErasureRow, ReadErasureListRequest};
use std::collections::HashMap;

const EMAIL_IDENTIFIER_NAME: &str = "email";

/// Reads the identifiers in a table or a plain list. Each row has an identifier or an error.
///
/// # Errors
/// The file cannot be read, or it is unclear which column to read or what its identifier is called.
pub fn read_identifiers(request: &ReadErasureListRequest) -> Result<ErasureList, FileError> {
    let heading = request.column.as_str();
    let name = request.identifier.as_str();
    if !name.is_empty() {
        Identifier::new(name, "0")?;
    }

    // The first value of a plain list must not be mistaken for a heading, and so be skipped.
    let is_data = |cells: &[String]| match cells {
        [only] if heading.is_empty() => {
            let is_heading = is_identifier_heading(only) || squash(only) == squash(name);
            parse_name_value(only).is_some() || !(name.is_empty() || is_heading)
        }
        _ => false,
    };
    let input = list_file_from_upload(request.file.clone()).with_encoding(&request.encoding)?;
    let table = Table::open(input, is_data)?;
    let column = choose_column(&table, heading, name)?;

    let mut cells = Vec::new();
    table.for_each_row(|_, row| {
        cells.push(Row { cells: vec![row.cell(column).to_owned()], ..row });
        Ok(())
    })?;
    let readable = cells.iter().filter(|row| row.error.is_none());
    let values =
        Vec::from_iter(readable.map(|row| row.cell(0)).filter(|cell| table.is_usable_value(cell)));

    let mut notes = table.notes();
    let name = match name {
        "" => derive_identifier_name(&table.headings[column], &values)?,
        given => Some(given.to_owned()),
    };
    if let Some(name) = &name {
        let heading = table.heading(column);
        notes.push(format!("{heading:?} is read as the identifier {name}"));
    }

    let mut first_lines = HashMap::new();
    let mut rows = Vec::new();
    for row in &cells {
        let mut listed = ErasureRow { line: row.line, ..ErasureRow::default() };
        match parse_row_identifier(row, name.as_deref()) {
            Ok(Identifier { name, value }) => {
                let key = (name.clone(), value.clone());
                let first = *first_lines.entry(key).or_insert((rows.len(), row.line));
                listed.repeats = if first.0 == rows.len() { 0 } else { first.1 };
                listed.customer = Some(v1::Identifier { name, value });
            }
            Err(why) => listed.error = why,
        }
        rows.push(listed);
    }

    if values.iter().any(|cell| float_to_integer_text(cell).is_some()) {
        notes.push(
            "values such as 1001.0 are taken as written, and do not match 1001; export whole numbers as text"
                .to_owned(),
        );
    }

    Ok(ErasureList { rows, notes })
}

/// A cell of the form `NAME=VALUE`.
fn parse_name_value(cell: &str) -> Option<Identifier> {
    let (name, value) = cell.split_once('=')?;
    Identifier::new(name, value).ok()
}

fn is_email_heading(heading: &str) -> bool {
    EMAIL_COLUMNS.contains(&squash(heading).as_str())
}

fn choose_column(table: &Table, heading: &str, name: &str) -> Result<usize, String> {
    let all = || 0..table.headings.len();
    let fits = |column: &usize| match (heading, name) {
        ("", "" | EMAIL_IDENTIFIER_NAME) => is_email_heading(&table.headings[*column]),
        ("", wanted) | (wanted, _) => {
            let shown = [table.headings[*column].clone(), table.heading(*column)];
            shown.iter().any(|own| squash(own) == squash(wanted))
        }
    };
    match all().filter(fits).collect::<Vec<_>>()[..] {
        [only] => Ok(only),
        [] if heading.is_empty() && table.headings.len() == 1 => Ok(0),
        _ => {
            let headings: Vec<String> = all().map(|c| format!("{:?}", table.heading(c))).collect();
            let problem = match heading {
                "" => "it is unclear which column has the identifiers".to_owned(),
                heading => format!("{heading:?} is not the heading of exactly one column"),
            };
            Err(format!("{problem}; name one of {} as the column", headings.join(", ")))
        }
    }
}

/// The identifier's name according to the file; `None` if each cell has its own.
fn derive_identifier_name(heading: &str, values: &[&str]) -> Result<Option<String>, String> {
    let count = |fits: fn(&str) -> bool| values.iter().filter(|cell| fits(cell)).count();
    let half = count(|_| true) / 2;
    if count(|cell| parse_name_value(cell).is_some()) > half {
        return Ok(None);
    }
    if is_email_heading(heading) || count(|cell| extract_email_address(cell).is_some()) > half {
        return Ok(Some(EMAIL_IDENTIFIER_NAME.to_owned()));
    }
    let name = snake_case(heading);
    // A heading with a digit is more likely the first value of a plain list.
    if name.contains(|c: char| c.is_ascii_digit()) || Identifier::new(&name, "0").is_err() {
        return Err("it does not say what its identifiers are called; name the identifier, such as customer_id".to_owned());
    }
    Ok(Some(name))
}

fn parse_row_identifier(row: &Row, name: Option<&str>) -> Result<Identifier, String> {
    if let Some(why) = &row.error {
        return Err(why.clone());
    }
    let cell = row.cell(0);
    if cell.is_empty() || cells::is_error(cell) {
        return Err("the row has no identifier".to_owned());
    }
    cells::reject_rounded_id(cell)?;
    check_precision(cell)?;
    let is_not = |what: &str| format!("{:?} is not {what}", truncate_sample(cell));
    match name {
        None => parse_name_value(cell).ok_or_else(|| is_not("of the form NAME=VALUE")),
        Some(EMAIL_IDENTIFIER_NAME) => {
            let address =
                extract_email_address(cell).ok_or_else(|| is_not("a valid email address"))?;
            Identifier::new(EMAIL_IDENTIFIER_NAME, address)
        }
        Some(name) => Identifier::new(name, cell),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(file: impl Into<Vec<u8>>, column: &str, name: &str) -> Result<Vec<String>, String> {
        let request = ReadErasureListRequest {
            file: file.into().into(),
            column: column.to_owned(),
            identifier: name.to_owned(),
            ..Default::default()
        };
        let rows = read_identifiers(&request)?.rows.into_iter();
        let describe = |row: ErasureRow| match (row.customer, row.repeats) {
            (Some(one), 0) => format!("{}={}", one.name, one.value),
            (Some(_), line) => format!("repeats {line}"),
            (None, _) => format!("error on line {}", row.line),
        };
        Ok(rows.map(describe).collect())
    }

    #[test]
    fn addresses_are_read_however_the_file_was_saved() {
        let utf16 = "\u{feff}Requests\nE-Mail\tName\nann@example.org\tAnn\nbo@example.org\tBo\n";
        for file in [
            b"Ann@Example.org\r\n\r\nbo@example.org".to_vec(),
            b"email=ann@example.org\nemail=bo@example.org".to_vec(),
            "Requests, March\n\nName;Email;Owner\nMüller;ann@example.org;rep@example.com\n;;\nBo;bo@example.org;rep@example.com".into(),
            utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ] {
            let expected = ["email=ann@example.org", "email=bo@example.org"];
            assert_eq!(read(file.clone(), "", "").unwrap(), expected, "{}", file.escape_ascii());
        }
    }

    #[test]
    fn the_first_value_of_a_plain_list_is_not_a_heading() {
        let expected = ["customer_no=abc", "customer_no=007"];
        for (file, column, name) in [
            ("abc\n007", "", "customer_no"),
            ("customer_no=abc\ncustomer_no=007", "", ""),
            ("Customer No\nabc\n007", "", ""),
            ("Customer No\nabc\n007", "", "customer_no"),
            ("email,Number\nann@example.org,abc\n,007", "number", "customer_no"),
        ] {
            assert_eq!(read(file, column, name).unwrap(), expected, "{file}");
        }
        assert!(read("c1001\nc1002", "", "").unwrap_err().contains("name the identifier"));
    }

    #[test]
    fn an_ambiguous_identifier_column_is_refused_and_invalid_or_repeated_rows_are_reported() {
        let owners = "id,owner_email\n1,rep@example.com";
        assert!(read(owners, "", "").unwrap_err().contains("unclear which column"));
        assert!(read(owners, "phone", "").unwrap_err().contains("exactly one column"));
        let file = "email,name\nann@example.org,Ann\nnone,Bo\n,Cy\nANN@example.org,Ann";
        let expected = ["email=ann@example.org", "error on line 3", "error on line 4", "repeats 2"];
        assert_eq!(read(file, "", "").unwrap(), expected);
    }
}
