//! Features that an earlier release cannot read or would apply differently, and the feature level
//! each one needs.
//!
//! A cluster's level never falls, and every node in it supports that level. Code may therefore
//! store or decide something new as soon as the level has reached the feature's
//! [`Feature::min_level`].

/// The highest feature level that this build supports. New clusters start at it.
pub const NEWEST_LEVEL: u32 = 12;

/// The last level that a cluster reaches automatically, once all of its nodes support it. Later
/// levels are stored in the catalog by `sojourn cluster upgrade --finish`.
pub const LAST_AUTOMATIC_LEVEL: u32 = 7;

/// A capability that every node must support before any node uses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Feature {
    /// The event that clears an incident.
    IncidentClearing,
    /// Signals recorded in customers' traces.
    Traces,
    /// Deleted journeys and versions.
    JourneyDeletion,
    /// Saved views.
    SavedViews,
    /// Dashboards and their email schedules.
    Dashboards,
    /// The keys `compare`, `formula`, `terms` and `unit` of dashboards, and the metric `customers`.
    CardCalculations,
    /// The keys of dashboards and splits that use properties of events, customers or groups.
    EventProperties,
    /// Titles of signal types.
    Titles,
    /// Path definitions and their drafts.
    PathDefinitions,
    /// Email templates.
    Templates,
    /// Caps and quiet hours.
    ContactPolicies,
    /// Incoming hooks and the cluster key.
    Hooks,
    /// Hook documents, batches, composite IDs and write keys.
    GeneralHooks,
    /// The event that claims or releases a task.
    TaskClaims,
    /// Endpoints disabled after a 410 response.
    DisabledEndpoints,
    /// Backups that are encrypted with a key file.
    EncryptedBackups,
    /// Retention periods for inactive customers, and the time of last activity that is kept for
    /// evicted records.
    CustomerRetention,
    /// The restriction of downloads to `customers.download`.
    RestrictedDownloads,
    /// Backups and restores recorded in the catalog.
    Backups,
    /// Decisions that delete expired history.
    Retention,
    /// Actions other than `webhook` and `log`.
    ConnectedActions,
    /// The journey keys `zone` and `lookback`.
    ZoneAndLookback,
    /// Service accounts, people, tokens and profiles.
    AccessControl,
    /// The suppression list.
    Suppressions,
    /// The level 8 keys of `email`, `webhook` and `call` actions.
    MessageOptions,
    /// Fallback values in templates.
    TemplateFallback,
    /// Layouts, buttons, and header lines other than the subject in email templates.
    EmailLayouts,
    /// Signals imported as history, which cause no actions.
    HistoryImport,
    /// Identity settings, and the merges that follow from them.
    Linking,
    /// Erasures of customers.
    Erasure,
    /// Workspace records and quota usage.
    Workspaces,
    /// The audit trail.
    Audit,
    /// Alerts and their settings.
    Alerts,
    /// Batches, with their lists and the marks that they leave in customer records.
    Batches,
    /// Transitions without `to`, which act and stay.
    StayTransitions,
    /// Split stages, and the groups that customer records keep.
    Splits,
    /// The key `metrics` of splits.
    SplitMetrics,
    /// Goals that are signals, and the rows of the event table that they are computed from.
    SignalGoals,
    /// Versions that are live for a share of new executions.
    Rollouts,
    /// Workspaces whose outgoing actions are captured.
    Sandboxes,
    /// The stage key `remind`.
    Reminders,
    /// Entries of `all` and `sequence` with their own `where`.
    StepConditions,
    /// The variable `round` in a repeat's actions, and a repeat's `when` condition.
    Rounds,
    /// The filter `| json`.
    TypedValues,
    /// A task's `outcomes`, `cancel_on_leave` and notes.
    TaskOutcomes,
    /// Endpoint definitions and credentials, the key `operation` of webhooks, and integrations.
    Operations,
    /// Patterns of `matches` that compile only with the meaning they have in RE2.
    Re2Patterns,
    /// Fingerprints in idempotency keys, which keep different actions apart after a restore.
    ActionFingerprints,
    /// The migration of executions to another version.
    Migration,
    /// The function `happened`, and the signal times that customer records keep for it.
    Happened,
    /// The keys `stage`, `from`, `until` and `at_most` of entry rules.
    EntryOptions,
    /// Counts of messages, and counts by transition that are the same on every replica.
    MessageCounts,
    /// Counts of entries, exits and emails by hour.
    DailyCounts,
    /// Receipts that report the records which an erasure left out.
    ErasureReview,
    /// The filter that selects the executions that a batch changed.
    BatchSelection,
    /// Inheriting trigger progress and experiments in a merge, and recording whether each run timed
    /// out.
    MergeInheritance,
    /// Experiment assignments that store their own goal, and the `Credited` event.
    ExperimentGoals,
    /// Whether an execution reached its goal in time, in its state and in exports.
    GoalTiming,
    /// Recording since when a customer has had each address, with or without linking.
    CurrentAddress,
    /// Making live executions re-evaluate their conditions after a history import.
    HistoryWake,
    /// Migrations that update pending actions and the goals of assignments.
    MigratedActions,
    /// Recording the newest action with each `await` name, so that the results of older ones are
    /// ignored.
    NewestResult,
    /// Actions that could not be rendered and are kept for a retry.
    UnrenderedActions,
    /// The transition key `otherwise`.
    Otherwise,
    /// The transition key `if_past`.
    IfPast,
    /// The log of consent changes that is stored with the backups and used in a restore.
    ConsentLog,
    /// The hold on timers and messages after a restore.
    RestoreHold,
    /// Keeping pauses, sent broadcasts and revoked access across a restore, and the restore's
    /// report.
    CarriedStops,
    /// Encrypted links in emails.
    SealedLinks,
    /// Lists of `suppress` rules in hook documents, and the rule `unsubscribed` of endpoint
    /// operations.
    OptOutRules,
    /// Hooks that verify HMAC-SHA512, RSA, Ed25519, Amazon SNS or Basic authentication.
    SignatureSchemes,
    /// The records that hooks link to customers, and the events that they keep.
    HookData,
    /// Decoding, nested lists and `add` in hook documents.
    HookDecoding,
    /// The contact policy's key `country`.
    Country,
    /// Topics, opt-outs from them, and the link `preferences:`.
    Topics,
    /// The key `postpone` of frequency caps.
    PostponingCaps,
    /// The recent messages that customer records keep for frequency caps.
    SendLog,
    /// The history's copy of the catalog, stored in compressed pieces.
    CatalogPieces,
    /// Liquid in journeys and templates, and the journey keys `language` and `currency`.
    Liquid,
    /// Repairing a shard after its clock was set in the future.
    TimeRepair,
    /// Audiences, their notices, broadcasts and date entries.
    Audiences,
    /// Pauses of outgoing messages.
    SendingPause,
    /// Reserving several places under entry caps in one catalog update.
    ReservationBatches,
    /// Language variants of templates, and their `Language` line.
    TemplateLanguages,
    /// Templates that are whole HTML documents.
    HtmlTemplates,
    /// Earlier revisions of templates.
    TemplateHistory,
    /// The keys `owner`, `on_move` and `application`, and the fields of `execution` that go with
    /// them.
    Owners,
    /// A login provider's trusted audiences and email claim.
    ProviderClaims,
    /// Disabled people, the names of deleted ones, the issuers of tokens and links, and invitations
    /// to existing accounts.
    Offboarding,
    /// The login policy, one-time codes, and password reset by email.
    LoginSecurity,
    /// Secrets that are encrypted in the catalog.
    StoredSecrets,
    /// The JWT bearer grant, token parameters, secret user names, `slashes`, `busy` and
    /// `retry_after` in endpoint definitions.
    EndpointOptions,
    /// A workspace's allowed senders and destinations.
    Restrictions,
    /// The corrected parsing of dates, numbers and nulls, and the record fields that support it.
    Corrections,
    /// The dashboard key `exclude`, and the conditions `not` and `contains`.
    ReportFilters,
    /// The audience key `new_customers`.
    NewCustomers,
    /// The message record: details of sent emails, providers' bounces, and their use in audiences,
    /// streams and exports.
    MessageRecords,
    /// A condition in an audience's `happened`.
    HappenedConditions,
    /// The trigger `idle`.
    Idle,
    /// Reading the history of merged records, and storing when a customer last matched each `idle`
    /// filter.
    WholeHistory,
    /// History that expires by age.
    HistoryRetention,
    /// Waits with `weekdays`, or with a time zone that is read from data.
    LocalWaits,
    /// Entries that wait for a paused journey, and the count of those that a held one refuses.
    WaitingEntries,
    /// The time of the signal that ended a run, which keeps older signals from starting another.
    LateEntries,
    /// Queued signals that keep their event times when an imported row merges their customers.
    InheritedTimes,
    /// Recording every signal, or the types that dashboards count.
    Recording,
    /// Event streams, and the mark on the decisions that they read.
    EventStreams,
    /// The `traceparent` of pending actions and waiting signals.
    TraceContext,
    /// Claims, which link an identifier that has no record without reading either customer.
    Claims,
    /// Tags that are sent as written, for a relay or a receiver to fill in. Level 9 cannot parse
    /// them as Liquid.
    RelayTags,
    /// Full opt-outs that are kept by hashed identifier, so that they outlive the customer's record
    /// on every channel.
    LastingOptOuts,
    /// Erasures that match a person's identifiers and addresses in the same way in every store.
    ErasureMatching,
    /// Customer imports, which change audience memberships without notifying journeys.
    CustomerImport,
    /// The archive of broadcasts in customer records, and compact lists of members.
    CompactBroadcasts,
    /// Broadcasts that go to each address once.
    OncePerAddress,
    /// Broadcasts that go to everyone, exclude audiences, resend another or are rescheduled.
    BroadcastChoices,
    /// The record of removed staff, who receive no more customer data.
    FormerStaff,
    /// Public forms, and the link `subscribe:TOPIC`.
    SignUps,
    /// A signal's `address_time`, and `person`, `routed` and `trim_to` in hook documents.
    HookPeople,
    /// Email settings that are saved in the catalog.
    EmailSetup,
    /// The record of what `apply` has saved, and of who has changed it since.
    Drift,
    /// Uploaded pictures.
    Pictures,
    /// The journey key `reorder_within`, and catching up on signals that arrived early.
    EventOrder,
    /// The key `on` of variables.
    VariableTriggers,
    /// Keeping restrictions across a restore, naming the definitions that it sets back, and making
    /// hooks and endpoints among them wait for a decision.
    ChangedDefinitions,
    /// Every `joins` and `leaves` rule follows a change of membership that has no notice.
    QuietChanges,
    /// Counting and admitting the audience entries that waited over 24 hours.
    StaleEntries,
    /// List items and topics in imported rows, signal data for an audience's enrolment, and a
    /// list's signal to the people in a journey.
    ListOptions,
    /// `rank` in hook documents.
    HookRanks,
    /// The evidence of consent and the sign-ups in customer records, and `subscribe:` without a
    /// topic.
    ConsentEvidence,
    /// `person.protect_addresses` in hook documents.
    ProtectedAddresses,
    /// Soft bounces, blocks and drops in message records.
    DeliveryFailures,
    /// Adding and removing list items, `has_tag`, broadcasts to a tag, and exports of customers.
    Tags,
    /// Templates and layouts in MJML, which level 10 would send as Markdown.
    Mjml,
    /// `subscribed` in an audience, and the subscriptions that records store for it.
    TopicAudiences,
    /// A form's hosted page, confirmation email, trap and daily limit, its alerts, and the removal
    /// of unconfirmed sign-ups.
    CompleteForms,
    /// Email relays that are chosen by workspace and message class.
    NamedRelays,
    /// A broadcast's own email, subject, UTM tags, draft and copy of what it sent, and the record
    /// that an email was not tracked.
    BroadcastEmails,
    /// A workspace's brand, and the layout `@brand`.
    Brand,
    /// First times, lifetime value, a property that a funnel's steps share, and credit for every
    /// conversion, in dashboards.
    ReportOptions,
    /// `Messages.Send`, its journeys and its permission.
    TransactionalMessages,
    /// The built-in profile `assistant` and its permissions, which level 10 would read as no access.
    AssistantProfile,
    /// An email's `attach`, `cc`, `bcc`, `calendar` and `track`, and a workspace's attachment hosts.
    EmailExtras,
    /// `tracking` in the contact policy, each reader's choice about it, and daily counts of
    /// untracked emails.
    TrackingChoice,
    /// A workspace's own meanings, `means` in a stored preset, and purchases in dashboards.
    Meanings,
    /// Entry rules that start when a customer becomes a subscriber.
    NewSubscribers,
    /// Single opt-in, topic checkboxes and translations in forms, and the brand's privacy link.
    FormChoices,
    /// The notes with which an execution catches up after an awaited action's result, and sends the
    /// emails of one step in order.
    CatchUpAfterResults,
    /// The codes that are stored beside the reasons for conflicts, refusals and skips, and beside
    /// incidents and the notes in receipts.
    ReasonCodes,
    /// A relay's daily limit for broadcasts, a broadcast's `send_until`, and pausing a broadcast
    /// that cannot send instead of dropping it.
    LongBroadcasts,
    /// Broadcasts that test several subjects.
    SubjectTests,
    /// What imported lists last said about a customer's consent, which their record keeps.
    ListAnswers,
    /// `profile` and `unescape` in a hook document, and the alert about a hook's opt-outs.
    HookProfiles,
    /// `replies` in a hook document, and replies in message records.
    Replies,
    /// Re-evaluating an execution's conditions after a signal whose type alone changes consent.
    ConsentWake,
    /// `<mj-style inline="inline">` in MJML, which level 11 refuses to compile.
    InlineStyles,
    /// Messages that are skipped, rather than failed, because the customer has no address.
    UnaddressedMessages,
    /// Memberships of accounts, and the actions that address them.
    AccountMembers,
    /// The shipped log, and the marks with which it continues a backup.
    ContinuousBackup,
    /// The key `history` of entry rules.
    LiveEntries,
    /// The key `order` of path definitions.
    StepOrder,
    /// The web versions of broadcasts.
    WebVersions,
    /// The properties of items and of earlier events, and distinct counts, in reports and
    /// dashboards.
    ItemReports,
    /// A signal's `backfill`, with which a shop's past orders are imported.
    Backfill,
    /// `require_consent`, the record of what consent rests on, and the limits that it sets on
    /// broadcasts.
    ConsentRules,
}

impl Feature {
    /// The lowest cluster level at which the feature may be used.
    pub fn min_level(self) -> u32 {
        self.level_and_name().0
    }

    /// The feature's name in messages.
    pub fn name(self) -> &'static str {
        self.level_and_name().1
    }

    /// Whether a cluster at `level` may use the feature.
    pub fn is_available_at(self, level: u32) -> bool {
        level >= self.min_level()
    }

    /// Explains that a cluster at `level` cannot use the feature yet, and how to fix that.
    pub fn unavailable_at(self, level: u32) -> String {
        let (needed, name) = self.level_and_name();
        let remedy = if needed > LAST_AUTOMATIC_LEVEL {
            "upgrade every node, then run `sojourn cluster upgrade --finish`"
        } else {
            "a node runs an earlier version of Sojourn or has not responded yet; upgrade it, or try again"
        };
        format!(
            "cannot use {name}: feature level {needed} is required, but the cluster is at level {level}; {remedy}"
        )
    }

    fn level_and_name(self) -> (u32, &'static str) {
        match self {
            Feature::IncidentClearing => (7, "incident clearing"),
            Feature::Traces => (7, "signal traces"),
            Feature::JourneyDeletion => (7, "journey deletion"),
            Feature::SavedViews => (7, "saved views"),
            Feature::Dashboards => (8, "dashboards"),
            Feature::CardCalculations => (9, "comparisons, formulas or units in dashboards"),
            Feature::EventProperties => (9, "event properties in reports"),
            Feature::Titles => (7, "signal type titles"),
            Feature::PathDefinitions => (7, "path definitions"),
            Feature::Templates => (7, "templates"),
            Feature::ContactPolicies => (7, "contact policies"),
            Feature::Hooks => (7, "hooks"),
            Feature::GeneralHooks => (8, "hook documents, batches, composite IDs or write keys"),
            Feature::TaskClaims => (7, "task claims"),
            Feature::DisabledEndpoints => (7, "disabled endpoints"),
            Feature::Backups => (7, "backups and restores"),
            Feature::EncryptedBackups => (9, "encrypted backups"),
            Feature::CustomerRetention => (9, "a retention period for customers"),
            Feature::RestrictedDownloads => (9, "restricted downloads"),
            Feature::Retention => (7, "retention"),
            Feature::ConnectedActions => (7, "actions other than `webhook` and `log`"),
            Feature::ZoneAndLookback => (7, "`zone` or `lookback`"),
            Feature::AccessControl => (8, "access control"),
            Feature::Suppressions => (8, "the suppression list"),
            Feature::MessageOptions => (8, "message options"),
            Feature::TemplateFallback => (8, "fallback values in templates"),
            Feature::EmailLayouts => (8, "layouts, buttons, preheaders and senders in templates"),
            Feature::HistoryImport => (8, "history imports"),
            Feature::Linking => (8, "linked identifiers"),
            Feature::Erasure => (8, "erasure"),
            Feature::Workspaces => (8, "workspace settings and quotas"),
            Feature::Audit => (8, "the audit trail"),
            Feature::Alerts => (8, "alerts"),
            Feature::Batches => (8, "batches"),
            Feature::StayTransitions => (8, "a transition without `to`"),
            Feature::Splits => (8, "`split`"),
            Feature::SplitMetrics => (9, "`metrics` in a split"),
            Feature::SignalGoals => (12, "a signal as a goal"),
            Feature::Rollouts => (8, "gradual rollouts"),
            Feature::Sandboxes => (8, "sandbox workspaces"),
            Feature::Reminders => (8, "`remind`"),
            Feature::StepConditions => (8, "`on` and `where` inside `all` or `sequence`"),
            Feature::Rounds => (8, "`round`, or `when` in a repeat"),
            Feature::TypedValues => (8, "the filter `json`"),
            Feature::TaskOutcomes => (8, "task outcomes, notes or `cancel_on_leave`"),
            Feature::Operations => (8, "endpoint operations, credentials or integrations"),
            Feature::Re2Patterns => (8, "this regular expression syntax"),
            Feature::ActionFingerprints => (8, "fingerprints in idempotency keys"),
            Feature::Migration => (8, "migration"),
            Feature::Happened => (8, "`happened`"),
            Feature::EntryOptions => (8, "entry rules with `stage`, `from`, `until` or `at_most`"),
            Feature::MessageCounts => (8, "message counts"),
            Feature::ErasureReview => (9, "receipts that report omitted records"),
            Feature::DailyCounts => (9, "daily counts"),
            Feature::BatchSelection => (9, "a filter by batch"),
            Feature::MergeInheritance => (9, "inheriting progress in a merge"),
            Feature::ExperimentGoals => (9, "goals of assignments"),
            Feature::GoalTiming => (9, "the timing of goals"),
            Feature::CurrentAddress => (9, "the times of addresses"),
            Feature::HistoryWake => (9, "waking executions after an import"),
            Feature::MigratedActions => (9, "updating actions in a migration"),
            Feature::NewestResult => (9, "tracking the newest awaited action"),
            Feature::UnrenderedActions => (9, "retrying actions that could not be rendered"),
            Feature::Otherwise => (9, "`otherwise`"),
            Feature::OptOutRules => (9, "a list of `suppress` rules, or the rule `unsubscribed`"),
            Feature::SignatureSchemes => (9, "this kind of signature check"),
            Feature::HookData => (9, "`link`, `about` or the replay of hook events"),
            Feature::HookDecoding => (9, "`json`, `base64`, `add` or levels in `each`"),
            Feature::SealedLinks => (9, "encrypted links in emails"),
            Feature::ProviderClaims => (9, "a provider's trusted audiences or email claim"),
            Feature::Offboarding => (9, "disabled people or invitations to existing accounts"),
            Feature::LoginSecurity => (9, "login policies, one-time codes or reset by email"),
            Feature::StoredSecrets => (9, "stored secrets"),
            Feature::EndpointOptions => {
                (9, "this authentication, `slashes`, `busy` or `retry_after`")
            }
            Feature::Restrictions => (9, "workspace restrictions"),
            Feature::Corrections => (10, "the corrected reading of values"),
            Feature::ReportFilters => (10, "`exclude`, `not` or `contains` in a dashboard"),
            Feature::MessageRecords => (10, "message records"),
            Feature::HappenedConditions => (10, "a condition in `happened`"),
            Feature::NewCustomers => (10, "`new_customers` in an audience"),
            Feature::Idle => (9, "`idle`"),
            Feature::HistoryRetention => (10, "a retention period for history"),
            Feature::WholeHistory => (10, "the history of merged records"),
            Feature::LocalWaits => (9, "`weekdays` or a customer's time zone in a wait"),
            Feature::EventStreams => (9, "event streams"),
            Feature::WaitingEntries => (10, "pausing a journey with its entries"),
            Feature::LateEntries => (10, "refusing late entries"),
            Feature::InheritedTimes => (10, "the times of merged waiting signals"),
            Feature::Recording => (10, "recording every signal"),
            Feature::TraceContext => (9, "trace context in actions"),
            Feature::IfPast => (9, "`if_past`"),
            Feature::ConsentLog => (9, "the consent log"),
            Feature::RestoreHold => (10, "a hold on timers after a restore"),
            Feature::CarriedStops => (10, "keeping pauses and revocations across a restore"),
            Feature::Topics => (9, "topics or `preferences:` links"),
            Feature::PostponingCaps => (9, "`postpone` in a cap"),
            Feature::SendLog => (9, "keeping recent messages in customer records"),
            Feature::Country => (9, "`country` in the contact policy"),
            Feature::Owners => (9, "`owner`, `on_move`, `application` or their fields"),
            Feature::TemplateLanguages => (9, "languages in templates"),
            Feature::HtmlTemplates => (9, "an HTML document as a template"),
            Feature::TemplateHistory => (9, "template history"),
            Feature::ReservationBatches => (9, "batched entry reservations"),
            Feature::Audiences => (9, "audiences, broadcasts or date entries"),
            Feature::SendingPause => (9, "a pause of outgoing messages"),
            Feature::TimeRepair => (9, "the repair of a shard's time"),
            Feature::Liquid => (9, "Liquid tags and filters, `language` or `currency`"),
            Feature::Claims => (9, "faster linking of new identifiers"),
            Feature::CatalogPieces => (9, "storing the catalog in pieces"),
            Feature::RelayTags => (10, "tags that a relay or receiver fills in"),
            Feature::LastingOptOuts => (10, "opt-outs by identifier"),
            Feature::CompactBroadcasts => (10, "lists of over a million members"),
            Feature::OncePerAddress => (10, "sending once per address"),
            Feature::BroadcastChoices => (10, "this broadcast option"),
            Feature::CustomerImport => (10, "customer imports"),
            Feature::ErasureMatching => (10, "erasing hook events by identifier"),
            Feature::SignUps => (10, "public forms or `subscribe:` links"),
            Feature::HookPeople => (10, "`person`, `routed`, `trim_to` or `address_time`"),
            Feature::EmailSetup => (10, "saved email settings"),
            Feature::Drift => (10, "drift detection"),
            Feature::Pictures => (10, "uploaded pictures"),
            Feature::FormerStaff => (10, "the record of removed staff"),
            Feature::EventOrder => (11, "`reorder_within`"),
            Feature::VariableTriggers => (11, "`on` in a variable"),
            Feature::ChangedDefinitions => (11, "decisions about restored definitions"),
            Feature::QuietChanges => (11, "following quiet changes of membership"),
            Feature::StaleEntries => (11, "counting and admitting stale entries"),
            Feature::Tags => (11, "tags"),
            Feature::Mjml => (11, "MJML templates and layouts"),
            Feature::TopicAudiences => (11, "`subscribed` in an audience"),
            Feature::ListOptions => (11, "this option of an import or enrolment"),
            Feature::ProtectedAddresses => (11, "`protect_addresses` in a hook document"),
            Feature::DeliveryFailures => (11, "`delivery` or `suppress_after` in a hook document"),
            Feature::HookRanks => (11, "`rank` in a hook document"),
            Feature::ConsentEvidence => (11, "a `subscribe:` link without a topic"),
            Feature::NamedRelays => (11, "named relays"),
            Feature::CompleteForms => (11, "this form setting"),
            Feature::BroadcastEmails => (11, "a broadcast's draft, own email, subject or UTM tags"),
            Feature::Brand => (11, "the workspace's brand"),
            Feature::AssistantProfile => (11, "the assistant profile or its permissions"),
            Feature::ReportOptions => {
                (11, "first times, lifetime value, or this funnel or attribution option")
            }
            Feature::EmailExtras => (12, "attachments, copies or invitations in emails"),
            Feature::TrackingChoice => (12, "tracking by workspace or by reader"),
            Feature::TransactionalMessages => (12, "sending single messages"),
            Feature::Meanings => (12, "meanings of signals"),
            Feature::NewSubscribers => (12, "the trigger `email.subscription.started`"),
            Feature::FormChoices => {
                (12, "single opt-in, optional topics, a form's language or a privacy link")
            }
            Feature::ConsentRules => (12, "`require_consent`, or counting and recording consent"),
            Feature::CatchUpAfterResults => (12, "catching up after an action's result"),
            Feature::ReasonCodes => (12, "reason codes"),
            Feature::ContinuousBackup => (12, "continuous backup"),
            Feature::HookProfiles => (12, "`profile` or `unescape` in a hook document"),
            Feature::InlineStyles => (12, "inline styles in MJML"),
            Feature::Replies => (12, "replies to emails"),
            Feature::ConsentWake => (12, "waking executions after a change of consent"),
            Feature::LongBroadcasts => (12, "a daily limit or an end time for broadcasts"),
            Feature::SubjectTests => (12, "testing a broadcast's subject"),
            Feature::ListAnswers => (12, "remembering the answers of imported lists"),
            Feature::LiveEntries => (12, "`history` in an entry rule"),
            Feature::StepOrder => (12, "`order` in a path definition"),
            Feature::WebVersions => (12, "a broadcast's web version"),
            Feature::ItemReports => (12, "`item.FIELD`, `earlier.ACTIVITY` or a distinct count"),
            Feature::AccountMembers => (12, "members of accounts"),
            Feature::Backfill => (12, "importing a shop's past orders"),
            Feature::UnaddressedMessages => (12, "skipping messages without an address"),
        }
    }
}
