//! Every opt-out, complaint and bounce that a preset understands, as the signed requests that its
//! vendor sends.

use crate::compatibility::recordings;
use crate::support::now;
use crate::support::senders::{FORM, Response, request};
use anyhow::{Context, Result, bail};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use rcgen::{KeyPair, SigningKey as _};
use ring::hmac;
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

const SECRET: &str = "shared-with-the-vendor";

/// The messages that an opt-out must stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptOutScope {
    /// Messages to the address and to its customer, unless they are `required`.
    Email,
    /// All email to the address, as after a bounce or complaint.
    AllEmail,
    /// Messages to the number, unless they are `required`.
    Phone,
}

#[derive(Clone, Debug)]
pub struct VendorOptOut {
    pub name: String,
    pub covers: OptOutScope,
    pub preset: String,
    /// The requests in order, in the format of `vendor_events.yaml`.
    pub requests: Vec<Value>,
}

/// A section of `vendor_events.yaml`.
pub fn section(name: &str) -> Result<serde_json::Map<String, Value>> {
    let json = sojourn_journey::language::document::to_json(include_str!("vendor_events.yaml"));
    let all: Value = serde_json::from_str(&json.context("the file is not YAML")?)?;
    all[name].as_object().cloned().context("no such section")
}

/// The preset that a row's name starts with.
pub fn preset_of(name: &str) -> &str {
    name.split('-').next().unwrap_or(name)
}

pub fn vendor_opt_outs() -> Result<Vec<VendorOptOut>> {
    let mut rows = Vec::new();
    for (heading, covers) in [
        ("email", OptOutScope::Email),
        ("all_email", OptOutScope::AllEmail),
        ("phone", OptOutScope::Phone),
    ] {
        for (name, requests) in section(heading)? {
            rows.push(VendorOptOut {
                preset: preset_of(&name).to_owned(),
                requests: serde_json::from_value(requests)?,
                name,
                covers,
            });
        }
    }
    Ok(rows)
}

pub fn new_id() -> u64 {
    static NEXT_ID: AtomicU64 = AtomicU64::new(100_000);
    NEXT_ID.fetch_add(1, Ordering::Relaxed)
}

fn mac(algorithm: hmac::Algorithm, text: &str) -> String {
    let key = hmac::Key::new(algorithm, SECRET.as_bytes());
    BASE64_STANDARD.encode(hmac::sign(&key, text.as_bytes()))
}

fn setup_with_secrets(sendgrid_key: &KeyPair) -> Setup {
    Setup::default()
        .env("VENDOR_SECRET", SECRET)
        .env("SENDGRID_KEY", &sendgrid_key.public_key_pem())
}

/// Installs a preset's hook, with the option that names its secret. Returns its URL.
async fn install(server: &Server, workspace: &str, preset: &str, secret: &str) -> Result<String> {
    let add = format!(
        "--workspace {workspace} integration add {preset}_events --preset {preset} --only incoming"
    );
    let args: Vec<&str> = add.split(' ').chain([secret]).collect();
    let added = server.commands().json(&args).await?;
    Ok(added["hook_url"].as_str().context("no URL")?.to_owned())
}

const PRESETS: [&str; 6] = ["hubspot", "sendgrid", "shopify", "stripe", "twilio", "zoho_crm"];

/// The vendors, connected to one workspace.
pub struct Vendors {
    /// The URL of each preset's hook.
    urls: BTreeMap<&'static str, String>,
    sendgrid_key: KeyPair,
}

impl Vendors {
    /// Installs the hook of each preset that handles opt-outs, under the name `PRESET_events`.
    pub async fn connect(server: &Server, workspace: &str) -> Result<Vendors> {
        let sendgrid_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        let mut urls = BTreeMap::new();
        for preset in PRESETS {
            let file = server.scratch().join(format!("{workspace}-{preset}.key"));
            match preset {
                "sendgrid" => std::fs::write(&file, sendgrid_key.public_key_pem())?,
                _ => std::fs::write(&file, SECRET)?,
            }
            let secret = format!("--credential=webhook_secret={}", file.display());
            urls.insert(preset, install(server, workspace, preset, &secret).await?);
        }
        Ok(Vendors { urls, sendgrid_key })
    }

    /// Records the hooks as `release` installs them. Their secrets are environment variables,
    /// because files would be gone when the recording is opened.
    pub async fn record(name: &str, release: &str) -> Result<()> {
        let sendgrid_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        let server = recordings::start(release, setup_with_secrets(&sendgrid_key)).await?;
        let mut notes = json!({ "sendgrid_key": sendgrid_key.serialize_pem() });
        for preset in PRESETS {
            let variable = if preset == "sendgrid" { "SENDGRID_KEY" } else { "VENDOR_SECRET" };
            let secret = format!("--credential-env=webhook_secret={variable}");
            notes[preset] = install(&server, "default", preset, &secret).await?.into();
        }
        recordings::save(name, server, notes).await
    }

    /// Starts a server on what [`Vendors::record`] saved.
    pub async fn open(name: &str) -> Result<(Server, Vendors)> {
        let notes = recordings::notes(name)?;
        let sendgrid_key = KeyPair::from_pem(notes["sendgrid_key"].as_str().context("no key")?)?;
        let (server, _) = recordings::open(name, setup_with_secrets(&sendgrid_key)).await?;
        let mut urls = BTreeMap::new();
        for preset in PRESETS {
            let recorded = notes[preset].as_str().context("no URL")?;
            urls.insert(preset, recordings::current_url(&server, recorded));
        }
        Ok((server, Vendors { urls, sendgrid_key }))
    }

    /// Delivers an opt-out for a new person at the vendor. It is in force when this returns.
    pub async fn deliver(&self, opt_out: &VendorOptOut, email: &str, phone: &str) -> Result<()> {
        let person = (new_id(), email, phone);
        for event in &opt_out.requests {
            let response = self.send(&opt_out.preset, event, person).await?;
            response.with_status(200).context(opt_out.name.clone())?;
        }
        Ok(())
    }

    /// Fills in, signs and sends one request for the person with this ID, email address and phone
    /// number.
    pub async fn send(
        &self,
        preset: &str,
        event: &Value,
        (id, email, phone): (u64, &str, &str),
    ) -> Result<Response> {
        let time = jiff::Timestamp::from_microsecond(now())?;
        let filled = (event.to_string().replace("$EMAIL", email).replace("$PHONE", phone))
            .replace("\"$ID\"", &id.to_string())
            .replace("$NOW", &time.to_string());
        let mut event: Value = serde_json::from_str(&filled)?;

        let url = &self.urls[preset];
        let seconds = time.as_second();
        let millis = time.as_millisecond();
        let sha256 = |text: &str| mac(hmac::HMAC_SHA256, text);
        let body;
        let headers = match preset {
            "hubspot" => {
                for one in event.as_array_mut().context("not a list")? {
                    let defaults = json!({
                        "subscriptionType": "contact.propertyChange", "subscriptionId": 1, "eventId": new_id(),
                        "objectId": id, "occurredAt": millis,
                    });
                    let given = std::mem::replace(one, defaults);
                    for (name, value) in given.as_object().context("not a map")? {
                        one[name] = value.clone();
                    }
                }
                body = event.to_string();
                vec![
                    ("x-hubspot-request-timestamp", millis.to_string()),
                    ("x-hubspot-signature-v3", sha256(&format!("POST{url}{body}{millis}"))),
                ]
            }
            "sendgrid" => {
                event["sg_event_id"] = new_id().to_string().into();
                event["timestamp"] = seconds.into();
                body = json!([event]).to_string();
                let signature = self.sendgrid_key.sign(format!("{seconds}{body}").as_bytes())?;
                vec![
                    ("x-twilio-email-event-webhook-timestamp", seconds.to_string()),
                    ("x-twilio-email-event-webhook-signature", BASE64_STANDARD.encode(signature)),
                ]
            }
            "shopify" => {
                body = event["body"].to_string();
                vec![
                    ("x-shopify-topic", event["topic"].as_str().context("no topic")?.to_owned()),
                    ("x-shopify-webhook-id", new_id().to_string()),
                    ("x-shopify-triggered-at", time.to_string()),
                    ("x-shopify-hmac-sha256", sha256(&body)),
                ]
            }
            "stripe" => {
                event["id"] = format!("evt_{}", new_id()).into();
                event["created"] = seconds.into();
                body = event.to_string();
                vec![(
                    "stripe-signature",
                    format!("t={seconds},v1={}", sha256(&format!("{seconds}.{body}"))),
                )]
            }
            "twilio" => {
                event["MessageSid"] = format!("SM{}", new_id()).into();
                let fields: BTreeMap<String, String> = serde_json::from_value(event)?;
                let signed = fields.iter().fold(url.clone(), |text, (k, v)| text + k + v);
                let pairs = fields
                    .iter()
                    .map(|(k, v)| format!("{k}={}", v.replace('+', "%2B").replace(' ', "+")));
                body = pairs.collect::<Vec<_>>().join("&");
                vec![
                    (FORM.0, FORM.1.to_owned()),
                    ("x-twilio-signature", mac(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &signed)),
                ]
            }
            "zoho_crm" => {
                if event.get("ids").is_some() {
                    event["server_time"] = millis.into();
                }
                body = event.to_string();
                vec![("x-webhook-token", SECRET.to_owned())]
            }
            other => bail!("unknown preset {other}"),
        };

        let headers: Vec<_> = headers.iter().map(|(k, v)| (*k, v.as_str())).collect();
        request("POST", url, &headers, body.as_bytes()).await
    }
}
