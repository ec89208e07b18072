//! The presets' hooks, tested with signatures that the vendors' own libraries created or accepted.

use crate::support::ensure_contains;
use crate::support::senders::{
    FORM, describe_signals, node, put_hook, python, received_signals, request, run_script,
    use_types,
};
use anyhow::{Context, Result, ensure};
use serde_json::{Map, Value, json};
use sojourn_chaos_tests::binary::workspace;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::SuppressionReason;

const SECRET: &str = "whsec_c2hhcmVkIHdpdGggdGhlIHZlbmRvcg";

/// Each preset with the signals that its sample produces.
const PRESETS: [(&str, &[&str]); 11] = [
    ("calendly", &["calendly.invitee.created email=ann@example.org"]),
    (
        "hubspot",
        &[
            "hubspot.contact.propertyChange hubspot_id=1246965 email=ann@example.org",
            "hubspot.deal.creation hubspot_record=0-3:7001",
        ],
    ),
    (
        "sendgrid",
        &[
            "sendgrid.blocked email=full@example.org",
            "sendgrid.bounce email=gone@example.org",
            "sendgrid.spamreport email=annoyed@example.org",
        ],
    ),
    ("shopify", &["shopify.orders.paid email=ann@example.org shopify_id=115310627314723954"]),
    ("stripe", &["stripe.invoice.paid email=ann@example.org stripe_id=cus_Sample"]),
    ("twilio", &["twilio.message.received phone=+15005550006"]),
    ("woocommerce", &["woocommerce.order.updated email=ann@example.org woocommerce_id=17"]),
    ("zendesk", &["zendesk.ticket.status_changed zendesk_id=8447388090494"]),
    (
        "zoho_books",
        &["zoho_books.invoice.paid email=ann@example.org zoho_books_id=982000000567001"],
    ),
    ("zoho_crm", &["zoho_crm.deal.won email=ann@example.org zoho_crm_id=554023000000527003"]),
    (
        "zoho_desk",
        &["zoho_desk.ticket.update email=ann@example.org zoho_desk_id=31138000000573164"],
    ),
];

fn read(preset: &str, file: &str) -> Result<String> {
    let path = workspace().join("formats/presets").join(preset).join(file);
    std::fs::read_to_string(&path).with_context(|| path.display().to_string())
}

fn headers(signed: &Value) -> Vec<(&str, &str)> {
    signed
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_preset_accepts_its_vendors_signature_and_no_other() -> Result<()> {
    let (Some(signer), Some(shopify)) = (python("vendors.py"), node("shopify.mjs")) else {
        return Ok(());
    };
    let server = Server::start(Setup::default().env("VENDOR", SECRET)).await?;
    let client = server.client()?;
    let commands = server.commands();
    let expected = PRESETS.into_iter().flat_map(|(_, signals)| signals);
    let mut types: Vec<&str> = expected.filter_map(|one| one.split(' ').next()).collect();
    types.push("zoho_crm.contacts.update");
    use_types(&client, &types).await?;
    let key_server = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let key_host = format!("http://{}", key_server.local_addr()?);
    let public_key = server.scratch().join("sendgrid.key");

    let mut requests = Map::new();
    for (name, _) in PRESETS {
        let document = read(name, "hook.yaml")?
            .replace("https://desk.${domain}", &key_host)
            .replace("${account_id_key}", "");
        let file = server.scratch().join(format!("{name}.yaml"));
        std::fs::write(&file, document.replace("${org_id}", "60001"))?;
        let secret = match name {
            "sendgrid" => format!(" --secret-file {}", public_key.display()),
            "zoho_desk" => String::new(),
            _ => " --secret-env VENDOR".to_owned(),
        };
        let url = put_hook(&commands, &format!("{name} --file {}{secret}", file.display())).await?;
        let body = read(name, "sample.json").or_else(|_| read(name, "sample.form"))?;
        let url = format!("{url}?region=eu&account=7");
        requests.insert(name.to_owned(), json!({ "url": url, "body": body }));
    }
    let stop = "MessageSid=SM2&SmsStatus=received&From=%2B15005550007&To=%2B15005550001&Body=stop+";
    let stop = json!({ "url": requests["twilio"]["url"], "body": stop });
    requests.insert("twilio#stop".to_owned(), stop);

    let input = json!({ "secret": SECRET, "requests": requests });
    let mut signed = run_script(signer, input.clone()).await?;
    signed["headers"]["shopify"] = run_script(shopify, input).await?;
    signed["headers"]["woocommerce"]["x-wc-webhook-topic"] = "order.updated".into();
    std::fs::write(&public_key, signed["sendgrid_key"].as_str().context("no key")?)?;
    let key_set = signed["jwks"].to_string();
    let serve_keys = axum::routing::get(move || std::future::ready(key_set.clone()));
    let keys = axum::Router::new().route("/.well-known/jwks.json", serve_keys);
    tokio::spawn(async move { axum::serve(key_server, keys).await });

    let send = async |name: &str, headers: &[(&str, &str)], edit: (&str, &str)| {
        let text = |field: &str| requests[name][field].as_str().unwrap_or_default();
        let body = text("body").replace(edit.0, edit.1);
        request("POST", text("url"), headers, body.as_bytes()).await
    };
    let unchanged = ("", "");
    for (name, expected) in PRESETS {
        let headers = headers(&signed["headers"][name]);
        send(name, &[FORM], unchanged).await?.with_status(401).context(name)?;
        // Zoho CRM and Desk do not sign the body.
        if !["zoho_crm", "zoho_desk"].contains(&name) {
            send(name, &headers, ("0", "1")).await?.with_status(401).context(name)?;
        }
        ensure!(received_signals(&client, name).await?.is_empty(), "{name}");
        for _retry in 0..2 {
            send(name, &headers, unchanged).await?.with_status(200).context(name)?;
        }
        let signals = received_signals(&client, name).await?;
        ensure!(describe_signals(&signals) == expected, "{:?}", client.hook(name).await?);
        let offered = read(name, "signals.yaml")?;
        for signal in &signals {
            ensure_contains(&offered, &format!("type: {}\n", signal.r#type))?;
        }
    }
    for (flaw, token) in headers(&signed["bad_tokens"]) {
        let response = send("zoho_desk", &[("x-zdesk-jwt", token)], unchanged).await?;
        response.with_status(401).with_context(|| flaw.to_owned())?;
    }

    let stop_headers = headers(&signed["headers"]["twilio#stop"]);
    let answer = send("twilio#stop", &stop_headers, unchanged).await?;
    ensure!(answer.body == "<Response/>", "{answer:?}");
    let listed = client.suppressions(Default::default()).await?.suppressions;
    let mut listed: Vec<_> = listed.iter().map(|s| (s.address.as_str(), s.reason())).collect();
    listed.sort();
    let expected = [
        ("+15005550007", SuppressionReason::Unsubscribed),
        ("annoyed@example.org", SuppressionReason::Complaint),
        ("gone@example.org", SuppressionReason::HardBounce),
    ];
    ensure!(listed == expected, "{listed:?}");

    let notification = json!({
        "module": "Contacts", "operation": "update", "ids": ["11", "12"], "server_time": 1_772_445_600_000_u64, "token": SECRET,
    });
    let url = requests["zoho_crm"]["url"].as_str().context("no URL")?;
    let answer = crate::support::senders::post(url, &[], &notification).await?.json();
    ensure!(answer["counts"] == json!({ "accepted": 2 }), "{answer}");
    let shown = format!("{:?}", client.hook("zoho_crm").await?);
    ensure!(!shown.contains(SECRET), "{shown}");
    Ok(())
}
