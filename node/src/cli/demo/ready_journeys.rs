//! Switches on the shop's ready journeys, as a user would in the gallery.

use super::workspace::ACTOR;
use sojourn_sdk::{Client, Error, wire};

/// Each ready journey, with the answers to its questions.
const SHOP_JOURNEYS: [(&str, &[(&str, &str)]); 3] = [
    ("welcome_series", &[]),
    ("abandoned_checkout", &[("recipients", "everyone")]),
    (
        "review_request",
        &[("recipients", "everyone"), ("review_link", "https://acme-home.test/reviews")],
    ),
];

/// Creates and publishes the journeys. The workspace must already have its brand and meanings.
pub(super) async fn switch_on(client: &Client) -> Result<(), Error> {
    for (name, answers) in SHOP_JOURNEYS {
        let answers = answers.iter().map(|&(key, answer)| (key.to_owned(), answer.to_owned()));
        let created = client.create_ready_journey(name, answers.collect(), "", ACTOR).await?;
        let draft = client.draft(&created.journey).await?.unwrap_or_default();

        let request = wire::PublishRequest {
            text: draft.text,
            tests: draft.tests,
            actor: ACTOR.to_owned(),
            note: "Sample data".to_owned(),
            ..Default::default()
        };
        client.publish_version(request).await?;
        client.delete_draft(&created.journey, None, ACTOR).await?;
    }
    Ok(())
}
