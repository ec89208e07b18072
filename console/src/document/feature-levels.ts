// The feature levels that keys of the journey language need, and the defaults that depend on them.

export const REORDER_FEATURE_LEVEL = 11;
export const VARIABLE_SIGNALS_FEATURE_LEVEL = 11;
export const TAGS_FEATURE_LEVEL = 11;
export const BROADCAST_EMAILS_FEATURE_LEVEL = 11;
export const WEB_VERSION_FEATURE_LEVEL = 12;
export const ITEM_REPORTS_FEATURE_LEVEL = 12;
export const SIGNAL_GOAL_FEATURE_LEVEL = 12;
export const EMAIL_EXTRAS_FEATURE_LEVEL = 12;
export const STEP_ORDER_FEATURE_LEVEL = 12;
export const LIVE_ENTRIES_FEATURE_LEVEL = 12;
export const CONSENT_RULES_FEATURE_LEVEL = 12;
export const LONG_BROADCASTS_FEATURE_LEVEL = 12;
export const SUBJECT_TESTS_FEATURE_LEVEL = 12;
export const MEMBERS_FEATURE_LEVEL = 12;

/** The `reorder_within` of a new journey. */
export const DEFAULT_REORDER_PERIOD = "3d";
