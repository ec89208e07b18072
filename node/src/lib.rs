//! The Sojourn server: starts the runtime with every feature, and implements the server's commands.

pub mod api;
pub mod cli;
mod console;
mod features;
pub mod node;

// Programs that use this crate find the server's modules where they have always been.
pub use sojourn_node_admin::{people, privacy};
pub use sojourn_node_insight::notify;
pub use sojourn_node_runtime::signal_types as catalogue;
pub use sojourn_node_runtime::{
    access, audit, config, context, errors, folder, forward, health, http, identity, listeners,
    membership, metrics, secrets,
};

/// The limits of the server and of all its features.
pub mod limits {
    pub use sojourn_node_admin::limits::*;
    pub use sojourn_node_insight::limits::*;
    pub use sojourn_node_intake::limits::*;
    pub use sojourn_node_journeys::limits::*;
    pub use sojourn_node_messaging::limits::*;
}

/// Routes requests to customers whose identifiers are linked, and changes those links.
pub mod linking {
    pub use sojourn_node_journeys::linking::commands::*;
    pub use sojourn_node_runtime::router::*;
}
