//! The ports, timeouts and exit codes in `packaging/` agree with the code.

use crate::{read, root};
use serde_json::{Value, json};
use sojourn_node::cli::ServerExit;
use sojourn_node::node::Node;
use sojourn_node_runtime::config::{BucketCredentials, Config, Flags};
use sojourn_node_runtime::listeners::rules;
use std::time::Duration;

fn config(package: &str) -> Config {
    let file = root().join("packaging").join(package).join("sojourn.toml");
    Config::load(Some(&file), &Flags::default()).expect("a valid configuration")
}

fn manifests(name: &str) -> Vec<Value> {
    let text = read(&format!("packaging/kubernetes/{name}.yaml"));
    let parse = |document| serde_saphyr::from_str(document).expect("valid YAML");
    text.split("\n---\n").map(parse).collect()
}

fn ports(config: &Config) -> [u16; 3] {
    let listen = &config.listen;
    [listen.grpc, listen.http, listen.peer].map(|address| address.port())
}

fn max_stop_duration(config: &Config) -> Duration {
    Node::max_stop_duration(Duration::from_secs(config.listen.linger_seconds))
}

#[test]
fn every_package_has_access_control_and_the_default_ports() {
    for package in ["debian", "image", "kubernetes"] {
        let config = config(package);
        assert!(config.guards_new_cluster(), "{package}");
        assert!(config.backup.refuse_new_cluster, "{package}");
        assert!(!config.cluster.bootstrap, "{package}");
        assert_eq!(config.backup.credentials, BucketCredentials::Keys, "{package}");
        assert_eq!(ports(&config), ports(&Config::default()), "{package}");
        // The image cannot know its certificates, so it refuses to start without settings.
        let starts = rules::security_problems(&config).is_empty();
        assert_eq!(starts, package != "image", "{package}");
    }
    let [grpc, http, peer] = ports(&config("image"));
    let exposed = format!("\nEXPOSE {grpc} {http} {peer}\n");
    assert!(read("packaging/image/Containerfile").contains(&exposed));
}

#[test]
fn the_systemd_unit_waits_for_a_clean_stop_and_does_not_restart_after_permanent_errors() {
    let unit = read("packaging/systemd/sojourn.service");
    let setting = |key: &str| {
        unit.lines()
            .find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
            .expect("the setting")
            .to_owned()
    };
    let config = config("debian");
    let timeout = setting("TimeoutStopSec").parse().expect("seconds");
    assert!(Duration::from_secs(timeout) > max_stop_duration(&config));
    let permanent = format!("{} {}", ServerExit::Usage as u8, ServerExit::Data as u8);
    assert_eq!(setting("RestartPreventExitStatus"), permanent);
    let if_removed = format!("SOJOURN_CLUSTER__REMOVED_EXIT_CODE={}", ServerExit::Data as u8);
    assert_eq!(setting("Environment"), if_removed);
    let state = format!("/var/lib/{}", setting("StateDirectory"));
    assert_eq!(config.data.dir.to_str(), Some(state.as_str()));
}

#[test]
fn the_helm_chart_has_the_version_of_the_program() {
    let text = read("packaging/helm/sojourn/Chart.yaml");
    let chart: Value = serde_saphyr::from_str(&text).expect("valid YAML");
    assert_eq!(chart["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(chart["appVersion"], env!("CARGO_PKG_VERSION"));
}

#[test]
fn the_stateful_set_matches_its_configuration() {
    let config = config("kubernetes");
    let set = &manifests("statefulset")[0]["spec"];
    let pod = &set["template"]["spec"];
    let container = &pod["containers"][0];
    let grace = pod["terminationGracePeriodSeconds"].as_u64();
    assert!(Duration::from_secs(grace.expect("seconds")) > max_stop_duration(&config));
    assert_eq!(set["podManagementPolicy"], "Parallel");

    let [grpc, http, peer] = ports(&config);
    let public = config.listen.public.expect("a public port").port();
    let named = [("grpc", grpc), ("http", http), ("peer", peer), ("public", public)];
    let expected = named.map(|(name, port)| json!({ "name": name, "containerPort": port }));
    assert_eq!(container["ports"], json!(expected));
    let probe = |path| json!({ "path": path, "port": "http", "scheme": "HTTPS" });
    assert_eq!(container["livenessProbe"]["httpGet"], probe("/health"));
    assert_eq!(container["readinessProbe"]["httpGet"], probe("/ready/node"));
    assert_eq!(container["volumeMounts"][0]["mountPath"], json!(config.data.dir));
    let user = format!("\nUSER {}:", pod["securityContext"]["runAsUser"]);
    assert!(read("packaging/image/Containerfile").contains(&user));

    // A default limit would kill the pods of a larger cluster when it upgrades.
    assert!(container["resources"]["limits"].is_null());
    let mounts = container["volumeMounts"].as_array().expect("a list");
    let keys = mounts.iter().find(|mount| mount["name"] == "keys").expect("a mount for the keys");
    let setting = format!("key_file = \"{}/", keys["mountPath"].as_str().expect("a path"));
    assert_eq!(read("packaging/kubernetes/sojourn.toml").matches(&setting).count(), 2);

    let monitor = &manifests("pod-monitor")[0]["spec"];
    assert_eq!(monitor["selector"], set["selector"]);
    assert_eq!(monitor["podMetricsEndpoints"][0]["port"], "http");
    assert_eq!(pod["topologySpreadConstraints"][0]["labelSelector"], set["selector"]);
    assert_eq!(pod["serviceAccountName"], manifests("service-account")[0]["metadata"]["name"]);

    let headless = &manifests("services")[0];
    assert_eq!(headless["metadata"]["name"], set["serviceName"]);
    assert_eq!(headless["spec"]["publishNotReadyAddresses"], true);
    let kustomization = &manifests("kustomization")[0];
    assert_eq!(kustomization["images"][0]["newTag"], env!("CARGO_PKG_VERSION"));
    let service = set["serviceName"].as_str().expect("a name");
    let namespace = kustomization["namespace"].as_str().expect("a name");
    let replicas = 0..set["replicas"].as_u64().expect("a number");
    let peers = replicas.map(|pod| format!("sojourn-{pod}.{service}.{namespace}.svc:{peer}"));
    assert_eq!(config.cluster.join, peers.collect::<Vec<_>>());
}
