//! Exports that say "no" or "never subscribed" for people who have subscribed elsewhere.

use super::{connect, deliver, run_json};
use crate::support::mailing::Shop;
use crate::support::now;
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_client::wire::ConsentState::{self, NoConsent, NotAsked, OptedOut, Subscribed};
use sojourn_client::{Identifier, Read};

const KLAVIYO: &str = "Email,Phone,Email Marketing Consent,SMS Marketing Consent
ada@example.org,+14155550101,SUBSCRIBED,SUBSCRIBED
bo@example.org,+14155550102,NEVER_SUBSCRIBED,NEVER_SUBSCRIBED
cy@example.org,+14155550103,UNSUBSCRIBED,UNSUBSCRIBED
di@example.org,+14155550104,NEVER_SUBSCRIBED,NEVER_SUBSCRIBED
ed@example.org,+14155550105,NEVER_SUBSCRIBED,NEVER_SUBSCRIBED
flo@example.org,+14155550106,SUBSCRIBED,UNSUBSCRIBED
gus@example.org,+14155550107,SUBSCRIBED,NEVER_SUBSCRIBED";
const SHOPIFY: &str = "Customer ID,Email,Phone,Accepts Email Marketing,Accepts SMS Marketing
1,ada@example.org,+14155550101,no,no
2,bo@example.org,+14155550102,yes,yes
3,cy@example.org,+14155550103,yes,yes
4,di@example.org,+14155550104,no,no
6,flo@example.org,+14155550106,no,no
7,gus@example.org,+14155550107,yes,no";

async fn import(shop: &Shop, text: &str) -> Result<()> {
    let path = shop.server.scratch().join("people.csv");
    std::fs::write(&path, text)?;
    run_json(shop, &format!("customer import {} --yes", path.display())).await.map(drop)
}

/// A person's state, and whether only their text messages are stopped.
async fn consent_of(shop: &Shop, name: &str) -> Result<(ConsentState, bool)> {
    let key = Identifier::new("email", format!("{name}@example.org"));
    let customer = shop.client.customer(&key, Read::default()).await?;
    let consent = customer.consent.context("no consent")?;
    Ok((consent.state(), consent.phone_only))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_plain_no_yields_to_any_yes_and_a_refusal_to_none_in_either_order() -> Result<()> {
    for files in [[KLAVIYO, SHOPIFY], [SHOPIFY, KLAVIYO]] {
        let (shop, url) = connect("shopify").await?;
        for text in files {
            import(&shop, text).await?;
        }
        for (name, expected) in [
            ("ada", (Subscribed, false)),
            ("bo", (Subscribed, false)),
            ("cy", (OptedOut, false)),
            ("di", (NoConsent, false)),
            ("ed", (NotAsked, false)),
            ("flo", (Subscribed, true)),
            ("gus", (Subscribed, true)),
        ] {
            let found = consent_of(&shop, name).await?;
            ensure!(found == expected, "{name}: {found:?}");
        }

        // Shopify reports consent from before the import, and its old export is imported again.
        let yes = json!({ "state": "subscribed", "consent_updated_at": "2024-01-05T10:00:00Z" });
        for (id, name) in [(4, "di"), (6, "flo")] {
            let customer = json!({
                "id": id, "email": format!("{name}@example.org"), "phone": format!("+1415555010{id}"),
                "email_marketing_consent": yes, "sms_marketing_consent": yes,
            });
            deliver(&url, now(), &("customers/update", 0, customer)).await?;
        }
        import(&shop, SHOPIFY).await?;
        ensure!(consent_of(&shop, "di").await? == (Subscribed, false));
        ensure!(consent_of(&shop, "flo").await? == (Subscribed, true));
    }
    Ok(())
}
