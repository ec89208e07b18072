//! What logging in needs besides the catalog: password hashing, throttling, OpenID Connect and the session cookie. The
//! handlers are in `api::people`.

pub mod codes;
pub mod cookie;
pub mod first_administrator;
pub mod oidc;
pub mod password;
pub mod throttle;

/// A node's resources for logins.
#[derive(Default)]
pub struct Logins {
    /// Hashes and verifies passwords.
    pub passwords: password::Passwords,
    /// Counts failed attempts. Passwords are checked on the catalog's owner, so the count covers the whole cluster.
    pub throttle: throttle::Throttle,
    /// Talks to OpenID Connect providers.
    pub providers: oidc::Providers,
}
