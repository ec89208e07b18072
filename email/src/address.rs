//! Parses email addresses, so that a customer's value cannot add a recipient or a header.

use lettre::address::Address;
use lettre::message::Mailbox;

/// Parses exactly one address, with an optional display name that need not be quoted:
/// `Smith, Ann <ann@example.org>`. Several addresses are refused, since a customer's value could
/// otherwise add recipients.
pub fn parse_mailbox(key: &str, address: &str) -> Result<Mailbox, String> {
    let address = address.trim();
    if address.is_empty() {
        return Err(format!("`{key}` is empty: expected an email address"));
    }
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"@.+-_".contains(&byte);
    let parsed = match address.strip_suffix('>').and_then(|a| a.rsplit_once('<')) {
        Some((name, email)) => named_mailbox(&collapse_to_one_line(name), email.trim()),
        // Fast path for plain addresses: the general parser is slow, and each address is parsed
        // several times.
        None if address.bytes().all(is_plain) => named_mailbox("", address),
        None if address.contains('_') => {
            address.parse().ok().or_else(|| named_mailbox("", address))
        }
        None => address.parse().ok(),
    };
    parsed.and_then(with_ascii_domain).ok_or_else(|| {
        let shown: String = address.chars().take(100).collect();
        format!("`{key}` is {shown:?}: expected one email address")
    })
}

/// Parses an address without a name. A host name cannot contain `_`, but some mail domains do, so
/// the relay decides.
pub(crate) fn parse_bare_address(text: &str) -> Option<Address> {
    let (user, domain) = text.rsplit_once('@')?;
    Address::new(user, domain.replace('_', "x")).ok()?;
    Some(Address::new_dangerous(user, domain))
}

/// Converts an international domain to its ASCII form (IDNA), which every relay accepts.
fn with_ascii_domain(mailbox: Mailbox) -> Option<Mailbox> {
    let domain = mailbox.email.domain();
    if domain.is_ascii() {
        return Some(mailbox);
    }
    let url = url::Url::parse(&format!("http://{domain}")).ok()?;
    let email = parse_bare_address(&format!("{}@{}", mailbox.email.user(), url.domain()?))?;
    Some(Mailbox::new(mailbox.name, email))
}

fn named_mailbox(name: &str, email: &str) -> Option<Mailbox> {
    let name = match unquote(name) {
        Some(name) => name,
        None if is_address_list(name) => return None,
        None => name.to_owned(),
    };
    let name = Some(name).filter(|name| !name.trim().is_empty());
    Some(Mailbox::new(name, parse_bare_address(email)?))
}

/// Whether an apparent display name contains another address, as in `a@x.org, Bob <b@x.org>`.
/// Treating that as a name would silently drop the first recipient.
fn is_address_list(name: &str) -> bool {
    let after_at = name.split_once('@');
    after_at.is_some_and(|(_, rest)| rest.contains([',', ';', '>']))
}

/// Removes the quotes and backslash escapes from `text`; `None` unless it is exactly one quoted
/// string.
pub(crate) fn unquote(text: &str) -> Option<String> {
    let mut characters = text.strip_prefix('"')?.strip_suffix('"')?.chars();
    let mut content = String::new();
    while let Some(character) = characters.next() {
        content.push(match character {
            '"' => return None,
            '\\' => characters.next()?,
            other => other,
        });
    }
    Some(content)
}

/// Collapses a value to a single line, so that it cannot break out of its header.
pub fn collapse_to_one_line(text: &str) -> String {
    let spaced = text.replace(char::is_control, " ");
    spaced.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_international_domain_is_sent_in_its_ascii_form() {
        for written in ["ann@müller.example", "Ann <ann@Müller.example>"] {
            let email = parse_mailbox("to", written).expect(written).email;
            assert_eq!(email.to_string(), "ann@xn--mller-kva.example");
        }
    }

    #[test]
    fn a_domain_may_contain_an_underscore() {
        for (written, sent) in [
            ("a@x_y.test", "a@x_y.test"),
            ("o'neil@x_y.test", "o'neil@x_y.test"),
            ("Ann <a@x_y.müller.test>", "a@x_y.xn--mller-kva.test"),
        ] {
            let email = parse_mailbox("to", written).expect(written).email;
            assert_eq!(email.to_string(), sent);
        }
    }

    #[test]
    fn a_recipient_field_with_several_addresses_is_refused() {
        for written in [
            "",
            "Ann",
            "a@x.test@y.test",
            "a..b@x.test",
            "a@x_y.test, b@x_y.test",
            "a@x_y.test\r\nDATA",
            "a@x.test, b@x.test",
            "a@x.test; Bob <b@x.test>",
            "Ann <a@x.test>, Bob <b@x.test>",
            r#""Ann" <a@x.test>, "Bob" <b@x.test>"#,
            "Ann <a@x.test> <b@x.test>",
            "Ann <a@x.test, b@x.test>",
            "Ann <a@x.test>\r\nBcc: b@x.test",
        ] {
            assert!(parse_mailbox("to", written).is_err(), "{written}");
        }
    }
}
