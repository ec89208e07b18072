//! People whom a file marks as unsubscribed get no messages, whichever command reads it.

mod columns;

use crate::support::mailing::{OFFER_JOURNEY, Shop};
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const TEXT_JOURNEY: &str = r#"
journey: text
entry: [{ on: shop.text }]
stages:
  - stage: texted
    enter: [{ call: { to: gateway, number: "{{ customer.phone }}" } }]
    transitions: [{ to: done, on: shop.done }]
  - { stage: done, end: done }
"#;

/// Runs a command on a file with this content, and returns its output.
async fn run_on_file(shop: &Shop, code: i32, command: &str, content: &str) -> Result<String> {
    let path = shop.server.scratch().join("people.csv").display().to_string();
    std::fs::write(&path, content)?;
    let args = Vec::from_iter(command.split(' ').chain([path.as_str()]));
    shop.server.commands().expect_exit(code, &args).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opt_outs_in_files_stop_messages_and_unclear_files_change_nothing() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, OFFER_JOURNEY).await?;
    publish(&shop.client, TEXT_JOURNEY).await?;
    let import = "signal import --no-resume --yes --customer id=id --attributes email --type-const";
    let offers = format!("{import} shop.offer");
    let sync = format!("{import} crm.synced --id id");

    let rows = String::from_iter((0..1_200).map(|n| format!("{n},p{n}@example.org,no\n")));
    let unclear = format!("id,email,consent\na,a@example.org,yes\n{rows}z,z@example.org,paused\n");
    for command in [&offers, "suppression import", "customer enrol offer --yes"] {
        ensure_contains(
            &run_on_file(&shop, 2, command, &unclear).await?,
            "\"paused\" (line 1203)",
        )?;
    }
    ensure!(shop.client.list_customers("", 0, "").await?.customers.is_empty());
    ensure_contains(&shop.run(&["suppression", "list"]).await?, "no suppressed addresses")?;

    // Bo's opt-out comes after the row that would send the offer. Cy refuses only SMS.
    let contacts = "id,email,phone,Accepts Email Marketing,Accepts SMS Marketing\n\
                    bo,bo@example.org,,yes,no\n\
                    cy,cy@example.org,+15005550006,yes,no\n\
                    di,di@example.org,+15005550007,no,yes\n\
                    ed,ed@example.org,+15005550008,yes,yes\n\
                    bo,bo@example.org,,no,no\n";
    for (journey, expected) in
        [("offer", "opted out on line 6"), ("text", "Accepts SMS Marketing is \"no\"")]
    {
        let review =
            run_on_file(&shop, 1, &format!("customer enrol {journey} --dry-run"), contacts).await?;
        ensure_contains(&review, "2 to enrol")?;
        ensure_contains(&review, expected)?;
    }
    run_on_file(&shop, 0, &format!("{offers} --attributes phone"), contacts).await?;
    for (who, emails) in [("cy", 1), ("ed", 1), ("di", 0), ("bo", 0)] {
        shop.wait_until_settled(who, "offer").await?;
        ensure!(shop.subjects(&format!("{who}@example.org")).len() == emails, "{who}");
    }
    ensure_contains(
        &run_on_file(&shop, 0, "suppression import", contacts).await?,
        "2 added, 1 already listed, 0 rejected",
    )?;

    // The second import's row is a duplicate by its ID, but its opt-out still applies. The third
    // import does not lift the opt-out.
    for (command, value, arrives) in [
        (&sync, "subscribed", true),
        (&sync, "unsubscribed", false),
        (&offers, "subscribed", false),
    ] {
        run_on_file(&shop, 0, command, &format!("id,email,status\nflo,flo@example.org,{value}"))
            .await?;
        ensure!(shop.send_offer("flo", "flo@example.org").await? == arrives, "{value}");
    }

    // An opt-out in imported history applies even if its row is invalid, unless the customer has
    // consented since.
    shop.send_with_attributes("email.subscribed", "hal", json!({})).await?;
    let history = "id,email,at,opt_out\ngil,,2020-01-05T10:00:00Z,Y\nhal,,2020-01-05T10:00:00Z,Y\nivy,,some day,Y";
    for (flags, stops) in [("--history --strict", true), ("--history", false)] {
        let output = run_on_file(&shop, 1, &format!("{sync} --time at {flags}"), history).await?;
        ensure!(output.contains("opt-outs may not be recorded") == stops, "{output}");
    }
    for (who, arrives) in [("gil", false), ("hal", true), ("ivy", false)] {
        ensure!(shop.send_offer(who, &format!("{who}@example.org")).await? == arrives, "{who}");
    }
    Ok(())
}
