use super::*;
use crate::json::completeness::omitted;

#[test]
fn only_the_listed_fields_are_omitted() {
    let omitted = [omitted(status), omitted(plan), omitted(verify)];
    let omitted: Vec<_> = omitted.into_iter().flatten().collect();
    // `Position.shard` is redundant, because the output of `verify` already has the shard's number.
    assert_eq!(omitted, ["Position.shard"]);
}
