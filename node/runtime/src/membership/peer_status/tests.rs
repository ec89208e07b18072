//! The clocks of the other nodes.

use crate::membership::peer_status::median;

#[test]
fn one_clock_against_two_is_wrong_and_against_one_nobody_knows() {
    for (offsets, expected) in [
        (vec![], None),
        (vec![9_000_000], Some(0)),
        (vec![9_000_000, 9_100_000], Some(9_000_000)),
        (vec![-9_000_000, 0], Some(0)),
        (vec![9_000_000, 9_000_000, 10], Some(10)),
        (vec![-5_000_000, -5_000_000, -4_000_000], Some(-4_000_000)),
    ] {
        assert_eq!(median(offsets.clone()), expected, "{offsets:?}");
    }
}
