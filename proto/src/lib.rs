//! Sojourn's API and stored formats: the protobuf schemas and the code generated from them.
//!
//! Extend these formats but never edit them. `vectors/` holds test vectors that every
//! implementation must reproduce.

pub mod audit;
pub mod codec;
pub mod definition_kinds;
pub mod legacy;
pub mod list_limits;
pub mod node_names;
pub mod rpc;
pub mod saved_text;
pub mod scope;
pub mod token;
pub mod workspace_settings;

/// Generated modules, nested as their packages are.
mod packages {
    #![allow(missing_docs, clippy::all, clippy::pedantic)]
    pub mod v1 {
        tonic::include_proto!("sojourn.v1");
    }
    pub mod stored {
        pub mod v1 {
            tonic::include_proto!("sojourn.stored.v1");
        }
    }
    pub mod cluster {
        pub mod v1 {
            tonic::include_proto!("sojourn.cluster.v1");
        }
    }
}

/// The frames of the replication layer.
pub use packages::cluster::v1 as cluster;
/// What is written to disk and sent between nodes.
pub use packages::stored::v1 as stored;
/// The public services.
pub use packages::v1;

/// The encoded `FileDescriptorSet` of all schemas, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// [`DESCRIPTORS`] without comments and source locations, which take most of the time to decode.
pub const BARE_DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/bare.bin"));
