//! Decodes the reasons that events and receipts store as text.
//!
//! These formats have no field for a code, and replicas and clients of earlier releases read the
//! same words, so they must never change. Write them with the constants here, and branch only on
//! the decoded value.

pub(crate) const HISTORY_IMPORT: &str = "history import";
pub(crate) const CANCELLED: &str = "cancelled: the customer ";
pub(crate) const TIME_PASSED: &str = "their local time has passed";
pub(crate) const NOT_LINKED: &str = " was not linked: ";
const REFUSED_MERGE: &str = "an application merged their contacts, but ";
const IGNORED_ADDRESS: &str = "it came with `";
const ID_NAME_SEPARATOR: &str = "` and `";
const ID_NAMES_END: &str = "`, but ";
/// The text of [`Reason::NoRelay`].
pub const NO_RELAY: &str =
    "not connected: this node has no email relay (`[email]` in the configuration)";
/// The text of [`Reason::TooLate`].
pub const TOO_LATE: &str = "withdrawn: the broadcast is more than 24 hours late";
/// The text of [`Reason::AwaitsWake`], up to the execution's ID.
pub const AWAITS_WAKE: &str =
    "the imported values take effect at the next live input of execution ";
/// The text of [`Reason::Woken`], up to the number.
pub const WOKEN_COUNT_PREFIX: &str = "executions woken: ";
/// The text of [`Reason::NotRecorded`].
pub const NOT_RECORDED: &str = "the signal was not recorded, because its customer has been erased";
/// The text of [`Reason::OwnerErased`].
pub const OWNER_ERASED: &str = "it belonged to a customer who has been erased";
/// The text of [`Reason::TimeCorrected`] for a whole record.
pub const TIME_REPAIR: &str = "time repair";
/// The text of [`Reason::TimeCorrected`] when only the time of a customer's consent is corrected.
pub const BACKDATED_CONSENT: &str = "consent was dated in the future";

/// The meaning of a stored reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason<'a> {
    /// An action was skipped because imported history caused it.
    HistoryImport,
    /// An email was skipped for lack of a relay.
    NoRelay,
    /// A broadcast's email was over a day late.
    TooLate,
    /// A member's local time had passed when a broadcast was scheduled.
    TimePassed,
    /// The journey itself cancelled a task.
    Cancelled,
    /// An expression could not be evaluated. Holds the incident's message, starting at the
    /// expression.
    Uncomputable(&'a str),
    /// The live execution with this ID has yet to react to an imported signal.
    AwaitsWake(&'a str),
    /// This many executions re-evaluated their conditions at the end of an import.
    Woken(usize),
    /// A signal was accepted but left no record, because its customer has been erased.
    NotRecorded,
    /// An identity conflict has been redacted, because the identifier's owner was erased.
    OwnerErased,
    /// A decision corrects times that a wrong clock left in the future.
    TimeCorrected,
    /// Free text that code never branches on.
    Other,
}

impl Reason<'_> {
    /// Decodes a reason, a receipt's note or an incident's message.
    pub fn of(text: &str) -> Reason<'_> {
        match text {
            HISTORY_IMPORT => Reason::HistoryImport,
            NO_RELAY => Reason::NoRelay,
            TOO_LATE => Reason::TooLate,
            TIME_PASSED => Reason::TimePassed,
            NOT_RECORDED => Reason::NotRecorded,
            OWNER_ERASED => Reason::OwnerErased,
            TIME_REPAIR | BACKDATED_CONSENT => Reason::TimeCorrected,
            _ if text.starts_with(CANCELLED) => Reason::Cancelled,
            _ if text.starts_with(AWAITS_WAKE) => Reason::AwaitsWake(&text[AWAITS_WAKE.len()..]),
            _ if text.starts_with(WOKEN_COUNT_PREFIX) => {
                text[WOKEN_COUNT_PREFIX.len()..].parse().map_or(Reason::Other, Reason::Woken)
            }
            _ if text.starts_with('`') => Reason::Uncomputable(&text[1..]),
            _ => Reason::Other,
        }
    }
}

/// Whether a receipt's note reports an identity conflict. This is separate from [`Reason::of`]
/// because the note starts with an identifier that the sender chose, so it has no fixed prefix.
pub fn is_not_linked(note: &str) -> bool {
    note.contains(NOT_LINKED)
}

/// The reason for a conflict between two accounts whose contacts an application has merged.
pub fn format_refused_merge([ours, theirs]: [impl std::fmt::Display; 2]) -> String {
    format!("{REFUSED_MERGE}{ours} and {theirs} are different accounts")
}

/// Whether a conflict's reason comes from [`format_refused_merge`].
pub fn is_refused_merge(reason: &str) -> bool {
    reason.starts_with(REFUSED_MERGE)
}

/// The reason for a conflict over an address that a hook sent with an ID called `id_name`.
/// An address has only one conflict, so this keeps the names in its `earlier` reason.
pub fn format_ignored_address(id_name: &str, why: &str, earlier: Option<&str>) -> String {
    let mut names = earlier.map(parse_id_names).unwrap_or_default();
    if !names.contains(&id_name) {
        names.push(id_name);
    }
    format!("{IGNORED_ADDRESS}{}{ID_NAMES_END}{why}", names.join(ID_NAME_SEPARATOR))
}

/// The reason for a conflict over an address that no application has for the customer any more.
const ABANDONED_ADDRESS: &str = "a hook sent this address, which was ignored, and later another";

/// Removes `id_name` from a reason from [`format_ignored_address`], because its application has
/// another address by now.
pub fn format_abandoned_address(id_name: &str, earlier: &str) -> String {
    let mut names = parse_id_names(earlier);
    names.retain(|name| *name != id_name);
    match earlier.split_once(ID_NAMES_END) {
        Some((_, why)) if !names.is_empty() => {
            format!("{IGNORED_ADDRESS}{}{ID_NAMES_END}{why}", names.join(ID_NAME_SEPARATOR))
        }
        _ => ABANDONED_ADDRESS.to_owned(),
    }
}

/// The names in a reason from [`format_ignored_address`]. Other reasons have none.
fn parse_id_names(reason: &str) -> Vec<&str> {
    let parts = reason.strip_prefix(IGNORED_ADDRESS).and_then(|rest| rest.split_once(ID_NAMES_END));
    parts.map(|(names, _)| names.split(ID_NAME_SEPARATOR).collect()).unwrap_or_default()
}

/// Whether a conflict's reason comes from [`format_ignored_address`] with this name.
pub fn is_ignored_address(reason: &str, id_name: &str) -> bool {
    parse_id_names(reason).contains(&id_name)
}

/// Whether a hook's `new` reason for a conflict changes which opt-outs and bounces follow it.
#[cfg(feature = "rules")]
pub(crate) fn redirects_opt_outs(new: &str, known: &str) -> bool {
    let is_about_address = new.starts_with(IGNORED_ADDRESS) || new == ABANDONED_ADDRESS;
    (is_refused_merge(new) && !is_refused_merge(known))
        || (is_about_address && parse_id_names(new) != parse_id_names(known))
}

/// The text of [`Reason::Uncomputable`].
pub fn format_uncomputable(source: &str, error: &str) -> String {
    format!("`{source}` cannot be computed: {error}")
}
