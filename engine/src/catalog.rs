//! The catalog: definitions, versions, endpoints, nodes and the layout. It is one Raft group with a
//! replica on every node, and is read locally.

pub mod address;
pub mod alerts;
pub(crate) mod audit;
pub mod batcher;
pub mod batches;
pub mod broadcast_limits;
pub mod broadcasts;
pub mod change;
pub mod cluster;
pub mod consent;
pub mod entry_caps;
pub mod erasures;
pub mod event_streams;
pub mod hook_data;
pub mod hooks;
pub mod identities;
pub mod level;
pub mod machine;
pub mod named_relays;
mod packed;
mod parts;
pub mod path_definitions;
pub mod retention;
pub mod revised;
pub mod sending;
pub mod staff;
pub mod subscriptions;
pub mod suppression_feed;
pub mod suppressions;
mod text_store;
mod titles;
pub mod topics;
pub mod undecided;
pub mod view;
mod wire;
pub mod workspaces;

pub use change::{Catalog, ChangeError, rehearsal};
pub use cluster::ClusterState;
pub use hooks::Hooks;
pub use machine::{CatalogMachine, CatalogState};
pub use parts::{CatalogDecoder, CatalogParts};
pub use path_definitions::PathDefinitions;
pub use revised::{SavedTexts, SavedViews, TextKind};
pub use titles::Titles;
pub use view::{JourneyView, VersionView, View, WorkspaceView};
