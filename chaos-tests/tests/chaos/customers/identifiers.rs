//! Every linked identifier works in every command, query and report.

mod claims;

use crate::support::{ensure_contains, execution, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{self, executions_client::ExecutionsClient};
use sojourn_client::{Client, Identifier, Outcome, Read, Receipt, Signal};

const LEAD: &str = include_str!("../../../../examples/lead/journey.yaml");
const IDENTITY_PUT_COMMAND: &str = "identity put crm_id email phone visitor --shared visitor";
const MAPPING: &str = "--map examples/lead/map.toml";

async fn run(cli: &Cli, code: i32, line: &str) -> Result<String> {
    cli.expect_exit(code, &line.split(' ').collect::<Vec<_>>()).await
}

async fn read(cli: &Cli, line: &str) -> Result<Value> {
    cli.json(&line.split(' ').collect::<Vec<_>>()).await
}

fn id(text: &str) -> Identifier {
    text.parse().expect("NAME=VALUE")
}

fn signal(kind: &str, identifiers: &str) -> Signal {
    identifiers.split(' ').map(id).fold(Signal::new(kind), |s, i| s.customer(i.name, i.value))
}

async fn emit(client: &Client, kind: &str, identifiers: &str) -> Result<Receipt> {
    send(client, signal(kind, identifiers)).await
}

async fn key_of(client: &Client, identifier: &str) -> Result<String> {
    Ok(client.resolve(&[id(identifier)]).await?[0].to_string())
}

async fn start() -> Result<(Server, Client, Cli)> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, LEAD).await?;
    Ok((server, client, cli))
}

/// The causes of a timeline's entries, read two at a time.
async fn timeline_causes(
    url: String,
    customer: &str,
    journey: &str,
    newest_first: bool,
) -> Result<Vec<String>> {
    use wire::timeline_entry::cause::Cause;
    let mut service = ExecutionsClient::connect(url).await?;
    let mut request = wire::TimelineRequest {
        execution: Some(wire::ExecutionRef {
            customer: Some(id(customer).wire()),
            journey: journey.to_owned(),
            ..Default::default()
        }),
        page_size: 2,
        newest_first,
        ..Default::default()
    };

    let mut found = Vec::new();
    loop {
        let page = service.timeline(request.clone()).await?.into_inner();
        for cause in page.entries.into_iter().filter_map(|e| e.cause?.cause) {
            match cause {
                Cause::Signal(signal) => found.push(signal.r#type),
                Cause::Other(text) => found.extend(text.split(' ').next().map(str::to_owned)),
                _ => {}
            }
        }
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return Ok(found);
        }
    }
}

/// The number of events on each path, sorted.
async fn path_lengths(cli: &Cli, flags: &str) -> Result<Vec<u64>> {
    let report = read(cli, &format!("path customers{flags}")).await?;
    let cases = report["cases"].as_array().context("no cases")?;
    let mut lengths: Vec<u64> = cases.iter().filter_map(|c| c["events"].as_u64()).collect();
    lengths.sort_unstable();
    Ok(lengths)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_example_crosses_four_applications_on_three_nodes() -> Result<()> {
    let cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    run(&cli, 0, IDENTITY_PUT_COMMAND).await?;
    publish(&client, LEAD).await?;
    let import = format!("signal import examples/lead/signals.csv {MAPPING} --history --no-resume");
    run(&cli, 0, &import).await?;

    let ada = ["crm_id=4711", "email=ada@example.com", "phone=+31205550100", "visitor=v-ada"];
    let first = execution(&client, &id(ada[0]), "lead").await?;
    for identifier in ada {
        let found = execution(&client, &id(identifier), "lead").await?;
        ensure!(found.id == first.id && found.stage == "won", "{identifier}: {found:?}");
    }
    let bo = execution(&client, &id("visitor=v-bo"), "lead").await?;
    ensure!(bo.stage == "lost", "Bo's overdue timer fired: {bo:?}");

    let expected = "web.pricing.viewed linked web.form.submitted mail.link.clicked linked linked crm.contact.created \
                    phone.call.completed crm.deal.won";
    for node in 0..3 {
        let url = || cluster.node(node).url();
        ensure!(timeline_causes(url(), ada[node], "", false).await?.join(" ") == expected);
        let mut reversed = timeline_causes(url(), ada[3], "", true).await?;
        reversed.reverse();
        ensure!(reversed.join(" ") == expected, "{reversed:?}");
        let own = timeline_causes(url(), ada[node], "lead", false).await?.join(" ");
        ensure!(own == expected.replace("linked ", ""), "{own}");
    }
    assert_eq!(path_lengths(&cli, "").await?, [2, 6, 7]);
    assert_eq!(path_lengths(&cli, " --stages-of lead").await?, [2, 3, 5, 5]);
    let found = client.find_customers("v-cy", 10).await?;
    ensure!(found.customers.len() == 1, "{found:?}");
    let replayed = read(&cli, "journey replay examples/lead/journey.yaml").await?;
    ensure!(replayed["customers"] == 3 && replayed["signals"] == 15, "{replayed}");

    let simulate = format!(
        "simulate examples/lead/journey.yaml --input examples/lead/signals.csv {MAPPING} --identity \
         crm_id,email,phone,visitor --shared visitor"
    );
    let simulated = read(&cli, &simulate).await?;
    let real = read(&cli, "journey report lead").await?;
    ensure!(real["outcomes"].as_array().is_some_and(|all| all.len() == 3), "{real}");
    assert_eq!(simulated["reports"][0]["outcomes"], real["outcomes"]);
    new_identifiers_go_to_one_customer_each(&client).await
}

/// For each new visitor ID, three people sign in concurrently, each with a new phone number too.
async fn new_identifiers_go_to_one_customer_each(client: &Client) -> Result<()> {
    let people: Vec<String> =
        (0..24).map(|n| format!("crm_id=c{n} phone=555{n} visitor=b{}", n / 3)).collect();
    let sent = people.iter().map(|who| emit(client, "web.pricing.viewed", who));
    let receipts = futures::future::try_join_all(sent).await?;
    let asked: Vec<Identifier> = people.iter().flat_map(|who| who.split(' ').map(id)).collect();
    let keys = client.resolve(&asked).await?;
    let mut owners = 0;
    for ((asked, keys), receipt) in asked.chunks(3).zip(keys.chunks(3)).zip(receipts) {
        ensure!(keys[0] == asked[0] && keys[1] == asked[0], "{keys:?}");
        let has_browser = keys[2] == asked[0];
        ensure!(has_browser == receipt.notes.is_empty(), "{receipt:?}");
        owners += usize::from(has_browser);
        execution(client, &asked[1], "lead").await?;
    }
    assert_eq!(owners, 8);
    assert_eq!(key_of(client, "visitor=unknown").await?, "visitor=unknown");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conflicts_are_listed_merged_and_unlinked() -> Result<()> {
    let (server, client, cli) = start().await?;
    ensure_contains(
        &run(&cli, 1, "customer link crm_id=7 phone=555 --reason call").await?,
        "identity put",
    )?;
    run(&cli, 0, "identity put crm_id email").await?;
    ensure_contains(&run(&cli, 1, "identity put email crm_id").await?, "reordered")?;
    run(&cli, 0, IDENTITY_PUT_COMMAND).await?;
    for (who, city) in [("crm_id=7", "Delft"), ("crm_id=8", "Leiden")] {
        let seen = signal("web.pricing.viewed", &format!("{who} email=ada@example.com"));
        send(&client, seen.attributes(&json!({ "city": city }))?).await?;
    }
    let conflict = read(&cli, "identity conflicts").await?;
    ensure!(
        conflict["owner"]["value"] == "7" && conflict["customer"]["value"] == "8",
        "{conflict}"
    );
    run(&cli, 1, "customer link crm_id=8 email=ada@example.com --reason call").await?;

    let older = execution(&client, &id("crm_id=7"), "lead").await?.id;
    let later = execution(&client, &id("crm_id=8"), "lead").await?.id;
    let preview = read(&cli, "customer merge crm_id=8 --into crm_id=7 --dry-run").await?;
    assert_eq!(
        preview["attributes"],
        json!([{ "name": "city", "kept": "Leiden", "discarded": "Delft" }])
    );
    let superseded =
        json!([{ "journey": "lead", "instance": null, "ends": later, "continues": older }]);
    assert_eq!(preview["superseded"], superseded);
    assert_eq!(key_of(&client, "crm_id=8").await?, "crm_id=8");
    run(&cli, 1, "customer merge crm_id=9 --into crm_id=7 --reason typo").await?;
    let merged = read(&cli, "customer merge crm_id=8 --into crm_id=7 --reason duplicate").await?;
    assert_eq!(merged["superseded"], superseded);
    assert_eq!(execution(&client, &id("crm_id=8"), "lead").await?.id, older);
    ensure_contains(&run(&cli, 0, "identity conflicts").await?, "no conflicts")?;

    emit(&client, "web.pricing.viewed", "phone=555").await?;
    run(&cli, 0, "customer link phone=555 crm_id=8 --reason call").await?;
    run(&cli, 0, "customer unsubscribe phone=555").await?;
    run(&cli, 1, "customer unlink crm_id=7 --reason key").await?;
    for _ in 0..2 {
        let unlinked =
            read(&cli, "customer unlink phone=555 --reason reassigned --command-id u-1").await?;
        assert_eq!(unlinked["customer"]["attributes"]["unsubscribed"]["value"], true);
    }
    assert_eq!(
        timeline_causes(server.url(), "phone=555", "", false).await?,
        ["web.pricing.viewed", "unlinked"]
    );
    let receipt = emit(&client, "phone.call.completed", "crm_id=7 phone=555").await?;
    ensure_contains(&receipt.notes.join(" "), "was unlinked")?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backfill_links_what_earlier_signals_carried() -> Result<()> {
    let (_server, client, cli) = start().await?;
    emit(&client, "web.pricing.viewed", "visitor=v email=ada@example.com").await?;
    emit(&client, "web.pricing.viewed", "crm_id=7 email=ada@example.com").await?;
    emit(&client, "web.pricing.viewed", "crm_id=8 email=ada@example.com phone=null").await?;
    emit(&client, "web.pricing.viewed", "loan=1 email=ada@example.com").await?;
    run(&cli, 0, IDENTITY_PUT_COMMAND).await?;
    assert_eq!(read(&cli, "identity backfill").await?["identifiers"], 3);
    assert_eq!(key_of(&client, "visitor=v").await?, "visitor=v");
    let done = read(&cli, "identity backfill --yes").await?;
    ensure!(done["linked"] == 2 && done["conflicts"] == 1, "{done}");
    let owner = key_of(&client, "email=ada@example.com").await?;
    ensure!(owner.starts_with("crm_id=") && key_of(&client, "visitor=v").await? == owner);
    for apart in ["crm_id=7", "crm_id=8", "loan=1"] {
        assert_eq!(key_of(&client, apart).await?, apart);
    }
    assert_eq!(read(&cli, "identity backfill").await?["identifiers"], 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_sdk_and_imports_keep_connected_signals_in_order() -> Result<()> {
    let (server, client, cli) = start().await?;
    run(&cli, 0, IDENTITY_PUT_COMMAND).await?;

    let mut pending = Vec::new();
    let mut rows = "id,time,type,crm_id,email,phone,visitor\n".to_owned();
    for n in 0..20 {
        let visitor = format!("visitor=v{n}");
        let email = format!("email={n}@example.com");
        for (kind, identifiers) in [
            ("web.pricing.viewed", visitor.clone()),
            ("web.form.submitted", format!("{email} {visitor}")),
            ("mail.link.clicked", email.clone()),
            ("crm.contact.created", format!("crm_id=c{n} phone=p{n} {email}")),
        ] {
            pending.push(
                client
                    .with_deadline(sojourn_client::DEADLINE_MAX)
                    .enqueue(signal(kind, &identifiers))
                    .await?,
            );
        }
        // These rows are out of order, and use different identifiers that only the server knows to
        // be one customer's.
        rows += &format!("w{n},2026-01-02T00:00:00Z,crm.deal.won,c{n},,,\n");
        rows += &format!("c{n},2026-01-01T00:00:00Z,phone.call.completed,,,p{n},\n");
    }
    for sent in pending {
        ensure!(matches!(sent.await?, Outcome::Done(_)));
    }

    let file = server.scratch().join("rows.csv");
    std::fs::write(&file, rows)?;
    run(&cli, 0, &format!("signal import {} {MAPPING} --yes", file.display())).await?;
    for n in 0..20 {
        let found = execution(&client, &id(&format!("visitor=v{n}")), "lead").await?;
        ensure!(found.stage == "won", "{n}: {found:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_identifier_is_skipped_if_there_is_another() -> Result<()> {
    let (server, client, cli) = start().await?;
    let file = server.scratch().join("rows.csv");
    let rows =
        "id,type,crm_id,email\n1,web.pricing.viewed, ,ada@example.com\n2,web.pricing.viewed,,\n";
    std::fs::write(&file, rows)?;
    let flags = "--id id --type type --customer crm_id=crm_id --customer email=email";
    ensure_contains(
        &run(&cli, 1, &format!("signal import {} {flags}", file.display())).await?,
        "it is empty",
    )?;
    client.customer(&id("email=ada@example.com"), Read::default()).await?;

    let hook = read(
        &cli,
        "hook put site --type web.pricing.viewed --customer crm_id=/crm --customer email=/email",
    )
    .await?;
    let url = hook["address"].as_str().context("no address")?;
    let answer = http::post(url, &[], r#"{"crm": null, "email": "bo@example.com"}"#).await?;
    ensure!(answer.status == 200, "{answer:?}");
    client.customer(&id("email=bo@example.com"), Read::default()).await?;
    // Senders disable URLs that keep failing, so an event without a customer gets a 200 response
    // with the problem in its body.
    let dropped = http::post(url, &[], r#"{"crm": ""}"#).await?;
    ensure!(dropped.status == 200, "{dropped:?}");
    ensure_contains(&dropped.body, r#""outcome":"no_customer""#)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_identify_by_that_contradicts_the_settings_gets_a_warning() -> Result<()> {
    let (_server, client, cli) = start().await?;
    let warning = "`identify_by` differs";
    ensure_contains(&run(&cli, 0, "identity put crm_id email phone").await?, warning)?;
    ensure!(!run(&cli, 0, IDENTITY_PUT_COMMAND).await?.contains(warning));
    let reversed = LEAD.replace("[crm_id, email,", "[email, crm_id,");
    let problems = client.publish(&reversed, "test").await?.problems;
    ensure!(problems.iter().any(|p| p.message.contains(warning)), "{problems:?}");
    Ok(())
}
