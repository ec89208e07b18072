//! Validates the fields that many requests share.

use crate::errors;
use crate::membership::ClusterContext;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1;
use tonic::Status;

/// Validates a workspace name. An empty name means `default`.
///
/// # Errors
/// The name is not a valid slug.
pub fn validate_workspace(name: &str) -> Result<&str, Status> {
    if name.is_empty() {
        return Ok("default");
    }
    let slug = name.len() <= 64
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_' || b == b'-');
    if slug {
        Ok(name)
    } else {
        Err(errors::invalid_field(
            "workspace",
            "expected a lower-case letter, then letters, digits, _ and -, at most 64 bytes",
        ))
    }
}

/// Validates and normalises a customer identifier.
///
/// # Errors
/// The identifier is missing or invalid.
pub fn parse_identifier(
    field: &str,
    identifier: Option<v1::Identifier>,
) -> Result<Identifier, Status> {
    let Some(identifier) = identifier else {
        return Err(errors::invalid_field(field, "it is missing: expected name and value"));
    };
    let raw = identifier_from_proto(identifier);
    Identifier::new(&raw.name, &raw.value).map_err(|why| errors::invalid_field(field, why))
}

/// Validates the name of the person or program that makes a change.
///
/// # Errors
/// The name is too long.
pub fn validate_actor(actor: &str) -> Result<&str, Status> {
    if actor.len() > 256 {
        return Err(errors::invalid_field("actor", "expected at most 256 bytes"));
    }
    Ok(actor)
}

/// Checks a shard number.
///
/// # Errors
/// The cluster has no such shard.
pub fn validate_shard(membership: &ClusterContext, shard: u32) -> Result<u16, Status> {
    let count = membership.shards.count();
    u16::try_from(shard).ok().filter(|n| *n < count).ok_or_else(|| {
        errors::invalid_field(
            "shard",
            format!("found {shard}, expected 0 to {}", count.saturating_sub(1)),
        )
    })
}
