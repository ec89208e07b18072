//! A mock of a third-party API, and a Sojourn server with credentials for calling it.

use crate::support::{customer, publish, send, signal, until_execution};
use anyhow::Result;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use parking_lot::Mutex;
use serde_json::Value;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::Execution;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

/// A request that the API received.
#[derive(Clone, Debug)]
pub struct Request {
    /// The method, path and query, such as `PUT /a?b=c`.
    pub line: String,
    pub headers: HeaderMap,
    pub body: String,
}

impl Request {
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|v| v.to_str().ok()).unwrap_or_default()
    }
}

pub struct MockApi {
    pub url: String,
    requests: Arc<Mutex<Vec<Request>>>,
    task: tokio::task::JoinHandle<()>,
}

impl MockApi {
    /// Listens on loopback, and answers with the status and JSON that `respond` returns.
    pub async fn start(
        respond: impl Fn(&Request) -> (u16, Value) + Send + Sync + 'static,
    ) -> Result<MockApi> {
        let requests: Arc<Mutex<Vec<Request>>> = Arc::default();
        let received = requests.clone();
        let respond = Arc::new(respond);
        let handler = move |method: Method, uri: Uri, headers: HeaderMap, body: String| {
            let line = format!("{method} {uri}");
            let request = Request { line, headers, body };
            let (status, json) = respond(&request);
            received.lock().push(request);
            let status = StatusCode::from_u16(status).unwrap_or_default();
            let headers = [("content-type", "application/json"), ("x-message-id", "m1")];
            std::future::ready((status, headers, json.to_string()))
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let router = axum::Router::new().fallback(handler);
        let task = tokio::spawn(async move { drop(axum::serve(listener, router).await) });
        Ok(MockApi { url, requests, task })
    }

    /// The requests so far whose method and path contain `part`.
    pub fn requests(&self, part: &str) -> Vec<Request> {
        let all = self.requests.lock();
        all.iter().filter(|r| r.line.contains(part)).cloned().collect()
    }

    /// The bodies so far that contain `text`.
    pub fn bodies_with(&self, text: &str) -> Vec<String> {
        let all = self.requests.lock();
        all.iter().filter(|r| r.body.contains(text)).map(|r| r.body.clone()).collect()
    }

    /// Waits for at least `count` requests whose method and path contain `part`.
    pub async fn until(&self, part: &str, count: usize) -> Result<Vec<Request>> {
        let what = format!("{count} requests for {part:?}");
        until(&what, Duration::from_secs(40), async || {
            Ok(Some(self.requests(part)).filter(|found| found.len() >= count))
        })
        .await
    }
}

impl Drop for MockApi {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// A directory that serves as `secrets.dir`, and holds a test's other files too.
pub struct Files(TempDir);

impl Files {
    pub fn new() -> Result<Files> {
        Ok(Files(tempfile::tempdir()?))
    }

    pub fn setup(&self) -> Setup {
        Setup::default().env("SOJOURN_SECRETS__DIR", &self.path(""))
    }

    pub fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    /// Writes a file and returns its path.
    pub fn write(&self, name: &str, text: &str) -> Result<String> {
        let path = self.0.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(&path))?;
        std::fs::write(&path, text)?;
        Ok(self.path(name))
    }
}

/// A server whose workspace `default` has a secret for each credential. The file `token` holds
/// `secret-token`, and so on.
pub struct EndpointFixture {
    pub server: Server,
    pub client: Client,
    pub files: Files,
}

impl EndpointFixture {
    pub async fn start() -> Result<EndpointFixture> {
        let files = Files::new()?;
        for name in ["token", "password", "client_secret", "refresh_token", "webhook_secret"] {
            files.write(&format!("default/{name}"), &format!("secret-{name}\n"))?;
        }
        let server =
            Server::start(files.setup().env("SOJOURN_LOG", "info,sojourn_engine::actions=trace"))
                .await?;
        let client = server.client()?;
        Ok(EndpointFixture { server, client, files })
    }

    /// Runs a command, whose arguments contain no spaces, and checks its exit code.
    pub async fn run(&self, code: i32, command: &str) -> Result<String> {
        let args: Vec<&str> = command.split_whitespace().collect();
        self.server.commands().expect_exit(code, &args).await
    }

    /// Creates the endpoint `api` with a definition and short retry delays.
    pub async fn endpoint(&self, url: &str, definition: &str, flags: &str) -> Result<String> {
        let file = self.files.write("endpoint.yaml", definition)?;
        let delays = "--backoff-first 20ms --backoff-max 100ms --breaker-failures 1000";
        self.run(0, &format!("endpoint put api --url {url} --file {file} {delays} {flags}")).await
    }

    /// Publishes a journey that the signal `NAME.go` starts and that runs one action, which must
    /// have `await: it`. The journey ends in the stage `expected` if the action is done and
    /// `condition` holds, and otherwise in `other`.
    pub async fn journey(&self, name: &str, action: &str, condition: &str) -> Result<()> {
        let text = format!(
            "
journey: {name}
entry: [{{ on: {name}.go }}]
stages:
  - stage: calling
    enter: [{{ {action} }}]
    transitions:
      - to: expected
        when: action.it.status == 'done' && {condition}
      - {{ to: other, when: action.it.status != 'pending' }}
  - {{ stage: expected, end: converted }}
  - {{ stage: other, end: lost }}"
        );
        publish(&self.client, &text).await
    }

    /// Starts a journey published by [`EndpointFixture::journey`], and waits for the execution to
    /// end.
    pub async fn call(&self, journey: &str, who: &str) -> Result<Execution> {
        let who = customer(who);
        let kind = format!("{journey}.go");
        send(&self.client, signal(&kind, &who, &kind)).await?;
        until_execution(&self.client, &who, journey, "ends", |e| e.stage != "calling").await
    }

    /// A customer's timeline as JSON text.
    pub async fn timeline(&self, who: &str) -> Result<String> {
        self.run(0, &format!("execution timeline --json --customer id={who}")).await
    }
}
