//! Rejects cross-site requests. A browser lets any page send requests to any address, including an
//! unauthenticated server on loopback, but it reveals their origin in `Sec-Fetch-Site` and
//! `Origin`. Other clients send neither header.
//!
//! Only requests that can have side effects are checked. The browser already hides responses from
//! other sites, because this server sends no CORS headers.

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use futures::future::{Either, Ready, ready};
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use tower::{Layer, Service};
use url::{Origin, Url};

/// The refusal's message. The page may well be the console, opened at an address that this server
/// does not know.
const CROSS_SITE_MESSAGE: &str = "this request came from another site's page, or from an address that this server does not \
                       recognise: set listen.console_url to the console's exact URL, including its scheme and port, or \
                       open the console at localhost or at one of this server's IP addresses";

/// Refuses cross-site requests with 403.
#[derive(Clone, Debug)]
pub struct SameOriginLayer {
    /// This server's host names, in addition to loopback and IP addresses.
    names: Arc<[String]>,
    /// The origin of the console's configured URL. A proxy in front of it may send any `Host`.
    console: Option<Arc<str>>,
}

impl SameOriginLayer {
    /// With the host names or URLs under which this server is known.
    pub fn new<'a>(named: impl IntoIterator<Item = Option<&'a str>>) -> SameOriginLayer {
        let host = |name: &str| {
            let name = name.split_once("://").map_or(name, |(_, rest)| rest);
            let authority = name.split('/').next()?.parse::<Authority>().ok()?;
            Some(authority.host().to_ascii_lowercase())
        };
        SameOriginLayer {
            names: named.into_iter().flatten().filter_map(host).collect(),
            console: None,
        }
    }

    /// Also admits the pages at this URL.
    pub fn with_console(mut self, url: Option<&str>) -> SameOriginLayer {
        let url = url.and_then(|url| Url::parse(url).ok());
        let origin = url.map(|url| url.origin()).filter(Origin::is_tuple);
        self.console = origin.map(|origin| origin.ascii_serialization().into());
        self
    }

    /// Whether a request may pass.
    pub fn admits(&self, method: &Method, headers: &HeaderMap, host: Option<&str>) -> bool {
        if method.is_safe() {
            return true;
        }
        let site = headers.get("sec-fetch-site").map(|v| v.as_bytes());
        if site.is_some_and(|site| site != b"same-origin") {
            return false;
        }
        let Some(origin) = headers.get(header::ORIGIN) else {
            // The request is not from a browser, or the browser reports it as our own. In that
            // case, the host name must be ours too.
            return site.is_none() || host.is_some_and(|host| self.is_own_host(host));
        };
        let origin = origin.to_str().unwrap_or_default();
        if self.console.as_deref() == Some(origin) {
            return true;
        }
        let from = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
        // The origin must match the host, and the host must be one of our names, to prevent DNS
        // rebinding.
        match (from, host) {
            (Some(from), Some(host)) => from.eq_ignore_ascii_case(host) && self.is_own_host(host),
            _ => false,
        }
    }

    /// Whether host:port is this server: a loopback name, a bare IP address, or what is advertised.
    fn is_own_host(&self, host: &str) -> bool {
        let Ok(authority) = host.parse::<Authority>() else {
            return false;
        };
        let name = authority.host().to_ascii_lowercase();
        let bare = name.trim_matches(['[', ']']);
        bare.parse::<IpAddr>().is_ok()
            || name == "localhost"
            || name.ends_with(".localhost")
            || self.names.contains(&name)
    }
}

impl<S> Layer<S> for SameOriginLayer {
    type Service = SameOriginService<S>;

    fn layer(&self, inner: S) -> SameOriginService<S> {
        SameOriginService { inner, pages: self.clone() }
    }
}

/// A service behind [`SameOriginLayer`].
#[derive(Clone, Debug)]
pub struct SameOriginService<S> {
    inner: S,
    pages: SameOriginLayer,
}

impl<S, B, R: Default> Service<Request<B>> for SameOriginService<S>
where
    S: Service<Request<B>, Response = Response<R>>,
{
    type Response = Response<R>;
    type Error = S::Error;
    type Future = Either<S::Future, Ready<Result<Response<R>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let headers = request.headers();
        // HTTP/2 carries the host in the URI.
        let named = headers.get(header::HOST).and_then(|v| v.to_str().ok());
        let host = request.uri().authority().map(Authority::as_str).or(named);
        if self.pages.admits(request.method(), headers, host) {
            return Either::Left(self.inner.call(request));
        }
        let mut refused = Response::new(R::default());
        *refused.status_mut() = StatusCode::FORBIDDEN;
        // gRPC's PERMISSION_DENIED
        let status = HeaderValue::from_static("7");
        let why = HeaderValue::from_static(CROSS_SITE_MESSAGE);
        refused.headers_mut().insert("grpc-status", status);
        refused.headers_mut().insert("grpc-message", why);
        Either::Right(ready(Ok(refused)))
    }
}

#[cfg(test)]
mod tests;
