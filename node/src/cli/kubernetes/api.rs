//! Reads and changes one StatefulSet and its volume claims, as the pod's service account.

use reqwest::header::CONTENT_TYPE;
use reqwest::{Certificate, Client, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use sojourn_cluster::transport::dial::describe_error_chain;
use std::time::Duration;

const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const CLUSTER_ID_ANNOTATION: &str = "sojourn/cluster";
const SHRINKING_ANNOTATION: &str = "sojourn/shrinking-from";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The parts of a StatefulSet that the jobs use.
#[derive(Default)]
pub(super) struct StatefulSet {
    /// A change fails unless the StatefulSet still has this version.
    pub resource_version: String,
    pub replicas: u32,
    /// Whether exactly that many pods exist, counting those that are stopping.
    pub has_reached_replicas: bool,
    /// The ID of the first cluster that its pods belonged to.
    pub cluster: Option<String>,
    /// The number of pods before a scale-down that has not finished.
    pub shrinking_from: Option<u32>,
}

impl StatefulSet {
    fn from_json(object: &Value) -> Option<StatefulSet> {
        let metadata = &object["metadata"];
        let status = &object["status"];
        let annotations = &metadata["annotations"];
        let replicas = object["spec"]["replicas"].as_u64()?;
        let is_status_current = status["observedGeneration"] == metadata["generation"];
        Some(StatefulSet {
            resource_version: metadata["resourceVersion"].as_str()?.to_owned(),
            replicas: u32::try_from(replicas).ok()?,
            has_reached_replicas: is_status_current && status["replicas"] == replicas,
            cluster: annotations[CLUSTER_ID_ANNOTATION].as_str().map(str::to_owned),
            shrinking_from: annotations[SHRINKING_ANNOTATION].as_str().and_then(|n| n.parse().ok()),
        })
    }
}

pub(super) struct KubernetesApi {
    http: Client,
    stateful_set_url: String,
    /// A pod's number completes the URL of its claim.
    claim_url_prefix: String,
}

impl KubernetesApi {
    pub(super) fn from_pod_environment(stateful_set: &str) -> Result<KubernetesApi, String> {
        let variable = |name: &str| std::env::var(name).map_err(|_| format!("{name} is not set"));
        let host = variable("KUBERNETES_SERVICE_HOST")?;
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        let server = format!("https://{host}:{}", variable("KUBERNETES_SERVICE_PORT")?);
        let namespace = read_service_account_file("namespace")?;

        #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
        let _ = rustls::crypto::ring::default_provider().install_default();
        let authorities = read_service_account_file("ca.crt")?;
        let builder = Client::builder().no_proxy().user_agent("sojourn").timeout(REQUEST_TIMEOUT);
        let http = Certificate::from_pem_bundle(authorities.as_bytes())
            .and_then(|authorities| builder.tls_certs_only(authorities).build())
            .map_err(|error| describe_error_chain(&error))?;

        Ok(KubernetesApi {
            http,
            stateful_set_url: format!(
                "{server}/apis/apps/v1/namespaces/{namespace}/statefulsets/{stateful_set}"
            ),
            claim_url_prefix: format!(
                "{server}/api/v1/namespaces/{namespace}/persistentvolumeclaims/data-{stateful_set}-"
            ),
        })
    }

    pub(super) async fn stateful_set(&self) -> Result<Option<StatefulSet>, String> {
        let Some(object) = send(self.http.get(&self.stateful_set_url)).await? else {
            return Ok(None);
        };
        let set =
            StatefulSet::from_json(&object).ok_or("Kubernetes sent an invalid StatefulSet")?;
        Ok(Some(set))
    }

    pub(super) async fn set_replicas(&self, set: &StatefulSet, pods: u32) -> Result<(), String> {
        self.patch(set, json!({ "spec": { "replicas": pods } })).await
    }

    pub(super) async fn annotate_cluster_id(
        &self,
        set: &StatefulSet,
        id: &str,
    ) -> Result<(), String> {
        self.patch(set, json!({ "metadata": { "annotations": { CLUSTER_ID_ANNOTATION: id } } }))
            .await
    }

    pub(super) async fn annotate_shrinking_from(
        &self,
        set: &StatefulSet,
        from: Option<u32>,
    ) -> Result<(), String> {
        let annotations = json!({ SHRINKING_ANNOTATION: from.map(|pods| pods.to_string()) });
        self.patch(set, json!({ "metadata": { "annotations": annotations } })).await
    }

    pub(super) async fn has_volume_claim(&self, pod: u32) -> Result<bool, String> {
        let claim = send(self.http.get(format!("{}{pod}", self.claim_url_prefix))).await?;
        Ok(claim.is_some())
    }

    pub(super) async fn delete_volume_claim(&self, pod: u32) -> Result<(), String> {
        send(self.http.delete(format!("{}{pod}", self.claim_url_prefix))).await.map(drop)
    }

    async fn patch(&self, set: &StatefulSet, mut patch: Value) -> Result<(), String> {
        patch["metadata"]["resourceVersion"] = json!(set.resource_version);
        let request = self
            .http
            .patch(&self.stateful_set_url)
            .header(CONTENT_TYPE, "application/merge-patch+json")
            .body(patch.to_string());
        send(request).await?.ok_or("the StatefulSet has been deleted")?;
        Ok(())
    }
}

/// Returns `None` if the object does not exist.
async fn send(request: RequestBuilder) -> Result<Option<Value>, String> {
    let describe = |error: reqwest::Error| describe_error_chain(&error);
    // Kubernetes rotates the token.
    let token = read_service_account_file("token")?;
    let response = request.bearer_auth(token).send().await.map_err(describe)?;
    let code = response.status();
    if code == StatusCode::NOT_FOUND {
        return Ok(None);
    }

    let body = response.bytes().await.map_err(describe)?;
    let object: Value = serde_json::from_slice(&body).unwrap_or_default();
    if !code.is_success() {
        let message = object["message"].as_str().unwrap_or("no details");
        return Err(format!("Kubernetes responded with {code}: {message}"));
    }
    Ok(Some(object))
}

fn read_service_account_file(name: &str) -> Result<String, String> {
    let path = format!("{SERVICE_ACCOUNT_DIR}/{name}");
    match std::fs::read_to_string(&path) {
        Ok(text) => Ok(text.trim().to_owned()),
        Err(error) => Err(format!("cannot read {path}: {error}")),
    }
}
