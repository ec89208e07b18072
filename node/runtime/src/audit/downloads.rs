//! Authorises and audits bulk downloads of customers.
//!
//! The console and the CLI announce a download with `Downloads.Start`. Other callers can page
//! through the same lists without doing so, so each node also counts the distinct customers that
//! its lists return to each caller.

mod listed;

use super::{chains, new_operation};
use crate::access::Caller;
use crate::context::ApiContext;
use crate::errors::with_reason;
use parking_lot::Mutex;
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::CatalogState;
use sojourn_proto::rpc::{self, Rpc as _};
use sojourn_proto::v1::AuditRow;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// The name of the privacy setting that exists while a workspace restricts downloads.
pub const RESTRICTION_SETTING: &str = sojourn_engine::actions::restrictions::DOWNLOADS_SETTING;
/// Listing more distinct customers than this within [`COUNTING_WINDOW`] is a download.
const DOWNLOAD_THRESHOLD_CUSTOMERS: usize = 2_000;
const COUNTING_WINDOW: Duration = Duration::from_secs(3_600);
/// The most callers whose lists are counted at once. The one who has seen the fewest customers
/// makes room.
const MAX_TRACKED_CALLERS: usize = 2_000;
/// The RPCs whose only purpose is to return customers in bulk.
const BULK_RPCS: [&str; 6] = [
    rpc::eventstreams::Put::PATH,
    rpc::eventstreams::Rewind::PATH,
    rpc::exports::Start::PATH,
    rpc::exports::Read::PATH,
    rpc::exports::Download::PATH,
    rpc::paths::Traces::PATH,
];

/// The customers that this node has recently listed, by principal and workspace.
#[derive(Default)]
pub struct RecentListings(Mutex<HashMap<(u64, String), ListedCustomers>>);

struct ListedCustomers {
    since: Instant,
    /// Hashes of their identifiers, so that a page that refreshes itself counts once.
    customers: HashSet<u64>,
    /// The caller has exceeded the limit, and the audit trail says so.
    is_recorded: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum ListingVolume {
    Small,
    /// `is_new` is true the first time in a window that a download is allowed.
    Bulk {
        is_new: bool,
    },
}

impl RecentListings {
    /// Counts a response. One that is going to be refused is not counted, so that smaller lists
    /// still work.
    fn add(&self, key: (u64, String), customers: Vec<u64>, may_download: bool) -> ListingVolume {
        let mut all = self.0.lock();
        if !all.contains_key(&key) {
            all.retain(|_, listing| listing.since.elapsed() < COUNTING_WINDOW);
            let smallest = all
                .iter()
                .min_by_key(|(_, one)| one.customers.len())
                .filter(|_| all.len() >= MAX_TRACKED_CALLERS);
            if let Some(smallest) = smallest.map(|(key, _)| key.clone()) {
                all.remove(&smallest);
            }
        }

        let listing = all.entry(key).or_insert_with(ListedCustomers::new);
        if listing.since.elapsed() >= COUNTING_WINDOW {
            *listing = ListedCustomers::new();
        }

        let new: HashSet<u64> = customers
            .into_iter()
            .filter(|customer| !listing.customers.contains(customer))
            .collect();
        if listing.customers.len() + new.len() <= DOWNLOAD_THRESHOLD_CUSTOMERS {
            listing.customers.extend(new);
            return ListingVolume::Small;
        }

        let is_new = may_download && !listing.is_recorded;
        listing.is_recorded |= is_new;
        ListingVolume::Bulk { is_new }
    }
}

impl ListedCustomers {
    fn new() -> ListedCustomers {
        ListedCustomers { since: Instant::now(), customers: HashSet::new(), is_recorded: false }
    }
}

/// Whether downloads from a workspace need `customers.download`.
pub fn is_restricted(state: &CatalogState, workspace: &str) -> bool {
    state.privacy_settings.get(workspace, RESTRICTION_SETTING).is_some()
}

fn may_download(api: &ApiContext, caller: &Caller, workspace: &str) -> bool {
    let state = api.catalog.state();
    let held = caller.permissions(&state.access, workspace);
    held.contains(Permission::CustomersDownload) || !is_restricted(&state, workspace)
}

fn denied_error(what: &str, workspace: &str) -> Status {
    let text = format!(
        "{what} needs the permission customers.download, because workspace {workspace} restricts downloads; ask an \
         administrator for it"
    );
    with_reason(Code::PermissionDenied, "download_restricted", text)
}

/// Checks that a caller may obtain a workspace's customers in bulk.
///
/// # Errors
/// The workspace restricts downloads, and the caller lacks `customers.download`.
pub fn require_permission(
    api: &ApiContext,
    caller: &Caller,
    workspace: &str,
) -> Result<(), Status> {
    if may_download(api, caller, workspace) {
        Ok(())
    } else {
        Err(denied_error("downloading customers", workspace))
    }
}

/// Authorises a download that a client announces with the RPC `path`, and commits its audit row.
///
/// # Errors
/// The caller may not download, or the row cannot be committed.
pub async fn authorize_and_record(
    api: &ApiContext,
    caller: &Caller,
    (path, workspace): (&str, &str),
    list: &str,
    name: &str,
) -> Result<(), Status> {
    require_permission(api, caller, workspace)?;
    let Some(operation) = new_operation(api, caller, path, workspace) else {
        return Ok(());
    };
    let row = AuditRow {
        object_type: "export".to_owned(),
        object: list.to_owned(),
        detail: name.to_owned(),
        ..operation.row.clone()
    };
    chains::append(api, vec![row]).await
}

/// Refuses a client's call of a bulk RPC unless it may download.
pub(crate) fn authorize_bulk_rpc(
    api: &ApiContext,
    caller: &Caller,
    (path, workspace): (&str, &str),
) -> Result<(), Status> {
    if BULK_RPCS.contains(&path) { require_permission(api, caller, workspace) } else { Ok(()) }
}

/// Counts the customers in an encoded response to a client. Past the limit, the response is audited
/// or withheld.
pub(crate) fn count_listed_customers(
    api: &ApiContext,
    caller: &Caller,
    (path, workspace): (&str, &str),
    response: &[u8],
) -> Result<(), Status> {
    let customers = listed::customer_hashes(path, response);
    if customers.is_empty() {
        return Ok(());
    }

    let may_download = may_download(api, caller, workspace);
    let key = (caller.principal, workspace.to_owned());
    let ListingVolume::Bulk { is_new } = api.listings.add(key, customers, may_download) else {
        return Ok(());
    };

    let what = format!("listing more than {DOWNLOAD_THRESHOLD_CUSTOMERS} customers in an hour");
    if !may_download {
        return Err(denied_error(&what, workspace));
    }

    if is_new && let Some(operation) = new_operation(api, caller, path, workspace) {
        api.audit.note_success(AuditRow {
            operation: "Downloads.Detected".to_owned(),
            object_type: "export".to_owned(),
            object: operation.row.operation.clone(),
            detail: what,
            ..operation.row.clone()
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_bulk_download_threshold_counts_only_distinct_customers_listed_within_an_hour() {
        let listings = RecentListings::default();
        let add = |principal, customers: std::ops::Range<u64>, may_download| {
            listings.add((principal, "shop".into()), customers.collect(), may_download)
        };
        for _ in 0..3 {
            assert_eq!(add(1, 0..1_500, false), ListingVolume::Small);
        }
        assert_eq!(add(1, 1_000..2_001, false), ListingVolume::Bulk { is_new: false });
        assert_eq!(add(1, 1_000..2_000, false), ListingVolume::Small);
        assert_eq!(add(2, 5_000..6_000, false), ListingVolume::Small);
        assert_eq!(add(1, 2_000..2_001, true), ListingVolume::Bulk { is_new: true });
        assert_eq!(add(1, 2_001..2_002, true), ListingVolume::Bulk { is_new: false });
        tokio::time::advance(COUNTING_WINDOW).await;
        assert_eq!(add(1, 3_000..5_000, false), ListingVolume::Small);
    }
}
