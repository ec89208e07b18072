//! Generates the journey that sends a form's confirmation email, so that the email is as durable
//! as any other and has a message record. It contains nothing that the visitor typed.

use super::text_or_default;
use serde_json::{Map, Value, json};
use sojourn_email::template::brand::CONFIRMATION_TEMPLATE;
use sojourn_journey::customers::form::{LANGUAGE_KEY, MUST_CONFIRM_KEY, submission_source};
use sojourn_journey::language::template::language::normalize;
use sojourn_proto::v1::{FormConfirmation, Hook};

/// The journey's text, with a placeholder name; `None` if the hook sends no confirmation email.
pub fn confirmation_journey_text(hook: &Hook) -> Option<String> {
    let form = hook.form.as_ref()?;
    let confirmation = form.confirmation.as_ref()?;
    let mut email = match confirmation.template.as_str() {
        "" => built_in_email(&form.title, confirmation),
        template => json!({ "template": template }),
    };
    email["to"] = "{{ customer.email }}".into();

    let mut needs_email = format!("signal.source == {:?}", submission_source(&hook.name));
    if form.single_opt_in {
        needs_email = format!("{needs_email} && has(signal.data.{MUST_CONFIRM_KEY})");
    }
    let mut journey = json!({
        "journey": "form",
        "title": format!("Form {}", hook.name),
        "entry": [{ "on": hook.r#type, "where": needs_email }],
        "stages": [{ "stage": "asked", "end": "asked", "enter": [{ "email": email }] }],
    });
    if let Some(language) = normalize(&form.language) {
        journey["language"] = language.into();
    }
    Some(format!("{journey:#}\n"))
}

/// The built-in email in the language in which the visitor saw the form. Its template has the
/// defaults.
fn built_in_email(title: &str, confirmation: &FormConfirmation) -> Value {
    let is_given = |text: &str| !text.trim().is_empty();
    let parts = [
        ("heading", text_or_default(title, &confirmation.subject)),
        ("text", confirmation.text.trim()),
        ("button", confirmation.button.as_str()),
    ];
    let given = parts.into_iter().filter(|(_, text)| is_given(text));
    let values =
        Map::from_iter(given.map(|(name, text)| (name.to_owned(), liquid_literal(text).into())));

    let language = format!("{{{{ signal.data.{LANGUAGE_KEY} | default: 'en' }}}}");
    let mut email = json!({ "template": format!("{CONFIRMATION_TEMPLATE}.{language}") });
    if is_given(&confirmation.subject) {
        email["subject"] = liquid_literal(&confirmation.subject).into();
    }
    if !values.is_empty() {
        email["with"] = Value::Object(values);
    }
    email
}

/// Liquid that prints exactly `text`.
fn liquid_literal(text: &str) -> String {
    let text = text.replace("endraw", "end{% endraw %}{% raw %}raw");
    ["{% raw %}", &text, "{% endraw %}"].concat()
}
