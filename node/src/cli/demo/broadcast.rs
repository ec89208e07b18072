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
    record_consent_of_house_hunters(client).await?;
    for (name, audience) in NEWSLETTERS {
        send(client, name, audience, customers).await?;
    }
    Ok(())
}

/// The sample company's enquiry form asks whether it may send new listings.
async fn record_consent_of_house_hunters(client: &Client) -> Result<(), Error> {
    let mut request = wire::RecordConsentRequest {
        audience: "house_hunters".to_owned(),
        actor: ACTOR.to_owned(),
        ..Default::default()
    };
    loop {
        let page = when_computed(|| client.record_consent(request.clone())).await?;
        if page.next_page_token.is_empty() {
            return Ok(());
        }
        request.page_token = page.next_page_token;
    }
}

/// Repeats a request for as long as its audience is being computed.
async fn when_computed<T, F: Future<Output = Result<T, Error>>>(
    request: impl Fn() -> F,
) -> Result<T, Error> {
    loop {
        match request().await {
            Err(error) if error.cause() == "computing" => tokio::time::sleep(POLL_INTERVAL).await,
            result => return result,
        }
    }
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
    match when_computed(|| client.send_broadcast(request.clone())).await {
        // A demo with few customers may have no readers.
        Err(error) if error.cause() == "no_recipients" => return Ok(()),
        sent => sent?,
    };
    match tokio::time::timeout(SEND_TIMEOUT, client.follow_broadcast(name, |_| {})).await {
        Ok(followed) => followed.map(drop),
        Err(_) => Ok(()),
    }
}
