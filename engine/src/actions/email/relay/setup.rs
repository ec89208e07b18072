//! Decides which relays a node uses: only the one in its configuration, or else those that are
//! saved in the catalog.

use super::extra_headers::with_provider_headers;
use super::{Destination, Relay, RelayConfig, encode_extra_headers, nonzero_or, parse_mailbox};
use crate::access::ALL_WORKSPACES;
use crate::catalog::named_relays::NamedRelays;
use crate::catalog::{Catalog, CatalogState};
use crate::secrets::SecretReader;
use parking_lot::{Mutex, MutexGuard};
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_proto::stored::CatalogSecret;
use sojourn_proto::v1::email_setup_status::Source;
use sojourn_proto::v1::{
    EmailSettings, EmailSetupStatus, NamedRelay, NamedRelayStatus, RelayState,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The name of the cluster's secret that holds the default relay's password.
pub const PASSWORD_SECRET: &str = "email_relay_password";

/// The name of the cluster's secret that holds a named relay's password.
pub fn named_password_secret(relay: &str) -> String {
    format!("{PASSWORD_SECRET}_{relay}")
}

/// The password of a relay that is not in the configuration.
pub enum Password {
    /// A password that a user has entered to test settings before saving them.
    Entered(String),
    /// A stored password. It is read from a snapshot of the secrets, so that an old relay is never
    /// sent its replacement's password.
    Stored { secrets: SecretReader, name: String },
}

impl Password {
    pub(super) fn read(&self) -> Result<String, String> {
        match self {
            Password::Entered(text) => Ok(text.clone()),
            Password::Stored { secrets, name } => secrets.decrypt(name),
        }
    }
}

/// A node's default and named relays, and the inbox relay that sandboxes use. All are rebuilt when
/// the saved settings change.
pub struct Relays {
    catalog: Arc<Catalog>,
    config: RelayConfig,
    /// Whether the node ignores the saved settings.
    is_fixed: bool,
    current: Mutex<CurrentRelays>,
}

struct CurrentRelays {
    settings: Option<EmailSettings>,
    named_settings: NamedRelays,
    passwords: Vec<CatalogSecret>,
    real: Option<Arc<Relay>>,
    /// Empty unless the default relay is a saved one.
    named: BTreeMap<String, Arc<Relay>>,
    sandbox: Arc<Relay>,
    /// The counters of deleted relays, which keep the node's totals from falling.
    deleted_counters: RelayState,
}

impl Relays {
    /// Creates a node's relays. `fixed` is the relay or inbox from its configuration. If that is
    /// `None`, the saved relay is used, with the limits in `config`.
    ///
    /// # Errors
    /// As for [`Relay::with_inbox`].
    pub fn new(
        catalog: Arc<Catalog>,
        config: RelayConfig,
        fixed: Option<Relay>,
    ) -> Result<Relays, String> {
        Ok(Relays {
            catalog,
            config,
            is_fixed: fixed.is_some(),
            current: Mutex::new(CurrentRelays {
                settings: None,
                named_settings: NamedRelays::default(),
                passwords: Vec::new(),
                named: BTreeMap::new(),
                deleted_counters: RelayState::default(),
                sandbox: Arc::new(Relay::for_sandboxes(fixed.as_ref())?),
                real: fixed.map(Arc::new),
            }),
        })
    }

    /// The default relay of everything but sandboxes.
    pub fn default_relay(&self) -> Option<Arc<Relay>> {
        self.current().real.clone()
    }

    /// The named relays that this node uses, sorted by name.
    pub fn named_relays(&self) -> Vec<Arc<Relay>> {
        self.current().named.values().cloned().collect()
    }

    /// The relay that carries a class of email for a workspace that is not a sandbox.
    pub(crate) fn choose(&self, workspace: &str, class: MessageClass) -> Option<Arc<Relay>> {
        let current = self.current();
        let chosen = current.named_settings.choose(workspace, class);
        chosen.and_then(|relay| current.named.get(&relay.name)).or(current.real.as_ref()).cloned()
    }

    /// The queues and counters of all relays together, which count as failing if any relay is.
    pub fn combined_state(&self) -> RelayState {
        let current = self.current();
        let mut total = current.deleted_counters.clone();
        for relay in current.real.iter().chain(current.named.values()) {
            let state = relay.state();
            add_counters(&mut total, &state);
            total.waiting += state.waiting;
            total.sending += state.sending;
            total.failing_since = total.failing_since.or(state.failing_since);
        }
        total
    }

    /// The relay of sandboxes. Its inbox also keeps their other outgoing actions.
    pub(crate) fn sandbox(&self) -> Arc<Relay> {
        self.current().sandbox.clone()
    }

    /// The settings in use, and where they come from.
    pub fn status(&self) -> EmailSetupStatus {
        let relay = self.default_relay();
        let source = match &relay {
            None => Source::Unspecified,
            Some(relay) if relay.inbox().is_some() => Source::Inbox,
            Some(_) if self.is_fixed => Source::Configuration,
            Some(_) => Source::Saved,
        };
        let config = relay.as_ref().map_or(&self.config, |relay| &relay.config);
        let password = relay.as_ref().and_then(|relay| relay.password.as_ref());
        let state = self.catalog.state();
        let now = crate::clock::wall();
        EmailSetupStatus {
            source: source.into(),
            settings: Some(EmailSettings {
                relay: config.relay.clone(),
                from: config.from.clone(),
                user: config.user.clone(),
                public_url: config.public_url.clone().unwrap_or_default(),
                tracking: config.tracking,
            }),
            public_url_is_configured: self.config.public_url.is_some(),
            has_password: password.is_some_and(|password| password.read().is_ok()),
            named_relays: self.named_statuses(),
            broadcast_limits: state.broadcast_limits.all().map(|one| one.status(now)).collect(),
            ..Default::default()
        }
    }

    fn named_statuses(&self) -> Vec<NamedRelayStatus> {
        let state = self.catalog.state();
        let describe = |relay: &NamedRelay| {
            let password = self.stored_password(&state, &named_password_secret(&relay.name));
            NamedRelayStatus { relay: Some(relay.clone()), has_password: password.read().is_ok() }
        };
        state.named_relays.all().map(describe).collect()
    }

    /// The password that one of the cluster's secrets holds in `state`.
    pub fn stored_password(&self, state: &CatalogState, secret: &str) -> Password {
        let keys = self.catalog.secret_keys().clone();
        let secrets = SecretReader::new(ALL_WORKSPACES, state.secrets.clone(), keys);
        Password::Stored { secrets, name: secret.to_owned() }
    }

    /// Builds the default relay that this node would use with these settings.
    ///
    /// # Errors
    /// As for [`Relay::new`].
    pub fn build(&self, settings: &EmailSettings, password: Password) -> Result<Relay, String> {
        let saved_url = Some(settings.public_url.clone()).filter(|url| !url.is_empty());
        let mut relay = Relay::new(RelayConfig {
            relay: settings.relay.clone(),
            from: settings.from.clone(),
            user: settings.user.clone(),
            password_env: String::new(),
            password_file: format!("secret:{PASSWORD_SECRET}"),
            public_url: self.config.public_url.clone().or(saved_url),
            tracking: settings.tracking,
            ..self.config.clone()
        })?;
        relay.password = Some(password);
        Ok(relay)
    }

    fn current(&self) -> MutexGuard<'_, CurrentRelays> {
        let mut current = self.current.lock();
        if self.is_fixed {
            return current;
        }
        let state = self.catalog.state();
        let is_unchanged = current.settings == state.email_settings
            && current.named_settings == state.named_relays
            && current.passwords.iter().eq(saved_passwords(&state));
        if !is_unchanged {
            current.settings.clone_from(&state.email_settings);
            current.named_settings.clone_from(&state.named_relays);
            current.passwords = saved_passwords(&state).cloned().collect();
            if let Err(error) = self.replace(&mut current, &state) {
                tracing::error!(%error, "cannot use the saved email settings");
            }
        }
        current
    }

    fn replace(&self, current: &mut CurrentRelays, state: &CatalogState) -> Result<(), String> {
        let build = |settings: &EmailSettings| {
            self.build(settings, self.stored_password(state, PASSWORD_SECRET))
        };
        let real = state.email_settings.as_ref().map(build).transpose()?;
        current.sandbox =
            Relay::for_sandboxes(real.as_ref())?.inherit_state_from(Some(&*current.sandbox));
        current.real = real.map(|real| real.inherit_state_from(current.real.as_deref()));
        self.replace_named(current, state);
        Ok(())
    }

    /// Saving validates a relay. If one still cannot be built, its email takes the default relay
    /// rather than being skipped.
    fn replace_named(&self, current: &mut CurrentRelays, state: &CatalogState) {
        let mut old = std::mem::take(&mut current.named);
        if let Some(default) = &current.real {
            for settings in state.named_relays.all() {
                let name = &settings.name;
                let password = self.stored_password(state, &named_password_secret(name));
                match default.build_named(settings, password) {
                    Ok(relay) => {
                        let relay = relay.inherit_state_from(old.remove(name).as_deref());
                        current.named.insert(name.clone(), relay);
                    }
                    Err(error) => {
                        tracing::error!(%error, relay = %name, "cannot use a named relay")
                    }
                }
            }
        }

        for deleted in old.values() {
            add_counters(&mut current.deleted_counters, &deleted.state());
        }
    }
}

fn saved_passwords(state: &CatalogState) -> impl Iterator<Item = &CatalogSecret> {
    let secrets = state.secrets.in_workspace(ALL_WORKSPACES);
    secrets.filter(|secret| secret.name.starts_with(PASSWORD_SECRET))
}

fn add_counters(total: &mut RelayState, relay: &RelayState) {
    total.sent += relay.sent;
    total.bounced += relay.bounced;
    total.errors += relay.errors;
}

impl Relay {
    /// Builds a named relay with this default relay's sender, public URL and tracking, so that an
    /// email looks the same whichever relay carries it.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn build_named(&self, settings: &NamedRelay, password: Password) -> Result<Relay, String> {
        let mut relay = Relay::new(RelayConfig {
            relay: settings.url.clone(),
            user: settings.user.clone(),
            password_file: format!("secret:{}", named_password_secret(&settings.name)),
            rate: if settings.rate > 0.0 { settings.rate } else { self.config.rate },
            connections: nonzero_or(settings.connections, self.config.connections),
            ..self.config.clone()
        })?;

        relay.name.clone_from(&settings.name);
        relay.limits.name = format!("email relay {}", settings.name);
        relay.password = Some(password);
        let own_headers = encode_extra_headers(&settings.headers)?;
        relay.extra_headers = with_provider_headers(own_headers, &settings.url);
        if !settings.return_path.is_empty() {
            relay.return_path = parse_mailbox("return_path", &settings.return_path)?.email;
        }
        Ok(relay)
    }

    /// Takes over another relay's queue, counters and inbox, but not its connections.
    fn inherit_state_from(mut self, old: Option<&Relay>) -> Arc<Relay> {
        if let Some(old) = old {
            self.limiter = old.limiter.clone();
            self.health = old.health.clone();
            if let Destination::Inbox(inbox) = &old.destination {
                self.destination = Destination::Inbox(inbox.clone());
            }
        }
        Arc::new(self)
    }
}
