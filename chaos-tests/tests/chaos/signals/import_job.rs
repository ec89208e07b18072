//! The import job: what it survives, whom it obeys, and what it leaves on disk.

mod access;
mod files;
mod restarts;

use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use sojourn_proto::rpc::{self, Rpc, Unary, imports};
use sojourn_proto::v1::{self, ImportJob, ImportJobState};
use tonic::transport::Endpoint;
use tonic::{Request, Status};

/// More rows than one batch has.
const MANY_ROWS: u64 = 1_200;

/// Calls one node without retries, as a program without an SDK does.
struct Api {
    endpoint: Endpoint,
    token: String,
}

fn customers() -> v1::ImportOptions {
    let kind = v1::import_options::Kind::Customers(v1::ListImportOptions::default());
    v1::ImportOptions { kind: Some(kind) }
}

fn contact_list(rows: u64) -> String {
    let rows = (0..rows).map(|number| format!("person{number}@example.org,pro\n"));
    format!("email,plan\n{}", String::from_iter(rows))
}

/// The numbers of new and unchanged customers.
fn customer_counts(job: &ImportJob) -> (u64, u64) {
    match job.summary.as_ref().and_then(|summary| summary.kind.as_ref()) {
        Some(v1::import_summary::Kind::Customers(counts)) => (counts.new, counts.unchanged),
        _ => (0, 0),
    }
}

/// Limits the workspace's signals per second. At 1, an import gets one batch through, and then
/// waits. 0 removes the limit.
async fn set_quota(cli: &Cli, limit: &str) -> Result<()> {
    let quota = ["workspace", "quota", "default", "--signals-per-second", limit];
    cli.expect_exit(0, &quota).await.map(drop)
}

fn has_upload(server: &Server, id: &str) -> bool {
    server.data().join("imports").join(id).join("uploads").exists()
}

/// The message with which a call was refused.
fn refusal<T>(result: Result<T, Status>) -> String {
    result.map_or_else(|status| status.message().to_owned(), |_| "not refused".to_owned())
}

impl Api {
    fn new(server: &Server, token: &str) -> Result<Api> {
        Ok(Api { endpoint: Endpoint::from_shared(server.url())?, token: token.to_owned() })
    }

    async fn call<R: Rpc<Shape = Unary>>(
        &self,
        method: R,
        request: R::Request,
    ) -> Result<R::Response, Status> {
        let mut request = Request::new(request);
        request.set_timeout(std::time::Duration::from_secs(30));
        if let Ok(header) = format!("Bearer {}", self.token).parse()
            && !self.token.is_empty()
        {
            request.metadata_mut().insert("authorization", header);
        }
        rpc::call(method, self.endpoint.connect_lazy(), request).await
    }

    async fn create(&self, options: v1::ImportOptions) -> Result<String, Status> {
        let request = v1::CreateImportRequest { options: Some(options), ..Default::default() };
        Ok(self.call(imports::Create, request).await?.id)
    }

    /// Creates an import with one file, and returns its ID.
    async fn upload(&self, options: v1::ImportOptions, text: &str) -> Result<String, Status> {
        let id = self.create(options).await?;
        self.call(imports::Upload, chunk(&id, 0, text, true)).await?;
        Ok(id)
    }

    async fn start(&self, id: &str) -> Result<ImportJob, Status> {
        let request = v1::StartImportRequest { id: id.to_owned(), ..Default::default() };
        self.call(imports::Start, request).await
    }

    async fn review(&self, id: &str) -> Result<ImportJob> {
        let request = v1::ReviewImportRequest { id: id.to_owned(), ..Default::default() };
        self.call(imports::Review, request).await?;
        self.until_state(id, ImportJobState::Reviewed).await
    }

    async fn get(&self, id: &str) -> Result<ImportJob, Status> {
        self.call(imports::Get, v1::GetImportRequest { id: id.to_owned(), ..Default::default() })
            .await
    }

    async fn cancel(&self, id: &str) -> Result<ImportJob, Status> {
        let request = v1::CancelImportRequest { id: id.to_owned(), ..Default::default() };
        self.call(imports::Cancel, request).await
    }

    async fn list(&self) -> Result<v1::ListImportsResponse, Status> {
        self.call(imports::List, v1::ListImportsRequest::default()).await
    }

    async fn rejected_file(&self, id: &str) -> Result<String, Status> {
        let request = v1::GetRejectedFileRequest { id: id.to_owned(), ..Default::default() };
        let part = self.call(imports::GetRejectedFile, request).await?;
        Ok(String::from_utf8_lossy(&part.csv).into_owned())
    }

    /// Imports a file without a review.
    async fn run(&self, options: v1::ImportOptions, text: &str) -> Result<ImportJob> {
        let id = self.upload(options, text).await?;
        self.start(&id).await?;
        self.until_state(&id, ImportJobState::Completed).await
    }

    /// Starts an import, and waits until the quota or an earlier import holds it up.
    async fn start_until_held(&self, id: &str) -> Result<()> {
        self.start(id).await?;
        self.until(id, |job| !job.note.is_empty()).await.map(drop)
    }

    async fn until_state(&self, id: &str, state: ImportJobState) -> Result<ImportJob> {
        self.until(id, |job| job.state() == state).await
    }

    /// Waits for an import, even while its node is down.
    async fn until(&self, id: &str, is_wanted: impl Fn(&ImportJob) -> bool) -> Result<ImportJob> {
        let mut last = Err(Status::unknown("no response"));
        let found = until("the import advances", HEALTHY_TIMEOUT, async || {
            last = self.get(id).await;
            let Ok(job) = &last else { return Ok(None) };
            ensure!(
                is_wanted(job) || (job.ended_at.is_none() && job.error.is_none()),
                "it stopped"
            );
            Ok(is_wanted(job).then(|| job.clone()))
        });
        found.await.with_context(|| format!("{last:?}"))
    }

    async fn customer_count(&self) -> Result<u64> {
        let mut request = v1::ListCustomersRequest { count_only: true, ..Default::default() };
        let mut count = 0;
        loop {
            let page = self.call(rpc::customers::List, request.clone()).await?;
            count += page.count;
            if page.next_page_token.is_empty() {
                return Ok(count);
            }
            request.page_token = page.next_page_token;
        }
    }
}

fn chunk(id: &str, offset: usize, text: &str, last: bool) -> v1::UploadImportRequest {
    v1::UploadImportRequest {
        id: id.to_owned(),
        name: "people.csv".to_owned(),
        offset: offset as u64,
        data: text.to_owned().into(),
        last,
        ..Default::default()
    }
}
