//! Every spelling of a phone number finds its opt-out, and other recipients still get their
//! messages.

use super::outlets::API;
use crate::support::mock_api::{EndpointFixture, MockApi};
use crate::support::{customer, ensure_contains, publish, send, until_execution};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_client::Signal;

const TEXT_JOURNEY: &str = r#"
journey: text
entry: [{ on: shop.text }]
reentry: { mode: concurrent }
stages:
  - { stage: sent, enter: [{ webhook: { to: api, operation: send, body: { to: "{{ signal.data.to }}", text: x } } }], end: done }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suppressed_number_is_recognised_however_it_is_written() -> Result<()> {
    let bench = EndpointFixture::start().await?;
    let api = MockApi::start(|_| (200, json!({}))).await?;
    let client = &bench.client;
    bench.endpoint(&api.url, API, "").await?;
    publish(client, TEXT_JOURNEY).await?;

    let signal = |kind| Signal::new(kind).source("shop").customer("id", "ann");
    let expect = async |is_sent: bool, recipients: Value| {
        for to in recipients.as_array().into_iter().flatten() {
            let before = api.requests("").len();
            send(client, signal("shop.text").data(&json!({ "to": to }))?).await?;
            until_execution(client, &customer("ann"), "text", "is done", |e| e.owed.is_empty())
                .await?;
            ensure!((api.requests("").len() > before) == is_sent, "{to}");
        }
        Ok(())
    };

    for entry in ["+15005550101", "07700-900123", "whatsapp:0031612345678"] {
        bench.run(0, &format!("suppression add {entry} --reason unsubscribed")).await?;
    }
    let blocked = json!([
        15005550101_u64,
        "(500) 555-0101",
        "tel:+1-500-555-0101",
        "+15005550102, +15005550101",
        "+44 7700 900123",
        "447700900123",
        "06 12 34 56 78",
        "1.50056E+10",
        "1,50056E+10",
        "sip:+15005550101@example.org",
        "https://wa.me/15005550101",
        ["15005550101\r\n"],
    ]);
    expect(false, blocked).await?;
    ensure_contains(&bench.timeline("ann").await?, "not a readable phone number")?;
    expect(true, json!(["(500) 555-0102", "+445005550101", "fcm:APA91b15005550101"])).await?;
    ensure_contains(&bench.run(0, "suppression list 0612345678").await?, "+31612345678")?;

    // Without a country code, this number matches two suppressions, so removing it must be refused.
    bench.run(0, "suppression add +33612345678").await?;
    ensure_contains(&bench.run(1, "suppression remove 0612345678").await?, "calling code")?;
    ensure!(client.put_contact_policy("country: France", "test").await.is_err());
    client.put_contact_policy("country: FR", "test").await?;
    bench.run(0, "suppression remove 0612345678").await?;
    bench.run(0, "suppression add 06.99.99.99.99").await?;
    ensure_contains(&bench.run(0, "suppression list").await?, "+33699999999")?;
    expect(true, json!(["06 12 34 56 78"])).await?;
    expect(false, json!(["31612345678", "+447700900123"])).await?;

    // A customer's consent must not lift the suppression of someone else's number.
    let phone = json!({ "phone": "+15005550102" });
    send(client, signal("email.subscribed").attributes(&phone)?).await?;
    expect(false, json!(["+15005550101"])).await?;

    // Subscribing to email does not undo an SMS STOP reply, but `customer subscribe` does.
    let addresses = json!({ "email": "ann@example.org", "phone": "1 500 555 0101" });
    send(client, signal("email.subscribed").attributes(&addresses)?).await?;
    expect(false, json!(["+15005550101", "555-0101"])).await?;
    ensure_contains(&bench.run(0, "customer show id=ann").await?, "from texts")?;
    bench.run(0, "customer subscribe id=ann").await?;
    expect(true, json!(["+15005550101"])).await
}
