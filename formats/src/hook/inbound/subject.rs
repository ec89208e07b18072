//! Reads the prefixes that mail programs put before a subject.

/// What mail programs write for "Re", in lower case.
const REPLY_PREFIXES: &[&str] = &[
    "re", "aw", "sv", "vs", "antw", "antwort", "odp", "r", "rif", "res", "ref", "rép", "ynt", "vá",
    "atb", "ats", "bls", "отв", "відп", "απ", "השב", "رد", "回复", "答复", "回覆",
];

/// The starts of subjects that a program has written, in lower case. Most such emails also have a
/// header that says so.
const AUTOMATIC_PREFIXES: &[&str] = &[
    "auto:",
    "auto reply",
    "auto-reply",
    "autoreply",
    "[auto-reply]",
    "auto response",
    "automatic reply",
    "out of office",
    "out of the office",
    "abwesenheitsnotiz",
    "automatische antwort",
    "automatisch antwoord",
    "autosvar",
    "automatiskt svar",
    "réponse automatique",
    "respuesta automática",
    "resposta automática",
    "risposta automatica",
    "odpowiedź automatyczna",
    "undeliverable:",
    "undelivered mail",
    "delivery status notification",
    "mail delivery failed",
    "delivered:",
    "read:",
    "not read:",
    "accepted:",
    "declined:",
    "tentative:",
    "tentatively accepted:",
];

/// A subject in lower case, with single spaces.
fn normalize(subject: &str) -> String {
    Vec::from_iter(subject.split_whitespace()).join(" ").to_lowercase()
}

/// The text after a tag such as `[EXTERNAL]`.
fn strip_tag(subject: &str) -> Option<&str> {
    Some(subject.strip_prefix('[')?.split_once(']')?.1.trim_start())
}

/// The text after a prefix such as `re:`, `re :` or `re[2]:`.
fn strip_reply_prefix(subject: &str) -> Option<&str> {
    let (prefix, rest) = subject.split_once([':', '：'])?;
    let word = prefix.trim_end_matches(|c: char| c.is_ascii_digit() || " []()".contains(c));
    REPLY_PREFIXES.contains(&word).then(|| rest.trim_start())
}

/// A subject, and what remains of it as each tag and reply prefix is removed.
fn remainders(subject: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(subject), |&rest| {
        strip_tag(rest).or_else(|| strip_reply_prefix(rest))
    })
}

pub(super) fn has_reply_prefix(subject: &str) -> bool {
    remainders(&normalize(subject)).any(|rest| strip_reply_prefix(rest).is_some())
}

/// Whether a subject marks an automatic email. After "Re:", the words are only quoted.
pub(super) fn is_automatic(subject: &str) -> bool {
    let subject = normalize(subject);
    let mut untagged = std::iter::successors(Some(subject.as_str()), |&rest| strip_tag(rest));
    untagged.any(|rest| AUTOMATIC_PREFIXES.iter().any(|prefix| rest.starts_with(prefix)))
}

/// Whether a reply's subject repeats the one that was `sent`. If `is_cut`, only their starts are
/// known.
pub(super) fn repeats(reply: &str, sent: &str, is_cut: bool) -> bool {
    let sent = normalize(sent);
    // A mail program does not add "Re:" to a subject that has it.
    remainders(&normalize(reply))
        .filter(|rest| !rest.is_empty())
        .any(|rest| rest == sent || (is_cut && sent.starts_with(rest)))
}
