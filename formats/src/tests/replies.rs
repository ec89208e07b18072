//! What each provider's inbound webhook says about an email, and which emails count as replies.

use crate::hook::inbound::{InboundEmail, InboundFormat};
use crate::hook::{Definition, Request};
use crate::presets::{Files, Preset};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

const HEADERS: [(&str, &str); 4] = [
    ("From", "=?utf-8?q?Doe=2C_Ren=C3=A9e?= <renee@example.org>"),
    ("Subject", "=?iso-8859-1?q?Re:_Caf=E9?="),
    ("Message-ID", "<reply-1@example.org>"),
    ("In-Reply-To", "<abc123@shop.example>"),
];
const TEXT: &str = "> https://shop.example/reset?token=s3cret";

fn raw_headers(headers: &[(&str, &str)]) -> String {
    headers.iter().map(|(name, value)| [*name, ": ", *value, "\r\n"].concat()).collect()
}

fn request(content_type: &str, body: impl Into<Vec<u8>>) -> Request {
    let headers = [("content-type".to_owned(), content_type.to_owned())].into();
    Request { headers, body: body.into(), ..Request::default() }
}

fn multipart(fields: &[(&str, &[u8])]) -> Request {
    let mut body = Vec::new();
    for (name, value) in fields {
        let head = format!("--xYzZY\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n");
        body.extend([head.as_bytes(), *value, b"\r\n"].concat());
    }
    body.extend(b"--xYzZY--\r\n");
    request("multipart/form-data; boundary=xYzZY", body)
}

fn form(fields: &[(&str, &str)]) -> Request {
    let pairs = fields
        .iter()
        .map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC)));
    request("application/x-www-form-urlencoded", Vec::from_iter(pairs).join("&"))
}

fn sns(message: &Value) -> Request {
    request("text/plain", json!({ "Message": message.to_string() }).to_string())
}

/// An email with these headers, in every form that a provider can send it in.
fn every_format(headers: &[(&str, &str)]) -> Vec<(InboundFormat, Request)> {
    use InboundFormat::{AmazonSes, Mailgun, Mime, Postmark, SendGrid};

    let head = raw_headers(headers);
    let message = format!("{head}\r\n{TEXT}");
    let pairs = json!(headers).to_string();
    let objects = |name_key: &str, value_key: &str| {
        Vec::from_iter(
            headers.iter().map(|(name, value)| json!({ name_key: name, value_key: value })),
        )
    };
    let postmark = json!({ "Headers": objects("Name", "Value"), "TextBody": TEXT });
    let ses = |mail: Value, content: Value| {
        sns(&json!({ "notificationType": "Received", "mail": mail, "content": content }))
    };

    vec![
        (AmazonSes, ses(json!({ "headers": objects("name", "value") }), Value::Null)),
        (AmazonSes, ses(json!({ "headersTruncated": true }), json!(message))),
        (AmazonSes, ses(json!({}), json!(BASE64_STANDARD.encode(&message)))),
        (Mailgun, form(&[("message-headers", &pairs), ("body-plain", TEXT)])),
        (Mailgun, multipart(&[("message-headers", pairs.as_bytes()), ("attachment-1", b"\xff")])),
        (Mailgun, form(&[("body-mime", &message)])),
        (Postmark, request("application/json", postmark.to_string())),
        (SendGrid, multipart(&[("text", b"Caf\xe9"), ("headers", head.as_bytes())])),
        (SendGrid, multipart(&[("email", message.as_bytes())])),
        (Mime, request("message/rfc822", message.clone())),
    ]
}

fn read(format: InboundFormat, request: Request) -> Option<InboundEmail> {
    format.read(request).unwrap().email
}

fn email_with(headers: &str) -> InboundEmail {
    let message = format!("{headers}\nFrom: ann@example.org\n\nHello");
    read(InboundFormat::Mime, request("message/rfc822", message)).unwrap()
}

#[test]
fn every_format_yields_the_sender_subject_and_thread_but_no_text() {
    for (format, request) in every_format(&HEADERS) {
        let email = read(format, request).unwrap();

        assert_eq!(email.from, "renee@example.org", "{format:?}");
        assert_eq!(email.subject, "Re: Café", "{format:?}");
        assert_eq!(email.distance_to_message("abc123"), Some(0), "{format:?}");
        assert_eq!(email.why_not_reply(), None, "{format:?}");
        assert!(!format!("{email:?}").contains("s3cret"), "{format:?}");
    }
}

#[test]
fn an_automatic_answer_a_bounce_or_a_report_is_not_a_reply_in_any_format() {
    for (header, is_reply) in [
        (("Auto-Submitted", "auto-replied"), false),
        (("auto-submitted", "auto-generated (failure)"), false),
        (("X-Autoreply", "yes"), false),
        (("Precedence", "bulk"), false),
        (("Return-Path", "<>"), false),
        (("Content-Type", "multipart/report; report-type=delivery-status"), false),
        (("Content-Type", "multipart/report; report-type=disposition-notification"), false),
        (("From", "MAILER-DAEMON@mx.example.org"), false),
        (("Subject", "[EXTERNAL] Automatic reply: Café"), false),
        (("Subject", "Accepted: Kick-off"), false),
        (("Subject", "Zugesagt: Kick-off"), false),
        (("Subject", "Accepté\u{a0}: Kick-off"), false),
        (("Subject", "EXTERNAL: Automatic reply: Café"), false),
        (("Subject", "Re: Café (Out of office)"), false),
        (("Subject", "自动回复: Café"), false),
        (("X-Autogenerated", "Reply"), false),
        (("X-Autogenerated", "Redirect"), true),
        (("Auto-Submitted", "no"), true),
        (("Precedence", "list"), true),
        (("X-Auto-Response-Suppress", "All"), true),
        (("Subject", "Re: Out of office tips"), true),
    ] {
        for (format, request) in every_format(&[&[header][..], &HEADERS[..]].concat()) {
            let why = read(format, request).unwrap().why_not_reply();
            assert_eq!(why.is_none(), is_reply, "{header:?} in {format:?}");
        }
    }
}

#[test]
fn a_rule_or_a_group_that_passes_on_an_email_does_not_make_it_automatic() {
    let redirected = "Auto-Submitted: auto-generated\nResent-From: <hello@shop.example>\n\
                      X-MS-Exchange-Inbox-Rules-Loop: hello@shop.example";
    let group = "From: hello@shop.example\nX-Original-From: Ann <ann@example.org>\n\
                 List-Id: <hello.shop.example>\nPrecedence: bulk";
    for route in [redirected, group, "Auto-Submitted: auto-forwarded"] {
        for (own, is_reply) in [
            ("Subject: Re: Offer", true),
            ("Subject: Automatic reply: Offer", false),
            ("Auto-Submitted: auto-replied", false),
            (
                "Auto-Submitted: auto-generated\nX-MS-Exchange-Inbox-Rules-Loop: ann@example.org",
                false,
            ),
            ("Content-Type: multipart/report", false),
        ] {
            let email = email_with(&format!("{route}\n{own}\nIn-Reply-To: <abc@shop.example>"));
            assert_eq!(email.from, "ann@example.org");
            assert_eq!(email.why_not_reply().is_none(), is_reply, "{route}\n{own}");
        }
    }
}

#[test]
fn an_empty_envelope_sender_marks_a_bounce() {
    let head = raw_headers(&HEADERS);
    for (format, request) in [
        (InboundFormat::Mailgun, form(&[("body-mime", &head), ("sender", "")])),
        (InboundFormat::SendGrid, form(&[("headers", &head), ("envelope", r#"{"from":""}"#)])),
    ] {
        assert!(read(format, request).unwrap().why_not_reply().is_some(), "{format:?}");
    }
}

#[test]
fn without_references_only_a_prefix_makes_an_email_a_reply() {
    for (subject, sent, is_reply, repeats) in [
        ("Re: Welcome", "Welcome", true, true),
        ("[EXT] AW: RE[2]:  welcome", "Welcome", true, true),
        ("RE : [Acme] News", "[Acme] News", true, true),
        ("回复：Welcome", "Welcome", true, true),
        ("Re: Our call", "Re: Our call", true, true),
        ("AW: Our call", "Re: Our call", true, true),
        ("RE: EXTERNAL: Welcome", "Welcome", true, true),
        ("RE: [Acme] News [EXTERNAL]", "[Acme] News", true, true),
        ("Re: Your order [1002]", "Your order", true, false),
        ("Re: Welcome back", "Welcome", true, false),
        ("Re:", "", true, false),
        ("Fwd: Welcome", "Welcome", false, false),
        ("Welcome", "Welcome", false, true),
    ] {
        let email = email_with(&format!("Subject: {subject}"));
        assert_eq!(email.why_not_reply().is_none(), is_reply, "{subject}");
        assert_eq!(email.repeats_subject(sent), repeats, "{subject}");
    }

    let long = "word ".repeat(60);
    assert!(email_with(&format!("Subject: Re: {long}")).repeats_subject(&long[..200]));
}

#[test]
fn a_providers_other_webhooks_have_no_incoming_email() {
    let bounce = json!({ "RecordType": "Bounce", "From": "shop@example.org", "Headers": [] });
    for (format, request) in [
        (InboundFormat::AmazonSes, sns(&json!({ "notificationType": "Bounce" }))),
        (InboundFormat::Mailgun, form(&[("event", "bounced"), ("message-headers", "[]")])),
        (InboundFormat::Postmark, request("application/json", bounce.to_string())),
        (InboundFormat::SendGrid, request("application/json", r#"[{"email": "a@b.test"}]"#)),
        (InboundFormat::SendGrid, form(&[("email", "a@b.test"), ("event", "bounce")])),
    ] {
        assert!(!format.has_email(&request), "{format:?}");
    }
}

#[test]
fn the_public_samples_are_a_reply_and_a_new_message() {
    let Some(folder) = super::preset_events::public_samples() else { return };

    let sample = |provider: &str| {
        let body = std::fs::read(folder.join(provider).join("inbound.json")).unwrap();
        let format = InboundFormat::from_name(provider).unwrap();
        let email = read(format, request("application/json", body)).unwrap();
        (email.why_not_reply().is_none(), email.from)
    };
    assert_eq!(sample("postmark"), (true, "john@example.org".to_owned()));
    assert_eq!(sample("amazon_ses"), (false, "from@example.org".to_owned()));
}

#[test]
fn each_email_providers_preset_has_one_for_replies_which_allows_no_mapping() {
    for provider in ["amazon_ses", "mailgun", "postmark", "sendgrid"] {
        let name = format!("{provider}_replies");
        let (_, files) = Files::built_in().find(|(known, _)| *known == name).unwrap();
        let preset = Preset::parse(files).unwrap();
        let text = preset.example_values().unwrap().fill_placeholders(&preset.files.hook).unwrap();

        assert_eq!(Definition::parse(&text).unwrap().replies, InboundFormat::from_name(provider));
        let error = Definition::parse(&format!("{text}data: body")).unwrap_err();
        assert!(error.contains("unknown key `data`"), "{error}");
    }
}
