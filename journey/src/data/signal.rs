//! A signal as the rules see it, independent of protobuf and workspaces.

use crate::data::member_of::MemberOf;
use crate::data::time::Time;
use crate::data::trace_parent::TraceParent;
use crate::data::value::Value;
use std::collections::BTreeMap;

/// One of the names under which a customer is known. Normalised (see [`Identifier::new`]).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identifier {
    /// A slug of at most 64 bytes: `email`, `application_id`.
    pub name: String,
    /// 1 to 256 bytes, NFC, trimmed; lower-cased when the name is `email`.
    pub value: String,
}

/// Something that happened in an application.
#[derive(Clone, Debug, PartialEq)]
pub struct Signal {
    /// Chosen once by the sender; 1 to 128 bytes.
    pub id: String,
    /// The application that sent the signal.
    pub source: String,
    /// The signal type, such as `Books.Invoice.updated`. The API calls this `type`.
    pub kind: String,
    /// The event time. Defaults to the time of arrival.
    pub time: Option<Time>,
    /// The customer's identifiers. The first is the customer key.
    pub identifiers: Vec<Identifier>,
    /// The signal's payload, a JSON object.
    pub data: BTreeMap<String, Value>,
    /// Attributes to merge into the customer record.
    pub attributes: BTreeMap<String, Value>,
    /// Whether the signal is imported history, which is decided as of its own time and causes no
    /// actions.
    pub history: bool,
    /// The signal's trace context, which is passed on to the actions that it causes.
    pub trace: Option<TraceParent>,
    /// When the signal's email address and phone number were known to be current, if the sender
    /// says so.
    pub address_time: Option<Time>,
    /// Whether attribute values such as `{"$add": ["vip"]}` edit lists. Otherwise they are maps.
    pub edit_lists: bool,
    /// The accounts that the customer belongs to or has left, as of the signal's time.
    pub member_of: Vec<MemberOf>,
}

impl Signal {
    /// A live signal without a time, identifiers or values. Set those with struct update syntax.
    pub fn new(source: impl Into<String>, id: impl Into<String>, kind: impl Into<String>) -> Self {
        Signal {
            id: id.into(),
            source: source.into(),
            kind: kind.into(),
            time: None,
            identifiers: Vec::new(),
            data: BTreeMap::new(),
            attributes: BTreeMap::new(),
            history: false,
            trace: None,
            address_time: None,
            edit_lists: false,
            member_of: Vec::new(),
        }
    }

    /// The event time. A missing or future time counts as the arrival.
    pub fn occurred_at(&self, arrived: Time) -> Time {
        self.time.map_or(arrived, |time| time.min(arrived))
    }
}

/// The signal type with which a customer import sets attributes. Journeys cannot name it, and are
/// not notified of the audience changes that it causes.
pub const IMPORTED: &str = "customer.imported";
/// The only source that may use [`IMPORTED`].
pub const IMPORT_SOURCE: &str = "customer-import";
/// The type of the signal with which a person or a journey changes a customer's tags. It creates no
/// customer, and journeys see only its effect on conditions and audiences.
pub const TAGGED: &str = "customer.tagged";
/// The only source that may use [`TAGGED`].
pub const TAGGED_SOURCE: &str = "sojourn";
/// The signal with which a nudge from Path Finder claims a customer for its email or its holdout,
/// so that other nudges leave them alone.
pub const NUDGE_CLAIMED: &str = "path_finder.nudge.claimed";
/// The type of the signal that adds a provider's bounce or complaint to a message's record. No
/// journey receives it.
pub const FEEDBACK: &str = "customer.email_feedback";
/// The only source that may use [`FEEDBACK`].
pub const FEEDBACK_SOURCE: &str = "email-provider";
/// The type of the signal that reports a customer's reply to an email.
pub const REPLIED: &str = "email.replied";
/// The type of the signal that requests a transactional message. Only the journey that is generated
/// for its template receives it.
pub const MESSAGE_REQUESTED: &str = "customer.message_requested";
/// The only source that may use [`MESSAGE_REQUESTED`].
pub const MESSAGE_SOURCE: &str = "messages-api";
/// The type of the signal that hands an account's email to one of its members. Only the journey that
/// is generated for the sending journey receives it.
pub const MEMBER_EMAIL: &str = "customer.member_email";
/// The only source that may use [`MEMBER_EMAIL`].
pub const MEMBER_EMAIL_SOURCE: &str = "account-members";

/// The start of the ID that an import derives from the content of a row that has none.
pub const DERIVED_ID_PREFIX: &str = "row-";

/// Whether an ID was derived from a row's content. Only identical rows share such an ID.
pub fn is_derived_id(id: &str) -> bool {
    let hash = id.strip_prefix(DERIVED_ID_PREFIX).and_then(|rest| rest.get(..24));
    hash.is_some_and(|hash| hash.bytes().all(|byte| byte.is_ascii_hexdigit()))
}
/// The type of the signal that records a request to confirm a sign-up, just before it is emailed.
/// No journey receives it.
pub const CONFIRMATION_REQUESTED: &str = "customer.confirmation_requested";
