use super::*;
use crate::json::completeness::omitted_fields;

#[test]
fn json_output_includes_every_proto_field_except_the_listed_ones() {
    let omitted = [omitted_fields(status), omitted_fields(plan), omitted_fields(verification)];
    let omitted: Vec<_> = omitted.into_iter().flatten().collect();
    // `Position.shard` is redundant, because the output of `verify` already has the shard's number.
    assert_eq!(omitted, ["Position.shard"]);
}
