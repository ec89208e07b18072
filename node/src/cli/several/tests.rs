use crate::cli::several::Addresses;

#[test]
fn addresses_are_parsed_from_a_nodes_startup_output() {
    let mut addresses = Addresses::default();
    assert!(addresses.parse_line("sojourn serves gRPC on 127.0.0.1:1 and HTTP on 127.0.0.1:2"));
    assert!(addresses.parse_line("node 3 of cluster ab, for other nodes on 127.0.0.1:4"));
    assert!(!addresses.parse_line("node 3 has a problem"));
    assert_eq!(addresses.grpc.as_deref(), Some("127.0.0.1:1"));
    assert_eq!(addresses.http.as_deref(), Some("127.0.0.1:2"));
    assert_eq!(addresses.peer.as_deref(), Some("127.0.0.1:4"));
}
