//! Writes a workspace's texts so that YAML, HTML and Liquid read them as data.

/// The longest name of a journey, template or audience.
const MAX_NAME_BYTES: usize = 32;
const MAX_LINK_BYTES: usize = 2_000;
const MAX_ADDRESS_BYTES: usize = 254;
const MAX_COMPANY_CHARS: usize = 60;

pub(super) fn is_definition_name(name: &str) -> bool {
    name.len() <= MAX_NAME_BYTES
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
}

/// Joins the parts of a name, and shortens the first if the whole would be too long.
pub(super) fn with_suffix(stem: &str, suffix: &str) -> String {
    let room = MAX_NAME_BYTES.saturating_sub(suffix.len() + 1);
    format!("{}_{suffix}", String::from_iter(stem.chars().take(room)))
}

/// A name, followed by its alternatives `NAME_2`, `NAME_3` and so on.
pub fn numbered_names(name: &str) -> impl Iterator<Item = String> + '_ {
    let alternatives = (2..u32::MAX).map(move |number| with_suffix(name, &number.to_string()));
    std::iter::once(name.to_owned()).chain(alternatives)
}

/// A YAML scalar that is safe in both block and flow style.
pub(super) fn yaml(text: &str) -> String {
    crate::meanings::scalar(text)
}

/// One text, or a list if there are several.
pub(super) fn yaml_one_or_many(texts: &[String]) -> String {
    match texts {
        [only] => yaml(only),
        _ => format!("[{}]", Vec::from_iter(texts.iter().map(|text| yaml(text))).join(", ")),
    }
}

/// A string literal in an expression.
pub(super) fn literal(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Text that neither HTML nor Liquid interprets.
pub(super) fn html(text: &str) -> String {
    let escape = |c: char| match c {
        '&' => "&amp;".to_owned(),
        _ if c.is_alphanumeric() || " .,:/-_?=()".contains(c) => c.to_string(),
        _ => format!("&#{};", u32::from(c)),
    };
    text.chars().map(escape).collect()
}

/// The company's name, if a subject can contain it. A subject has no way to escape a tag.
pub(super) fn company_for_subject(name: &str) -> Option<&str> {
    let name = name.trim();
    let is_plain = name.chars().all(|c| c.is_alphanumeric() || " &'’.,-+!()".contains(c));
    (is_plain && (1..=MAX_COMPANY_CHARS).contains(&name.chars().count())).then_some(name)
}

/// A web address as the value of `href`.
pub(super) fn link_attribute(link: &str) -> Result<String, String> {
    let rest = link.strip_prefix("https://").or_else(|| link.strip_prefix("http://"));
    let has_host = rest.is_some_and(|rest| rest.starts_with(char::is_alphanumeric));
    if !has_host || link.contains(|c: char| c.is_whitespace() || c.is_control()) {
        return Err("enter a whole web address without spaces, starting with https://".to_owned());
    }
    if link.len() > MAX_LINK_BYTES {
        return Err(format!("a link can have at most {MAX_LINK_BYTES} bytes"));
    }

    let escape = |c: char| match c {
        '&' => "&amp;".to_owned(),
        _ if "\"'<>{}[]|\\^`".contains(c) => format!("%{:02X}", u32::from(c)),
        _ => c.to_string(),
    };
    Ok(link.chars().map(escape).collect())
}

/// Whether a text is one email address, with nothing that a template could interpret.
pub(super) fn is_plain_address(text: &str) -> bool {
    let is_plain = |part: &str| {
        !part.is_empty() && part.chars().all(|c| c.is_alphanumeric() || "._+-'".contains(c))
    };
    let parts = text.split_once('@').filter(|_| text.len() <= MAX_ADDRESS_BYTES);
    parts.is_some_and(|(user, domain)| is_plain(user) && is_plain(domain) && domain.contains('.'))
}

/// Turns "Places an order" into "places an order".
pub(super) fn as_clause(sentence: &str) -> String {
    let mut chars = sentence.chars();
    let first = chars.next().into_iter().flat_map(char::to_lowercase);
    first.chain(chars).collect()
}

/// Such as "1 day" or "7 days".
pub(super) fn count_of_days(days: u32) -> String {
    if days == 1 { "1 day".to_owned() } else { format!("{days} days") }
}
