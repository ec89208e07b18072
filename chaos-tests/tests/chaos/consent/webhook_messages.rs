//! A webhook to the customer's own address is a message, although no contact policy names it.

use crate::support::mailing::Shop;
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::Endpoint;

const TEXTS_JOURNEY: &str = r#"
journey: texts
entry: [{ on: shop.left }]
stages:
  - stage: told
    enter:
      - webhook: { to: api, body: { what: offer, messages: [{ to: "{{ customer.phone }}" }] } }
      - webhook: { to: api, required: true, body: { what: code, to: "{{ customer.phone }}" } }
      - webhook: { to: api, body: { what: record, phone: "{{ customer.phone }}" } }
    end: done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opt_outs_stop_a_text_message_but_no_login_code_or_record() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let api = Hook::listen(b"").await?;
    let endpoint = Endpoint { name: "api".into(), url: api.url().into(), ..Endpoint::default() };
    shop.client.put_endpoint(endpoint, "test").await?;
    publish(&shop.client, TEXTS_JOURNEY).await?;
    shop.run(&["suppression", "add", "+14155550102", "--reason", "unsubscribed"]).await?;

    for (who, phone, has_left, expected) in [
        ("stays", "+14155550101", false, &["offer", "code", "record"][..]),
        ("stopped", "+14155550102", false, &["code", "record"]),
        ("left", "+14155550103", true, &["code", "record"]),
    ] {
        let attributes = json!({ "phone": phone, "unsubscribed": has_left });
        shop.send_with_attributes("shop.left", who, attributes).await?;
        let timeline = shop.wait_until_settled(who, "texts").await?;

        let requests = api.received();
        let own = requests.iter().filter(|request| request.body.to_string().contains(phone));
        let sent = Vec::from_iter(own.filter_map(|request| request.body["what"].as_str()));
        ensure!(sent == expected, "{who} got {sent:?}: {timeline}");
    }

    let records = shop.run(&["message", "list", "--only", "skipped"]).await?;
    ensure_contains(&records, "+14155550102")
}
