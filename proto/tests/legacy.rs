//! Errors that have no code are recognised by their text.

use sojourn_proto::legacy::{PeerError, RelayRefusal};

#[test]
fn the_errors_of_released_nodes_are_recognised() {
    for (text, expected) in [
        (
            "a:7412 refused: node 3 was removed from the cluster; to rejoin under a new id, start it",
            Some(PeerError::Removed),
        ),
        ("transfer to 2: messages are still being sent", Some(PeerError::StillSending)),
        (
            "shard 4 is still indexing its executions; try again, or allow more time",
            Some(PeerError::Indexing),
        ),
        ("there is no node 3", None),
    ] {
        assert_eq!(PeerError::parse(text), expected, "{text}");
    }
}

#[test]
fn a_stored_refusal_of_a_recipient_is_decoded() {
    let bounce = RelayRefusal::parse("smtp://mail:25: RCPT TO was refused: 550 no such user");
    let expected = RelayRefusal { of_recipient: true, code: 550, reply: "no such user" };

    assert_eq!(bounce, Some(expected));
    assert_eq!(RelayRefusal::parse("MAIL FROM was refused: 550 no"), None);
}
