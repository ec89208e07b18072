//! A signal that no journey can use still appears in receipts, timelines and the list of unmatched
//! signals.

use crate::support::{customer, execution, publish, send, signal};
use anyhow::Result;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::ListUnmatchedRequest;
use sojourn_client::wire::signals_client::SignalsClient;

const JOURNEY: &str = "
journey: NAME
entry: [{ on: app.joined }]
stages:
  - { stage: open, transitions: [{ to: done, on: NAME.ended }] }
  - { stage: done, end: done }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_skipped_signal_is_recorded_for_every_execution() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let ann = customer("ann");
    for name in ["offer", "plan", "trial"] {
        publish(&client, &JOURNEY.replace("NAME", name)).await?;
    }
    send(&client, signal("app.joined", &ann, "1")).await?;
    for (kind, id, expected) in [
        ("offer.ended", "2", ["moved", "unmatched", "unmatched"]),
        ("web.viewed", "3", ["ended", "unmatched", "unmatched"]),
        ("plan.ended", "4", ["ended", "moved", "unmatched"]),
    ] {
        let receipt = send(&client, signal(kind, &ann, id)).await?;
        assert_eq!(
            Vec::from_iter(receipt.parts.iter().filter_map(|p| Some(p.fate.as_ref()?.word()))),
            expected
        );
    }

    // Restart, so that the state comes from replaying the log, as it would on a follower.
    server.kill()?;
    server.restart().await?;
    let mut ids = Vec::new();
    // Besides its start event, `plan` has two unmatched signals, a transition and an end. `trial`
    // has three unmatched signals.
    for (name, events) in [("plan", 5), ("trial", 4)] {
        let found = execution(&client, &ann, name).await?;
        assert_eq!(found.events, events, "{name}");
        ids.push(found.id);
    }
    let request = ListUnmatchedRequest { r#type: "web.viewed".into(), ..Default::default() };
    let mut grpc = SignalsClient::connect(server.url()).await?;
    let mut rows = grpc.list_unmatched(request).await?.into_inner().signals;
    rows.sort_by_key(|row| row.journey.clone());
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.execution.clone())), ids);
    for row in rows {
        let sent = row.signal.expect("the signal is found in history");
        assert_eq!((row.signal_id, row.source), (sent.id, sent.source));
        assert_eq!((row.version, row.stage.as_str()), (1, "open"));
    }
    Ok(())
}
