//! Tests of the restrictions that a restore keeps, and of the definitions that it names.

use super::*;
use crate::catalog::workspaces::with_defaults;
use prost::Message;
use sojourn_proto::stored::{Access, CatalogDraft, CatalogSecret, LoginSettings, PutEndpoint};
use sojourn_proto::v1::{AllowList, ChangeSinceBackup, LoginPolicy, LoginProvider};

/// Restores `backup` after its cluster has reached the state `later`.
fn restore(mut backup: Catalog, later: Catalog) -> (Catalog, RestoreInfo) {
    let later = to_catalog_state(&later);
    let mut info = RestoreInfo::default();
    apply(&mut backup, snapshot(&later), &mut info);
    (backup, info)
}

fn changed_definitions(info: &RestoreInfo) -> Vec<(&str, &str, ChangeSinceBackup, bool)> {
    info.changed.iter().map(|one| (&*one.kind, &*one.name, one.change(), one.waiting)).collect()
}

/// A catalog with one workspace, which `edit` gives a list. `any` stands for no restriction.
fn catalog_with_allow_list(
    entries: &str,
    edit: fn(&mut v1::Workspace, Option<AllowList>),
) -> Catalog {
    let list = AllowList { entries: entries.split_whitespace().map(str::to_owned).collect() };
    let mut workspace = with_defaults("default");
    edit(&mut workspace, (entries != "any").then_some(list));
    Catalog { workspaces: vec![workspace], ..Default::default() }
}

fn check_lists(edit: fn(&mut v1::Workspace, Option<AllowList>), rows: &[[&str; 3]]) {
    for [before, later, expected] in rows {
        let (restored, info) =
            restore(catalog_with_allow_list(before, edit), catalog_with_allow_list(later, edit));
        let case = format!("{before}, then {later}");
        assert_eq!(
            restored.workspaces,
            catalog_with_allow_list(expected, edit).workspaces,
            "{case}"
        );
        assert_eq!(info.carried.is_empty(), expected == before, "{case}");
        assert_eq!(info.changed.is_empty(), expected == later, "{case}");
    }
}

#[test]
fn a_restore_keeps_only_destinations_allowed_both_in_the_backup_and_later() {
    check_lists(
        |workspace, list| workspace.allowed_destinations = list,
        &[
            ["any", "a.example", "a.example"],
            ["a.example", "any", "a.example"],
            ["a.example", "a.example b.example", "a.example"],
            ["a.example b.example", "b.example c.example", "b.example"],
            ["*.a.example", "x.a.example a.example", "x.a.example"],
            ["x.a.example b.example", "*.a.example", "x.a.example"],
            ["public", "a.example:443 10.0.0.0/8", "a.example:443"],
            ["10.0.0.0/8", "10.1.0.0/16 192.168.0.1", "10.1.0.0/16"],
            ["10.0.0.0/16", "10.0.0.0/8", "10.0.0.0/16"],
            ["a.example:443", "a.example:80", ""],
        ],
    );
}

#[test]
fn a_restore_keeps_only_senders_and_origins_allowed_both_in_the_backup_and_later() {
    check_lists(
        |workspace, list| workspace.allowed_senders = list,
        &[
            ["any", "", ""],
            ["a.example", "x@a.example x@b.example", "x@a.example"],
            ["x@a.example", "a.example", "x@a.example"],
            ["*.a.example", "*.b.a.example", "*.b.a.example"],
        ],
    );
    check_lists(
        |workspace, list| workspace.attachment_hosts = list.unwrap_or_default().entries,
        &[["a.example b.example", "b.example c.example", "b.example"], ["a.example", "", ""]],
    );
    check_lists(
        |workspace, list| workspace.allowed_origins = list.unwrap_or_default().entries,
        &[
            ["*", "https://a.example", "https://a.example"],
            ["https://a.example", "*", "https://a.example"],
            ["https://a.example", "", ""],
        ],
    );
}

#[test]
fn a_restore_keeps_read_auditing_on_for_a_workspace_without_a_record_in_the_backup() {
    let audited = |name| v1::Workspace { audit_reads: true, ..with_defaults(name) };
    let later =
        Catalog { workspaces: vec![audited("default"), audited("new")], ..Default::default() };

    let (restored, info) = restore(Catalog::default(), later);
    assert_eq!(restored.workspaces, [audited("default")]);
    assert_eq!(info.changed.len(), 1);
    assert_eq!(info.changed[0].workspace, "new");
}

#[test]
fn a_restore_keeps_access_control_on_with_the_stricter_login_rules() {
    let with_logins = |guarded, providers: &[&str], policy| {
        let provider =
            |name: &&str| LoginProvider { name: (*name).to_owned(), ..Default::default() };
        let logins = LoginSettings {
            providers: providers.iter().map(provider).collect(),
            policy: Some(policy),
            ..Default::default()
        };
        Catalog {
            access: Some(Access {
                position: 1,
                guarded,
                logins: Some(logins),
                ..Default::default()
            }),
            ..Default::default()
        }
    };
    let before = LoginPolicy {
        provider_only: true,
        require_codes: false,
        email_reset: true,
        session_seconds: 600,
        idle_seconds: 600,
    };
    let after = LoginPolicy {
        require_codes: true,
        email_reset: false,
        session_seconds: 900,
        idle_seconds: 300,
        ..before
    };

    let backup = with_logins(false, &["old"], before);
    let (restored, _) = restore(backup, with_logins(true, &["new"], after));
    let expected = LoginPolicy { session_seconds: 600, ..after };
    assert_eq!(restored.access, with_logins(true, &[], expected).access);
}

fn text(name: &str, text: &str) -> CatalogDraft {
    CatalogDraft { journey: name.to_owned(), text: text.to_owned(), ..Default::default() }
}

fn endpoint(name: &str, secret_file: &str, put_at: i64) -> PutEndpoint {
    let settings =
        v1::Endpoint { secret_file: secret_file.to_owned(), put_at, ..Default::default() };
    PutEndpoint {
        name: name.to_owned(),
        endpoint: settings.encode_to_vec().into(),
        ..Default::default()
    }
}

#[test]
fn a_restore_lists_definitions_whose_content_or_secret_changed() {
    use ChangeSinceBackup::{Added, Changed, Deleted};
    let secret = |at| CatalogSecret { name: "key".to_owned(), at, ..Default::default() };
    let backup = Catalog {
        endpoints: vec![
            endpoint("same", "", 1),
            endpoint("signed", "secret:key", 1),
            endpoint("vendor", "", 1),
        ],
        secrets: vec![secret(1)],
        templates: vec![text("edited", "Hello")],
        dashboard_schedules: vec![text("weekly", r#"{"to":["ann"],"next_at":1}"#)],
        ..Default::default()
    };
    let later = Catalog {
        endpoints: vec![
            endpoint("new", "", 2),
            endpoint("same", "", 2),
            endpoint("signed", "secret:key", 1),
        ],
        secrets: vec![secret(2)],
        templates: vec![text("edited", "Hi")],
        dashboard_schedules: vec![text("weekly", r#"{"to":["ann"],"next_at":2}"#)],
        privacy_settings: vec![text("retention run", "{}")],
        ..Default::default()
    };

    let (restored, info) = restore(backup, later);
    assert_eq!(
        changed_definitions(&info),
        [
            ("endpoint", "signed", Changed, true),
            ("endpoint", "vendor", Deleted, true),
            ("endpoint", "new", Added, false),
            ("secret", "key", Changed, false),
            ("template", "edited", Changed, false),
        ]
    );
    assert_eq!(restored.level, 0, "only a log entry raises the level, so that migrations run");
}

#[test]
fn stops_written_before_level_11_report_no_changed_definitions() {
    let mut backup =
        Catalog { level: 10, templates: vec![text("kept", "Hello")], ..Default::default() };
    let mut stops = snapshot(&CatalogState::default());
    stops.fingerprints.clear();
    stops.access.get_or_insert_default().logins = None;

    let mut info = RestoreInfo::default();
    apply(&mut backup, stops, &mut info);
    assert_eq!(info, RestoreInfo::default());
    assert_eq!(backup.level, 10);
}

#[test]
fn an_endpoint_awaiting_review_after_a_restore_still_awaits_it_after_a_second_restore() {
    let backup = Catalog {
        endpoints: vec![endpoint("vendor", "", 1)],
        templates: vec![text("gone", "Hello")],
        ..Default::default()
    };
    let (_, first) = restore(backup, Catalog::default());

    let mut second = RestoreInfo::default();
    carry_over_undecided_definitions(&first, &mut second);
    let vendor = ("endpoint", "vendor", ChangeSinceBackup::Deleted, true);
    assert_eq!(changed_definitions(&second), [vendor]);
}
