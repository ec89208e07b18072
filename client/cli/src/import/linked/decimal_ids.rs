//! Keeps an import from splitting the customers that an earlier release stored under identifiers such as `1001.0`.

use crate::exit::CliError;
use sojourn_formats::ReadSettings;
use sojourn_sdk::{Client, Code, Read};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::PathBuf;

/// A file is scanned only if one of this many first rows has such an identifier.
const FIRST_ROWS: u64 = 10_000;
/// The most identifiers that are looked up for each file.
const SAMPLE: usize = 100;

/// Fails if a customer exists under the spelling that the import would drop.
pub(super) async fn check(
    client: &Client,
    files: &[PathBuf],
    settings: &ReadSettings,
) -> Result<(), CliError> {
    for path in files.iter().filter(|path| path.is_file()) {
        // The lowest hashes are an even sample of the whole file.
        let mut sample = BTreeMap::new();
        // A file that cannot be read is reported when its turn comes.
        if let Ok(mut reader) = settings.open(path) {
            while let Ok(Some(row)) = reader.next_row() {
                if sample.is_empty() && row.number > FIRST_ROWS {
                    break;
                }
                for identifier in reader.converted_identifiers() {
                    let mut hasher = DefaultHasher::new();
                    (&identifier.name, &identifier.value).hash(&mut hasher);
                    sample.insert(hasher.finish(), identifier);
                    if sample.len() > SAMPLE {
                        sample.pop_last();
                    }
                }
            }
        }
        for identifier in sample.into_values() {
            match client.customer(&identifier, Read::default()).await {
                Ok(_) => {
                    let name = &identifier.name;
                    return Err(CliError::usage(format!(
                        "{}: nothing was imported: the customer {identifier} exists, but identifiers that end in .0 are read \
                         as whole numbers; use --customer {name}=COLUMN:text to keep the .0, or {name}=COLUMN:number to drop it",
                        path.display()
                    )));
                }
                Err(error) if error.code() == Code::NotFound || error.is_invalid() => {}
                // A token that may only send signals leaves the decision to the reader's warning.
                Err(error) if matches!(error.code(), Code::Denied | Code::Unsupported) => {
                    return Ok(());
                }
                Err(error) => return Err(CliError::reading(error)),
            }
        }
    }
    Ok(())
}
