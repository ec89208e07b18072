//! The members of the audiences that reports are limited to. Finding them reads every customer, so
//! the reports of a page share one list, which is read in the background if it takes longer than a
//! request.

use super::snapshot::Snapshot;
use super::table::LoadedLog;
use super::{PathsService, background};
use crate::limits;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use sojourn_node_journeys::audiences::{member_hashes, revision_of};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tokio::time::sleep;
use tonic::{Code, Status};

/// The hashes of an audience's members.
pub(super) type Members = Arc<HashSet<u64>>;
type MembersFuture = Shared<BoxFuture<'static, Result<Members, Status>>>;

/// The lists that are being read or are still fresh, by the revision of their audience, which is
/// unique in the cluster.
#[derive(Default)]
pub struct MemberLists(Mutex<HashMap<u64, MembersFuture>>);

/// Returns an audience's members.
pub(super) async fn load(
    api: &PathsService,
    call: &CallContext,
    space: &str,
    audience: &str,
) -> Result<Members, Status> {
    let reading = start_loading(api, space, audience)?;
    api.progress.timeout_unless_long_running(call.until, reading).await.unwrap_or_else(|| {
        let text = format!("the members of {audience} are still being read; try again shortly");
        Err(errors::still_preparing_status(&text, &[]))
    })
}

fn start_loading(api: &PathsService, space: &str, audience: &str) -> Result<MembersFuture, Status> {
    let revision = revision_of(api, space, audience)?;
    let mut lists = api.members.0.lock();
    if let Some(reading) = lists.get(&revision) {
        return Ok(reading.clone());
    }
    if lists.len() >= limits::MAX_CACHED_AUDIENCES {
        let text = "too many audiences are being used in path reports; try again shortly";
        return Err(errors::with_reason(Code::Unavailable, "overloaded", text));
    }

    let context = api.api.clone();
    let space = space.to_owned();
    let audience = audience.to_owned();
    let read = async move { member_hashes(&context, &space, &audience).await.map(Arc::new) };
    let reading = read.boxed().shared();
    lists.insert(revision, reading.clone());

    let api = api.clone();
    let running = reading.clone();
    tokio::spawn(async move {
        let keep = async {
            if running.await.is_ok() {
                sleep(limits::MAX_AUDIENCE_CACHE_TTL).await;
            }
        };
        tokio::select! {
            () = keep => {}
            () = api.closing.cancelled() => {}
        }
        api.members.0.lock().remove(&revision);
    });
    Ok(reading)
}

/// Returns a log with only the members' paths.
pub(super) async fn restrict_to_members(
    log: LoadedLog,
    members: Members,
) -> Result<LoadedLog, Status> {
    match log {
        LoadedLog::InMemory(all) => {
            let narrow = move || all.log.with_replaced_cases(|key| !members.contains(&key), |_| {});
            background::run(move || LoadedLog::InMemory(Arc::new(Snapshot::new(narrow())))).await
        }
        LoadedLog::Sliced(mut sliced) => {
            sliced.members = Some(members);
            Ok(LoadedLog::Sliced(sliced))
        }
    }
}
