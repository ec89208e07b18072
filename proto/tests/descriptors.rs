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

#[test]
fn every_public_schema_is_in_one_go_package() {
    let set: prost_types::FileDescriptorSet =
        prost::Message::decode(sojourn_proto::DESCRIPTORS).unwrap();
    for file in set.file.iter().filter(|f| f.package() == "sojourn.v1") {
        let package = file.options.as_ref().map(|options| options.go_package());
        assert_eq!(package, Some("sojourn/v1"), "{}", file.name());
    }
}
