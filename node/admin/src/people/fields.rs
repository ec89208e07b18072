//! Validates the fields of the People service's requests.

use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::actions::email::preview::parse_test_recipient;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_proto::v1;
use tonic::Status;

/// The longest email address (RFC 5321).
const MAX_EMAIL_BYTES: usize = 254;
/// The longest name, title or device description.
pub(super) const MAX_NAME_BYTES: usize = 200;
const MAX_PHONE_BYTES: usize = 40;

const NUMBER_FORMATS: &[&str] = &["1,234.5", "1.234,5", "1 234,5", "1'234.5", "1,23,456.7"];
const DATE_FORMATS: &[&str] =
    &["D MMM YYYY", "MMM D, YYYY", "DD/MM/YYYY", "MM/DD/YYYY", "DD.MM.YYYY", "YYYY-MM-DD"];
const TIME_FORMATS: &[&str] = &["24h", "12h"];

/// A workspace, or `*`.
pub(super) fn workspace_or_wildcard(name: &str) -> Result<&str, Status> {
    if name == ALL_WORKSPACES { Ok(name) } else { validate_workspace(name) }
}

/// The form in which addresses are stored and compared.
pub(super) fn normalise_email(email: &str) -> String {
    email.trim().to_lowercase()
}

pub(super) fn validate_email(given: &str) -> Result<String, Status> {
    let email = normalise_email(given);
    let is_bare =
        !email.contains(|c: char| c.is_whitespace() || c.is_control() || "<>\"".contains(c));
    if email.len() <= MAX_EMAIL_BYTES && is_bare && parse_test_recipient(&email).is_ok() {
        return Ok(email);
    }
    Err(invalid_field("email", "expected an email address, such as ada@example.com"))
}

/// One line of at most `limit` bytes, trimmed.
pub(super) fn validate_line(field: &str, text: &str, limit: usize) -> Result<String, Status> {
    if text.len() > limit || text.contains(char::is_control) {
        return Err(invalid_field(field, format!("expected one line of at most {limit} bytes")));
    }
    Ok(text.trim().to_owned())
}

/// Shortens text that is only informative to one line, instead of rejecting it.
pub(super) fn truncate_to_line(text: &str) -> String {
    text.char_indices()
        .take_while(|(at, c)| at + c.len_utf8() <= MAX_NAME_BYTES)
        .map(|(_, c)| if c.is_control() { ' ' } else { c })
        .collect()
}

pub(super) fn validate_settings(
    given: &v1::PersonalSettings,
) -> Result<v1::PersonalSettings, Status> {
    let one_of = |field: &str, value: &str, known: &[&str]| {
        if value.is_empty() || known.contains(&value) {
            return Ok(value.to_owned());
        }
        Err(invalid_field(field, format!("expected one of {known:?}")))
    };

    let phone = validate_line("settings.phone", &given.phone, MAX_PHONE_BYTES)?;
    if !phone.chars().all(|c| c.is_ascii_digit() || "+-(). /x".contains(c)) {
        return Err(invalid_field(
            "settings.phone",
            "expected a phone number, such as +31 20 123 4567",
        ));
    }

    let time_zone = match given.time_zone.as_str() {
        "" => String::new(),
        name => (sojourn_journey::data::reading::parse_zone_name(name).ok())
            .and_then(|zone| zone.iana_name().map(str::to_owned))
            .ok_or_else(|| {
                invalid_field(
                    "settings.time_zone",
                    "expected a time zone, such as Europe/Amsterdam",
                )
            })?,
    };

    Ok(v1::PersonalSettings {
        name: validate_line("settings.name", &given.name, MAX_NAME_BYTES)?,
        phone,
        time_zone,
        number_format: one_of("settings.number_format", &given.number_format, NUMBER_FORMATS)?,
        date_format: one_of("settings.date_format", &given.date_format, DATE_FORMATS)?,
        time_format: one_of("settings.time_format", &given.time_format, TIME_FORMATS)?,
    })
}
