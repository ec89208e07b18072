//! Decides which addresses a dashboard may be emailed to.
//!
//! A *reader* is a person who could open the dashboard in the console. Any other address is a
//! *guest*, and adding one takes `workspace.write`.

use super::schedule::Schedule;
use super::service::deletion_change;
use crate::limits;
use crate::notify;
use sojourn_engine::access::{AccessState, Permission};
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::access::Caller;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::subscriptions::{Subject, Subscription};
use sojourn_proto::stored::catalog_change::Change;
use tonic::{Code, Status};

/// What it takes to see a dashboard's numbers.
const READ_PERMISSIONS: [Permission; 2] = [Permission::ReportsRead, Permission::PathsRead];

/// Validates a list of addresses and removes repeats.
///
/// # Errors
/// The list is empty or too long, or an entry is not a bare email address.
pub(crate) fn validate(to: &[String]) -> Result<Vec<String>, Status> {
    let limit = limits::MAX_DASHBOARD_RECIPIENTS;
    if !(1..=limit).contains(&to.len()) {
        let why = format!("expected 1 to {limit} recipients; use a mailing list for more");
        return Err(errors::invalid_field("to", why));
    }
    let mut addresses: Vec<String> = Vec::new();
    for given in to {
        let address =
            notify::check_address(given).map_err(|why| errors::invalid_field("to", why))?;
        if address.contains('<') {
            let why = "give each recipient as an address alone, without a name";
            return Err(errors::invalid_field("to", why));
        }
        if !addresses.iter().any(|known| is_same_address(known, &address)) {
            addresses.push(address);
        }
    }
    Ok(addresses)
}

/// Checks that the caller may send the workspace's dashboards to these addresses, and returns the
/// guests among them. `approved` are guests that someone with the permission has already added.
///
/// # Errors
/// The caller cannot read dashboards, or may not add a guest.
pub(crate) fn authorize(
    access: &AccessState,
    caller: &Caller,
    workspace: &str,
    to: &[String],
    approved: &[String],
) -> Result<Vec<String>, Status> {
    for permission in READ_PERMISSIONS {
        caller.require(access, permission, workspace)?;
    }
    let guests: Vec<String> =
        to.iter().filter(|to| !can_read_dashboards(access, workspace, to)).cloned().collect();
    let permissions = caller.permissions(access, workspace);
    let mut added = guests.iter();
    match added.find(|guest| !approved.iter().any(|known| is_same_address(known, guest))) {
        Some(guest) if !permissions.contains(Permission::WorkspaceWrite) => {
            let text = format!(
                "{guest} is not a member of workspace {workspace} who can view its reports; sending to other addresses \
                 needs the permission workspace.write, so ask an administrator to add this recipient"
            );
            let code = Code::PermissionDenied;
            Err(errors::with_reason(code, "permission_denied", text))
        }
        Some(_) | None => Ok(guests),
    }
}

/// Whether an address belongs to a person who may view the workspace's dashboards.
pub(super) fn can_read_dashboards(access: &AccessState, workspace: &str, address: &str) -> bool {
    has_permissions(access, workspace, address, &READ_PERMISSIONS)
}

/// Whether a recipient's email may name customers. An administrator has approved every guest.
pub(super) fn may_get_customers(access: &AccessState, workspace: &str, address: &str) -> bool {
    !can_read_dashboards(access, workspace, address)
        || has_permissions(access, workspace, address, &[Permission::ExecutionsRead])
}

fn has_permissions(
    access: &AccessState,
    workspace: &str,
    address: &str,
    needed: &[Permission],
) -> bool {
    let person = access
        .principals()
        .filter(|one| one.account.is_none())
        .find(|person| is_same_address(&person.name, address));
    person.is_some_and(|person| {
        let held = access.permissions(person, None, workspace);
        needed.iter().all(|permission| held.contains(*permission))
    })
}

/// The schedules that send to an address, or to other guests. Cancelling the last recipient deletes
/// a schedule.
pub(super) fn subscriptions(state: &CatalogState, address: &str) -> Vec<Subscription> {
    let found = state.dashboard_schedules.all().filter_map(|stored| {
        let schedule = Schedule::read(stored).filter(|schedule| schedule.sends_to(address))?;
        let change = match schedule.without_recipient(address) {
            Some(rest) => rest.to_catalog_change(&stored.workspace, &stored.name, stored.revision),
            None => deletion_change(stored),
        };
        Some(Subscription {
            workspace: stored.workspace.clone(),
            subject: Subject::Report(stored.name.clone()),
            cancel: Some(Change::DashboardSchedule(change)),
        })
    });
    let external = state.dashboard_schedules.all().filter_map(|stored| {
        let mut guests = Schedule::read(stored)?.guests;
        guests.retain(|guest| {
            !is_same_address(guest, address)
                && !can_read_dashboards(&state.access, &stored.workspace, guest)
        });
        (!guests.is_empty()).then(|| Subscription {
            workspace: stored.workspace.clone(),
            subject: Subject::ExternalReport(stored.name.clone(), guests),
            cancel: None,
        })
    });
    found.chain(external).collect()
}

fn is_same_address(one: &str, other: &str) -> bool {
    one.eq_ignore_ascii_case(other)
}
