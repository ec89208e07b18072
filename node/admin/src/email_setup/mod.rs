//! The EmailSetup service, which saves the cluster's relays, sender, public URL and tracking in the
//! catalog.

mod broadcast_limits;
mod login;
mod named_relays;
mod register;

pub(crate) use register::register;

use crate::secrets::refusal_status;
use login::{RelayLogin, password_removal};
use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::actions::email::{PASSWORD_SECRET, Relay, preview};
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::cluster_key::ensure_cluster_key;
use sojourn_node_runtime::errors::{self, invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{EmailSettingsChange, SecretChange};
use sojourn_proto::v1::email_setup_status::Source;
use sojourn_proto::v1::{self, EmailSettings, EmailSetupStatus};
use std::sync::Arc;
use tonic::{Code, Status};
use url::Url;

/// The maximum length of each setting.
const MAX_SETTING_BYTES: usize = 512;
const RELAY_CONFIGURED_MESSAGE: &str = "the configuration has a relay, which takes precedence; change it there, or remove `email.relay`";
const INBOX_MODE_MESSAGE: &str =
    "`dev` and `demo` collect email in the inbox; to send it, run `sojourn serve`";

service!(EmailSetupService);

fn settings_change(settings: Option<EmailSettings>, password: Option<SecretChange>) -> Change {
    Change::EmailSettings(EmailSettingsChange { settings, password })
}

fn test_not_sent_error(reason: &str, why: &str) -> Status {
    with_reason(Code::FailedPrecondition, reason, format!("the test email was not sent: {why}"))
}

fn validate_line(field: &str, text: &str) -> Result<String, Status> {
    let text = text.trim();
    if text.len() > MAX_SETTING_BYTES || text.contains(char::is_control) {
        let why = format!("expected one line of at most {MAX_SETTING_BYTES} bytes");
        return Err(invalid_field(field, why));
    }
    Ok(text.to_owned())
}

fn validate_public_url(text: &str) -> Result<String, Status> {
    let text = validate_line("settings.public_url", text)?;
    match Url::parse(&text) {
        _ if text.is_empty() => Ok(text),
        Ok(url)
            if matches!(url.scheme(), "http" | "https") && !text.contains(['?', '#', '@', ' ']) =>
        {
            Ok(url.as_str().trim_end_matches('/').to_owned())
        }
        _ => Err(invalid_field(
            "settings.public_url",
            "expected a URL such as https://journeys.example.org",
        )),
    }
}

impl EmailSetupService {
    fn status(&self) -> EmailSetupStatus {
        let keys = self.api.catalog.secret_keys();
        let is_alone = self.api.catalog.state().cluster.members().count() <= 1;
        EmailSetupStatus {
            key_problem: keys.load().err().unwrap_or_default(),
            can_create_key: is_alone && !keys.is_configured(),
            ..self.api.actions.relays.status()
        }
    }

    /// Fails if this node ignores saved relays.
    fn require_saved_settings_apply(&self) -> Result<(), Status> {
        match self.api.actions.relays.status().source() {
            Source::Configuration => Err(refusal_status(RELAY_CONFIGURED_MESSAGE.to_owned())),
            Source::Inbox => Err(refusal_status(INBOX_MODE_MESSAGE.to_owned())),
            Source::Saved | Source::Unspecified => Ok(()),
        }
    }

    /// Returns the settings as they are stored, and their relay.
    fn validate(
        &self,
        given: &EmailSettings,
        password: &str,
    ) -> Result<(EmailSettings, Arc<Relay>), Status> {
        let relays = &self.api.actions.relays;
        self.require_saved_settings_apply()?;

        let settings = EmailSettings {
            relay: validate_line("settings.relay", &given.relay)?,
            from: validate_line("settings.from", &given.from)?,
            user: validate_line("settings.user", &given.user)?,
            public_url: validate_public_url(&given.public_url)?,
            tracking: given.tracking,
        };
        if preview::parse_test_recipient(&settings.from).is_err() {
            let why = "expected one address, such as Shop <shop@example.org>";
            return Err(invalid_field("settings.from", why));
        }

        let password =
            RelayLogin::for_default(&settings, password).validate(&self.api, "settings.user")?;
        let relay = relays
            .build(&settings, password)
            .map_err(|why| invalid_field("settings.relay", why))?;
        if settings.tracking && relay.public_url().is_none() {
            return Err(invalid_field("settings.public_url", "tracking needs a public URL"));
        }

        let state = self.api.catalog.state();
        let had_url = relays.default_relay().is_some_and(|old| old.public_url().is_some());
        if had_url && relay.public_url().is_none() && state.pictures.all().next().is_some() {
            let why = "uploaded pictures need a public URL, or the emails that use them fail";
            return Err(invalid_field("settings.public_url", why));
        }
        Ok((settings, Arc::new(relay)))
    }

    async fn get(
        &self,
        _: CallContext,
        _: v1::GetEmailSetupRequest,
    ) -> Result<EmailSetupStatus, Status> {
        Ok(self.status())
    }

    async fn put(
        &self,
        call: &CallContext,
        request: &v1::PutEmailSetupRequest,
    ) -> Result<EmailSetupStatus, Status> {
        let by = validate_actor(&request.actor)?;
        let given = request.settings.clone().unwrap_or_default();
        let (settings, _) = self.validate(&given, &request.password)?;

        let login = RelayLogin::for_default(&settings, &request.password);
        let password = login.password_change(&self.api, call).await?;

        // This key signs the links in emails.
        ensure_cluster_key(&self.api, call).await?;
        let prepare = |state: &CatalogState| -> Result<_, String> {
            login.require_saved_password_if_omitted(state)?;
            Ok(Some(settings_change(Some(settings.clone()), password)))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(self.status())
    }

    async fn delete(
        &self,
        call: &CallContext,
        request: &v1::DeleteEmailSetupRequest,
    ) -> Result<EmailSetupStatus, Status> {
        let by = validate_actor(&request.actor)?;
        let prepare = |state: &CatalogState| {
            let deletion =
                settings_change(None, Some(password_removal(PASSWORD_SECRET.to_owned())));
            Ok(state.email_settings.is_some().then_some(deletion))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(self.status())
    }

    async fn send_test(
        &self,
        call: CallContext,
        request: v1::TestEmailSetupRequest,
    ) -> Result<v1::TestEmailSetupResponse, Status> {
        let to =
            preview::parse_test_recipient(&request.to).map_err(|why| invalid_field("to", why))?;
        let candidate = match &request.settings {
            Some(settings) => Some(self.validate(settings, &request.password)?.1),
            None => self.api.actions.relays.default_relay(),
        };
        let relay = candidate.filter(|relay| relay.inbox().is_none()).ok_or_else(|| {
            test_not_sent_error("no_relay", "there is no relay; set one up first")
        })?;
        let from = relay.from().to_string();
        self.send_test_through(&call, &relay, from, to).await
    }

    async fn send_test_through(
        &self,
        call: &CallContext,
        relay: &Relay,
        from: String,
        to: String,
    ) -> Result<v1::TestEmailSetupResponse, Status> {
        self.api.require_sending(ALL_WORKSPACES, "the test email")?;

        let mut text = "Sojourn can send email through your provider.\n".to_owned();
        if let Some(url) = relay.public_url() {
            let path = sojourn_engine::actions::email::links::PREVIEW_PATH;
            text += "\nTo check the public URL, open this link from outside your network:\n";
            text += &format!("{url}{path}\n");
        }
        let email = v1::Email {
            from,
            to,
            subject: "Test email from Sojourn".to_owned(),
            text: Some(text),
            ..Default::default()
        };

        let sending = Box::pin(preview::send_test(relay, "", email));
        match tokio::time::timeout_at(call.until, sending).await {
            Ok(Ok(sent)) => Ok(v1::TestEmailSetupResponse { reply: sent.reply }),
            Ok(Err(error)) => Err(test_not_sent_error("relay_failed", &error)),
            Err(_) => Err(errors::unknown_outcome(
                "the relay did not respond in time; check its host, port and encryption",
            )),
        }
    }
}
