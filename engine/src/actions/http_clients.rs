//! The HTTP clients for workspaces' requests. Each set of allowed destinations has its own client,
//! so that no request can reuse a connection that was opened under another list.

use super::outgoing::FilteringResolver;
use super::restrictions::Destinations;
use parking_lot::Mutex;
use sojourn_cluster::transport::dial::describe_error_chain;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// The most clients that a node keeps.
const MAX_CLIENTS: usize = 256;

struct CachedClient {
    client: reqwest::Client,
    /// Why the machine's CA certificates could not be read, in which case the client can only use
    /// `http`.
    untrusting: Option<String>,
}

impl CachedClient {
    fn new(allowed: Option<&Destinations>) -> Result<CachedClient, reqwest::Error> {
        let builder = || {
            let builder = reqwest::Client::builder()
                // A redirect would send a signed body to another server, whose address has not been
                // checked.
                .redirect(reqwest::redirect::Policy::none())
                .pool_max_idle_per_host(32)
                .dns_resolver(Arc::new(FilteringResolver(allowed.cloned())));
            match allowed {
                // Bypass any proxy, which would resolve names itself and so evade the address
                // check.
                Some(_) => builder.no_proxy(),
                None => builder,
            }
        };
        match builder().build() {
            Ok(client) => Ok(CachedClient { client, untrusting: None }),
            // Retry without CA certificates, so that plain HTTP still works. Any other cause fails
            // again.
            Err(error) => Ok(CachedClient {
                client: builder().tls_certs_only([]).build()?,
                untrusting: Some(describe_error_chain(&error)),
            }),
        }
    }
}

/// The clients by their destinations; `None` is for unrestricted workspaces.
pub(super) struct HttpClients(Mutex<BTreeMap<Option<Destinations>, CachedClient>>);

impl HttpClients {
    pub fn new() -> Result<HttpClients, reqwest::Error> {
        let http = CachedClient::new(None)?;
        if let Some(why) = &http.untrusting {
            tracing::warn!(
                why,
                "no CA certificates: https endpoints fail until they are installed"
            );
        }
        Ok(HttpClients(Mutex::new(BTreeMap::from([(None, http)]))))
    }

    /// The client for these destinations. If it needs CA certificates and has none, it looks for
    /// them again.
    pub fn get(
        &self,
        allowed: Option<Destinations>,
        is_https: bool,
    ) -> Result<reqwest::Client, String> {
        let new =
            || CachedClient::new(allowed.as_ref()).map_err(|error| describe_error_chain(&error));
        let mut all = self.0.lock();
        if all.len() >= MAX_CLIENTS && !all.contains_key(&allowed) {
            all.retain(|allowed, _| allowed.is_none());
        }
        let http = match all.entry(allowed.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => place.insert(new()?),
        };
        if http.untrusting.is_some() && is_https {
            *http = new()?;
            if let Some(why) = &http.untrusting {
                return Err(format!(
                    "https needs CA certificates, and this machine has none ({why}): install them (Debian: \
                     ca-certificates)"
                ));
            }
        }
        Ok(http.client.clone())
    }
}
