//! The settings of a contact policy that a new text keeps unless it names them. Saving an older file
//! must not quietly send messages to more people.

use crate::language::yaml;
use serde_json::{Map, Value};

/// The keys of these settings, whose values are single words.
const KEPT_SETTINGS: [&str; 2] = ["require_consent", "tracking"];

/// A policy's top-level keys; `None` if the text is not a mapping.
fn read_keys(text: &str) -> Option<Map<String, Value>> {
    let keys: Option<Map<String, Value>> = yaml::from_str(text).ok()?;
    Some(keys.unwrap_or_default())
}

/// The policy `text`, with the settings that it omits and the `saved` text has. An invalid text is
/// returned as it is.
pub fn keep_omitted_settings(text: &str, saved: &str) -> String {
    if differs_only_in_omitted_settings(text, saved) {
        return saved.to_owned();
    }

    let saved = read_keys(saved).unwrap_or_default();
    let mut text = text.to_owned();
    for key in KEPT_SETTINGS {
        let keys = if text.trim().is_empty() { Some(Map::new()) } else { read_keys(&text) };
        if let Some(keys) = keys.filter(|keys| keys.get(key).is_none_or(Value::is_null))
            && let Some(value) = saved.get(key).and_then(Value::as_str)
        {
            text = with_setting(&text, keys, key, value);
        }
    }
    text
}

/// Whether `saved` is `text` with lines for settings that `text` omits, wherever they were added.
fn differs_only_in_omitted_settings(text: &str, saved: &str) -> bool {
    let is_omitted_setting = |line: &&str| {
        let key = line.split_once(':').map_or("", |(key, _)| key);
        KEPT_SETTINGS.contains(&key) && !text.contains(key)
    };
    let (settings, rest): (Vec<&str>, Vec<&str>) = saved.lines().partition(is_omitted_setting);
    !settings.is_empty() && rest.join("\n").trim_end() == text.trim_end()
}

/// Adds a setting to a text that has these `keys`, keeping its comments and layout if possible.
fn with_setting(text: &str, mut keys: Map<String, Value>, key: &str, value: &str) -> String {
    keys.insert(key.to_owned(), value.into());
    let appended = format!("{}\n{key}: {value}\n", text.trim_end());
    if read_keys(&appended).as_ref() == Some(&keys) {
        return appended.trim_start_matches('\n').to_owned();
    }
    format!("{:#}\n", Value::Object(keys))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::customers::contact::ContactPolicy;
    use crate::customers::contact::permission::RequiredConsent;

    const SAVED: &str = "require_consent: broadcasts\ncountry: FR";

    #[test]
    fn a_policy_that_omits_a_kept_setting_gets_the_saved_value() {
        let kept = keep_omitted_settings("# Ours\ncountry: DE\n\n", SAVED);
        assert_eq!(kept, "# Ours\ncountry: DE\nrequire_consent: broadcasts\n");

        for (text, country) in [
            ("", None),
            ("# nothing yet", None),
            ("{}", None),
            (r#"{"country": "DE"}"#, Some("DE")),
            ("{ country: DE }", Some("DE")),
            ("  country: DE\r\n", Some("DE")),
            ("---\ncountry: DE\n...\n", Some("DE")),
            ("country: DE\nrequire_consent:", Some("DE")),
        ] {
            let kept = keep_omitted_settings(text, SAVED);
            let policy = ContactPolicy::read(&kept).expect(text);
            assert_eq!(policy.require_consent, Some(RequiredConsent::Broadcasts), "{text}");
            assert_eq!(policy.country.as_deref(), country, "{text}");
            assert_eq!(keep_omitted_settings(text, &kept), kept, "{text}");
        }
    }

    #[test]
    fn a_policy_that_only_lacks_the_kept_settings_changes_nothing() {
        assert_eq!(keep_omitted_settings("country: FR\n", SAVED), SAVED);
    }

    #[test]
    fn a_policy_that_names_a_kept_setting_is_saved_as_it_is() {
        assert_eq!(keep_omitted_settings("require_consent: none", SAVED), "require_consent: none");
        assert_eq!(keep_omitted_settings("", SAVED), "require_consent: broadcasts\n");
        assert_eq!(keep_omitted_settings("", "country: FR"), "");
    }
}
