//! Reads what a customer has done: the retained signals of their own record, and of all records
//! that were merged into it.
//!
//! History stays on the shard that wrote it, so a merged record is asked for its signals, one page
//! at a time. Audiences and the activity summary read them once, when their definitions change.
//! `docs/decisions/0030-one-history.md` explains the design.

pub(crate) mod page;
pub mod recall;
pub(crate) mod recent_decisions;
pub(crate) mod run_events;

use crate::convert::signal::signal_from_stored;
use crate::limits;
use crate::linking::Step;
use crate::messages::SENT_SIGNAL;
use crate::request::linking::Answer;
use crate::request::{CustomerInput, CustomerKey, Reply};
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_cluster::Executor;
use sojourn_journey::customers::activity::{
    Activity, ActivityRebuilder, ActivityWatchers, HistoryCollector, NO_SIGNAL_DATA_NEEDED,
    OccurrenceRange,
};
use sojourn_journey::customers::audience::{Audiences, TallyBackfill};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored::{PastPage, PastRequest};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::time::Instant;

/// One pass over a customer's signals.
pub(crate) struct PastSignalScan<C> {
    pub collector: C,
    request: PastRequest,
    /// The request for the current record's older signals, if the first pass was not enough.
    second_pass: Option<PastRequest>,
    /// Whether the first pass has skipped part of the current record's history.
    has_skipped_older: bool,
    /// The other records that are still to be read.
    others: Vec<Identifier>,
    earliest: Option<Time>,
    expired_at: Option<Time>,
}

impl<C: HistoryCollector> PastSignalScan<C> {
    pub fn new(collector: C, customer: &Customer, with_expiry: bool) -> Self {
        let types = collector.needed_signal_types();
        // Always read merged records for `email.sent`. A merge carries over a summary of signals,
        // but an email may have been sent without one being recorded.
        let needs_merged =
            collector.needs_merged_records(customer) || types.contains_key(SENT_SIGNAL);
        let reads_others = with_expiry || needs_merged;
        let links = customer.links.linked.iter().filter(|_| reads_others);
        let since = collector.first_pass_start().map(|start| start.0);
        PastSignalScan {
            collector,
            second_pass: None,
            request: PastRequest {
                since,
                types: types.into_iter().map(|(kind, from)| (kind, from.0)).collect(),
                with_expiry,
                ..PastRequest::default()
            },
            others: links.map(|link| link.identifier.clone()).collect(),
            has_skipped_older: false,

            earliest: None,
            expired_at: None,
        }
    }

    pub fn needs_other_records(&self) -> bool {
        !self.others.is_empty()
    }

    /// Adds a record to be read through its owner, such as the customer's own record when it may be
    /// on another shard.
    pub fn include_remote_record(&mut self, key: Identifier) {
        self.others.push(key);
    }

    /// Reads a committed record's signals from its in-memory trace. Returns `false`, and adds
    /// nothing, if the trace is insufficient.
    pub fn read_trace(
        &mut self,
        context: &ShardContext,
        record: &CustomerState,
    ) -> Result<bool, ReadError> {
        let (page, is_complete) = page::from_trace(context, record, &self.request);
        let is_enough = is_complete && !self.request.with_expiry;
        if is_enough {
            self.add_page(page)?;
        }
        Ok(is_enough)
    }

    /// Reads a committed record of this shard. Blocks.
    pub fn read_local_record(
        &mut self,
        context: &ShardContext,
        hash: u64,
        record: &CustomerState,
    ) -> Result<(), ReadError> {
        while self.add_page(page::read(context, hash, record, self.next_request())?)? {}
        Ok(())
    }

    /// Reads the other records, from whichever nodes own them.
    pub async fn read_other_records(
        &mut self,
        context: &ShardContext,
        workspace: &str,
    ) -> Result<(), ReadError> {
        while let Some(key) = self.others.last() {
            let step = Step::Past(self.next_request().clone());
            let Answer::Past(page) = query_record(context, workspace, key, step).await? else {
                return Err(ReadError::Elsewhere);
            };
            if !self.add_page(page)? {
                self.others.pop();
            }
        }
        Ok(())
    }

    /// Reads all of a committed customer's records. Blocks.
    pub fn read_all(
        &mut self,
        context: &ShardContext,
        hash: u64,
        record: &CustomerState,
    ) -> Result<(), ReadError> {
        self.read_local_record(context, hash, record)?;
        match context.env.executor {
            _ if self.others.is_empty() => Ok(()),
            Executor::Threads => {
                Handle::current().block_on(self.read_other_records(context, &record.workspace))
            }
            // Simulations run blocking work on the runtime's own thread, where `block_on` is not
            // allowed.
            _ => Err(ReadError::Elsewhere),
        }
    }

    fn next_request(&self) -> &PastRequest {
        self.second_pass.as_ref().unwrap_or(&self.request)
    }

    fn second_pass_request(&self) -> Option<PastRequest> {
        let mut types = self.request.types.clone();
        types.retain(|kind, _| self.collector.needs_second_pass(kind));
        (!types.is_empty()).then(|| PastRequest { types, ..PastRequest::default() })
    }

    /// Adds a page, and returns whether its record has more.
    fn add_page(&mut self, page: PastPage) -> Result<bool, ReadError> {
        for past in page.signals {
            if past.expired {
                self.collector.add_expired_signal(&past.r#type, Time(past.occurred));
                continue;
            }
            let signal = past.signal.map(signal_from_stored).transpose()?;
            let time = Time(past.occurred);
            if self.second_pass.is_some() {
                self.collector.add_from_second_pass(&past.r#type, time, signal.as_ref());
            } else {
                self.collector.add(&past.r#type, time, signal.as_ref());
            }
        }
        self.earliest = self.earliest.into_iter().chain(page.earliest.map(Time)).min();
        self.expired_at = self.expired_at.max(page.expired_at.map(Time));

        if let Some(request) = self.second_pass.take() {
            self.second_pass = page.next.map(|from| PastRequest { from, ..request });
            return Ok(page.next.is_some());
        }

        self.request.from = page.next.unwrap_or(0);
        self.has_skipped_older |= page.omits_older;
        if page.next.is_none() && std::mem::take(&mut self.has_skipped_older) {
            self.second_pass = self.second_pass_request();
        }
        Ok(page.next.is_some() || self.second_pass.is_some())
    }
}

impl PastSignalScan<TallyBackfill> {
    /// Prepares to read the signals that a record needs to compute `audiences`.
    pub fn for_audiences(
        context: &ShardContext,
        audiences: &Audiences,
        record: &CustomerState,
    ) -> Self {
        PastSignalScan::for_backfill(context, audiences.start_backfill(&record.customer), record)
    }

    pub fn for_backfill(
        context: &ShardContext,
        fill: TallyBackfill,
        record: &CustomerState,
    ) -> Self {
        let expirable = deleted_until(context, context.env.clock.now());
        let with_expiry = expirable.is_some_and(|time| fill.needs_signals_as_old_as(time));
        PastSignalScan::new(fill, &record.customer, with_expiry)
    }

    /// Finishes the read, and adds to the result when the customer was first seen and which signals
    /// may be missing.
    pub fn into_backfill(self, context: &ShardContext, record: &CustomerState) -> TallyBackfill {
        let mut fill = self.collector;
        match self.earliest {
            Some(earliest) => fill.record_signal_time(earliest),
            None => fill.backdate_known_since(record.last_at),
        }
        if let Some(time) = self.expired_at.and_then(|at| deleted_until(context, at)) {
            fill.mark_truncated_at(time);
        }
        if !self.others.is_empty() {
            fill.mark_merged_history_missing(&record.customer);
            fill.is_partial = true;
        }
        fill
    }
}

/// The latest time of any signal that an expiry at `at` can have deleted. History expires only
/// after a whole retention period without signals.
fn deleted_until(context: &ShardContext, at: Time) -> Option<Time> {
    context.retention.map(|period| at.plus(Span(-period.0)))
}

impl PastSignalScan<ActivityRebuilder> {
    /// Prepares to read the earlier signals that journeys now watch for (`watchers`), but that the
    /// customer's activity summary does not cover yet.
    pub fn for_activity(watchers: &Arc<ActivityWatchers>, customer: &Customer) -> Self {
        let summary = ActivityRebuilder::new(watchers.clone(), &customer.activity);
        PastSignalScan::new(summary, customer, false)
    }
}

/// Returns `customer` with its activity summary completed from history, for the signals that
/// arrived before any journey watched for them. Blocks.
///
/// # Errors
/// The customer's history cannot be read.
pub fn with_backfilled_activity(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
    mut customer: Arc<Customer>,
) -> Result<Arc<Customer>, ReadError> {
    let view = context.view();
    let watchers = &view.workspace_or_empty(&record.workspace).watchers;
    if !watchers.is_current(&customer.activity) {
        let mut reading = PastSignalScan::for_activity(watchers, &customer);
        reading.read_all(context, hash, record)?;
        Arc::make_mut(&mut customer).activity.merge(&reading.collector.activity);
    }
    Ok(customer)
}

/// The first and last time of each signal type in a record's own history. A merge passes this
/// summary to the surviving customer. Blocks.
pub(crate) fn activity_by_type(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
) -> Result<Activity, ReadError> {
    let mut types = ActivityCollector::default();
    let mut next = Some(0);
    while let Some(from) = next {
        let request = PastRequest { all_types: true, from, ..PastRequest::default() };
        let page = page::read(context, hash, record, &request)?;
        for past in page.signals {
            types.add(&past.r#type, Time(past.occurred), None);
        }
        next = page.next;
    }
    Ok(types.0)
}

impl PastSignalScan<ActivityCollector> {
    pub fn for_types(customer: &Customer) -> Self {
        let mut reading = PastSignalScan::new(ActivityCollector::default(), customer, false);
        reading.request.all_types = true;
        reading
    }
}

/// Collects the first and last time of each signal type.
#[derive(Default)]
pub(crate) struct ActivityCollector(pub Activity);

impl HistoryCollector for ActivityCollector {
    fn needed_signal_types(&self) -> BTreeMap<String, Time> {
        // Request `email.sent` by name, because sent emails are not read otherwise.
        BTreeMap::from([(SENT_SIGNAL.to_owned(), NO_SIGNAL_DATA_NEEDED)])
    }

    fn needs_merged_records(&self, _: &Customer) -> bool {
        true
    }

    fn add(&mut self, kind: &str, time: Time, _: Option<&Signal>) {
        if self.0.signals.len() < limits::MAX_TRACED_SIGNAL_TYPES
            || self.0.signals.contains_key(kind)
        {
            self.0.record(kind, OccurrenceRange::at(time));
        }
    }
}

/// Sends a read request to another record, on whichever node owns it.
pub(crate) async fn query_record(
    context: &ShardContext,
    workspace: &str,
    key: &Identifier,
    step: Step,
) -> Result<Answer, ReadError> {
    let records = context.remote.records().ok_or(ReadError::Elsewhere)?;
    let record = CustomerKey::new(workspace, key.clone());
    let input = CustomerInput::from(step);
    match records
        .ask(record, Arc::new(input), Instant::now() + limits::DEFAULT_REQUEST_DEADLINE)
        .await
    {
        Reply::Link(answer) => Ok(answer),
        _ => Err(ReadError::Elsewhere),
    }
}
