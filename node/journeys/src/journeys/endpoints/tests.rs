use crate::journeys::endpoints::merge_state;
use sojourn_proto::v1::{Breaker, EndpointState};

#[test]
fn merging_endpoint_states_keeps_the_worst_and_sums_webhook_counts() {
    let state = |breaker: Breaker, failures, waiting| EndpointState {
        breaker: breaker.into(),
        failures,
        waiting,
        error: format!("{failures} failures"),
        ..EndpointState::default()
    };
    let mut known = state(Breaker::Closed, 3, 1);
    merge_state(&mut known, state(Breaker::Open, 12, 40));
    merge_state(&mut known, state(Breaker::Closed, 0, 2));
    assert_eq!((known.breaker(), known.waiting), (Breaker::Open, 43));
    assert_eq!(known.error, "12 failures");
}
