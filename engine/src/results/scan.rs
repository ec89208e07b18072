//! Reads the facts behind a customer's results from the history of all of their records.

use super::facts;
use crate::catalog::WorkspaceView;
use crate::linking::Step;
use crate::past::{page, query_record};
use crate::request::linking::Answer;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_cluster::Executor;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{self, ResultDefinitions, ResultFact};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored::{PastPage, PastRequest};
use std::sync::Arc;
use tokio::runtime::Handle;

const ENGAGEMENT_SIGNALS: [&str; 2] = ["email.opened", "email.clicked"];
/// How long after its merge a record's history may be dated, because the nodes' clocks differ.
const MERGE_CLOCK_MARGIN: Span = Span::from_seconds(3_600);

/// One pass over a customer's history.
pub(crate) struct FactScan {
    pub facts: Vec<ResultFact>,
    request: PastRequest,
    /// The merged records that are still to be read.
    others: Vec<Identifier>,
    /// The time before which retention has deleted history, if it has.
    expired_before: Option<Time>,
}

impl FactScan {
    /// Prepares to read everything that the definitions depend on.
    pub fn for_recount(definitions: &ResultDefinitions, customer: &Customer) -> FactScan {
        let request = PastRequest {
            types: definitions.signal_types().map(|kind| (kind.to_owned(), i64::MIN)).collect(),
            messages: true,
            runs: true,
            with_expiry: true,
            ..PastRequest::default()
        };
        FactScan::new(request, customer)
    }

    /// Prepares to read the emails, opens and clicks since a time.
    pub fn for_emails(since: Time, customer: &Customer) -> FactScan {
        let request = PastRequest {
            types: ENGAGEMENT_SIGNALS.map(|kind| (kind.to_owned(), since.0)).into(),
            messages: true,
            since: Some(since.0),
            ..PastRequest::default()
        };
        FactScan::new(request, customer)
    }

    fn new(request: PastRequest, customer: &Customer) -> FactScan {
        // A record's history ends when it is merged.
        let since = Time(request.since.unwrap_or(i64::MIN));
        let links = customer.links.linked.iter();
        let recent = links.filter(|link| link.at.plus(MERGE_CLOCK_MARGIN) >= since);
        FactScan {
            facts: Vec::new(),
            request,
            others: recent.map(|link| link.identifier.clone()).collect(),
            expired_before: None,
        }
    }

    /// Reads a committed record of this shard. Blocks.
    pub fn read_local_record(
        &mut self,
        context: &ShardContext,
        hash: u64,
        record: &CustomerState,
    ) -> Result<(), ReadError> {
        while self.add_page(page::read(context, hash, record, &self.request)?)? {}
        Ok(())
    }

    /// Reads the merged records, from whichever nodes own them.
    pub async fn read_other_records(
        &mut self,
        context: &ShardContext,
        workspace: &str,
    ) -> Result<(), ReadError> {
        while let Some(key) = self.others.last() {
            let step = Step::Past(self.request.clone());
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

    /// Replaces the customer's results with those of the facts, which must be complete.
    pub fn recount(self, workspace: &WorkspaceView, customer: &mut Arc<Customer>) {
        let previous = customer.results.as_deref();
        let recounted = results::recount(workspace, previous, &self.facts, self.expired_before);
        if recounted != customer.results {
            Arc::make_mut(customer).results = recounted;
        }
    }

    /// Adds a page, and returns whether its record has more.
    fn add_page(&mut self, page: PastPage) -> Result<bool, ReadError> {
        let next = page.next;
        let deleted_before = page.deleted_before.max(page.expired_at).map(Time);
        self.expired_before = self.expired_before.max(deleted_before);
        facts::add_page(page, &mut self.facts)?;

        self.request.from = next.unwrap_or(0);
        Ok(next.is_some())
    }
}
