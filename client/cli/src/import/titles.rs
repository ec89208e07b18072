//! Saves the files' original names for signal types as titles, which path reports display.

use super::source::RowSource;
use crate::Output;
use crate::exit::CliError;
use sojourn_formats::{ReadSettings, Reader, TypeNames};
use sojourn_journey::data::identifier::is_name;
use sojourn_sdk::{Client, Code};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Assigns signal types to the files' activities, taking into account the types that the workspace
/// already has.
pub(super) async fn assign_signal_types(
    client: &Client,
    settings: &mut ReadSettings,
    files: &[PathBuf],
) -> Result<(), CliError> {
    let activities = settings.activities(files);
    // With a send-only token, types are assigned from the files alone.
    let titles = match client.titles().await {
        Ok(titles) => titles,
        Err(error) if error.code() == Code::Denied => Vec::new(),
        Err(error) => return Err(CliError::from_query(error)),
    };

    let mut in_use = Vec::new();
    let is_titled = |activity: &String| titles.iter().any(|known| known.title == *activity);
    if activities.iter().any(|activity| !is_name(activity) && !is_titled(activity)) {
        // The empty `put_titles` call tests whether the caller may save titles. If not, an untitled
        // type may come from their own earlier import of the same activity, so existing types must
        // not count as taken.
        let types = async {
            client.put_titles(Vec::new(), true, "").await?;
            client.signal_types(None).await
        };
        match types.await {
            Ok(seen) => in_use.extend(seen.types.into_iter().map(|seen| seen.r#type)),
            Err(error) if error.code() == Code::Denied => {}
            Err(error) => return Err(CliError::from_query(error)),
        }
    }

    let titles = titles.into_iter().map(|known| (known.r#type, known.title));
    settings.type_names = TypeNames::of_workspace(titles, in_use);
    settings.type_names.assign_all(activities);
    Ok(())
}

/// Titles by type, and how many of them the server has.
#[derive(Default)]
pub(super) struct SignalTypeTitles {
    all: BTreeMap<String, String>,
    uploaded: usize,
}

impl SignalTypeTitles {
    pub fn collect_from_reader(&mut self, reader: &Reader) {
        for (kind, title) in reader.titles() {
            if !self.all.contains_key(kind) {
                self.all.insert(kind.to_owned(), title.to_owned());
            }
        }
    }

    pub fn collect_from_source(&mut self, source: &RowSource) {
        if let RowSource::File(reader, _) = source {
            self.collect_from_reader(reader);
        }
    }

    /// Saves the titles that the server lacks. A failure does not stop the import.
    pub async fn upload(&mut self, client: &Client, output: &mut Output) {
        if self.uploaded == self.all.len() {
            return;
        }
        self.uploaded = self.all.len();
        if let Err(error) = client.put_titles(self.all.clone(), true, "").await {
            output.talk(format_args!(
                "warning: path reports will show types such as {} instead of their names in the file: {error}",
                self.all.keys().next().map_or("", String::as_str)
            ));
        }
    }
}
