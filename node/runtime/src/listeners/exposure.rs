//! Decides whether a cluster that requires no login is exposed to other machines.
//!
//! Each node looks for an `ExposureCause` to its own API and reports it to its peers, so that the
//! status, the console and the email settings give the same warning on every node.

use super::rules::exposed_address;
use crate::config::Config;
use crate::health::problems::Kind;
use crate::membership::ClusterContext;
use axum::http::{HeaderMap, HeaderName};
use sojourn_proto::v1::HealthProblem;
use std::sync::atomic::{AtomicBool, Ordering};
use url::{Host, Url};

/// The headers that proxies add, besides those that start with `x-forwarded-`.
const PROXY_HEADERS: [&str; 5] =
    ["forwarded", "via", "x-real-ip", "cf-connecting-ip", "true-client-ip"];

/// A way for other machines to reach a node's API.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ExposureCause {
    /// A listening address or a URL.
    Address(String),
    /// A proxy in `listen.trusted_proxies`.
    TrustedProxy,
    /// A proxy that is known only from the headers of its requests.
    ObservedProxy,
}

impl ExposureCause {
    fn describe(self, node: &str) -> String {
        match self {
            ExposureCause::Address(address) => address,
            ExposureCause::TrustedProxy => format!("the proxy in front of {node}"),
            ExposureCause::ObservedProxy => {
                format!("the proxy that has forwarded requests to {node}")
            }
        }
    }
}

/// One node's evidence that other machines can reach its API.
pub struct ApiExposure {
    /// `access.open`: the operator intends this.
    is_intended: bool,
    is_trial: bool,
    configured: Option<ExposureCause>,
    /// Whether a saved public URL leads to the API, rather than to the public port or nowhere.
    uses_saved_url: bool,
    /// Whether a request has come through a proxy since the node started.
    was_forwarded: AtomicBool,
}

impl ApiExposure {
    pub(super) fn new(config: &Config) -> ApiExposure {
        let listen = &config.listen;
        let has_public_port = listen.public.is_some();

        let public_url = listen.public_url.iter().filter(|_| !has_public_port);
        let url = listen
            .console_url
            .iter()
            .chain(public_url)
            .find(|url| is_non_loopback_url(url))
            .cloned();
        let address = exposed_address(listen).map(|address| address.to_string());
        let proxy = (!listen.trusted_proxies.is_empty()).then_some(ExposureCause::TrustedProxy);

        ApiExposure {
            is_intended: config.access.open,
            is_trial: config.is_trial,
            configured: address.or(url).map(ExposureCause::Address).or(proxy),
            uses_saved_url: !has_public_port && listen.public_url.is_none(),
            was_forwarded: AtomicBool::new(false),
        }
    }

    /// Notes whether a request to the API came through a proxy.
    pub(super) fn note_proxy_headers(&self, headers: &HeaderMap) {
        if !self.was_forwarded.load(Ordering::Relaxed) && headers.keys().any(is_proxy_header) {
            self.was_forwarded.store(true, Ordering::Relaxed);
        }
    }

    /// Returns an entrance that the operator has not confirmed with `access.open`.
    fn unintended_cause(&self, saved_url: Option<&str>) -> Option<ExposureCause> {
        if self.is_intended {
            return None;
        }
        let saved = saved_url
            .filter(|url| self.uses_saved_url && is_non_loopback_url(url))
            .map(|url| ExposureCause::Address(url.to_owned()));
        let was_forwarded = self.was_forwarded.load(Ordering::Relaxed);
        let observed = was_forwarded.then_some(ExposureCause::ObservedProxy);
        self.configured.clone().or(saved).or(observed)
    }

    fn no_login_notice(&self, entrance: &str) -> HealthProblem {
        let text = format!("anyone who can reach {entrance} has full access, without logging in");
        let advice = if self.is_trial {
            "pass --open if you intend this, or use `sojourn serve`"
        } else {
            "run `sojourn access enable`, or set access.open = true if you intend this"
        };
        Kind::NoLogin.notice(text, advice)
    }

    /// The warning that the configuration alone calls for, if the cluster requires no login.
    pub(super) fn startup_warning(&self) -> Option<String> {
        let entrance = self.unintended_cause(None)?.describe("this node");
        Some(format_problem(&self.no_login_notice(&entrance)))
    }
}

/// Describes this node's entrance for its peers, unless the cluster requires a login.
pub(crate) fn describe_own_exposure(membership: &ClusterContext) -> Option<String> {
    if membership.catalog.access().guarded {
        return None;
    }
    let state = membership.catalog.state();
    let saved_url = state.email_settings.as_ref().map(|settings| settings.public_url.as_str());
    let entrance = membership.listeners.exposure.unintended_cause(saved_url)?;
    Some(entrance.describe(&membership.node_label(membership.me)))
}

/// The status's notice, if the cluster requires no login and any of its nodes is exposed.
pub(crate) fn notice(membership: &ClusterContext) -> Option<HealthProblem> {
    if membership.catalog.access().guarded {
        return None;
    }
    let entrance =
        describe_own_exposure(membership).or_else(|| describe_peer_exposure(membership))?;
    Some(membership.listeners.exposure.no_login_notice(&entrance))
}

/// The same notice as one line with its advice, or an empty string.
pub fn no_login_warning(membership: &ClusterContext) -> String {
    let notice = notice(membership);
    notice.as_ref().map(format_problem).unwrap_or_default()
}

fn describe_peer_exposure(membership: &ClusterContext) -> Option<String> {
    let heard = membership.topology.peer_statuses();
    let cluster = membership.topology.cluster();
    cluster
        .members()
        .filter_map(|node| heard.get(&node.id)?.status.as_ref())
        .map(|report| &report.open_entrance)
        .find(|entrance| !entrance.is_empty())
        .cloned()
}

fn format_problem(problem: &HealthProblem) -> String {
    format!("{}; {}", problem.text, problem.advice)
}

pub(super) fn is_proxy_header(name: &HeaderName) -> bool {
    name.as_str().starts_with("x-forwarded-") || PROXY_HEADERS.contains(&name.as_str())
}

/// Whether a URL means something on other machines, unlike one for loopback.
fn is_non_loopback_url(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| match url.host() {
        Some(Host::Domain(name)) => name != "localhost" && !name.ends_with(".localhost"),
        Some(Host::Ipv4(address)) => !address.is_loopback(),
        Some(Host::Ipv6(address)) => !address.to_canonical().is_loopback(),
        None => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    const URL: &str = "https://journeys.example.org";

    fn exposure(configure: fn(&mut Config)) -> ApiExposure {
        let mut config = Config::default();
        configure(&mut config);
        ApiExposure::new(&config)
    }

    fn request_with(name: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(HeaderName::from_static(name), HeaderValue::from_static("x"))])
    }

    #[test]
    fn a_saved_or_configured_url_counts_as_exposure() {
        let expected = Some(ExposureCause::Address(URL.to_owned()));
        let public = exposure(|config| config.listen.public_url = Some(URL.to_owned()));
        let console = exposure(|config| config.listen.console_url = Some(URL.to_owned()));

        assert_eq!(exposure(|_| ()).unintended_cause(Some(URL)), expected);
        assert_eq!(public.unintended_cause(None), expected);
        assert_eq!(console.unintended_cause(None), expected);
    }

    #[test]
    fn a_url_for_loopback_or_the_public_port_does_not_count_as_exposure() {
        for url in ["", "http://localhost:7411", "http://127.0.0.1", "http://[::1]:7411"] {
            assert_eq!(exposure(|_| ()).unintended_cause(Some(url)), None, "{url}");
        }

        let saved = exposure(|config| config.listen.public = Some(config.listen.http));
        let configured = exposure(|config| {
            config.listen.public = Some(config.listen.http);
            config.listen.public_url = Some(URL.to_owned());
        });
        assert_eq!(saved.unintended_cause(Some(URL)), None);
        assert_eq!(configured.unintended_cause(None), None);
    }

    #[test]
    fn a_proxy_is_detected_only_from_a_request_with_a_proxy_header() {
        for (header, expected) in [
            ("user-agent", None),
            ("forwarded", Some(ExposureCause::ObservedProxy)),
            ("x-forwarded-proto", Some(ExposureCause::ObservedProxy)),
            ("x-real-ip", Some(ExposureCause::ObservedProxy)),
        ] {
            let exposure = exposure(|_| ());
            exposure.note_proxy_headers(&request_with(header));
            assert_eq!(exposure.unintended_cause(None), expected, "{header}");
        }
    }

    #[test]
    fn the_access_open_setting_silences_every_exposure_warning() {
        let exposure = exposure(|config| {
            config.access.open = true;
            config.listen.console_url = Some(URL.to_owned());
        });
        exposure.note_proxy_headers(&request_with("forwarded"));
        assert_eq!(exposure.unintended_cause(Some(URL)), None);
    }
}
