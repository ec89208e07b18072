use crate::journeys::endpoints::add;
use sojourn_proto::v1::{Breaker, EndpointState};

#[test]
fn the_worst_state_is_shown_with_the_webhooks_of_all_nodes() {
    let state = |breaker: Breaker, failures, waiting| EndpointState {
        breaker: breaker.into(),
        failures,
        waiting,
        error: format!("{failures} failures"),
        ..EndpointState::default()
    };
    let mut known = state(Breaker::Closed, 3, 1);
    add(&mut known, state(Breaker::Open, 12, 40));
    add(&mut known, state(Breaker::Closed, 0, 2));
    assert_eq!((known.breaker(), known.waiting), (Breaker::Open, 43));
    assert_eq!(known.error, "12 failures");
}
