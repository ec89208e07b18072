//! How a rendered email is printed.

use super::Output;
use serde_json::{Value, json};
use sojourn_sdk::wire::Email;

/// Prints the headers and the text part, or only the HTML part.
pub(super) fn print(email: &Email, html: bool, output: &mut Output) {
    if html {
        match &email.html {
            Some(html) => output.data(replace_control_characters(html.trim_end())),
            None => output.talk("this message has no HTML part"),
        }
        return;
    }
    let cc = email.cc.join(", ");
    let bcc = email.bcc.join(", ");
    let files = email.attachments.iter().map(|file| format!("{} ({} bytes)", file.name, file.size));
    let attachments = Vec::from_iter(files).join(", ");
    for (name, value) in [
        ("From", &email.from),
        ("To", &email.to),
        ("Cc", &cc),
        ("Bcc", &bcc),
        ("Reply-To", &email.reply_to),
        ("Subject", &email.subject),
        ("Preheader", &email.preheader),
        ("Attachments", &attachments),
    ] {
        if !value.is_empty() {
            output.data(format_args!("{name}: {}", replace_control_characters(value)));
        }
    }
    let body = email.text.as_deref().or(email.html.as_deref());
    output.data(format_args!(
        "\n{}",
        replace_control_characters(body.unwrap_or_default().trim_end())
    ));
    if !email.calendar.is_empty() {
        output.data(format_args!("\n{}", replace_control_characters(email.calendar.trim_end())));
    }
}

pub(super) fn print_warnings(warnings: &[String], output: &mut Output) {
    let problems = warnings.iter().map(|text| sojourn_proto::v1::Problem {
        message: replace_control_characters(text),
        warning: true,
        ..Default::default()
    });
    crate::problems::print_server_problems("", &Vec::from_iter(problems), output);
}

pub(super) fn to_json(email: Option<&Email>) -> Value {
    email.map_or(Value::Null, |email| {
        let files = email.attachments.iter().map(|file| {
            json!({ "name": file.name, "content_type": file.content_type, "size": file.size })
        });
        json!({
            "from": email.from,
            "to": email.to,
            "cc": email.cc,
            "bcc": email.bcc,
            "reply_to": email.reply_to,
            "subject": email.subject,
            "preheader": email.preheader,
            "text": email.text,
            "html": email.html,
            "unsubscribe_url": email.unsubscribe_url,
            "attachments": Vec::from_iter(files),
            "calendar": email.calendar,
        })
    })
}

/// Replaces control characters, so that customer data cannot inject terminal escape sequences.
pub(super) fn replace_control_characters(text: &str) -> String {
    let is_unsafe = |c: char| c.is_control() && c != '\n' && c != '\t';
    text.replace("\r\n", "\n").replace(is_unsafe, "\u{fffd}")
}
