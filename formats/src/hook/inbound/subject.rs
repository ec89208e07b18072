//! Reads the prefixes that mail programs put before a subject.

/// What mail programs write for "Re", in lower case.
const REPLY_PREFIXES: &[&str] = &[
    "re", "aw", "sv", "vs", "antw", "antwort", "odp", "r", "rif", "res", "ref", "rép", "ynt", "vá",
    "atb", "ats", "bls", "отв", "відп", "απ", "השב", "رد", "回复", "答复", "回覆",
];

/// What mail gateways write before a colon, to mark email from outside the organisation.
const GATEWAY_LABELS: &[&str] =
    &["ext", "extern", "external", "external email", "externe", "externo"];

/// What a program can add anywhere in a subject, in lower case.
const AUTOMATIC_MARKS: &[&str] =
    &["(auto-reply)", "[auto-reply]", "(autoreply)", "[autoreply]", "(out of office)"];

/// The starts of subjects that a program has written, in lower case. Most such emails also have a
/// header that says so.
const AUTOMATIC_PREFIXES: &[&str] = &[
    "auto:",
    "auto reply",
    "auto-reply",
    "autoreply",
    "auto response",
    "auto-response",
    "autoresponse",
    "automated reply",
    "automated response",
    "automatic reply",
    "automatic response",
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
    "automatisk svar",
    "automaattinen vastaus",
    "automatická odpověď",
    "автоматический ответ",
    "自动回复",
    "自动答复",
    "自動回覆",
    "自動応答",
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
    // Outlook translates its answers to invitations, and gives them no header.
    "zugesagt:",
    "angenommen:",
    "abgelehnt:",
    "mit vorbehalt:",
    "accepté :",
    "acceptée :",
    "refusé :",
    "refusée :",
    "provisoire :",
    "aceptado:",
    "aceptada:",
    "rechazado:",
    "rechazada:",
    "accettato:",
    "accettata:",
    "rifiutato:",
    "rifiutata:",
    "geaccepteerd:",
    "geweigerd:",
];

/// A subject in lower case, with single spaces.
fn normalize(subject: &str) -> String {
    Vec::from_iter(subject.split_whitespace()).join(" ").to_lowercase()
}

/// The text after a tag such as `[EXTERNAL]` or `EXTERNAL:`.
fn strip_tag(subject: &str) -> Option<&str> {
    let (_, rest) = match subject.strip_prefix('[') {
        Some(tagged) => tagged.split_once(']')?,
        None => subject.split_once(':').filter(|(label, _)| GATEWAY_LABELS.contains(label))?,
    };
    Some(rest.trim_start())
}

/// The text before a final tag such as `[EXTERNAL]`.
fn strip_final_tag(subject: &str) -> Option<&str> {
    let (rest, tag) = subject.strip_suffix(']')?.rsplit_once('[')?;
    GATEWAY_LABELS.contains(&tag).then(|| rest.trim_end())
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
        strip_reply_prefix(rest).or_else(|| strip_final_tag(rest)).or_else(|| strip_tag(rest))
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
        || AUTOMATIC_MARKS.iter().any(|mark| subject.contains(mark))
}

/// Whether a reply's subject repeats the one that was `sent`. If `is_cut`, only their starts are
/// known.
pub(super) fn repeats(reply: &str, sent: &str, is_cut: bool) -> bool {
    let sent = normalize(sent);
    // A mail program keeps a prefix that the subject already has, or replaces it with its own.
    let sent = strip_reply_prefix(&sent).unwrap_or(sent.as_str());
    remainders(&normalize(reply))
        .filter(|rest| !rest.is_empty())
        .any(|rest| rest == sent || (is_cut && sent.starts_with(rest)))
}
