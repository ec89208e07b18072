//! Reads every row of an import's files before any is sent.

use super::super::pages::{Emit, Pages, read_blocking};
use super::super::problem::Problem;
use super::old_rows::OldRows;
use super::workspace;
use crate::imports::context::Context;
use crate::limits::MAX_IMPORTED_SIGNAL_ROWS;
use sojourn_formats::{IdentifierGraph, ReadSettings, Reader, RowOrderStats};
use sojourn_journey::data::identifier::is_name;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1::EventLogOrders;
use sojourn_types::Signal;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tonic::Status;

/// The number of identifiers to look up in one request.
const MAX_IDENTIFIERS_PER_LOOKUP: usize = 1_000;
/// More signal types than this suggest that the wrong column names them.
const MAX_SIGNAL_TYPES: usize = 100_000;

pub(super) const TOO_MANY_ROWS: &str = "an import can have up to 20 million rows; split it";

/// What the files contain.
#[derive(Default)]
pub(super) struct Survey {
    pub rows: u64,
    pub files: Vec<FileSurvey>,
    pub types: BTreeSet<String>,
    pub titles: BTreeMap<String, String>,
    pub old_rows: OldRows,
    /// Whether any row makes its customer a member of an account.
    pub has_join: bool,
    /// The column of order numbers, if a file seems to have a row per item.
    pub order_column: Option<String>,
    /// The identifiers grouped by the links in the files and in the workspace.
    pub people: Option<Arc<IdentifierGraph>>,
    pub notes: Vec<String>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct FileSurvey {
    /// The rows that are earlier than the previous row with the same customer key.
    pub backward_rows: u64,
    pub earliest: Option<i64>,
    pub latest: Option<i64>,
}

pub(super) async fn read(
    cx: &Context,
    settings: &ReadSettings,
    files: &[PathBuf],
) -> Result<Result<Survey, Problem>, Status> {
    let mut surveyor = Surveyor {
        cx: cx.clone(),
        survey: Survey { old_rows: OldRows::as_of_now(), ..Survey::default() },
        people: workspace::identifier_graph(cx),
        new_identifiers: Vec::new(),
    };
    let settings = settings.clone();
    let files = files.to_vec();
    let mut pages = Pages::read(cx, move |emit| {
        for name in &files {
            surveyor.read_file(settings.open(name)?, name, emit)?;
        }
        emit(std::mem::take(&mut surveyor.new_identifiers))?;
        Ok(surveyor)
    });

    let mut links = Vec::new();
    while let Some(identifiers) = pages.next().await {
        links.extend(workspace::links_to_customers(cx, identifiers).await?);
    }

    Ok(pages.finish().await?.map(|Surveyor { survey, mut people, .. }| {
        if let Some(people) = &mut people {
            links.iter().for_each(|(identifier, key)| people.connect(identifier, key));
        }
        Survey { people: people.map(Arc::new), ..survey }
    }))
}

struct Surveyor {
    cx: Context,
    survey: Survey,
    people: Option<IdentifierGraph>,
    /// The identifiers whose customers have not been looked up yet.
    new_identifiers: Vec<Identifier>,
}

impl Surveyor {
    fn read_file(
        &mut self,
        mut reader: Reader,
        name: &Path,
        emit: Emit<'_, Vec<Identifier>>,
    ) -> Result<(), Problem> {
        let name = name.display();
        let unreadable = |why| Problem::in_file(format!("{name}: {why}; nothing was imported"));
        let mut order = RowOrderStats::default();
        let mut found = FileSurvey::default();

        while let Some(row) = reader.next_row().map_err(unreadable)? {
            self.cx.check().map_err(|stop| Problem::in_file(stop.message()))?;
            self.survey.rows += 1;
            if self.survey.rows > MAX_IMPORTED_SIGNAL_ROWS {
                return Err(Problem::in_file(TOO_MANY_ROWS));
            }

            let Ok(signal) = row.signal else { continue };
            order.observe(&signal);
            found.earliest = found.earliest.into_iter().chain(signal.wire.time).min();
            found.latest = found.latest.max(signal.wire.time);
            self.observe(&signal)?;
            if self.new_identifiers.len() >= MAX_IDENTIFIERS_PER_LOOKUP {
                let later = self.new_identifiers.split_off(MAX_IDENTIFIERS_PER_LOOKUP);
                emit(std::mem::replace(&mut self.new_identifiers, later))?;
            }
        }

        let survey = &mut self.survey;
        survey.files.push(FileSurvey { backward_rows: order.out_of_order_rows(), ..found });
        for (kind, title) in reader.titles() {
            survey.titles.entry(kind.to_owned()).or_insert_with(|| title.to_owned());
        }
        if let Some(column) = reader.column_to_gather() {
            survey.order_column.get_or_insert_with(|| column.to_owned());
        }

        let (notes, warnings) = notes_and_warnings(&reader, &order);
        survey.notes.extend(notes.iter().map(|note| format!("{name}: {note}")));
        survey.warnings.extend(warnings.iter().map(|warning| format!("{name}: {warning}")));
        Ok(())
    }

    fn observe(&mut self, signal: &Signal) -> Result<(), Problem> {
        let survey = &mut self.survey;
        if !survey.types.contains(signal.kind()) && is_name(signal.kind()) {
            survey.types.insert(signal.kind().to_owned());
        }
        if survey.types.len() > MAX_SIGNAL_TYPES {
            return Err(Problem::in_options(
                "the files have more than 100,000 signal types; check that --type names the right column",
            ));
        }

        survey.old_rows.observe(signal);
        survey.has_join |= signal.wire.member_of.iter().any(|entry| !entry.left);
        if let Some(people) = &mut self.people {
            self.new_identifiers.extend(people.observe(signal));
        }
        Ok(())
    }
}

fn notes_and_warnings(reader: &Reader, order: &RowOrderStats) -> (Vec<String>, Vec<String>) {
    let mut notes = reader.routine_notes();
    let mut warnings = Vec::new();
    if reader.are_rows_alike() {
        warnings.push(
            "the rows have neither ids nor times, so the same row counts again in a file with a \
             different name or start; if a column has ids, name it with --id"
                .to_owned(),
        );
    }
    warnings.extend(reader.notes().into_iter().filter(|note| !notes.contains(note)));
    warnings.extend(order.note());

    notes.extend(reader.order_summary().map(order_notes).unwrap_or_default());
    (notes, warnings)
}

/// Notes with which the user can check a file's orders against their shop.
fn order_notes(orders: &EventLogOrders) -> Vec<String> {
    let mut notes = Vec::new();
    if !orders.totals.is_empty() {
        let sums = orders.totals.iter().map(|(currency, sum)| format!("{sum:.2} {currency}"));
        let sums = Vec::from_iter(sums.map(|sum| sum.trim_end().to_owned())).join(" and ");
        let rule = &orders.total_rule;
        notes.push(format!("the orders add up to {sums}; each one's total is {rule}"));
    }

    if !orders.left_out.is_empty() {
        let counts = orders.left_out.iter().map(|(reason, count)| format!("{count} {reason}"));
        notes.push(format!("these orders are left out: {}", Vec::from_iter(counts).join(", ")));
    }
    notes
}

/// The number of rows that are earlier than the same person's previous row, if the files are sent
/// one after the other.
pub(super) async fn count_backward_rows(
    cx: &Context,
    settings: ReadSettings,
    files: Vec<PathBuf>,
    people: Option<Arc<IdentifierGraph>>,
) -> Result<u64, Status> {
    let reader_cx = cx.clone();
    let count = move || {
        let mut order = RowOrderStats::with_people(people);
        for name in &files {
            let mut reader = settings.open(name)?;
            while let Some(row) = reader.next_row().map_err(Problem::in_file)? {
                reader_cx.check().map_err(|stop| Problem::in_file(stop.message()))?;
                row.signal.iter().for_each(|signal| order.observe(signal));
            }
        }
        Ok::<_, Problem>(order.out_of_order_rows())
    };
    Ok(read_blocking(cx, count).await??)
}
