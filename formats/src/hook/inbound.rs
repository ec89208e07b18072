//! Reads the requests of a hook that has `replies`, in which a provider reports an email that it
//! has received.
//!
//! Only the email's headers are read. Its text can quote a reset link, so no error or result
//! repeats any of it.

mod email;
mod fields;
mod headers;
mod subject;

pub use email::InboundEmail;

use super::definition::DocumentValue;
use super::{Event, Items, Request, Scope, SkipReason, UnreadableRequest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use fields::RequestFields;
use headers::Headers;
use serde_json::{Value, json};
use sojourn_journey::data::signal::REPLIED;
use sojourn_proto::v1;

/// The maximum size of a request. It fits the largest email that Postmark accepts, which has 35 MB
/// of attachments, in base64.
pub const MAX_INBOUND_REQUEST_BYTES: usize = 50 << 20;
/// Why a request without an email is ignored.
pub const NO_EMAIL_REASON: &str =
    "the request has no incoming email; use this URL only for the provider's inbound webhook";

/// How a provider reports an incoming email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InboundFormat {
    /// The notification of a receipt rule's S3 or SNS action, delivered by Amazon SNS.
    AmazonSes,
    /// A route's form, with the parsed or the raw message.
    Mailgun,
    /// The JSON of an inbound stream.
    Postmark,
    /// The form of Inbound Parse, with the parsed or the raw message.
    SendGrid,
    /// The message itself, as the request's body.
    Mime,
}

const FORMATS: [(&str, InboundFormat); 5] = [
    ("amazon_ses", InboundFormat::AmazonSes),
    ("mailgun", InboundFormat::Mailgun),
    ("postmark", InboundFormat::Postmark),
    ("sendgrid", InboundFormat::SendGrid),
    ("mime", InboundFormat::Mime),
];

/// What is needed of a request.
#[derive(Debug)]
pub struct InboundRequest {
    /// `None` if the request is about something else, such as a subscription.
    pub email: Option<InboundEmail>,
    /// For `verify`. Its `body` has only the request's short fields.
    pub scope: Scope,
}

impl InboundFormat {
    /// The format with this name, which is also the name of its provider's preset.
    pub fn from_name(name: &str) -> Option<InboundFormat> {
        FORMATS.into_iter().find(|(known, _)| *known == name).map(|(_, format)| format)
    }

    pub(super) fn parse(entry: &DocumentValue<'_>) -> Result<InboundFormat, String> {
        let name = entry.one_of(&FORMATS.map(|(name, _)| name))?;
        InboundFormat::from_name(name).ok_or_else(|| entry.error("expected a provider"))
    }

    /// Reads a request, without checking its signature.
    ///
    /// # Errors
    /// The body is neither a JSON object nor a form, or has too many values.
    pub fn read(self, mut request: Request) -> Result<InboundRequest, UnreadableRequest> {
        let fields = self.request_fields(&request)?;
        let email = self.find_headers(&fields).map(|headers| InboundEmail::from_headers(&headers));

        let body = std::mem::replace(&mut request.body, fields.short_fields_as_json());
        let scope = Scope::from_request(&request)?.with_raw_body(body);
        Ok(InboundRequest { email, scope })
    }

    /// Whether a request reports an incoming email.
    pub fn has_email(self, request: &Request) -> bool {
        self.request_fields(request).is_ok_and(|fields| self.find_headers(&fields).is_some())
    }

    /// Shows whether a sample counts as a reply. It does not look for the sender.
    pub(super) fn preview(self, request: &Request) -> Result<Items, UnreadableRequest> {
        let event = match self.read(request.clone())?.email {
            None => Err(SkipReason::Ignored(NO_EMAIL_REASON.to_owned())),
            Some(email) => match email.why_not_reply() {
                Some(why) => Err(SkipReason::Ignored(why.to_owned())),
                None => Ok(preview_event(email)),
            },
        };

        let mut items = Items::new(false);
        items.push(event, Vec::new(), "")?;
        Ok(items)
    }

    fn request_fields(self, request: &Request) -> Result<RequestFields, UnreadableRequest> {
        match self {
            InboundFormat::Mime => Ok(RequestFields::with_field("email", &request.body)),
            _ => RequestFields::read(request),
        }
    }

    fn find_headers(self, fields: &RequestFields) -> Option<Headers> {
        match self {
            InboundFormat::AmazonSes => amazon_ses_headers(fields),
            InboundFormat::Mailgun => mailgun_headers(fields),
            InboundFormat::Postmark => postmark_headers(fields),
            InboundFormat::SendGrid | InboundFormat::Mime => sendgrid_headers(fields),
        }
    }
}

fn preview_event(email: InboundEmail) -> Event {
    let signal = v1::Signal {
        id: super::preview::DERIVED_ID.to_owned(),
        source: "sojourn".to_owned(),
        r#type: REPLIED.to_owned(),
        data: json!({ "from": email.from, "subject": email.subject }).to_string().into(),
        identifiers: vec![v1::Identifier { name: "email".to_owned(), value: email.from }],
        ..v1::Signal::default()
    };
    let note = "it counts only if it answers an email that Sojourn sent to a customer";
    Event { signal, notes: vec![note.to_owned()], ..Event::default() }
}

fn amazon_ses_headers(fields: &RequestFields) -> Option<Headers> {
    let message = fields.json("Message");
    if message["notificationType"] != "Received" {
        return None;
    }

    let mail = &message["mail"];
    let mut headers = Headers::default();
    headers.add_list(&mail["headers"]);
    // The list is cut at 10 KB. Only an SNS action also sends the message.
    if let Some(content) = message["content"].as_str() {
        let decoded = BASE64_STANDARD.decode(content);
        headers.add_raw(decoded.as_deref().unwrap_or(content.as_bytes()));
    }
    headers.add("From", mail["commonHeaders"]["from"][0].as_str());
    headers.add("Subject", mail["commonHeaders"]["subject"].as_str());
    headers.add_envelope_sender(mail["source"].as_str());
    Some(headers)
}

fn mailgun_headers(fields: &RequestFields) -> Option<Headers> {
    // The legacy webhooks of bounces and deliveries have the headers of an outgoing email.
    if fields.has("event") || !(fields.has("message-headers") || fields.has("body-mime")) {
        return None;
    }

    let mut headers = Headers::default();
    headers.add("Subject", fields.text("subject"));
    headers.add_list(&fields.json("message-headers"));
    headers.add_raw(fields.bytes("body-mime"));
    headers.add("From", fields.text("from"));
    headers.add_envelope_sender(fields.text("sender"));
    Some(headers)
}

fn postmark_headers(fields: &RequestFields) -> Option<Headers> {
    // Every other webhook has a record type.
    if fields.has("RecordType") || !(fields.has("Headers") || fields.has("FromFull")) {
        return None;
    }

    let mut headers = Headers::default();
    headers.add("From", fields.json("FromFull")["Email"].as_str());
    for name in ["From", "To", "Subject", "Date"] {
        headers.add(name, fields.text(name));
    }
    headers.add("Reply-To", fields.text("ReplyTo"));
    headers.add_list(&fields.json("Headers"));
    headers.add("Message-ID", fields.text("MessageID"));
    Some(headers)
}

fn sendgrid_headers(fields: &RequestFields) -> Option<Headers> {
    // In a delivery event, `email` is the recipient's address.
    if fields.has("event") || !(fields.has("headers") || fields.has("email")) {
        return None;
    }

    let envelope: Value = fields.json("envelope");
    let mut headers = Headers::default();
    headers.add("Subject", fields.text("subject"));
    headers.add_raw(fields.bytes("headers"));
    headers.add_raw(fields.bytes("email"));
    headers.add("From", fields.text("from"));
    headers.add_envelope_sender(envelope["from"].as_str());
    Some(headers)
}
