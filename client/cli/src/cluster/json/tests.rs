use super::*;
use crate::json::completeness::omitted;

#[test]
fn only_the_listed_fields_are_omitted() {
    let omitted = [omitted(status), omitted(plan), omitted(verify)];
    let omitted: Vec<_> = omitted.into_iter().flatten().collect();
    // A verified shard has its number beside its position.
    assert_eq!(omitted, ["Position.shard"]);
}
