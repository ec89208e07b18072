//! `Integrations.Subscribe`: creates Calendly's webhook subscription, for which Calendly has no
//! page.
//!
//! Calendly never reveals a subscription's signing key. One that already has the hook's URL is
//! therefore replaced, so that the key is certain to match.

use super::{IntegrationRecord, IntegrationsService, WEBHOOK_SECRET_NAME};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use sojourn_journey::problem::shorten;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::secrets;
use sojourn_proto::v1;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};
use url::Url;

const SUBSCRIPTIONS_PATH: &str = "webhook_subscriptions";
/// The most bytes of a response.
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// The most pages of 100 subscriptions that are searched.
const MAX_PAGES: usize = 10;
/// Requests stop this long before the call's deadline, so that the caller learns why.
const DEADLINE_MARGIN: Duration = Duration::from_millis(500);

pub(super) fn is_calendly(record: &IntegrationRecord) -> bool {
    record.preset == "calendly" && !record.custom
}

fn refusal(why: impl std::fmt::Display) -> Status {
    let text = format!("the subscription was not created: {why}");
    with_reason(Code::FailedPrecondition, "refused", text)
}

/// Calendly's API, for one personal access token.
struct CalendlyApi<'a> {
    node: &'a ApiContext,
    workspace: &'a str,
    base: Url,
    token: String,
    until: Instant,
}

struct Response {
    status: StatusCode,
    body: Value,
}

/// Whose bookings a subscription covers.
#[derive(Clone, Copy)]
struct Scope<'a> {
    organization: &'a str,
    /// The one user, unless it covers the whole organisation.
    user: Option<&'a str>,
}

impl Scope<'_> {
    fn parameters(&self) -> Vec<(&'static str, &str)> {
        let mut parameters = vec![("organization", self.organization)];
        match self.user {
            Some(user) => parameters.extend([("scope", "user"), ("user", user)]),
            None => parameters.push(("scope", "organization")),
        }
        parameters
    }
}

impl Response {
    fn message(&self) -> &str {
        let detail = self.body["details"][0]["message"].as_str();
        detail.or(self.body["message"].as_str()).unwrap_or_default()
    }

    fn needs_paid_plan(&self) -> bool {
        self.status == StatusCode::FORBIDDEN && self.message().contains("upgrade")
    }

    fn lacks_permission(&self) -> bool {
        self.status == StatusCode::FORBIDDEN && !self.needs_paid_plan()
    }

    /// The body of a successful response, or else an explanation.
    fn into_body(self) -> Result<Value, String> {
        if self.status.is_success() {
            return Ok(self.body);
        }
        Err(if self.status == StatusCode::UNAUTHORIZED {
            "Calendly does not accept the token; create a new personal access token, and enter it here"
                .to_owned()
        } else if self.needs_paid_plan() {
            "Calendly sends webhooks only on its paid plans; upgrade the account, and try again"
                .to_owned()
        } else if self.lacks_permission() {
            "the token lacks a permission; it must be able to read users and scheduled events, and to read and write \
             webhooks"
                .to_owned()
        } else {
            format!("Calendly responded with {}: {}", self.status, shorten(self.message()))
        })
    }
}

/// The innermost cause, which says what went wrong without quoting the URL.
fn describe_transport_error(error: reqwest::Error) -> String {
    if error.is_timeout() {
        return "Calendly did not respond in time; try again".to_owned();
    }
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    format!("Calendly cannot be reached: {cause}")
}

impl CalendlyApi<'_> {
    fn url(&self, segments: &[&str]) -> Url {
        let mut url = self.base.clone();
        if let Ok(mut path) = url.path_segments_mut() {
            path.pop_if_empty().extend(segments);
        }
        url
    }

    async fn send(
        &self,
        method: Method,
        url: Url,
        body: Option<&Value>,
    ) -> Result<Response, String> {
        let client = self.node.endpoints.client(self.workspace, &url)?;
        let time_left = self.until.saturating_duration_since(Instant::now());
        let mut request = client
            .request(method, url)
            .bearer_auth(&self.token)
            .header("user-agent", concat!("sojourn/", env!("CARGO_PKG_VERSION")))
            .timeout(time_left.saturating_sub(DEADLINE_MARGIN));
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }

        let mut response = request.send().await.map_err(describe_transport_error)?;
        let mut bytes = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(describe_transport_error)? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_RESPONSE_BYTES {
                return Err(format!("Calendly's response exceeds {MAX_RESPONSE_BYTES} bytes"));
            }
        }
        let body = serde_json::from_slice(&bytes).unwrap_or_default();
        Ok(Response { status: response.status(), body })
    }

    async fn create(&self, scope: Scope<'_>, subscription: &Value) -> Result<Response, String> {
        let mut body = subscription.clone();
        for (name, value) in scope.parameters() {
            body[name] = value.into();
        }
        self.send(Method::POST, self.url(&[SUBSCRIPTIONS_PATH]), Some(&body)).await
    }

    /// The ID of the subscription that has the URL `callback`.
    async fn find(&self, scope: Scope<'_>, callback: &Value) -> Result<Option<String>, String> {
        let mut page_token: Option<String> = None;
        for _ in 0..MAX_PAGES {
            let mut url = self.url(&[SUBSCRIPTIONS_PATH]);
            url.query_pairs_mut().extend_pairs(scope.parameters()).append_pair("count", "100");
            if let Some(token) = &page_token {
                url.query_pairs_mut().append_pair("page_token", token);
            }
            let response = self.send(Method::GET, url, None).await?;
            if response.lacks_permission() {
                break;
            }

            let page = response.into_body()?;
            let mut subscriptions = page["collection"].as_array().into_iter().flatten();
            if let Some(found) = subscriptions.find(|one| one["callback_url"] == *callback) {
                let id = found["uri"].as_str().and_then(|uri| uri.rsplit('/').next());
                return Ok(id.map(str::to_owned));
            }
            page_token = page["pagination"]["next_page_token"].as_str().map(str::to_owned);
            if page_token.is_none() {
                break;
            }
        }
        Ok(None)
    }

    /// Deletes the subscription that has the URL `callback`, in whichever scope it is.
    async fn delete(&self, scopes: [Scope<'_>; 2], callback: &Value) -> Result<(), String> {
        for scope in scopes {
            if let Some(id) = self.find(scope, callback).await? {
                let url = self.url(&[SUBSCRIPTIONS_PATH, id.as_str()]);
                return self.send(Method::DELETE, url, None).await?.into_body().map(drop);
            }
        }
        Err("another Calendly user has a subscription with this URL; use their token, or an administrator's"
            .to_owned())
    }

    /// Subscribes to the whole organisation's bookings, or else to those of the token's user.
    async fn subscribe(
        &self,
        subscription: &Value,
    ) -> Result<v1::SubscribeIntegrationResponse, String> {
        let me = self.send(Method::GET, self.url(&["users", "me"]), None).await?.into_body()?;
        let user = me["resource"]["uri"].as_str();
        let organization = me["resource"]["current_organization"].as_str();
        let Some((user, organization)) = user.zip(organization) else {
            return Err(
                "the response does not name the token's user; check the base URL".to_owned()
            );
        };
        let everyone = Scope { organization, user: None };
        let only_user = Scope { organization, user: Some(user) };

        let mut result = v1::SubscribeIntegrationResponse::default();
        let mut scope = everyone;
        let mut response = self.create(scope, subscription).await?;
        if response.lacks_permission() {
            scope = only_user;
            response = self.create(scope, subscription).await?;
            result.warnings.push(
                "Only this user’s bookings will arrive. For the whole team’s, use the token of a Calendly administrator."
                    .to_owned(),
            );
        }
        if response.status != StatusCode::CONFLICT {
            return response.into_body().map(|_| result);
        }

        self.delete([everyone, only_user], &subscription["url"]).await?;
        result.replaced = true;
        match self.create(scope, subscription).await.and_then(Response::into_body) {
            Ok(_) => Ok(result),
            Err(why) => Err(format!(
                "{why}; the earlier subscription has been deleted, so no bookings arrive until this succeeds"
            )),
        }
    }
}

impl IntegrationsService {
    pub(super) async fn subscribe(
        &self,
        call: &CallContext,
        request: &v1::SubscribeIntegrationRequest,
    ) -> Result<v1::SubscribeIntegrationResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let name = request.name.as_str();
        let saved = self.find_saved(space, name).ok_or_else(|| {
            let text = format!("there is no integration {}", shorten(name));
            with_reason(Code::NotFound, "not_found", text)
        })?;

        let record = IntegrationRecord::from_saved(&saved);
        let Some(guide) = record.guide().filter(|_| is_calendly(&record) && record.incoming) else {
            return Err(refusal("only a Calendly integration that receives webhooks needs one"));
        };
        self.require_hook_permission(call, space)?;
        let calendly = self.calendly_api(call, space, name, &record)?;

        let get = v1::GetHookRequest {
            workspace: space.to_owned(),
            name: name.to_owned(),
            count_people: false,
        };
        let report = self.hooks.get(*call, get).await?;
        let (url, url_warning) = self.hook_url(&report.address, guide);
        let check = report.hook.and_then(|hook| hook.check).unwrap_or_default();
        let signing_key = self.signing_key(call, space, check)?;
        let types = guide.events.iter().map(|event| event.kind.as_str());
        let events = Vec::from_iter(types.filter_map(|kind| kind.strip_prefix("calendly.")));
        let subscription = json!({ "url": url, "events": events, "signing_key": signing_key });

        calendly.subscribe(&subscription).await.map_err(|why| {
            let why =
                why.replace(&signing_key, "[redacted]").replace(&calendly.token, "[redacted]");
            match url_warning.as_str() {
                "" => refusal(why),
                warning => refusal(format!("{}. {warning}", why.trim_end_matches('.'))),
            }
        })
    }

    /// Checks that the workspace may call Calendly now, and reads the token.
    fn calendly_api<'a>(
        &'a self,
        call: &CallContext,
        space: &'a str,
        name: &str,
        record: &IntegrationRecord,
    ) -> Result<CalendlyApi<'a>, Status> {
        if self.api.actions.is_sandbox(space) {
            return Err(refusal("a sandbox makes no requests to other applications"));
        }
        if self.api.topology.is_suspended() {
            return Err(refusal("the cluster was restored and is suspended"));
        }

        let endpoint = self.endpoint(space, name).filter(|_| record.outgoing).unwrap_or_default();
        if endpoint.disabled.is_some() {
            let state = self.api.catalog.state();
            return Err(refusal(state.cluster.explain_disabled_endpoint(space, name)));
        }
        let Some(token) = endpoint.credentials.iter().find(|one| one.name == "token") else {
            return Err(refusal(
                "the integration has no personal access token; edit it, and let it call Calendly",
            ));
        };
        Ok(CalendlyApi {
            node: &self.api,
            workspace: space,
            base: Url::parse(&endpoint.url).map_err(refusal)?,
            token: self.api.catalog.secret_reader(space).credential(token).map_err(refusal)?,
            until: call.until,
        })
    }

    /// Reads the hook's secret. It is about to leave the cluster, so the caller must be allowed to
    /// name it.
    fn signing_key(
        &self,
        call: &CallContext,
        space: &str,
        check: v1::HookCheck,
    ) -> Result<String, Status> {
        let name = WEBHOOK_SECRET_NAME;
        let env = check.secret_env;
        let mut file = check.secret_file;
        secrets::authorize(&self.api, call, Some(space), name, &env, &mut file, false)?;
        let credential = v1::EndpointCredential { name: name.to_owned(), env, file };
        self.api.catalog.secret_reader(space).credential(&credential).map_err(refusal)
    }
}
