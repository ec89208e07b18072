//! The sample company's newsletters.

use super::workspace::ACTOR;
use sojourn_sdk::{Client, Error, wire};
use std::time::Duration;

/// Each broadcast, which has the name of its template, and its audience.
const NEWSLETTERS: [(&str, &str); 2] =
    [("new_listings", "house_hunters"), ("shop_news", "newsletter")];
/// How long loading waits for the emails. Any that are left are sent afterwards.
const SEND_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Sends the newsletters, each to at most `customers` people. The shop's comes last, so that the inbox
/// opens on it.
pub(super) async fn send_all(client: &Client, customers: usize) -> Result<(), Error> {
    for (name, audience) in NEWSLETTERS {
        send(client, name, audience, customers).await?;
    }
    Ok(())
}

async fn send(client: &Client, name: &str, audience: &str, customers: usize) -> Result<(), Error> {
    let request = wire::SendBroadcastRequest {
        name: name.to_owned(),
        content: Some(wire::BroadcastContent {
            audience: audience.to_owned(),
            template: name.to_owned(),
            topic: "offers".to_owned(),
            ..Default::default()
        }),
        at_most: customers as u64,
        actor: ACTOR.to_owned(),
        ..Default::default()
    };
    while let Err(error) = client.send_broadcast(request.clone()).await {
        if error.cause() != "computing" {
            return Err(error);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    match tokio::time::timeout(SEND_TIMEOUT, client.follow_broadcast(name, |_| {})).await {
        Ok(followed) => followed.map(drop),
        Err(_) => Ok(()),
    }
}
