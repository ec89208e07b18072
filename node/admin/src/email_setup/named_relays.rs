//! Saves, deletes and tests named relays.

use super::login::{RelayLogin, password_removal};
use super::{EmailSetupService, validate_line};
use crate::secrets::refusal_status;
use sojourn_engine::actions::email::{Relay, encode_extra_headers, named_password_secret, preview};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::named_relays::DEFAULT_RELAY_NAME;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_node_runtime::errors::{self, invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::NamedRelayChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1::{self, EmailSetupStatus, NamedRelay};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use tonic::{Code, Status};

const MAX_NAMED_RELAYS: usize = 100;
const MAX_RELAY_NAME_BYTES: usize = 64;
const MAX_CONNECTIONS_PER_RELAY: u32 = 256;
const ALLOWED_MESSAGES_PER_SECOND: RangeInclusive<f64> = 0.001..=100_000.0;
const NO_DEFAULT_RELAY_MESSAGE: &str =
    "set up the default relay first; named relays use its sender and public URL";
const INVALID_URL_MESSAGE: &str = "expected smtp://HOST:PORT or smtps://HOST:PORT without a login, and optionally ?tls=required or ?tls=none";

impl EmailSetupService {
    pub(super) async fn put_relay(
        &self,
        call: &CallContext,
        request: &v1::PutNamedRelayRequest,
    ) -> Result<EmailSetupStatus, Status> {
        let by = validate_actor(&request.actor)?;
        let (settings, _) = self.validate_named_relay(request.relay.as_ref(), &request.password)?;
        let login = RelayLogin::for_named(&settings, &request.password);
        let password = login.password_change(&self.api, call).await?;

        let prepare = |state: &CatalogState| -> Result<_, String> {
            login.require_saved_password_if_omitted(state)?;
            check_relay_count_and_conflicts(state, &settings)?;
            Ok(Some(Change::NamedRelay(NamedRelayChange {
                name: settings.name.clone(),
                save: Some(settings.clone()),
                password,
            })))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(self.status())
    }

    pub(super) async fn delete_relay(
        &self,
        call: &CallContext,
        request: &v1::DeleteNamedRelayRequest,
    ) -> Result<EmailSetupStatus, Status> {
        let by = validate_actor(&request.actor)?;
        let name = validate_relay_name("name", &request.name)?;
        let password = Some(password_removal(named_password_secret(&name)));
        let deletion = NamedRelayChange { name: name.clone(), save: None, password };

        let mut existed = false;
        let prepare = |state: &CatalogState| {
            existed = state.named_relays.get(&name).is_some();
            Ok(existed.then_some(Change::NamedRelay(deletion)))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        if !existed {
            return Err(with_reason(
                Code::NotFound,
                "not_found",
                format!("there is no relay named `{name}`"),
            ));
        }
        Ok(self.status())
    }

    pub(super) async fn test_relay(
        &self,
        call: CallContext,
        request: v1::TestNamedRelayRequest,
    ) -> Result<v1::TestEmailSetupResponse, Status> {
        let to =
            preview::parse_test_recipient(&request.to).map_err(|why| invalid_field("to", why))?;
        let (settings, relay) =
            self.validate_named_relay(request.relay.as_ref(), &request.password)?;
        // The relay's provider may not know the default sender.
        let from = match settings.return_path.as_str() {
            "" => relay.from().to_string(),
            address => address.to_owned(),
        };
        self.send_test_through(&call, &relay, from, to).await
    }

    /// Returns a named relay's settings as they are stored, and the relay.
    fn validate_named_relay(
        &self,
        given: Option<&NamedRelay>,
        password: &str,
    ) -> Result<(NamedRelay, Arc<Relay>), Status> {
        let given = given.ok_or_else(|| invalid_field("relay", "expected the relay's settings"))?;
        self.require_saved_settings_apply()?;
        let Some(default) = self.api.actions.relays.default_relay() else {
            return Err(refusal_status(NO_DEFAULT_RELAY_MESSAGE.to_owned()));
        };

        encode_extra_headers(&given.headers).map_err(|why| invalid_field("relay.headers", why))?;
        validate_rate_and_connection_limits(given)?;
        let settings = NamedRelay {
            name: validate_relay_name("relay.name", &given.name)?,
            url: validate_line("relay.url", &given.url)?,
            user: validate_line("relay.user", &given.user)?,
            classes: validate_message_classes(&given.classes)?,
            workspaces: validate_workspaces(&self.api.catalog.state(), &given.workspaces)?,
            return_path: validate_return_path(&given.return_path)?,
            ..given.clone()
        };

        let password =
            RelayLogin::for_named(&settings, password).validate(&self.api, "relay.user")?;
        // Every other setting has been checked above.
        let relay = default
            .build_named(&settings, password)
            .map_err(|_| invalid_field("relay.url", INVALID_URL_MESSAGE))?;
        Ok((settings, Arc::new(relay)))
    }
}

fn check_relay_count_and_conflicts(state: &CatalogState, new: &NamedRelay) -> Result<(), String> {
    let others = state.named_relays.all().filter(|other| other.name != new.name);
    if others.count() >= MAX_NAMED_RELAYS {
        return Err(format!("a cluster can have at most {MAX_NAMED_RELAYS} named relays"));
    }
    state.named_relays.conflict_with(new).map_or(Ok(()), Err)
}

fn validate_relay_name(field: &str, name: &str) -> Result<String, Status> {
    if name == DEFAULT_RELAY_NAME {
        return Err(invalid_field(field, "`default` is reserved for the relay without a name"));
    }
    // The name becomes part of the name of the password's secret.
    if name.len() > MAX_RELAY_NAME_BYTES || sojourn_engine::secrets::validate_name(name).is_err() {
        let why = format!(
            "expected up to {MAX_RELAY_NAME_BYTES} lowercase letters, digits, `_` and `-`, starting with a letter"
        );
        return Err(invalid_field(field, why));
    }
    Ok(name.to_owned())
}

fn validate_message_classes(words: &[String]) -> Result<Vec<String>, Status> {
    let classes: Result<BTreeSet<_>, _> =
        words.iter().map(|word| MessageClass::parse(word)).collect();
    let classes = classes.map_err(|why| invalid_field("relay.classes", why))?;
    Ok(classes.into_iter().map(|class| class.word().to_owned()).collect())
}

/// Refuses an unknown workspace, because a misspelt one would silently keep using another relay.
fn validate_workspaces(state: &CatalogState, names: &[String]) -> Result<Vec<String>, Status> {
    let known = state.workspace_names();
    let names: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    if let Some(unknown) = names.difference(&known).next() {
        return Err(invalid_field(
            "relay.workspaces",
            format!("there is no workspace `{unknown:.64}`"),
        ));
    }
    Ok(names.into_iter().map(str::to_owned).collect())
}

fn validate_return_path(text: &str) -> Result<String, Status> {
    let address = validate_line("relay.return_path", text)?;
    if !address.is_empty() && preview::parse_test_recipient(&address).is_err() {
        return Err(invalid_field(
            "relay.return_path",
            "expected one address, such as bounces@example.org",
        ));
    }
    Ok(address)
}

fn validate_rate_and_connection_limits(relay: &NamedRelay) -> Result<(), Status> {
    if relay.rate != 0.0 && !ALLOWED_MESSAGES_PER_SECOND.contains(&relay.rate) {
        let (lowest, highest) = ALLOWED_MESSAGES_PER_SECOND.into_inner();
        let why =
            format!("expected {lowest} to {highest} messages per second, or 0 for the default");
        return Err(invalid_field("relay.rate", why));
    }
    if relay.connections > MAX_CONNECTIONS_PER_RELAY {
        return Err(invalid_field(
            "relay.connections",
            format!("expected at most {MAX_CONNECTIONS_PER_RELAY}"),
        ));
    }
    Ok(())
}
