use super::Priority::*;
use super::*;
use std::future::pending;

fn endpoint(concurrency: u32) -> v1::Endpoint {
    v1::Endpoint {
        name: "hook".into(),
        url: "http://localhost/".into(),
        concurrency,
        breaker_failures: 2,
        breaker_pause_ms: 1_000,
        ..v1::Endpoint::default()
    }
}

fn failing_health() -> EndpointHealth {
    EndpointHealth::Failing { error: "refused".into(), rest: Duration::ZERO }
}

fn wait_for_permit(
    place: QueueTicket,
    endpoint: &v1::Endpoint,
) -> impl Future<Output = Option<AttemptPermit>> + use<> {
    let endpoint = endpoint.clone();
    async move { place.acquire_permit(|| Some(endpoint.clone()), pending::<()>).await }
}

#[tokio::test(start_paused = true)]
async fn attempts_start_in_queue_order_regardless_of_polling_order() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let places: Vec<QueueTicket> = (0..20).map(|_| limiter.enqueue(Normal)).collect();
    let order: Arc<Mutex<Vec<usize>>> = Arc::default();
    let mut tasks = tokio::task::JoinSet::new();
    // Poll the tickets in reverse order.
    for (n, place) in places.into_iter().enumerate().rev() {
        let order = order.clone();
        tasks.spawn(async move {
            let turn = wait_for_permit(place, &endpoint(3)).await.expect("an endpoint");
            order.lock().push(n);
            tokio::time::sleep(Duration::from_millis(5)).await;
            turn.finish(EndpointHealth::Done);
        });
        tokio::task::yield_now().await;
    }
    tasks.join_all().await;
    assert_eq!(*order.lock(), (0..20).collect::<Vec<_>>());
    assert!(limiter.is_idle());
    assert_eq!(limiter.state(&endpoint(3), Default::default()).done, 20);
}

#[tokio::test(start_paused = true)]
async fn the_concurrency_limit_is_respected() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let first = wait_for_permit(limiter.enqueue(Normal), &endpoint(1)).await.expect("a turn");
    let mut second = Box::pin(wait_for_permit(limiter.enqueue(Normal), &endpoint(1)));
    assert!(futures::poll!(&mut second).is_pending());
    let state = limiter.state(&endpoint(1), Default::default());
    assert_eq!((state.running, state.waiting), (1, 1));
    first.finish(EndpointHealth::Done);
    assert!(second.await.is_some());
}

#[tokio::test(start_paused = true)]
async fn an_open_breaker_blocks_all_attempts_except_one_trial() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let endpoint = endpoint(8);
    for _ in 0..2 {
        let turn = wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("a turn");
        turn.finish(failing_health());
    }
    let start = Instant::now();
    let trial = wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("a turn");
    assert_eq!(start.elapsed(), Duration::from_secs(1), "after the pause");
    let mut next = Box::pin(wait_for_permit(limiter.enqueue(Normal), &endpoint));
    assert!(futures::poll!(&mut next).is_pending(), "one at a time");
    let state = limiter.state(&endpoint, Default::default());
    assert_eq!(state.breaker(), v1::Breaker::HalfOpen);
    trial.finish(failing_health());
    let trial = next.await.expect("a turn");
    assert_eq!(start.elapsed(), Duration::from_secs(2), "after another");
    trial.finish(EndpointHealth::Done);
    let state = limiter.state(&endpoint, Default::default());
    assert_eq!(state.breaker(), v1::Breaker::Closed);
    wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("a turn");
    assert_eq!(start.elapsed(), Duration::from_secs(2));
}

#[tokio::test(start_paused = true)]
async fn the_next_attempt_becomes_the_breakers_trial_if_one_is_aborted() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let endpoint = endpoint(8);
    for _ in 0..2 {
        let turn = wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("a turn");
        turn.finish(failing_health());
    }
    drop(wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("the trial"));
    let start = Instant::now();
    wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("the trial");
    assert_eq!(start.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_leaves_the_queue_unblocks_the_next() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let running = wait_for_permit(limiter.enqueue(Normal), &endpoint(1)).await.expect("a turn");
    let mut gone = Box::pin(wait_for_permit(limiter.enqueue(Normal), &endpoint(1)));
    let mut next = Box::pin(wait_for_permit(limiter.enqueue(Normal), &endpoint(1)));
    assert!(futures::poll!(&mut gone).is_pending());
    assert!(futures::poll!(&mut next).is_pending());
    running.finish(EndpointHealth::Done);
    drop(gone);
    assert!(next.await.is_some());
}

#[tokio::test(start_paused = true)]
async fn a_changed_endpoint_closes_its_breaker_and_is_used_at_once() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let old = endpoint(8);
    let under_way = wait_for_permit(limiter.enqueue(Normal), &old).await.expect("a turn");
    for _ in 0..2 {
        let turn = wait_for_permit(limiter.enqueue(Normal), &old).await.expect("a turn");
        turn.finish(failing_health());
    }
    let trial = wait_for_permit(limiter.enqueue(Normal), &old).await.expect("the trial");

    let (tx, rx) = tokio::sync::watch::channel(Some(old));
    let start = Instant::now();
    let waiting = limiter.enqueue(Normal).acquire_permit(
        || rx.borrow().clone(),
        || {
            let mut rx = rx.clone();
            async move { drop(rx.changed().await) }
        },
    );
    let mut waiting = Box::pin(waiting);
    assert!(futures::poll!(&mut waiting).is_pending());

    let new = v1::Endpoint { url: "http://localhost/fixed".into(), ..endpoint(8) };
    tx.send_replace(Some(new.clone()));
    let turn = waiting.await.expect("a turn");
    assert_eq!(turn.endpoint(), &new);
    assert_eq!(start.elapsed(), Duration::ZERO);

    // A late failure does not count against the updated endpoint.
    under_way.finish(failing_health());
    trial.finish(failing_health());
    assert_eq!(limiter.state(&new, Default::default()).failures, 0);

    // Deleting the endpoint ends the wait.
    tx.send_replace(None);
    let gone = limiter.enqueue(Normal).acquire_permit(|| rx.borrow().clone(), pending::<()>);
    assert!(gone.await.is_none());
}

#[tokio::test(start_paused = true)]
async fn an_endpoint_that_returned_410_gets_no_attempts_until_it_is_saved_again() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let first = wait_for_permit(limiter.enqueue(Normal), &endpoint(8)).await.expect("a turn");
    first.finish(EndpointHealth::Gone { error: "410 Gone".into() });

    let (tx, rx) = tokio::sync::watch::channel(endpoint(8));
    let mut waiting = Box::pin(limiter.enqueue(Normal).acquire_permit(
        || Some(rx.borrow().clone()),
        || {
            let mut rx = rx.clone();
            rx.mark_unchanged();
            async move { drop(rx.changed().await) }
        },
    ));
    let year = Duration::from_secs(365 * 86_400);
    assert!(tokio::time::timeout(year, &mut waiting).await.is_err());

    let state = |endpoint| limiter.state(endpoint, Time(1_000_000));
    let known = endpoint(8);
    let shown = state(&known);
    assert_eq!(shown.breaker(), v1::Breaker::Open);
    assert!(shown.disabled && shown.open_until.is_none());
    assert_eq!((shown.waiting, shown.error.as_str()), (1, "410 Gone"));

    // The catalog also records that the endpoint is disabled, so every node knows, even after a
    // restart.
    let disabled = v1::Endpoint {
        disabled: Some(v1::EndpointDisabled { at: 7, why: "410 Gone".into(), by_restore: false }),
        ..endpoint(8)
    };
    tx.send_replace(disabled.clone());
    assert!(tokio::time::timeout(year, &mut waiting).await.is_err());
    let shown = state(&disabled);
    assert!(shown.disabled && shown.failing_since == Some(7));
    assert_eq!(shown.error, "410 Gone");

    let again = v1::Endpoint { put_at: 8, ..endpoint(8) };
    let shown = state(&again);
    assert_eq!(shown.breaker(), v1::Breaker::Closed, "before anything is sent");
    tx.send_replace(again);
    assert!(waiting.await.is_some());
}

#[tokio::test(start_paused = true)]
async fn the_rate_limit_is_respected_at_any_concurrency() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let endpoint = v1::Endpoint { rate: 4.0, ..endpoint(100) };
    let start = Instant::now();
    for _ in 0..12 {
        let turn = wait_for_permit(limiter.enqueue(Normal), &endpoint).await.expect("a turn");
        turn.finish(EndpointHealth::Done);
    }
    // Four at once, then eight more in two seconds.
    let took = start.elapsed();
    let about = Duration::from_millis(1_990)..Duration::from_millis(2_100);
    assert!(about.contains(&took), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn an_urgent_attempt_overtakes_one_delayed_by_the_rate_limit() {
    let limiter: Arc<EndpointLimiter> = Arc::default();
    let endpoint = v1::Endpoint { rate: 1.0, ..endpoint(8) };
    let start = Instant::now();
    let _first = wait_for_permit(limiter.enqueue(Bulk), &endpoint).await;
    let bulk = tokio::spawn(wait_for_permit(limiter.enqueue(Bulk), &endpoint));
    tokio::task::yield_now().await;
    let _urgent = wait_for_permit(limiter.enqueue(Urgent), &endpoint).await;
    assert_eq!(start.elapsed().as_secs(), 1);
    assert!(bulk.await.is_ok());
    assert_eq!(start.elapsed().as_secs(), 2);
}
