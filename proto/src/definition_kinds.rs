//! The table of the kinds of definition that the catalog stores. The audit trail, restores, drift
//! detection and `sojourn apply` take their names from it.
//!
//! The names are stored, and programs read them, so a released one must never change. Match on a
//! kind without a wildcard, so that the compiler finds every place that a new kind needs.

/// Declares [`DefinitionKind`] from all rows, and [`AppliedKind`] from those in `applied`.
macro_rules! definition_kinds {
    (
        applied {$(
            $(#[$applied_doc:meta])*
            $applied:ident: $applied_audit:literal, $applied_restore:literal,
                $key:literal, $folder:expr, $permission:literal;
        )+}
        others {$(
            $(#[$other_doc:meta])*
            $other:ident: $other_audit:literal, $other_restore:literal;
        )+}
    ) => {
        /// A kind of definition or setting that users save in the catalog.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum DefinitionKind {
            $($(#[$applied_doc])* $applied,)+
            $($(#[$other_doc])* $other,)+
        }

        impl DefinitionKind {
            pub const ALL: &[DefinitionKind] =
                &[$(DefinitionKind::$applied,)+ $(DefinitionKind::$other,)+];

            /// The `object_type` of the kind's audit rows.
            pub fn audit_name(self) -> &'static str {
                match self {
                    $(DefinitionKind::$applied => $applied_audit,)+
                    $(DefinitionKind::$other => $other_audit,)+
                }
            }

            /// The name under which backups store the kind's fingerprints, and a restore lists
            /// the definitions that it sets back.
            pub fn restore_name(self) -> &'static str {
                match self {
                    $(DefinitionKind::$applied => $applied_restore,)+
                    $(DefinitionKind::$other => $other_restore,)+
                }
            }
        }

        /// A kind of definition that `sojourn apply` saves from files. Kinds sort in the order in
        /// which they are saved.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum AppliedKind {
            $($(#[$applied_doc])* $applied,)+
        }

        impl AppliedKind {
            pub const ALL: &[AppliedKind] = &[$(AppliedKind::$applied),+];

            /// The `KIND` in the IDs of drift records. It is also the key that names a definition
            /// in its file, or the name of the kind's only file.
            pub fn key(self) -> &'static str {
                match self {
                    $(AppliedKind::$applied => $key,)+
                }
            }

            /// The folder that has a file for each definition; `None` if the kind has a single
            /// file.
            pub fn folder(self) -> Option<&'static str> {
                match self {
                    $(AppliedKind::$applied => $folder,)+
                }
            }

            /// The name of the permission that saving a definition of this kind requires.
            pub fn permission(self) -> &'static str {
                match self {
                    $(AppliedKind::$applied => $permission,)+
                }
            }
        }
    };
}

definition_kinds! {
    // Audit name, restore name, key, folder and permission. Each kind depends only on earlier ones.
    applied {
        Workspace: "workspace", "workspace settings", "workspace", None, "workspace.write";
        Identity: "identity settings", "identity settings", "identity", None, "workspace.write";
        Endpoint: "endpoint", "endpoint", "endpoint", Some("endpoints"), "endpoints.write";
        Integration: "integration", "integration",
            "integration", Some("integrations"), "endpoints.write";
        /// Caps and quiet hours.
        ContactPolicy: "contact policy", "contact policy", "contact", None, "workspace.write";
        // A folder called `pictures` may hold files that were never meant to be published.
        Picture: "picture", "picture", "picture", Some("uploaded-pictures"), "journeys.publish";
        Template: "template", "template", "template", Some("templates"), "journeys.publish";
        Audience: "audience", "audience", "audience", Some("audiences"), "journeys.publish";
        /// Path definitions.
        Paths: "path definition", "path definition", "paths", Some("paths"), "paths.publish";
        Journey: "journey", "journey", "journey", Some("journeys"), "journeys.publish";
        Hook: "hook", "hook", "hook", Some("hooks"), "signals.define";
        EventStream: "event stream", "event stream", "stream", Some("streams"), "endpoints.write";
        /// The titles of signal types.
        Titles: "signal type", "signal title", "titles", None, "signals.define";
        /// What signal types mean, and which purchases count as revenue.
        Meanings: "meanings", "meanings", "meanings", None, "signals.define";
        Dashboard: "dashboard", "dashboard", "dashboard", Some("dashboards"), "reports.write";
        /// The console's saved views.
        View: "view", "view", "views", None, "reports.write";
        Alerts: "alert settings", "alert settings", "alerts", None, "journeys.publish";
    }
    // Audit name and restore name.
    others {
        JourneyDraft: "journey draft", "journey draft";
        PathsDraft: "path draft", "path draft";
        BroadcastDraft: "broadcast draft", "broadcast draft";
        DashboardSchedule: "dashboard schedule", "dashboard schedule";
        PrivacySetting: "privacy setting", "privacy setting";
        Secret: "secret", "secret";
        EmailSettings: "email settings", "email settings";
        NamedRelay: "email relay", "email relay";
        LoginPolicy: "login policy", "login policy";
        LoginProvider: "login provider", "login provider";
        Profile: "profile", "profile";
    }
}

/// The `KIND` in the ID of the drift record for a journey's tests.
pub const JOURNEY_TESTS_KEY: &str = "tests";

impl DefinitionKind {
    /// `None` for a kind from a later release.
    pub fn from_restore_name(name: &str) -> Option<DefinitionKind> {
        DefinitionKind::ALL.iter().copied().find(|kind| kind.restore_name() == name)
    }
}

impl AppliedKind {
    /// The ID of a drift record, `KIND/NAME`.
    pub fn record_id(self, name: &str) -> String {
        format!("{}/{name}", self.key())
    }

    /// The kind and the name in a drift record's ID. `None` for a kind from a later release.
    pub fn parse_record_id(id: &str) -> Option<(AppliedKind, &str)> {
        let (key, name) = id.split_once('/')?;
        if key == JOURNEY_TESTS_KEY {
            return Some((AppliedKind::Journey, name));
        }
        let kind = AppliedKind::ALL.iter().find(|kind| kind.key() == key)?;
        Some((*kind, name))
    }
}
