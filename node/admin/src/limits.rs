//! The limits of this crate's features, together with the runtime's.

pub use sojourn_node_runtime::limits::*;

/// Unexpired tokens of one service account.
pub const MAX_TOKENS_PER_ACCOUNT: usize = 100;
/// Custom profiles in a workspace.
pub const MAX_PROFILES_PER_WORKSPACE: usize = 100;
/// Grants, sources or certificate names of one account or token.
pub const MAX_ACCESS_LIST_ITEMS: usize = 64;
/// Bytes of a description, label or certificate name.
pub const MAX_ACCESS_TEXT_BYTES: usize = 256;
/// Workspace records in one cluster, including those of deleted workspaces.
pub const MAX_WORKSPACES: usize = 1_000;
/// Bytes of a workspace's title, of one of its allowed origins, and of each line of its company
/// details.
pub const MAX_WORKSPACE_TEXT_BYTES: usize = 200;
/// Lines of a company's postal address.
pub const MAX_ADDRESS_LINES: usize = 10;
/// Stored secrets of one workspace, and of the login providers.
pub const MAX_SECRETS_PER_WORKSPACE: usize = 200;
/// Bytes of a stored secret.
pub const MAX_SECRET_BYTES: usize = 16 << 10;
/// Allowed origins of one workspace.
pub const MAX_ORIGINS_PER_WORKSPACE: usize = 100;
/// The highest value of a quota.
pub const MAX_QUOTA_VALUE: u64 = 999_999_999_999;
/// Backups that a node holds data for at the same time; one more ends the one that was idle
/// longest.
pub const MAX_CONCURRENT_BACKUPS: usize = 4;
/// Bytes of the id and the place of a backup.
pub const MAX_BACKUP_NAME_BYTES: usize = 8 << 10;
/// Login providers in the cluster.
pub const MAX_LOGIN_PROVIDERS: usize = 16;
