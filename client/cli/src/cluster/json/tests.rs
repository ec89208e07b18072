use super::*;
use crate::json::completeness::omitted_fields;

#[test]
fn json_output_includes_every_proto_field_except_the_listed_ones() {
    let omitted = [
        omitted_fields(status_to_json),
        omitted_fields(plan_to_json),
        omitted_fields(verification_to_json),
    ];
    let omitted: Vec<_> = omitted.into_iter().flatten().collect();
    // `Position.shard` is redundant, because the output of `verify` already has the shard's number.
    assert_eq!(omitted, ["Position.shard"]);
}
