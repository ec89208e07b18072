//! The ID that a provider gives a message when it accepts it, and quotes in its delivery reports.
//! It is kept in the timeline's text for the successful attempt.

/// The fields of a JSON response that may hold the ID, in order of preference.
const ID_FIELDS: [&str; 3] = ["sid", "message_id", "id"];
const ID_BYTES: std::ops::RangeInclusive<usize> = 8..=128;

/// The ID in an endpoint's JSON response.
pub(crate) fn in_response(body: &[u8]) -> Option<String> {
    let json: serde_json::Value = serde_json::from_slice(body).ok()?;
    let mut texts = ID_FIELDS.into_iter().filter_map(|field| json[field].as_str());
    texts.find(|text| is_id(text)).map(str::to_owned)
}

/// The ID in an attempt's text: the last word of the reply, which ends at the first semicolon.
pub(super) fn in_attempt_text(text: &str) -> Option<&str> {
    let reply = text.split(';').next()?;
    reply.split_whitespace().next_back().filter(|word| is_id(word))
}

fn is_id(word: &str) -> bool {
    ID_BYTES.contains(&word.len())
        && word.bytes().any(|byte| byte.is_ascii_digit())
        && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replys_last_word_is_its_id_unless_it_is_prose_or_an_address() {
        for (text, expected) in [
            ("250 Ok 0100018e-7f3a-000000; sent to a@x.test", Some("0100018e-7f3a-000000")),
            ("250 2.0.0 Ok: queued as 4Tq8Zk1", None),
            ("201 with the ID SM00000001", Some("SM00000001")),
            ("250 Message accepted", None),
            ("250 accepted for ann1@x.test", None),
        ] {
            assert_eq!(in_attempt_text(text), expected, "{text}");
        }
    }
}
