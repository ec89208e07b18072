//! The committed copy of the compiled schemas is up to date.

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
