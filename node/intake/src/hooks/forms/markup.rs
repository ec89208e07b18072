//! The HTML of a form, for its hosted page and for embedding in another site.

use super::text_or_default;
use sojourn_formats::hook::public_form::{EMAIL_FIELD, HONEYPOT_FIELD};
use sojourn_journey::language::template::escape_html;
use sojourn_proto::v1::PublicForm;

/// The `<form>` element. Without an `action`, it posts to the page that shows it.
pub(super) fn form_element(form: &PublicForm, action: Option<&str>) -> String {
    let action = action.map(|url| format!(r#" action="{}""#, escape_html(url))).unwrap_or_default();
    let mut lines = vec![format!(r#"<form method="post"{action} accept-charset="utf-8">"#)];

    let others = form.fields.iter().map(String::as_str).filter(|field| *field != EMAIL_FIELD);
    lines.extend(
        std::iter::once(EMAIL_FIELD).chain(others).map(|field| labelled_input(form, field)),
    );
    if form.trap {
        lines.push(format!(
            r#"<div hidden><label>Leave this empty <input name="{HONEYPOT_FIELD}" tabindex="-1" autocomplete="off"></label></div>"#
        ));
    }

    if !form.wording.is_empty() {
        lines.push(format!(
            r#"<p dir="auto"><small>{}</small></p>"#,
            escape_html_with_line_breaks(&form.wording)
        ));
    }
    lines.push(format!(
        "<button>{}</button>",
        escape_html(text_or_default(&form.button, "Sign up"))
    ));
    lines.join("\n  ") + "\n</form>"
}

/// Plain text as HTML, with its line breaks.
pub(super) fn escape_html_with_line_breaks(text: &str) -> String {
    Vec::from_iter(text.trim().lines().map(escape_html)).join("<br>")
}

fn labelled_input(form: &PublicForm, field: &str) -> String {
    let attributes = match field {
        EMAIL_FIELD => r#" type="email" autocomplete="email" required"#,
        "phone" => r#" type="tel" autocomplete="tel""#,
        "name" => r#" autocomplete="name""#,
        "first_name" => r#" autocomplete="given-name""#,
        "last_name" => r#" autocomplete="family-name""#,
        "company" => r#" autocomplete="organization""#,
        _ => "",
    };
    let own_label = form.labels.get(field).map_or("", String::as_str);
    let label = escape_html(text_or_default(own_label, &default_label(field)));
    let name = escape_html(field);
    format!(r#"<p dir="auto"><label>{label} <input name="{name}"{attributes}></label></p>"#)
}

/// `first_name` becomes "First name".
fn default_label(field: &str) -> String {
    let mut label = field.replace(['_', '-', '.'], " ");
    if let Some(initial) = label.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    label
}
