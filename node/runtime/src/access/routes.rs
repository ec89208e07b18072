//! Applies access rules to HTTP routes. A route without a rule is refused.

use super::rule::admit_identity;
use super::{Admission, Caller, Rule};
use crate::context::ApiContext;
use crate::errors;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::json;
use std::sync::Arc;
use tonic::{Code, Status};

/// The rule of each route, by its path as it is given to axum, or by a prefix followed by `*`.
type Rules = Arc<[(&'static str, Rule)]>;

/// Applies the rules to all of a router's routes. The handler of a route that is not public can
/// extract the [`Caller`] as an extension.
pub(crate) fn apply_access_rules(api: &Arc<ApiContext>, rules: Rules, router: Router) -> Router {
    router.route_layer(from_fn_with_state((api.clone(), rules), access_middleware))
}

fn find_rule(rules: &Rules, path: &str) -> Option<(&'static str, Rule)> {
    let matches = |pattern: &str| match pattern.strip_suffix('*') {
        Some(prefix) => path.starts_with(prefix),
        None => path == pattern,
    };
    rules.iter().copied().find(|(pattern, _)| matches(pattern))
}

async fn access_middleware(
    State((api, rules)): State<(Arc<ApiContext>, Rules)>,
    mut request: Request,
    next: Next,
) -> Response {
    let path = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let Some((operation, rule)) = find_rule(&rules, path) else {
        let text = format!("the route {path} has no access rule; please report this bug");
        return refusal_response(&errors::with_reason(Code::PermissionDenied, "no_rule", text));
    };
    if rule != Rule::Public {
        match admit(&api, rule, operation, &request) {
            Ok(caller) => request.extensions_mut().insert(caller),
            Err(status) => return refusal_response(&status),
        };
    }
    next.run(request).await
}

fn admit(
    api: &ApiContext,
    rule: Rule,
    operation: &'static str,
    request: &Request,
) -> Result<Caller, Status> {
    let headers = request.headers();
    let caller = admit_identity(api, rule, operation, headers, request.extensions())?;
    let admission = Admission { caller, rule, operation, workspace: None };
    let program = headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok());
    admission.admit(api, program.unwrap_or_default())?;
    Ok(caller)
}

/// The HTTP response to a request that lacks credentials or a permission.
pub fn refusal_response(status: &Status) -> Response {
    let body = Json(json!({ "error": status.message(), "cause": errors::reason(status) }));
    if status.code() != Code::Unauthenticated {
        return (StatusCode::FORBIDDEN, body).into_response();
    }
    let challenge = [(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"))];
    (StatusCode::UNAUTHORIZED, challenge, body).into_response()
}
