//! `audience export`: writes customers as a contact list.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::{Output, show};
use sojourn_formats::write::{Cell, Column, ColumnType, TableFormat, TableWriter};
use sojourn_proto::v1::{self, DownloadList};
use sojourn_sdk::Client;
use std::collections::BTreeMap;
use std::io;

/// `sojourn audience export`.
#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    /// Audience name
    #[arg(required_unless_present = "everyone", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    name: Option<String>,
    /// Export all customers
    #[arg(long, conflicts_with = "name")]
    everyone: bool,
}

/// The rows are kept until the last page, because any page can add a column.
#[derive(Default)]
struct ContactList {
    /// Each heading's rank, and its place in the rows.
    headings: BTreeMap<String, (u32, usize)>,
    rows: Vec<Vec<(usize, String)>>,
}

pub(super) async fn run(
    client: &Client,
    args: ExportArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let audience = args.name.unwrap_or_default();
    let download =
        if args.everyone { DownloadList::Customers } else { DownloadList::AudienceMembers };
    client.start_download(download, &audience).await.map_err(CliError::from_query)?;

    let mut list = ContactList::default();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(|token| client.customer_rows(&audience, token)).await? {
        list.add_page(page);
    }

    let format = if output.json() { TableFormat::Jsonl } else { TableFormat::Csv };
    let notes = match list.write(format, output.stream()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
        written => {
            written.map_err(|error| CliError::failure(format!("cannot write the list: {error}")))?
        }
    };
    for note in notes {
        output.talk(format_args!("note: {note}"));
    }
    output.talk(format_args!("customers exported: {}", show::count(list.rows.len() as u64)));
    Ok(())
}

impl ContactList {
    fn add_page(&mut self, page: v1::ListCustomerRowsResponse) {
        for (heading, rank) in page.headings {
            let place = self.headings.len();
            let (lowest, _) = self.headings.entry(heading).or_insert((rank, place));
            *lowest = rank.min(*lowest);
        }
        for row in page.rows {
            let cells = row.cells.into_iter().filter(|(_, text)| !text.is_empty());
            let placed =
                cells.filter_map(|(heading, text)| Some((self.headings.get(&heading)?.1, text)));
            self.rows.push(placed.collect());
        }
    }

    fn write(&self, format: TableFormat, out: impl io::Write + Send) -> io::Result<Vec<String>> {
        let mut headings = Vec::from_iter(&self.headings);
        headings.sort_by_key(|(_, (rank, _))| *rank);
        let columns = headings.iter().map(|(name, _)| Column::new(name.as_str(), ColumnType::Text));

        let mut writer = TableWriter::new(format, columns.collect(), out)?;
        for row in &self.rows {
            let mut by_place = vec![Cell::Null; headings.len()];
            for (place, text) in row {
                by_place[*place] = Cell::Text(text);
            }
            writer
                .write(&Vec::from_iter(headings.iter().map(|(_, (_, place))| by_place[*place])))?;
        }
        writer.finish()
    }
}
