//! Finds the workspace and the actor in any public request, so that the server can authorise all of
//! them in one place.
//!
//! The implementations are generated from the schemas.

/// Where a request names its workspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Nowhere, because it concerns the whole cluster.
    Cluster,
    /// In a field.
    Workspace,
    /// In the messages of a stream.
    PerMessage,
}

/// The request of a public RPC.
pub trait Scoped {
    /// Where the request names its workspace.
    const SCOPE: Scope;

    /// The `workspace` field, unless it or the message that holds it is missing.
    fn workspace(&self) -> Option<&str> {
        None
    }

    /// The same field, for filling in its default.
    fn workspace_mut(&mut self) -> Option<&mut String> {
        None
    }

    /// The `actor` field, unless it or the message that holds it is missing.
    fn actor_mut(&mut self) -> Option<&mut String> {
        None
    }
}

impl<T> Scoped for tonic::Streaming<T> {
    const SCOPE: Scope = Scope::PerMessage;
}

include!(concat!(env!("OUT_DIR"), "/scope.rs"));
