//! When a list of an audience's members can use the index instead of reading every customer.

use crate::support::{Member, poll_until, send, signal};
use sojourn_client::Client;
use sojourn_engine::audience::has_entry_for_every_member;
use sojourn_proto::v1::{self, SuppressionReason};

const WORKSPACE: &str = "default";
const CUSTOMERS: [&str; 4] = ["ann", "bo", "cy", "di"];
const AUDIENCES: [(&str, &str); 2] =
    [("readers", "subscribed(news)"), ("others", "!subscribed(news)")];

/// Whether every shard lists both audiences from its index.
fn uses_index(member: &Member) -> bool {
    member.node.api.shards.all().iter().all(|shard| {
        let view = shard.view();
        let audiences = &view.workspace_or_empty(WORKSPACE).audiences;
        AUDIENCES
            .iter()
            .all(|(name, _)| has_entry_for_every_member(&shard.context, WORKSPACE, audiences, name))
    })
}

async fn members(client: &Client, audience: &str) -> Vec<String> {
    let mut request =
        v1::ListAudienceMembersRequest { name: audience.to_owned(), ..Default::default() };
    let mut keys = Vec::new();
    loop {
        let page = client.audience_members(request.clone()).await.unwrap();
        keys.extend(page.members.iter().map(|member| member.identifiers[0].value.clone()));
        if page.next_page_token.is_empty() {
            keys.sort();
            return keys;
        }
        request.page_token = page.next_page_token;
    }
}

/// Checks that `readers` lists exactly these customers, and `others` all the rest.
async fn assert_readers(client: &Client, readers: &[&str]) {
    let others = Vec::from_iter(CUSTOMERS.into_iter().filter(|who| !readers.contains(who)));
    assert_eq!(members(client, "readers").await, readers);
    assert_eq!(members(client, "others").await, others);
}

async fn suppress(client: &Client, who: &str, reason: SuppressionReason) {
    let address = format!("{who}@example.org");
    let entry = v1::Suppression { address, reason: reason.into(), ..Default::default() };
    assert_eq!(client.add_suppressions(vec![entry], "test").await.unwrap().added, 1);
}

async fn lift(client: &Client, who: &str, reason: SuppressionReason) {
    let address = format!("{who}@example.org");
    assert_eq!(client.remove_suppression(&address, Some(reason), "test").await.unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_by_topic_keep_using_the_index_after_a_block_and_follow_opt_outs() {
    use SuppressionReason::{Complaint, HardBounce, Manual, Unsubscribed};

    let member = Member::start(None, false).await;
    let client = Client::connect(format!("http://{}", member.node.grpc)).await.unwrap();
    let policy = "topics: [{ topic: news, default: subscribed }]";
    client.put_contact_policy(policy, "test").await.unwrap();
    for who in CUSTOMERS {
        let attributes = format!(r#"{{"email": "{who}@example.org"}}"#).into();
        send(&member, v1::Signal { attributes, ..signal(who, who, "crm.synced") }).await;
    }

    suppress(&client, "di", Unsubscribed).await;
    for (name, when) in AUDIENCES {
        let text = format!("audience: {name}\nwhen: '{when}'");
        client.put_audience(&text, None, "test").await.unwrap();
    }
    poll_until("the records are checked", async || uses_index(&member).then_some(())).await;

    for reason in [HardBounce, Complaint, Manual] {
        for who in ["ann", "di"] {
            suppress(&client, who, reason).await;
            assert!(uses_index(&member), "after adding {reason:?}");
            assert_readers(&client, &["ann", "bo", "cy"]).await;

            lift(&client, who, reason).await;
            assert!(uses_index(&member), "after lifting {reason:?}");
            assert_readers(&client, &["ann", "bo", "cy"]).await;
        }
    }

    // Each change adds a member whom the index does not know yet.
    lift(&client, "di", Unsubscribed).await;
    assert_readers(&client, &CUSTOMERS).await;
    suppress(&client, "bo", Unsubscribed).await;
    assert_readers(&client, &["ann", "cy", "di"]).await;

    member.node.stop().await;
}
