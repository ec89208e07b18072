//! Decides which relay a node uses: the one in its configuration, or else the one that is saved in
//! the catalog.

use super::{Destination, Relay, RelayConfig};
use crate::access::ALL_WORKSPACES;
use crate::catalog::{Catalog, CatalogState};
use crate::secrets::SecretReader;
use parking_lot::{Mutex, MutexGuard};
use sojourn_proto::stored::CatalogSecret;
use sojourn_proto::v1::email_setup_status::Source;
use sojourn_proto::v1::{EmailSettings, EmailSetupStatus};
use std::sync::Arc;

/// The name of the cluster's secret that holds the saved relay's password.
pub const PASSWORD_SECRET: &str = "email_relay_password";

/// The password of a relay that is not in the configuration.
pub enum Password {
    /// A password that a user has entered to test settings before saving them.
    Entered(String),
    /// A stored password. It is read from a snapshot of the secrets, so that an old relay is never
    /// sent its replacement's password.
    Stored(SecretReader),
}

impl Password {
    pub(super) fn read(&self) -> Result<String, String> {
        match self {
            Password::Entered(text) => Ok(text.clone()),
            Password::Stored(secrets) => secrets.decrypt(PASSWORD_SECRET),
        }
    }
}

/// A node's real relay, and the inbox relay that sandboxes use. Both are rebuilt when the saved
/// settings change.
pub struct Relays {
    catalog: Arc<Catalog>,
    config: RelayConfig,
    /// Whether the node ignores the saved settings.
    is_fixed: bool,
    current: Mutex<CurrentRelays>,
}

struct CurrentRelays {
    settings: Option<EmailSettings>,
    password: Option<CatalogSecret>,
    real: Option<Arc<Relay>>,
    sandbox: Arc<Relay>,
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
                password: None,
                sandbox: Arc::new(Relay::for_sandboxes(fixed.as_ref())?),
                real: fixed.map(Arc::new),
            }),
        })
    }

    /// The relay for everything but sandboxes.
    pub fn real(&self) -> Option<Arc<Relay>> {
        self.current().real.clone()
    }

    /// The relay of sandboxes. Its inbox also keeps their other outgoing actions.
    pub(crate) fn sandbox(&self) -> Arc<Relay> {
        self.current().sandbox.clone()
    }

    /// The settings in use, and where they come from.
    pub fn status(&self) -> EmailSetupStatus {
        let relay = self.real();
        let source = match &relay {
            None => Source::Unspecified,
            Some(relay) if relay.inbox().is_some() => Source::Inbox,
            Some(_) if self.is_fixed => Source::Configuration,
            Some(_) => Source::Saved,
        };
        let config = relay.as_ref().map_or(&self.config, |relay| &relay.config);
        let password = relay.as_ref().and_then(|relay| relay.password.as_ref());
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
            ..Default::default()
        }
    }

    /// The password that belongs to the settings in `state`.
    pub fn stored_password(&self, state: &CatalogState) -> Password {
        let keys = self.catalog.secret_keys().clone();
        Password::Stored(SecretReader::new(ALL_WORKSPACES, state.secrets.clone(), keys))
    }

    /// Builds the relay that this node would use with these settings.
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
        let password = state.secrets.get(ALL_WORKSPACES, PASSWORD_SECRET);
        if current.settings != state.email_settings || current.password.as_ref() != password {
            current.settings.clone_from(&state.email_settings);
            current.password = password.cloned();
            if let Err(error) = self.replace(&mut current, &state) {
                tracing::error!(%error, "cannot use the saved email settings");
            }
        }
        current
    }

    fn replace(&self, current: &mut CurrentRelays, state: &CatalogState) -> Result<(), String> {
        let build = |settings: &EmailSettings| self.build(settings, self.stored_password(state));
        let real = state.email_settings.as_ref().map(build).transpose()?;
        current.sandbox =
            Relay::for_sandboxes(real.as_ref())?.inherit_state_from(Some(&*current.sandbox));
        current.real = real.map(|real| real.inherit_state_from(current.real.as_deref()));
        Ok(())
    }
}

impl Relay {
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
