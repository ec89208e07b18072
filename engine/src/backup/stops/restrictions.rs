//! Limits a restored workspace to what both the backup and the original's last state allow.

use crate::actions::restrictions::{DOWNLOADS_SETTING, destination_covers, sender_covers};
use crate::catalog::CatalogState;
use crate::catalog::workspaces::with_defaults;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::{Catalog, CatalogDraft, Stops};
use sojourn_proto::v1::{AllowList, Workspace};
use std::collections::BTreeSet;

/// Whether the first entry of a list allows everything that the second does.
type AllowListCoversFn = fn(&str, &str) -> bool;

/// Adds every workspace's restrictions to `stops`.
pub(super) fn record_in_stops(state: &CatalogState, stops: &mut Stops) {
    let restrictions = state.workspaces.all().map(|record| Workspace {
        name: record.name.clone(),
        allowed_senders: record.allowed_senders.clone(),
        allowed_destinations: record.allowed_destinations.clone(),
        allowed_origins: record.allowed_origins.clone(),
        attachment_hosts: record.attachment_hosts.clone(),
        audit_reads: record.audit_reads,
        ..Default::default()
    });
    stops.restrictions = restrictions.collect();

    let settings = state.privacy_settings.all();
    let downloads = settings
        .filter(|setting| setting.name == DOWNLOADS_SETTING)
        .map(|setting| SavedText { actor: String::new(), ..SavedText::clone(setting) });
    stops.restricted_downloads = downloads.map(CatalogDraft::from).collect();
}

/// Applies the later restrictions to the workspaces that the backup has, and describes them.
pub(super) fn apply_to_restored_catalog(
    catalog: &mut Catalog,
    existing: &BTreeSet<&str>,
    stops: &Stops,
    carried: &mut Vec<String>,
) {
    for later in &stops.restrictions {
        if !existing.contains(later.name.as_str()) {
            continue;
        }
        let records = &mut catalog.workspaces;
        let place = records.iter().position(|own| own.name == later.name);
        let mut record = place.map_or_else(|| with_defaults(&later.name), |i| records[i].clone());

        let kept = tighten_workspace_restrictions(&mut record, later);
        if kept.is_empty() {
            continue;
        }
        let describe = |what| format!("{what} in workspace {}", later.name);
        carried.extend(kept.into_iter().map(describe));
        match place {
            Some(place) => records[place] = record,
            None => records.push(record),
        }
    }

    for later in &stops.restricted_downloads {
        let is_same = |own: &CatalogDraft| {
            own.workspace == later.workspace && own.name() == DOWNLOADS_SETTING
        };
        let settings = &mut catalog.privacy_settings;
        if existing.contains(later.workspace.as_str()) && !settings.iter().any(is_same) {
            settings.push(CatalogDraft {
                // The later revision is an index that the restored log has yet to reach.
                revision: catalog.position,
                ..later.clone()
            });
            let workspace = &later.workspace;
            carried.push(format!("the restriction of downloads in workspace {workspace}"));
        }
    }
}

/// Returns the restrictions that it has tightened.
fn tighten_workspace_restrictions(record: &mut Workspace, later: &Workspace) -> Vec<&'static str> {
    let mut kept = Vec::new();

    let senders = later.allowed_senders.as_ref();
    if intersect_optional_list(&mut record.allowed_senders, senders, sender_covers) {
        kept.push("the restriction of senders");
    }
    let destinations = later.allowed_destinations.as_ref();
    if intersect_optional_list(&mut record.allowed_destinations, destinations, destination_covers) {
        kept.push("the restriction of destinations");
    }
    if intersect_entries(&mut record.allowed_origins, &later.allowed_origins, origin_covers) {
        kept.push("the restriction of origins");
    }
    if intersect_entries(&mut record.attachment_hosts, &later.attachment_hosts, destination_covers)
    {
        kept.push("the restriction of attachment hosts");
    }
    if later.audit_reads && !record.audit_reads {
        record.audit_reads = true;
        kept.push("the auditing of reads");
    }
    kept
}

fn origin_covers(wide: &str, narrow: &str) -> bool {
    wide == "*" || wide.eq_ignore_ascii_case(narrow)
}

/// Like [`intersect_entries`], for a list whose absence allows everything.
fn intersect_optional_list(
    own: &mut Option<AllowList>,
    later: Option<&AllowList>,
    covers: AllowListCoversFn,
) -> bool {
    match (own.as_mut(), later) {
        (_, None) => false,
        (Some(own), Some(later)) => intersect_entries(&mut own.entries, &later.entries, covers),
        (None, Some(later)) => {
            *own = Some(later.clone());
            true
        }
    }
}

/// Reduces a list to what the later list allows too, and returns whether that changed it.
fn intersect_entries(own: &mut Vec<String>, later: &[String], covers: AllowListCoversFn) -> bool {
    let allows = |list: &[String], entry: &str| list.iter().any(|wide| covers(wide, entry));
    if own.iter().all(|entry| allows(later, entry)) {
        return false;
    }

    let mut both = Vec::from_iter(later.iter().filter(|entry| allows(own, entry)).cloned());
    for entry in own.iter() {
        if allows(later, entry) && !both.contains(entry) {
            both.push(entry.clone());
        }
    }
    *own = both;
    true
}
