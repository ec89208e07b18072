//! Finds the customer or execution that a request names, following the pointers of merged
//! customers.

use sojourn_engine::catalog::View;
use sojourn_engine::convert::api::execution_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read::{self, ExecutionSelector, ReadError};
use sojourn_engine::shard::replica::customer::{Bucket, CustomerState};
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::customer::Run;
use sojourn_journey::customers::plan::{Catalog, JourneyState};
use sojourn_journey::data::identifier::{ExecutionId, customer_hash, slot_hash};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::router::{RecordLocation, follow, merging_status, moved_status};
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

pub struct FoundExecution {
    pub shard: Arc<Shard>,
    /// The hash of its customer.
    pub hash: u64,
    pub workspace: String,
    pub customer: CustomerState,
    pub execution: Arc<Execution>,
    /// The state that it was read from.
    pub position: v1::Position,
}

impl FoundExecution {
    /// The version of the journey that the execution is on.
    pub(crate) fn compiled_journey(&self) -> Result<Arc<CompiledJourney>, Status> {
        let journey = &self.execution.journey;
        let version = self.execution.version;
        let view = self.shard.view();
        let workspace = view.workspace(&self.workspace);
        workspace.and_then(|w| w.version(journey, version)).ok_or_else(|| {
            let text = format!(
                "version {version} of journey {journey} cannot be compiled by this build of Sojourn"
            );
            with_reason(Code::FailedPrecondition, "no_version", text)
        })
    }

    pub(crate) fn journey_state(&self) -> JourneyState {
        let view = self.shard.view();
        let workspace = view.workspace(&self.workspace);
        workspace.map_or_else(Default::default, |w| w.state(&self.execution.journey))
    }

    pub fn to_proto(&self) -> v1::Execution {
        execution_to_proto(&self.workspace, &self.execution, self.journey_state())
    }
}

/// A customer that was found, with or without executions.
pub struct FoundCustomer {
    /// The replica that holds the customer.
    pub shard: Arc<Shard>,
    /// The hash of the customer's key.
    pub hash: u64,
    pub workspace: String,
    pub customer: CustomerState,
    /// The log position at which it was read.
    pub position: v1::Position,
}

impl From<FoundExecution> for FoundCustomer {
    fn from(found: FoundExecution) -> FoundCustomer {
        FoundCustomer {
            shard: found.shard,
            hash: found.hash,
            workspace: found.workspace,
            customer: found.customer,
            position: found.position,
        }
    }
}

/// Converts a read error to a gRPC status.
pub fn read_error_status(error: &ReadError) -> Status {
    if let ReadError::Behind { .. } = error {
        return with_reason(Code::Unavailable, "behind", error.to_string());
    }
    if let ReadError::Elsewhere = error {
        return with_reason(Code::Unavailable, "busy", error.to_string());
    }
    tracing::error!(%error, "a read failed");
    with_reason(Code::DataLoss, "unreadable", error.to_string())
}

/// Which customers and runs a reference names.
#[derive(Clone)]
pub struct LookupTarget {
    pub workspace: String,
    /// The hash that selects the customer's record.
    pub hash: u64,
    /// Set if the reference is an execution ID.
    pub id: Option<ExecutionId>,
    /// Set if the reference names a customer.
    pub customer: Option<CustomerKey>,
    /// The journey, when the reference names a customer.
    pub journey: String,
    /// The instance, if the journey has several per customer.
    pub instance: Option<String>,
    /// A redirect led to `hash`, so the record there has another key.
    pub redirected: bool,
}

pub fn parse_target(reference: Option<v1::ExecutionRef>) -> Result<LookupTarget, Status> {
    let Some(r) = reference else {
        return Err(errors::invalid_field("execution", "it is missing"));
    };
    let space = validate_workspace(&r.workspace)?.to_owned();
    if !r.identifiers.is_empty() {
        let why = "only Get, Why and Timeline accept it, in place of `customer` and `id`";
        return Err(errors::invalid_field("execution.identifiers", why));
    }
    if !r.id.is_empty() {
        let id: ExecutionId =
            r.id.parse().map_err(|e: String| errors::invalid_field("execution.id", e))?;
        return Ok(LookupTarget {
            workspace: space,
            hash: id.customer,
            id: Some(id),
            customer: None,
            journey: String::new(),
            instance: None,
            redirected: false,
        });
    }
    let key = parse_identifier("execution.customer", r.customer)?;
    Ok(LookupTarget {
        journey: r.journey,
        instance: r.instance,
        ..LookupTarget::for_customer(&space, key)
    })
}

impl LookupTarget {
    /// Targets a customer rather than one of their executions.
    pub fn for_customer(workspace: &str, key: Identifier) -> LookupTarget {
        let customer = CustomerKey::new(workspace, key);
        LookupTarget {
            workspace: workspace.to_owned(),
            hash: customer.hash,
            id: None,
            customer: Some(customer),
            journey: String::new(),
            instance: None,
            redirected: false,
        }
    }

    /// The same reference, at the record to which the call has been redirected.
    pub fn with_redirect_applied(&self, call: &CallContext) -> Arc<LookupTarget> {
        let mut target = self.clone();
        if let Some(record) = call.record {
            target.hash = record.hash;
            target.id = record.execution.or(self.id);
            target.redirected = true;
        }
        Arc::new(target)
    }

    pub(super) fn matches_customer(&self, c: &CustomerState) -> bool {
        let mut named = self.customer.iter();
        c.workspace == self.workspace && (self.redirected || named.all(|k| k.key == c.customer.key))
    }

    /// Reads the target's bucket, unless the customer or execution has moved or is moving.
    pub(super) fn bucket(&self, shard: &Shard) -> Result<Arc<Bucket>, Status> {
        let (bucket, _) = read::bucket(shard, self.hash).map_err(|e| read_error_status(&e))?;
        for record in bucket.iter().filter(|c| self.matches_customer(c)) {
            let next = match self.id {
                Some(id) => record.linking.moved_to(id),
                None => record.pointer(),
            };
            if let Some(next) = next {
                let hash = customer_hash(&self.workspace, next);
                let execution = self.id;
                return Err(moved_status(RecordLocation { hash, execution }));
            }
            let mut named = self.customer.iter().filter(|_| self.id.is_none());
            if record.linking.is_frozen() || named.any(|k| !record.customer.owns(&k.key)) {
                return Err(merging_status());
            }
        }
        Ok(bucket)
    }

    /// Redirects to the history of the run that is meant, if that is archived or ended before it
    /// was adopted.
    fn redirect_to_history(&self, shard: &Shard, bucket: &Bucket) -> Option<Status> {
        let record = bucket.iter().find(|c| self.id.is_none() && self.matches_customer(c))?;
        let id = match self.latest_run(record) {
            Some(run) if run.origin.is_some() => run.id(&self.workspace, &record.customer.key),
            Some(_) => return None,
            None => {
                let view = shard.view();
                let broadcasts = &view.workspace(&self.workspace)?.broadcasts;
                let batch = broadcasts.get(broadcast_of_journey(&self.journey)?)?.batch;
                record.customer.archived_execution(batch, &self.journey)?
            }
        };
        let hash = id.customer;
        let execution = Some(id);
        Some(moved_status(RecordLocation { hash, execution }))
    }

    /// The latest run of the journey that is named.
    fn latest_run_key(&self, c: &CustomerState) -> Option<(String, Option<String>, u32)> {
        let run = self.latest_run(c)?;
        Some((run.journey.clone(), run.instance.clone(), run.run))
    }

    fn latest_run<'a>(&self, c: &'a CustomerState) -> Option<&'a Run> {
        c.customer
            .runs
            .iter()
            .filter(|r| self.journey.is_empty() || r.journey == self.journey)
            .filter(|r| self.instance.is_none() || r.instance == self.instance)
            .max_by_key(|r| (r.is_active(), r.started, r.run))
    }

    /// Finds the target execution in one of the customers that share its hash.
    fn find_in_bucket<'a>(
        &self,
        shard: &Shard,
        bucket: &'a Bucket,
    ) -> Result<Option<(&'a CustomerState, Arc<Execution>)>, ReadError> {
        for customer in bucket.iter().filter(|c| self.matches_customer(c)) {
            let found = match self.id {
                Some(id) => read::execution_by_id(shard, customer, id)?,
                None => {
                    let Some((journey, instance, run)) = self.latest_run_key(customer) else {
                        continue;
                    };
                    let wanted =
                        ExecutionSelector { journey: &journey, instance: instance.as_deref(), run };
                    read::execution(shard, customer, self.hash, &wanted)?
                }
            };
            if let Some(execution) = found {
                return Ok(Some((customer, execution)));
            }
        }
        Ok(None)
    }

    /// Whether the customer's record lists the execution. The record outlives the history that
    /// retention deletes.
    fn is_in_customer_record(&self, c: &CustomerState) -> bool {
        match self.id {
            Some(id) => c.customer.runs.iter().any(|r| {
                slot_hash(&r.journey, r.instance.as_deref()) == id.slot
                    && (1..=r.run).contains(&id.run)
            }),
            None => self.latest_run_key(c).is_some(),
        }
    }

    fn not_found(&self, bucket: &Bucket) -> Status {
        if let Some(c) =
            bucket.iter().find(|c| self.matches_customer(c) && self.is_in_customer_record(c))
            && c.quarantined.is_empty()
        {
            let text = format!(
                "the execution of customer {} has ended, and its history was deleted by retention",
                c.customer.key
            );
            return with_reason(Code::NotFound, "not_found", text);
        }
        let what = match (&self.id, &self.customer) {
            (Some(id), _) => format!("no execution {id}"),
            (None, Some(c)) if self.journey.is_empty() => {
                format!("customer {} has no execution", c.key)
            }
            (None, Some(c)) => {
                format!("customer {} has no execution of journey {}", c.key, self.journey)
            }
            (None, None) => "no such execution".into(),
        };
        with_reason(Code::NotFound, "not_found", format!("{what} in workspace {}", self.workspace))
    }
}

/// Says so if a journey has never been published, which usually means that its name is misspelt.
pub(super) fn unknown_journey_message(
    view: &View,
    workspace: &str,
    journey: &str,
) -> Option<String> {
    let is_known = view.workspace_or_empty(workspace).journey(journey).is_some();
    (!journey.is_empty() && !is_known).then(|| {
        format!("there is no journey {journey:.128} in workspace {workspace}; see `sojourn journey list`")
    })
}

/// Runs a read that may block on disk, because evicted customers and ended executions are in
/// history.
pub async fn run_blocking_read<T: Send + 'static>(
    read: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    let read = sojourn_engine::catalog::rehearsal::with_current_rehearsal(read);
    tokio::task::spawn_blocking(read).await.map_err(|e| Status::internal(e.to_string()))?
}

/// Runs `read` on the replica that has a target's record, following pointers. `method` repeats the
/// call on another node.
pub async fn read_target<R: Rpc<Shape = Unary>>(
    api: &ApiContext,
    call: &CallContext,
    target: &LookupTarget,
    (method, request): (R, &R::Request),
    options: Option<&v1::ReadOptions>,
    read: impl Fn(Arc<Shard>, ReadFreshness, &LookupTarget) -> Result<R::Response, Status>
    + Clone
    + Send
    + Sync
    + 'static,
) -> Result<R::Response, Status> {
    let read = &read;
    let attempt = |call: CallContext, hash| async move {
        let here = |shard, seen| {
            let read = read.clone();
            let target = target.with_redirect_applied(&call);
            run_blocking_read(move || read(shard, seen, &target))
        };
        let shard = api.shards.shard_of(hash);
        api.owners.read(&call, shard, request, options, here, method).await
    };
    follow(call, target.hash, attempt).await
}

/// Finds an execution in this node's replica, whose freshness is `seen`.
pub fn find(
    shard: Arc<Shard>,
    seen: &ReadFreshness,
    target: &LookupTarget,
) -> Result<FoundExecution, Status> {
    let bucket = target.bucket(&shard)?;
    let found = target.find_in_bucket(&shard, &bucket).map_err(|e| read_error_status(&e))?;
    let Some((customer, execution)) = found else {
        let elsewhere = target.redirect_to_history(&shard, &bucket);
        let status = elsewhere.or_else(|| {
            let text = unknown_journey_message(&shard.view(), &target.workspace, &target.journey)?;
            Some(errors::unknown_name("execution.journey", &text))
        });
        return Err(status.unwrap_or_else(|| target.not_found(&bucket)));
    };
    Ok(FoundExecution {
        hash: target.hash,
        workspace: target.workspace.clone(),
        customer: customer.clone(),
        execution,
        position: seen.position,
        shard,
    })
}

/// Finds a customer in this node's replica, who need not have an execution: one that was refused
/// has records too.
pub fn find_customer(
    shard: Arc<Shard>,
    seen: &ReadFreshness,
    target: &LookupTarget,
) -> Result<FoundCustomer, Status> {
    let bucket = target.bucket(&shard)?;
    let Some(customer) = bucket.iter().find(|c| target.matches_customer(c)).cloned() else {
        let who = target.customer.as_ref().map_or_else(String::new, |c| format!(" {}", c.key));
        let text = format!("no customer{who} exists in workspace {}", target.workspace);
        return Err(with_reason(Code::NotFound, "not_found", text));
    };
    Ok(FoundCustomer {
        shard,
        hash: target.hash,
        workspace: target.workspace.clone(),
        customer,
        position: seen.position,
    })
}
