//! The forms in which email addresses and phone numbers are listed, compared and hashed.

pub mod dialling;

use crate::hashing::digest;
use reqwest::Url;
use sojourn_journey::data::phone::Phone;
use sojourn_journey::data::signal::Identifier;

/// The domains of WhatsApp's IDs, which are phone numbers written like email addresses.
const WHATSAPP_DOMAINS: [&str; 2] = ["@c.us", "@s.whatsapp.net"];

/// The normal form of an address. A phone number keeps its `+` if it has one, and is otherwise only
/// digits.
///
/// # Errors
/// The text is not exactly one email address or phone number.
pub fn normalize(text: &str) -> Result<String, String> {
    let text = text.trim();
    let address = if text.contains('@') {
        normalize_email(text)
    } else {
        Phone::read(text).map(|phone| phone.to_string())
    };
    address.ok_or_else(|| {
        let shown: String = text.chars().take(100).collect();
        format!("{shown:?} is not an email address or a phone number")
    })
}

/// The email addresses and phone numbers found in a recipient field, which may hold a list or a
/// display name. A push token or user ID yields none.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Recipients {
    /// The normal form of each address.
    pub addresses: Vec<String>,
    /// Whether part of the text is meant as a phone number but cannot be read.
    pub is_damaged: bool,
}

impl Recipients {
    /// Reads plain text or JSON.
    pub fn read(text: &str) -> Recipients {
        let mut found = Recipients::default();
        let whole = normalize(text).ok();
        let is_one = whole.is_some() && text.matches('@').count() < 2;
        // Imported numbers often end in white space, which appears as an escape sequence in JSON.
        // Turn it back into white space.
        let text = text.replace("\\n", "\n").replace("\\r", " ").replace("\\t", " ");
        let parts = text.split(|c| !is_one && ",;|\"[]{}<>\n".contains(c));
        for part in parts.map(str::trim) {
            let emails = part.split(|c: char| !is_one && c.is_whitespace());
            found.addresses.extend(emails.filter_map(normalize_email));
            let id = WHATSAPP_DOMAINS
                .iter()
                .find_map(|d| part.strip_suffix(d))
                .or_else(|| part.strip_prefix("sip:")?.split('@').next());
            if id.is_some() || !part.contains('@') {
                let phones = Phone::find_all(id.unwrap_or(part));
                found.is_damaged |= phones.is_empty() && Phone::looks_like_phone_number(part);
                found.addresses.extend(phones.iter().map(Phone::to_string));
            }
        }
        found.addresses.extend(whole);
        found.addresses.sort();
        found.addresses.dedup();
        found
    }
}

fn normalize_email(text: &str) -> Option<String> {
    let bare = match text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
        Some((_name, bare)) => bare,
        None => text,
    };
    // Lower case and NFC, like a customer's `email` identifier.
    let bare = Identifier::new("email", bare).ok()?.value;
    let (local, domain) = bare.strip_prefix("mailto:").unwrap_or(&bare).rsplit_once('@')?;
    let quoted = local.len() > 2 && local.starts_with('"') && local.ends_with('"');
    let stray = |c: char| c.is_whitespace() || "@,;<>".contains(c);
    if local.is_empty() || (!quoted && local.contains(stray)) {
        return None;
    }
    if domain.contains(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && !"-._".contains(c)) {
        return None;
    }
    // Parsing the domain as a host converts it to its ASCII (IDNA) form.
    let url = Url::parse(&format!("http://{}/", domain.trim_end_matches('.'))).ok()?;
    Some(format!("{local}@{}", url.host_str()?))
}

pub(crate) const HASHED_ADDRESS_PREFIX: &str = "sha256:";

/// The form in which the suppression list keeps an erased customer's normalised address.
pub fn hashed_address(workspace: &str, address: &str) -> String {
    let digest = digest(&["address", workspace, address]);
    format!("{HASHED_ADDRESS_PREFIX}{}", hex::encode(&digest[..16]))
}

/// Whether an address is the result of [`hashed_address`].
pub fn is_hashed(address: &str) -> bool {
    let digits = address.strip_prefix(HASHED_ADDRESS_PREFIX);
    digits.is_some_and(|digits| digits.len() == 32 && digits.bytes().all(|b| b.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_an_address_normalises_to_the_same_suppression_entry() {
        for (text, expected) in [
            (" Ann@Example.ORG ", "ann@example.org"),
            ("Smith, Ann <Ann@example.org>", "ann@example.org"),
            ("mailto:ann@example.org", "ann@example.org"),
            ("ann+shop@example.org.", "ann+shop@example.org"),
            ("ann@MÜLLER.example", "ann@xn--mller-kva.example"),
            ("020 7946 0958", "02079460958"),
            ("+44 (0)20 7946-0958", "+442079460958"),
        ] {
            assert_eq!(normalize(text).as_deref(), Ok(expected), "{text}");
        }
        for text in
            ["", "ann", "@example.org", "ann@", "a@x.org, b@x.org", "ann@x.org/path", "12345"]
        {
            assert!(normalize(text).is_err(), "{text}");
        }
    }

    #[test]
    fn every_address_in_a_list_of_recipients_is_found() {
        for (text, expected) in [
            ("Ann <a@x.org>, Bo <b@x.org>", "a@x.org b@x.org"),
            (r#"[{"email":"A@x.org"},"+1 500 555 0101"]"#, "+15005550101 a@x.org"),
            ("15005550101;15005550102", "15005550101 15005550102"),
            ("15005550101@c.us", "15005550101 15005550101@c.us"),
            ("ExponentPushToken[x15005550101]", ""),
        ] {
            let found = Recipients::read(text);
            assert_eq!(found.addresses.join(" "), expected);
            assert!(!found.is_damaged, "{text}");
        }
        assert!(Recipients::read("+15005550101, 1.50056E+10").is_damaged);
    }
}
