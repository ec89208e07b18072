//! Queries of the `Executions` service. Methods return protobuf messages ([`crate::wire`])
//! unchanged.

pub(crate) mod batches;
mod commands;
mod tasks;
pub(crate) mod unmatched;
pub(crate) mod worker;

pub use commands::Command;

use crate::client::Client;
use crate::connection::presence;
use futures_util::FutureExt as _;
use futures_util::stream::{self, Stream, StreamExt as _};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, executions_client::ExecutionsClient};
use sojourn_types::{Error, Identifier, Position};

/// Selects an execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutionRef {
    /// The execution with this ID.
    Id(String),
    /// A customer's latest run of a journey.
    Latest {
        /// The customer key.
        customer: Identifier,
        /// The journey.
        journey: String,
        /// The instance key, if the journey has one.
        instance: Option<String>,
    },
    /// A customer's whole history. Valid only for [`Client::timeline`].
    Customer(Identifier),
}

impl ExecutionRef {
    fn to_proto(&self, workspace: &str) -> v1::ExecutionRef {
        let workspace = workspace.to_owned();
        match self {
            ExecutionRef::Id(id) => {
                v1::ExecutionRef { workspace, id: id.clone(), ..Default::default() }
            }
            ExecutionRef::Customer(customer) => v1::ExecutionRef {
                workspace,
                customer: Some(customer.wire()),
                ..Default::default()
            },
            ExecutionRef::Latest { customer, journey, instance } => v1::ExecutionRef {
                workspace,
                id: String::new(),
                customer: Some(customer.wire()),
                journey: journey.clone(),
                instance: instance.clone(),
                identifiers: Vec::new(),
            },
        }
    }
}

/// The consistency of a read. The default is linearizable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Read {
    /// Read from a state at or after this position.
    pub at_least: Option<Position>,
    /// Allow any replica to respond. The response gives the age of its state.
    pub stale: bool,
}

impl Client {
    /// Returns the hash that selects the execution's shard.
    fn placement_hash_of(&self, execution: &ExecutionRef) -> Option<u64> {
        match execution {
            ExecutionRef::Id(id) => id.parse::<ExecutionId>().ok().map(|id| id.customer),
            ExecutionRef::Latest { customer, .. } | ExecutionRef::Customer(customer) => {
                self.placement_hash(customer)
            }
        }
    }
}

impl Read {
    pub(crate) fn to_proto(self) -> v1::ReadOptions {
        let at_least = self.at_least.map(|Position { shard, index }| v1::Position { shard, index });
        v1::ReadOptions { at_least, stale: self.stale }
    }
}

/// A filter for listing executions. The default matches all.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filter {
    /// Only executions of this journey.
    pub journey: Option<String>,
    /// Only executions in this stage.
    pub stage: Option<String>,
    /// Only executions with one of these statuses.
    pub statuses: Vec<v1::Status>,
    /// Only executions of this customer.
    pub customer: Option<Identifier>,
    /// Only executions of this journey version.
    pub version: Option<u32>,
    /// Only executions with, or without, an incident.
    pub incident: Option<bool>,
    /// Only executions that have, or have not, passed a stage deadline.
    pub overdue: Option<bool>,
    /// Only executions that are, or are not, stalled.
    pub stalled: Option<bool>,
    /// The page size. The default is 100 and the maximum is 1,000.
    pub page_size: Option<u32>,
}

/// An item from a watch.
#[derive(Clone, Debug, PartialEq)]
pub enum Watched {
    /// The watch is established and will report everything after this position.
    Started(Option<Position>),
    /// A new timeline entry.
    Entry(Box<v1::TimelineEntry>),
    /// This many entries were dropped because the client fell behind.
    Missed(u64),
}

impl Client {
    /// Returns an execution's current state.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the execution does not exist.
    pub async fn get(
        &self,
        execution: &ExecutionRef,
        read: Read,
    ) -> Result<v1::GetExecutionResponse, Error> {
        let request = v1::GetExecutionRequest {
            execution: Some(execution.to_proto(&self.workspace)),
            options: Some(read.to_proto()),
        };
        self.call_at(rpc::executions::Get, self.placement_hash_of(execution), request).await
    }

    /// Returns one page of executions. Pass an empty `token` for the first page.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the token belongs to a different filter.
    pub async fn list_page(
        &self,
        filter: &Filter,
        token: &str,
    ) -> Result<v1::ListExecutionsResponse, Error> {
        let mut request = self.list_request(filter);
        token.clone_into(&mut request.page_token);
        self.call_at(rpc::executions::List, self.placement_hash_of_filter(filter), request).await
    }

    fn list_request(&self, filter: &Filter) -> v1::ListExecutionsRequest {
        v1::ListExecutionsRequest {
            workspace: self.workspace.to_string(),
            journey: filter.journey.clone().unwrap_or_default(),
            stage: filter.stage.clone().unwrap_or_default(),
            statuses: filter.statuses.iter().map(|s| i32::from(*s)).collect(),
            customer: filter.customer.as_ref().map(Identifier::wire),
            version: filter.version.unwrap_or_default(),
            incident: filter.incident,
            overdue: filter.overdue,
            stalled: filter.stalled,
            page_size: filter.page_size.unwrap_or_default(),
            ..Default::default()
        }
    }

    fn placement_hash_of_filter(&self, filter: &Filter) -> Option<u64> {
        filter.customer.as_ref().and_then(|c| self.placement_hash(c))
    }

    /// Streams all matching executions, fetching pages on demand. The stream ends after the first
    /// error.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// use futures::StreamExt as _;
    /// use sojourn_sdk::Filter;
    /// let filter = Filter { journey: Some("loan".into()), ..Filter::default() };
    /// let mut all = std::pin::pin!(client.list(filter));
    /// while let Some(execution) = all.next().await {
    ///     println!("{}", execution?.stage);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn list(
        &self,
        filter: Filter,
    ) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<> {
        self.stream_executions(self.placement_hash_of_filter(&filter), self.list_request(&filter))
    }

    /// Streams executions for a protobuf request, which supports more filters and sorting. The
    /// client's workspace is used.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) {
    /// use sojourn_sdk::wire::{ExecutionFilter, ExecutionOrder, ListExecutionsRequest};
    /// let large = ExecutionFilter { r#where: "vars.amount > 1000".into(), ..Default::default() };
    /// let longest_here_first = client.list_by(ListExecutionsRequest {
    ///     filter: Some(large),
    ///     order: ExecutionOrder::Entered.into(),
    ///     ..Default::default()
    /// });
    /// # drop(longest_here_first);
    /// # }
    /// ```
    pub fn list_by(
        &self,
        request: v1::ListExecutionsRequest,
    ) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<> {
        let workspace = self.workspace.to_string();
        self.stream_executions(None, v1::ListExecutionsRequest { workspace, ..request })
    }

    fn stream_executions(
        &self,
        place: Option<u64>,
        request: v1::ListExecutionsRequest,
    ) -> impl Stream<Item = Result<v1::Execution, Error>> + Send + use<> {
        let client = self.clone();
        stream::unfold(Some(request), move |request| {
            let client = client.clone();
            async move {
                let mut request = request?;
                let page = client.call_at(rpc::executions::List, place, request.clone()).await;
                Some(match page {
                    Ok(page) => {
                        let more = !page.next_page_token.is_empty();
                        request.page_token = page.next_page_token;
                        let items = page.executions.into_iter().map(Ok).collect::<Vec<_>>();
                        (stream::iter(items), more.then_some(request))
                    }
                    Err(error) => (stream::iter(vec![Err(error)]), None),
                })
            }
        })
        .flatten()
    }

    /// Counts the matching executions. With `by_stage`, it also returns counts for each stage.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the filter is invalid.
    pub async fn count(
        &self,
        filter: v1::ExecutionFilter,
        by_stage: bool,
    ) -> Result<v1::CountExecutionsResponse, Error> {
        let request = v1::CountExecutionsRequest {
            workspace: self.workspace.to_string(),
            filter: Some(filter),
            by_stage,
        };
        self.call(rpc::executions::Count, request).await
    }

    /// Streams an execution's timeline, oldest first, fetching pages on demand. The stream ends
    /// after the first error.
    pub fn timeline(
        &self,
        execution: ExecutionRef,
        read: Read,
    ) -> impl Stream<Item = Result<v1::TimelineEntry, Error>> + Send + use<> {
        let request = v1::TimelineRequest {
            execution: Some(execution.to_proto(&self.workspace)),
            page_size: 1_000,
            options: Some(read.to_proto()),
            ..Default::default()
        };

        let client = self.clone();
        let place = self.placement_hash_of(&execution);
        stream::unfold(Some(request), move |request| {
            let client = client.clone();
            async move {
                let mut request = request?;
                let page = client.call_at(rpc::executions::Timeline, place, request.clone()).await;
                Some(match page {
                    Ok(page) => {
                        let more = !page.next_page_token.is_empty();
                        request.page_token = page.next_page_token;
                        let items = page.entries.into_iter().map(Ok).collect::<Vec<_>>();
                        (stream::iter(items), more.then_some(request))
                    }
                    Err(error) => (stream::iter(vec![Err(error)]), None),
                })
            }
        })
        .flatten()
    }

    /// Explains what each of an execution's transitions is waiting for.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the execution does not exist.
    pub async fn why(
        &self,
        execution: &ExecutionRef,
        read: Read,
    ) -> Result<v1::WhyResponse, Error> {
        let request = v1::WhyRequest {
            execution: Some(execution.to_proto(&self.workspace)),
            options: Some(read.to_proto()),
        };
        self.call_at(rpc::executions::Why, self.placement_hash_of(execution), request).await
    }

    /// Streams new events for a journey, execution or customer. An empty or absent filter matches
    /// everything. The stream ends when the connection closes. To catch up, start a new watch and
    /// read the timeline.
    ///
    /// # Errors
    /// Fails if the watch cannot be started.
    pub async fn watch(
        &self,
        journey: &str,
        execution: &str,
        customer: Option<&Identifier>,
    ) -> Result<impl Stream<Item = Result<Watched, Error>> + Send + use<>, Error> {
        let request = v1::WatchRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
            execution: execution.to_owned(),
            customer: customer.map(Identifier::wire),
        };

        // The call has no deadline, because a watch lasts until its reader drops it.
        let place = match customer {
            Some(customer) => self.placement_hash(customer),
            None => self.placement_hash_of(&ExecutionRef::Id(execution.to_owned())),
        };
        let (node, channel) = self.pick_node(place);
        let lost =
            presence::wait_until_unresponsive(channel.clone(), presence::WATCH_PROBE_INTERVAL);

        let begun = tokio::time::timeout(
            self.deadline,
            ExecutionsClient::new(channel)
                .max_decoding_message_size(crate::signals::sender::MAX_RESPONSE_BYTES)
                .watch(request),
        )
        .await;
        let answers = match begun {
            Ok(Ok(answers)) => answers.into_inner(),
            Ok(Err(status)) => return Err(self.record_failure(&node, &status)),
            Err(_) => {
                return Err(Error::new(crate::Code::Deadline, "the watch did not start in time"));
            }
        };

        // Merge the server's messages with the liveness check. A `None` from either ends the
        // stream.
        let end = || stream::once(std::future::ready(None));
        let sent = answers.map(Some).chain(end());
        let lost = Box::pin(lost)
            .into_stream()
            .map(|()| Some(Err(tonic::Status::unavailable("the server has stopped responding"))));
        let all = stream::select(sent, lost.chain(end()))
            .take_while(|next| std::future::ready(next.is_some()));

        Ok(all.filter_map(|answer| {
            let Some(answer) = answer else {
                return std::future::ready(None);
            };
            std::future::ready(match answer {
                Ok(v1::WatchResponse { what: Some(what) }) => Some(Ok(match what {
                    v1::watch_response::What::Entry(entry) => Watched::Entry(Box::new(entry)),
                    v1::watch_response::What::Missed(count) => Watched::Missed(count),
                    v1::watch_response::What::Started(position) => {
                        Watched::Started(Position::of_wire(Some(position)))
                    }
                })),
                // Ignore message kinds from newer servers.
                Ok(v1::WatchResponse { what: None }) => None,
                Err(status) => Some(Err(Error::of_status(&status))),
            })
        }))
    }
}
