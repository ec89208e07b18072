//! Generates the journey that sends a form's confirmation email, so that the email is as durable
//! as any other and has a message record. It contains nothing that the visitor typed.

use super::text_or_default;
use serde_json::{Value, json};
use sojourn_email::template::brand::CONFIRMATION_TEMPLATE;
use sojourn_journey::customers::form::submission_source;
use sojourn_proto::v1::{FormConfirmation, Hook};

const DEFAULT_SUBJECT: &str = "Please confirm your subscription";
const DEFAULT_TEXT: &str = "Someone signed up with this email address. If that was you, please confirm. If not, you can \
    ignore this email.";
const DEFAULT_BUTTON: &str = "Confirm subscription";

/// The journey's text, with a placeholder name; `None` if the hook sends no confirmation email.
pub fn confirmation_journey_text(hook: &Hook) -> Option<String> {
    let form = hook.form.as_ref()?;
    let confirmation = form.confirmation.as_ref()?;
    let mut email = match confirmation.template.as_str() {
        "" => built_in_email(&form.title, confirmation),
        template => json!({ "template": template }),
    };
    email["to"] = "{{ customer.email }}".into();

    let is_own_submission = format!("signal.source == {:?}", submission_source(&hook.name));
    let journey = json!({
        "journey": "form",
        "title": format!("Form {}", hook.name),
        "entry": [{ "on": hook.r#type, "where": is_own_submission }],
        "stages": [{ "stage": "asked", "end": "asked", "enter": [{ "email": email }] }],
    });
    Some(format!("{journey:#}\n"))
}

fn built_in_email(title: &str, confirmation: &FormConfirmation) -> Value {
    let subject = text_or_default(&confirmation.subject, DEFAULT_SUBJECT);
    let heading = text_or_default(title, subject);
    let text = text_or_default(&confirmation.text, DEFAULT_TEXT).trim();
    let button = text_or_default(&confirmation.button, DEFAULT_BUTTON);

    json!({
        "template": CONFIRMATION_TEMPLATE,
        "subject": liquid_literal(subject),
        "with": {
            "heading": liquid_literal(heading),
            "text": liquid_literal(text),
            "button": liquid_literal(button),
        },
    })
}

/// Liquid that prints exactly `text`.
fn liquid_literal(text: &str) -> String {
    let text = text.replace("endraw", "end{% endraw %}{% raw %}raw");
    ["{% raw %}", &text, "{% endraw %}"].concat()
}
