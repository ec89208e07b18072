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
