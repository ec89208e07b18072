//! `require_consent`, the counts by consent, and the reason why a customer gets broadcasts.

use crate::cluster::handovers::wait_until_all_settled;
use crate::support::mailing::Shop;
use crate::support::senders::{FORM, put_hook, request};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;

const ANSWERS: &str = "email,Consent\nann@example.org,yes\ndee@example.org,unsubscribed\n";
const FAIR_VISITORS: &str = "email\nbob@example.org\ndee@example.org\n";
const INVITEES: &str = "email\nann@example.org\ncy@example.org\neve@example.org\n";
const INVITATION: &str = r#"
journey: invite
entry: [{ on: event.invited }, { on: news.submitted }]
stages:
  - { stage: sent, end: done, enter: [{ email: { to: "{{ customer.email }}", subject: Invitation, text: x } }] }
"#;
const PUBLIC_URL: &str = "http://sojourn.test";

struct Workspace(Shop);

impl Workspace {
    async fn open() -> Result<Workspace> {
        let setup = Setup::default().env("SOJOURN_LISTEN__PUBLIC_URL", PUBLIC_URL);
        let workspace = Workspace(Shop::open(setup).await?);
        workspace.run("customer import FILE --yes", ANSWERS).await?;
        workspace.run("customer import FILE --yes --tag fair", FAIR_VISITORS).await?;
        workspace.run("customer create email=cy@example.org", "").await?;
        workspace.run("template put news FILE", "Subject: News\n\n[Leave](unsubscribe:)").await?;

        let Shop { server, .. } = &workspace.0;
        let form = "news --form --type news.submitted --hosted --confirm";
        let url = put_hook(&server.commands(), form).await?;
        let url = url.replace(PUBLIC_URL, &format!("http://{}", server.http_address()));
        request("POST", &url, &[FORM], b"email=eve@example.org").await?;
        workspace.run("customer set email=eve@example.org lifecycle=lead", "").await?;
        Ok(workspace)
    }

    /// Runs a command in which FILE stands for a file with this text, and returns all that it prints.
    async fn run(&self, command: &str, text: &str) -> Result<String> {
        let command = self.with_file(command, text)?;
        let output = self.0.server.commands().run(command.split(' ')).await?;
        let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(output.status.success(), "{command}: {printed}");
        Ok(printed)
    }

    /// Checks some fields of a command's JSON.
    async fn expect(&self, command: &str, text: &str, expected: Value) -> Result<()> {
        let command = self.with_file(command, text)?;
        let found = self.0.server.commands().json(&Vec::from_iter(command.split(' '))).await?;
        let mut fields = expected.as_object().into_iter().flatten();
        ensure!(fields.all(|(name, value)| found[name] == *value), "{command}: {found}");
        Ok(())
    }

    fn with_file(&self, command: &str, text: &str) -> Result<String> {
        let file = self.0.server.scratch().join("input");
        std::fs::write(&file, text)?;
        Ok(command.replace("FILE", &file.display().to_string()))
    }

    async fn recipients_of(&self, subject: &str) -> Result<Vec<String>> {
        wait_until_all_settled(&self.0.client).await?;
        let received = self.0.relay.received();
        let matching = received.iter().filter(|mail| mail.header("Subject") == subject);
        let mut names = Vec::from_iter(matching.map(|mail| mail.to.replace("@example.org", "")));
        names.sort();
        Ok(names)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broadcasts_go_only_to_subscribers_unless_the_policy_says_otherwise() -> Result<()> {
    let shop = Workspace::open().await?;
    let send = "broadcast send news --everyone --template news";
    let counts = json!({ "subscribed": 1, "never_asked": 2, "unconfirmed": 1, "unsubscribed": 1 });
    shop.expect("customer consent", "", counts).await?;
    shop.expect(send, "", json!({ "reached": 1, "subscribed": 1, "never_asked": 0 })).await?;

    shop.run("contact put FILE", "require_consent: none").await?;
    shop.run("contact put FILE", "country: FR").await?;
    shop.expect(send, "", json!({ "reached": 3, "subscribed": 1, "never_asked": 2 })).await?;

    shop.run("contact put FILE", "require_consent: broadcasts").await?;
    shop.expect("customer record-consent --tag fair --yes", "", json!({ "recorded": 1 })).await?;
    shop.expect(send, "", json!({ "reached": 2, "subscribed": 2, "never_asked": 0 })).await?;
    shop.run(&format!("{send} --at-most 5 --wait"), "").await?;
    assert_eq!(shop.recipients_of("News").await?, ["ann", "bob"]);

    for (name, explanation) in [
        ("bob", "Gets broadcasts, because this customer's consent was recorded manually."),
        ("cy", "because this customer was never asked, and broadcasts need consent."),
        ("dee", "Does not get broadcasts, because this customer has unsubscribed."),
        ("eve", "because this customer has not confirmed their sign-up on the form news."),
    ] {
        let shown = shop.run(&format!("customer show email={name}@example.org"), "").await?;
        ensure!(shown.contains(explanation) && !shown.contains("only_from_form"), "{shown}");
    }

    let titled = "hook put news --form --type news.submitted --hosted --confirm --title Gardening";
    shop.run(titled, "").await?;
    let shown = shop.run("customer show email=eve@example.org", "").await?;
    ensure!(shown.contains("their sign-up on the form “Gardening”."), "{shown}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_enrolments_review_divides_its_recipients_and_a_journey_can_require_consent()
-> Result<()> {
    let shop = Workspace::open().await?;
    let warning = "have not confirmed their address";
    let enrol = "customer enrol invite FILE --type event.invited";

    let published = shop.run("journey publish FILE", INVITATION).await?;
    ensure!(published.contains(warning), "{published}");
    let divided = json!({ "contacted": 3, "subscribed": 1, "never_asked": 2 });
    shop.expect(&format!("{enrol} --dry-run"), INVITEES, divided).await?;

    let careful = format!("{INVITATION}require_consent: true");
    let published = shop.run("journey publish FILE", &careful).await?;
    ensure!(!published.contains(warning), "{published}");
    shop.run("audience put FILE --wait", "{ audience: all, when: customer.email != '' }").await?;
    let divided = json!({ "reached": 5, "subscribed": 1, "never_asked": 0 });
    shop.expect("audience enrol all invite", "", divided).await?;

    let enrolled = shop.run(&format!("{enrol} --yes"), INVITEES).await?;
    ensure!(enrolled.contains("not contacted (sign-up not confirmed): 1"), "{enrolled}");
    assert_eq!(shop.recipients_of("Invitation").await?, ["ann"]);
    Ok(())
}
