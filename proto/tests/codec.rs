//! What senders of broken messages get.

use prost::Message;
use sojourn_proto::codec::{decode_error_status, parse_decode_error};
use sojourn_proto::v1;

#[test]
fn a_decoding_error_names_the_malformed_field() {
    // SendRequest { signal: Signal { identifiers: [Identifier { value: 0xff }] } }, by hand
    let bytes = [0x12, 0x05, 0x2a, 0x03, 0x12, 0x01, 0xff];
    let error = v1::SendRequest::decode(&bytes[..]).unwrap_err();
    let (field, description) = parse_decode_error(&error.to_string());
    assert_eq!(field, "signal.identifiers.value");
    assert!(description.contains("UTF-8"), "{description}");
}

#[test]
fn bytes_that_are_not_a_message_are_refused() {
    let error = v1::SendRequest::decode(&[0xff, 0xff][..]).unwrap_err();
    let status = decode_error_status(&error);
    assert_eq!(status.code(), tonic::Code::InvalidArgument);
    assert!(status.message().starts_with("message: "), "{}", status.message());
}
