//! Passes rows to the SDK and collects their results in the same order.

use super::edited_rows::event_hash_if_id_is_derived;
use super::linked::to_sdk_identifier;
use super::progress::Progress;
use super::resume::ResumeFile;
use super::source::{PositionedRow, RowSource};
use super::summary::{FailedRow, Summary};
use super::{ImportArgs, ImportOutcome, ImportState};
use crate::Output;
use crate::exit::{CliError, Exit};
use sojourn_formats::{IdentifierGraph, RowError};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Code, Identifier, Outcome, Pending, Signal};
use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

/// The maximum number of pending rows. It exceeds the stream's window, so that the window stays
/// full even though each customer has only one signal in flight.
const MAX_PENDING_ROWS: usize = 8_192;
/// The maximum size of the pending rows. It is below the SDK's limit, so enqueuing never blocks.
const MAX_PENDING_BYTES: usize = 32 << 20;
/// How often the progress of the import is saved.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// A row that is awaiting its result.
struct PendingRow {
    file: usize,
    place: u64,
    number: u64,
    line: u64,
    bytes: usize,
    /// The row's [`event_hash_if_id_is_derived`].
    event: Option<u64>,
    has_membership: bool,
    /// The signal that ends the customer's history if this row, their last, is refused.
    ends_history: Option<Signal>,
    answer: RowStatus,
    /// The requests that end the history of the other customers in the row's group.
    also_ends: Vec<Pending>,
}

enum RowStatus {
    Pending(Pending),
    Invalid(RowError),
}

/// Returns a deadline that is effectively never reached, since the import has its own timeout. If a
/// signal expired and the customer's next one were still sent, they could be processed out of
/// order.
fn distant_deadline() -> Instant {
    Instant::now() + Duration::from_secs(365 * 86_400)
}

/// If `signal` is the last in its customer's history, returns the end-of-history request to send
/// should it be refused. The request has the same source, because the token may be restricted to
/// that source.
fn end_of_history_signal(signal: &Signal, people: Option<&IdentifierGraph>) -> Option<Signal> {
    if signal.wire.history() != v1::History::Last {
        return None;
    }
    let strongest =
        people.and_then(|people| people.identifiers(signal).first().map(to_sdk_identifier));
    let first = signal.wire.identifiers.first();
    let customer = strongest.or_else(|| first.cloned().map(Identifier::of_wire))?;
    Some(Signal::end_of_history(&customer).source(signal.source_name()))
}

/// The rows of one batch while they are sent.
pub(super) struct RowSender<'a> {
    pub client: &'a Client,
    pub args: &'a ImportArgs,
    /// One for each file.
    pub summaries: Vec<Summary>,
    pub seen: &'a mut ImportState,
    pub resume: Option<&'a mut ResumeFile>,
    pub last_saved_at: Instant,
}

impl RowSender<'_> {
    /// Sends every row and counts the results.
    pub async fn send_all(
        &mut self,
        source: &mut RowSource,
        progress: &mut Progress,
        output: &mut Output,
    ) -> ImportOutcome {
        let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
        let mut ahead: VecDeque<PendingRow> = VecDeque::new();
        let mut more = true;
        let mut bytes = 0;

        loop {
            while more && ahead.len() < MAX_PENDING_ROWS && bytes < MAX_PENDING_BYTES {
                match source.next_row() {
                    Ok(None) => more = false,
                    Err(e) => {
                        return self.stop_after(&mut ahead, progress, CliError::failure(e)).await;
                    }
                    Ok(Some(PositionedRow { file, place, row, also_ends })) => {
                        let ImportState { opt_outs, unwoken, .. } = &mut *self.seen;
                        if let Err(error) = opt_outs.flush_before_row(unwoken, output).await {
                            return ImportOutcome::Stopped(error);
                        }

                        let size = row.signal.as_ref().map_or(0, Signal::size);
                        let people = self.seen.linked.as_ref().map(|linked| &*linked.people);
                        let signal = row.signal.as_ref().ok();
                        let event = signal.and_then(event_hash_if_id_is_derived);
                        let ends_history = signal.and_then(|s| end_of_history_signal(s, people));
                        let has_membership = signal.is_some_and(|s| !s.wire.member_of.is_empty());
                        if let Some(signal) = signal {
                            self.seen.departures.observe(signal);
                        }
                        // Check for old rows here too, because stdin could not be scanned in
                        // advance.
                        if row.signal.as_ref().is_ok_and(|s| self.seen.old.count_if_old(s)) {
                            self.seen.old.warn_once(self.client, output).await;
                        }

                        let (answer, also_ends) = match row.signal {
                            Err(e) => {
                                more = !self.args.strict;
                                (RowStatus::Invalid(e), Vec::new())
                            }
                            Ok(signal) => match self.enqueue(signal, also_ends).await {
                                Ok((pending, ends)) => (RowStatus::Pending(pending), ends),
                                Err(e) => return ImportOutcome::Stopped(e),
                            },
                        };
                        bytes += size;
                        ahead.push_back(PendingRow {
                            file,
                            place,
                            number: row.number,
                            line: row.line,
                            bytes: size,
                            event,
                            has_membership,
                            ends_history,
                            answer,
                            also_ends,
                        });
                    }
                }

                // Collect results as they arrive, instead of waiting until 8,192 rows are pending.
                if ahead.len().is_multiple_of(256) {
                    tokio::task::yield_now().await;
                }
            }

            let Some(row) = ahead.pop_front() else {
                return ImportOutcome::Complete;
            };
            bytes -= row.bytes;
            let taken = tokio::select! {
                biased;
                _ = &mut interrupt => return ImportOutcome::Interrupted,
                taken = self.await_result(row) => taken,
            };
            if let Err(failure) = taken {
                let is_sent = |row: &&PendingRow| matches!(row.answer, RowStatus::Pending(_));
                let in_flight = ahead.iter().filter(is_sent).count();
                if self.args.strict && in_flight > 0 {
                    output.talk(format_args!(
                        "warning: later rows were already on their way; up to {in_flight} may have been imported without being counted"
                    ));
                }
                return ImportOutcome::Stopped(failure);
            }
            progress.count_row();
        }
    }

    /// Queues a row behind the earlier rows of the same person, and then the requests that end
    /// their history.
    async fn enqueue(
        &mut self,
        mut signal: Signal,
        also_ends: BTreeSet<Identifier>,
    ) -> Result<(Pending, Vec<Pending>), CliError> {
        signal.wire.unless_erased = true;

        let lanes = match &mut self.seen.linked {
            Some(linked) => linked.ordering_keys(&signal).await?,
            None => Vec::new(),
        };
        let client = self.client;
        let source = signal.source_name().to_owned();
        let pending = client.enqueue_in(signal, lanes.clone(), distant_deadline()).await?;
        let mut ends = Vec::new();
        for customer in &also_ends {
            let end = Signal::end_of_history(customer).source(source.as_str());
            ends.push(client.enqueue_in(end, lanes.clone(), distant_deadline()).await?);
        }
        Ok((pending, ends))
    }

    /// Waits for the rows in flight, so that they are counted, and then stops with `error`.
    async fn stop_after(
        &mut self,
        ahead: &mut VecDeque<PendingRow>,
        progress: &mut Progress,
        error: CliError,
    ) -> ImportOutcome {
        while let Some(row) = ahead.pop_front() {
            if let Err(failure) = self.await_result(row).await {
                return ImportOutcome::Stopped(failure);
            }
            progress.count_row();
        }
        ImportOutcome::Stopped(error)
    }

    fn timeout_error(&self, row: u64) -> CliError {
        let why = self
            .client
            .trouble()
            .map_or_else(|| "the server is not responding".to_owned(), |e| e.to_string());
        let seconds = self.args.patience.as_secs_f64();
        CliError::new(
            Exit::Unreachable,
            format!("row {row}: no response within {seconds} s: {why}"),
        )
    }

    /// Ends the history of a customer whose last row was refused.
    async fn send_end_of_history(&self, end: &Signal) -> Result<(), CliError> {
        let client = self.client.with_deadline(self.args.patience);
        match client.send(end.clone()).await {
            // Ignore `Invalid` errors: an invalid identifier has no history to end.
            Ok(Outcome::Refused(error) | Outcome::Unknown(error)) | Err(error)
                if !error.is_invalid() =>
            {
                Err(CliError::from(error))
            }
            _ => Ok(()),
        }
    }

    /// Waits for a row's result and counts it.
    async fn await_result(&mut self, row: PendingRow) -> Result<(), CliError> {
        let failed = |error: RowError| FailedRow {
            row: row.number,
            line: row.line,
            column: error.column,
            message: error.message,
        };

        let bad = match row.answer {
            RowStatus::Invalid(error) => Some(failed(error)),
            RowStatus::Pending(pending) => {
                let Ok(answer) = tokio::time::timeout(self.args.patience, pending).await else {
                    return Err(self.timeout_error(row.number));
                };
                match answer {
                    Ok(Outcome::Done(receipt)) => {
                        self.seen.touched.add_from_receipt(&receipt);
                        self.seen.unwoken.add_from_receipt(&receipt);
                        if let Some(event) = row.event {
                            self.seen.edited.observe(event, row.line, &receipt);
                        }

                        let summary = &mut self.summaries[row.file];
                        summary.count_receipt(receipt.word(), receipt.first_word());
                        if receipt.no_match && !receipt.duplicate && !receipt.decision.is_empty() {
                            summary.count_kept_row();
                        }
                        // A later export of a shop's order may have another status.
                        let is_export = self.args.orders_of.is_some();
                        if receipt.duplicate && receipt.content_differs && !is_export {
                            summary.count_conflicting_duplicate();
                            if row.has_membership {
                                summary.count_ignored_membership();
                            }
                        }
                        None
                    }
                    Ok(Outcome::Refused(error)) if error.code() == Code::Denied => {
                        return Err(CliError::from(error));
                    }
                    Ok(Outcome::Refused(error)) => {
                        if let Some(end) = &row.ends_history {
                            self.send_end_of_history(end).await?;
                        }
                        Some(failed(RowError { column: String::new(), message: error.to_string() }))
                    }
                    // Stop cleanly. The next run resends this row and all later ones.
                    Ok(Outcome::Unknown(error)) | Err(error) => {
                        let mut failure = CliError::from(error);
                        failure.text = format!("row {}: {}", row.number, failure.text);
                        return Err(failure);
                    }
                }
            }
        };

        for end in row.also_ends {
            match tokio::time::timeout(self.args.patience, end).await {
                Err(_) => return Err(self.timeout_error(row.number)),
                Ok(Ok(Outcome::Done(_))) => {}
                Ok(Ok(Outcome::Refused(error) | Outcome::Unknown(error)) | Err(error)) => {
                    return Err(CliError::from(error));
                }
            }
        }

        if let Some(failed) = bad {
            if self.args.strict {
                let place = if failed.column.is_empty() {
                    String::new()
                } else {
                    format!(", column {}", failed.column)
                };
                let text =
                    format!("row {} (line {}{place}): {}", failed.row, failed.line, failed.message);
                return Err(CliError::failure(text));
            }
            self.summaries[row.file].count_failure(failed);
        }

        if let Some(resume) = &mut self.resume {
            resume.state.rows = row.place;
            if self.last_saved_at.elapsed() >= SAVE_INTERVAL {
                resume.state.summary.clone_from(&self.summaries[row.file]);
                resume.save()?;
                self.last_saved_at = Instant::now();
            }
        }
        Ok(())
    }
}
