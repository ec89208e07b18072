//! Finds the last time that a journey refused a customer entry, for `Executions.Why`.

use super::Target;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::CustomerState;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::read::{self, ReadError};
use sojourn_node_runtime::errors::with_reason;
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1::fate::Fate;
use tonic::{Code, Status};

/// Adds the reason to the error that a customer has no execution, if they were refused entry.
pub(super) fn explain(shard: &Shard, target: &Target, status: Status) -> Status {
    let refusal = || {
        let (bucket, _) = read::bucket(shard, target.hash).ok()?;
        let customer = bucket.iter().find(|customer| target.is(customer))?;
        let instance = target.instance.as_deref();
        latest(shard, target.hash, customer, &target.journey, instance).ok()?
    };
    let applies = status.code() == Code::NotFound && target.id.is_none();
    match applies.then(refusal).flatten() {
        Some(refusal) => {
            let text = format!("{}; {refusal}", status.message());
            with_reason(Code::NotFound, "not_found", text)
        }
        None => status,
    }
}

/// Describes the customer's latest refused entry into a journey (empty: any), unless they have entered since.
pub(super) fn latest(
    shard: &Shard,
    hash: u64,
    customer: &CustomerState,
    journey: &str,
    instance: Option<&str>,
) -> Result<Option<String>, ReadError> {
    let mut latest = None;
    read::records_while(shard, hash, customer.first_index, |record| {
        let decision = Decision::decode(&record.bytes)?;
        let Cause::Signal(signal) = &decision.cause else {
            return Ok(true);
        };
        if decision.workspace != customer.workspace || decision.customer != customer.customer.key {
            return Ok(true);
        }
        let parts = decision.parts.iter().filter(|part| {
            (journey.is_empty() || part.journey == journey)
                && (instance.is_none() || part.instance.as_deref() == instance)
        });
        for part in parts {
            match part.fate().fate {
                Some(Fate::Refused(refused)) if part.run == 0 => {
                    latest = Some(format!(
                        "journey {} refused the signal `{}` at {}: {}",
                        part.journey, signal.r#type, decision.at, refused.reason
                    ));
                }
                Some(Fate::Started(_)) => latest = None,
                _ => {}
            }
        }
        Ok(true)
    })?;
    Ok(latest)
}
