//! Authentication, permissions, workspaces, secrets, TLS and the audit trail.

mod assistant_profile;
mod audit;
mod credentials;
mod downloads;
mod exposure;
mod former_staff;
mod lifecycle;
mod login_security;
mod offboarding;
mod open_clusters;
pub mod people;
mod permissions;
mod proxies;
mod quotes;
mod replay;
mod restrictions;
mod sandboxes;
mod secrets;
mod single_sign_on;
pub mod tls;
mod tokens;
mod workspaces;
