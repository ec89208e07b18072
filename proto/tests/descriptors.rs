//! The committed descriptors and the table of workspace settings agree with the schemas.

use sojourn_proto::workspace_settings::{Setting, SettingManagementScope};
use std::collections::BTreeSet;

#[test]
fn the_committed_descriptors_are_up_to_date() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/descriptors.bin");
    let committed = std::fs::read(path).expect("proto/descriptors.bin is there");
    assert!(
        committed == sojourn_proto::DESCRIPTORS,
        "the copy is old: cargo run --example descriptors > proto/descriptors.bin"
    );
}

/// protoc-gen-go takes a package's name from `go_package` even if an `M` option gives its path, so
/// adding the option would rename the package in existing programs.
#[test]
fn go_users_choose_their_own_package() {
    let set: prost_types::FileDescriptorSet =
        prost::Message::decode(sojourn_proto::DESCRIPTORS).unwrap();
    for file in set.file.iter().filter(|f| f.package() == "sojourn.v1") {
        let package = file.options.as_ref().and_then(|o| o.go_package.as_ref());
        assert_eq!(package, None, "{}", file.name());
    }
}

#[test]
fn every_workspace_setting_has_a_row_in_the_table() {
    let set: prost_types::FileDescriptorSet =
        prost::Message::decode(sojourn_proto::DESCRIPTORS).unwrap();
    let mut messages = set.file.iter().flat_map(|file| &file.message_type);
    let message = messages.find(|message| message.name() == "WorkspaceSettings").unwrap();

    let fields: BTreeSet<&str> = message.field.iter().map(|field| field.name()).collect();
    let rows: BTreeSet<&str> = Setting::ALL.iter().map(|setting| setting.key()).collect();
    assert_eq!(rows, fields, "add a row to proto/src/workspace_settings.rs");
}

#[test]
fn the_settings_whose_editor_is_recorded_never_change() {
    let recorded: BTreeSet<&str> = Setting::all_in_workspace_file()
        .filter(|setting| setting.scope() == SettingManagementScope::FileWithEditor)
        .map(Setting::key)
        .collect();

    let released = ["allowed_origins", "company", "locale", "record_everything", "time_zone"];
    assert_eq!(recorded, BTreeSet::from(released), "older replicas would record different edits");
}
