//! The table of a workspace's settings, which drives the API, `sojourn apply` and drift detection.
//!
//! A setting has a field of the same name in two messages: [`Workspace`] stores its value, and
//! [`WorkspaceSettings`] requests a change.

use crate::v1::{AllowList, Brand, Company, Origins, Workspace, WorkspaceSettings};

/// Where a setting is managed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingManagementScope {
    /// Only through the API, because it should not be copied to another workspace along with the
    /// journeys.
    Api,
    /// Also in `workspace.yaml`, with drift detection.
    File,
    /// Like `File`, and the catalog records who last changed it. Don't give a new setting this
    /// scope: replicas on different releases must record the same edits.
    FileWithEditor,
}

/// A field of [`WorkspaceSettings`], by type.
pub enum SettingFieldMut<'a> {
    Flag(&'a mut Option<bool>),
    Text(&'a mut Option<String>),
    Company(&'a mut Option<Company>),
    Brand(&'a mut Option<Brand>),
    Origins(&'a mut Option<Origins>),
    Hosts(&'a mut Option<AllowList>),
}

/// Declares [`Setting`] from rows of `Variant: field, type, scope;`.
macro_rules! settings {
    ($($setting:ident: $field:ident, $kind:ident, $scope:ident;)+) => {
        /// One of a workspace's settings.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Setting {
            $($setting,)+
        }

        impl Setting {
            pub const ALL: &[Setting] = &[$(Setting::$setting),+];

            /// The setting's name in the protos and in `workspace.yaml`.
            pub fn key(self) -> &'static str {
                match self {
                    $(Setting::$setting => stringify!($field),)+
                }
            }

            pub fn scope(self) -> SettingManagementScope {
                match self {
                    $(Setting::$setting => SettingManagementScope::$scope,)+
                }
            }

            pub fn field(self, settings: &mut WorkspaceSettings) -> SettingFieldMut<'_> {
                match self {
                    $(Setting::$setting => SettingFieldMut::$kind(&mut settings.$field),)+
                }
            }

            pub fn is_present(self, settings: &WorkspaceSettings) -> bool {
                match self {
                    $(Setting::$setting => settings.$field.is_some(),)+
                }
            }

            pub fn differs(self, old: &Workspace, new: &Workspace) -> bool {
                match self {
                    $(Setting::$setting => old.$field != new.$field,)+
                }
            }

            /// Copies the setting, or its absence.
            pub fn copy(self, from: &WorkspaceSettings, to: &mut WorkspaceSettings) {
                match self {
                    $(Setting::$setting => to.$field.clone_from(&from.$field),)+
                }
            }

            /// Reads the setting from a workspace.
            pub fn read_from_workspace(self, from: &Workspace, to: &mut WorkspaceSettings) {
                match self {
                    $(Setting::$setting => to.$field = Some(StoredAs::from_stored(&from.$field)),)+
                }
            }

            /// Writes the setting to a workspace, if it is present.
            pub fn write_to_workspace_if_present(self, from: &WorkspaceSettings, to: &mut Workspace) {
                match self {
                    $(Setting::$setting => {
                        if let Some(value) = &from.$field {
                            to.$field = StoredAs::to_stored(value);
                        }
                    })+
                }
            }
        }
    };
}

// The API validates the settings in this order, and `sojourn pull` writes them in this order.
settings! {
    Sandbox: sandbox, Flag, Api;
    Title: title, Text, Api;
    TimeZone: time_zone, Text, FileWithEditor;
    Locale: locale, Text, FileWithEditor;
    RecordEverything: record_everything, Flag, FileWithEditor;
    Company: company, Company, FileWithEditor;
    AllowedOrigins: allowed_origins, Origins, FileWithEditor;
    Brand: brand, Brand, File;
    AttachmentHosts: attachment_hosts, Hosts, File;
    UtmSites: utm_sites, Hosts, File;
    AuditReads: audit_reads, Flag, Api;
}

impl Setting {
    /// The settings that belong in `workspace.yaml`.
    pub fn all_in_workspace_file() -> impl Iterator<Item = Setting> {
        Setting::ALL
            .iter()
            .copied()
            .filter(|setting| setting.scope() != SettingManagementScope::Api)
    }
}

/// A setting's value, which [`Workspace`] stores as a `T`.
trait StoredAs<T> {
    fn from_stored(stored: &T) -> Self;
    fn to_stored(&self) -> T;
}

impl<T: Clone> StoredAs<T> for T {
    fn from_stored(stored: &T) -> T {
        stored.clone()
    }

    fn to_stored(&self) -> T {
        self.clone()
    }
}

impl StoredAs<Option<Company>> for Company {
    fn from_stored(stored: &Option<Company>) -> Company {
        stored.clone().unwrap_or_default()
    }

    fn to_stored(&self) -> Option<Company> {
        Some(self.clone())
    }
}

/// An empty brand is not stored, so a workspace without a brand has only one form.
impl StoredAs<Option<Brand>> for Brand {
    fn from_stored(stored: &Option<Brand>) -> Brand {
        stored.clone().unwrap_or_default()
    }

    fn to_stored(&self) -> Option<Brand> {
        (*self != Brand::default()).then(|| self.clone())
    }
}

impl StoredAs<Vec<String>> for Origins {
    fn from_stored(stored: &Vec<String>) -> Origins {
        Origins { origins: stored.clone() }
    }

    fn to_stored(&self) -> Vec<String> {
        self.origins.clone()
    }
}

impl StoredAs<Vec<String>> for AllowList {
    fn from_stored(stored: &Vec<String>) -> AllowList {
        AllowList { entries: stored.clone() }
    }

    fn to_stored(&self) -> Vec<String> {
        self.entries.clone()
    }
}
