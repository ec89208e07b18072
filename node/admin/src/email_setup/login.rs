//! Checks and stores the password of the default relay or a named one.

use crate::limits;
use crate::secrets::{keys, refusal_status};
use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::actions::email::{PASSWORD_SECRET, Password, named_password_secret};
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::secret_change::Step;
use sojourn_proto::stored::{SealedSecret, SecretChange};
use sojourn_proto::v1::{EmailSettings, NamedRelay};
use tonic::Status;

const PASSWORD_REQUIRED_MESSAGE: &str =
    "enter the password; a saved one is kept only while the relay and the user stay the same";

/// The login that a request gives for a relay.
pub(super) struct RelayLogin<'a> {
    /// `None` for the default relay.
    relay_name: Option<&'a str>,
    url: &'a str,
    user: &'a str,
    /// Empty to keep the saved password.
    password: &'a str,
}

impl<'a> RelayLogin<'a> {
    pub fn for_default(settings: &'a EmailSettings, password: &'a str) -> Self {
        RelayLogin { relay_name: None, url: &settings.relay, user: &settings.user, password }
    }

    pub fn for_named(relay: &'a NamedRelay, password: &'a str) -> Self {
        RelayLogin { relay_name: Some(&relay.name), url: &relay.url, user: &relay.user, password }
    }

    /// Validates the login, and returns the password to connect with.
    pub fn validate(&self, api: &ApiContext, user_field: &str) -> Result<Password, Status> {
        if self.password.len() > limits::MAX_SECRET_BYTES {
            let why = format!("expected at most {} bytes", limits::MAX_SECRET_BYTES);
            return Err(invalid_field("password", why));
        }
        if self.user.is_empty() && !self.password.is_empty() {
            return Err(invalid_field(user_field, "a password needs a user name"));
        }
        if !self.relies_on_saved_password() {
            return Ok(Password::Entered(self.password.to_owned()));
        }

        let state = api.catalog.state();
        self.require_saved_password_if_omitted(&state)
            .map_err(|why| invalid_field("password", why))?;
        Ok(api.actions.relays.stored_password(&state, &self.secret_name()))
    }

    /// Fails if the login relies on a saved password, and none was entered for this host, port,
    /// encryption and user.
    pub fn require_saved_password_if_omitted(&self, state: &CatalogState) -> Result<(), String> {
        let saved = match self.relay_name {
            Some(name) => state.named_relays.get(name).map(|old| (&*old.url, &*old.user)),
            None => state.email_settings.as_ref().map(|old| (&*old.relay, &*old.user)),
        };
        let is_saved = saved == Some((self.url, self.user))
            && state.secrets.get(ALL_WORKSPACES, &self.secret_name()).is_some();
        if self.relies_on_saved_password() && !is_saved {
            return Err(PASSWORD_REQUIRED_MESSAGE.to_owned());
        }
        Ok(())
    }

    /// The change that stores or removes the password; `None` if the saved one is kept.
    pub async fn password_change(
        &self,
        api: &ApiContext,
        call: &CallContext,
    ) -> Result<Option<SecretChange>, Status> {
        let name = self.secret_name();
        if self.password.is_empty() {
            return Ok(self.user.is_empty().then(|| password_removal(name)));
        }

        let keyring = keys::load_shared_keyring(api, call, keys::RequiredNodes::Reachable).await?;
        let sealed = keyring.seal(ALL_WORKSPACES, &name, self.password.as_bytes());
        let secret = SealedSecret { sealed: sealed.map_err(refusal_status)?.into(), name };
        Ok(Some(cluster_secret_change(Step::Set(secret))))
    }

    fn relies_on_saved_password(&self) -> bool {
        self.password.is_empty() && !self.user.is_empty()
    }

    fn secret_name(&self) -> String {
        self.relay_name.map_or_else(|| PASSWORD_SECRET.to_owned(), named_password_secret)
    }
}

pub(super) fn password_removal(secret_name: String) -> SecretChange {
    cluster_secret_change(Step::Remove(secret_name))
}

fn cluster_secret_change(step: Step) -> SecretChange {
    SecretChange { workspace: ALL_WORKSPACES.to_owned(), step: Some(step) }
}
