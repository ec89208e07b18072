//! Files for the suppression list: one address per line, or a table as mail providers and
//! spreadsheets export it.

mod file;
mod layout;

pub use file::{SuppressionBatch, SuppressionFile, SuppressionOptions};

use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::path::Path;

/// The most entries that an [`AddressList`] holds in memory.
const MAX_ENTRIES: usize = 500_000;
pub(super) const EMAIL_COLUMNS: [&str; 7] =
    ["email", "emails", "emailaddress", "emailaddresses", "mail", "recipient", "contactemail"];

/// All entries of a file. [`SuppressionFile`] reads files of any size, and takes answers about
/// consent columns.
#[derive(Debug, Default)]
pub struct AddressList {
    /// Each entry with its line number.
    pub rows: Vec<(u64, Suppression)>,
    /// What the user should know about how the file was read.
    pub notes: Vec<String>,
}

impl AddressList {
    /// Reads a file; `-` is the standard input. `column` names the column of addresses, or is empty
    /// to detect it. Rows that name no reason get `reason`, which is "unsubscribed" if unspecified.
    ///
    /// # Errors
    /// The file cannot be read, is too large, has no single column of addresses, or has an unclear
    /// consent column.
    pub fn open(
        path: &Path,
        column: &str,
        reason: SuppressionReason,
    ) -> Result<AddressList, String> {
        collect_address_list(SuppressionFile::open(path, &suppression_options(column, reason))?)
    }

    /// Like [`AddressList::open`], for a file in memory.
    ///
    /// # Errors
    /// As for [`AddressList::open`].
    pub fn from_bytes(
        bytes: Vec<u8>,
        column: &str,
        reason: SuppressionReason,
    ) -> Result<AddressList, String> {
        collect_address_list(SuppressionFile::from_bytes(
            bytes.into(),
            &suppression_options(column, reason),
        )?)
    }
}

fn suppression_options(column: &str, reason: SuppressionReason) -> SuppressionOptions {
    SuppressionOptions { column: column.to_owned(), reason, ..SuppressionOptions::default() }
}

fn collect_address_list(mut file: SuppressionFile) -> Result<AddressList, String> {
    let all = file.next_batch(MAX_ENTRIES)?.unwrap_or_default();
    if file.next_batch(1)?.is_some() {
        return Err(format!(
            "the file has more than {MAX_ENTRIES} addresses; read it with `SuppressionFile`"
        ));
    }
    let mut notes = file.notes();
    notes.extend(all.rejected.iter().map(|(line, why)| format!("line {line}: {why}")));
    Ok(AddressList { rows: all.entries, notes })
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
    fn differently_formatted_address_lists_yield_the_same_entries() {
        let utf16 = |text: &str| {
            format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()
        };
        for file in [
            b"ann@example.org\nbo@example.org".to_vec(),
            b"Opt-outs, March\r\rann@example.org\rbo@example.org\r".to_vec(),
            b"\xef\xbb\xbfName,E-Mail Address\r\n\"Smith, Ann\",ann@example.org\r\n,\r\nBo, bo@example.org\r\n".to_vec(),
            "sep=;\nName;Adresse\nMüller, Ann;ann@example.org\nBo;bo@example.org\n".into(),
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
    fn address_list_entries_keep_their_line_number_and_suppression_reason() {
        let rows = read(
            "address,reason\n\n\"=\"\"+15550100200\"\"\",Spam report\nbo@example.org,hard_bounce",
            "",
        );
        let expected = vec![
            (3, "+15550100200".to_owned(), SuppressionReason::Complaint),
            (4, "bo@example.org".to_owned(), SuppressionReason::HardBounce),
        ];
        assert_eq!(rows, Ok(expected));
    }

    #[test]
    fn an_ambiguous_or_broken_file_is_refused() {
        let two = "customer,owner\nann@example.org,rep@example.com";
        assert!(read(two, "").unwrap_err().contains("--column"));
        assert_eq!(read(two, "Owner").unwrap()[0].1, "rep@example.com");
        assert!(read(two, "email").unwrap_err().contains("no column"));
        assert!(read("id,name\n1,Ann", "").unwrap_err().contains("no email address"));
        let unclosed = "email,name\nann@example.org,\"Ann\nbo@example.org,Bo\n";
        assert!(read(unclosed, "").unwrap_err().contains("line 2"));
        let wide = format!("email\nann@example.org{}", ",".repeat(100_000));
        assert!(read(wide, "").unwrap_err().contains("100000 cells"));
    }
}
