//! Mutual TLS on the peer port. A peer that fails to authenticate is rejected with a reason.

use crate::common::until;
use crate::harness::{Participation, TestCluster, peer_config, run_with_cluster};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use sojourn_cluster::transport::Transport;
use sojourn_cluster::transport::dial::Dialer;
use sojourn_cluster::transport::peers::{PeerConfig, PeerTransport};
use sojourn_cluster::transport::tls::PeerTls;
use sojourn_cluster::{Host, NodeId, OpenError};
use std::path::Path;
use std::sync::Arc;
use tempfile::TempDir;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::service::Routes;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new(name: &str) -> Authority {
        Authority::expiring_in(name, 2100)
    }

    /// An authority whose own certificate expires at the start of `year`.
    fn expiring_in(name: &str, year: i32) -> Authority {
        let mut params = CertificateParams::new(Vec::new()).expect("names");
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        Authority(CertifiedIssuer::self_signed(params, key).expect("a certificate"))
    }

    /// Writes a certificate for `name`, its key, and this authority as the one to trust.
    fn issue(&self, dir: &Path, name: &str) -> PeerTls {
        self.issue_until(dir, name, 2100)
    }

    /// Like `issue`, but the certificate expires at the start of `year`.
    fn issue_until(&self, dir: &Path, name: &str, year: i32) -> PeerTls {
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("names");
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        let key = KeyPair::generate().expect("a key");
        let cert = params.signed_by(&key, &self.0).expect("a certificate");
        let files = PeerTls {
            cert: dir.join("cert.pem"),
            key: dir.join("key.pem"),
            ca: dir.join("ca.pem"),
        };
        std::fs::write(&files.cert, cert.pem()).expect("written");
        std::fs::write(&files.key, key.serialize_pem()).expect("written");
        std::fs::write(&files.ca, self.0.pem()).expect("written");
        files
    }
}

fn folder() -> TempDir {
    tempfile::tempdir().expect("a folder")
}

struct Node {
    transport: Arc<PeerTransport>,
    host: Host,
    _dir: TempDir,
}

impl Node {
    async fn open(id: NodeId, tls: Option<PeerTls>) -> Node {
        let peers = PeerConfig { tls, ..peer_config(id) };
        let transport = PeerTransport::bind(peers).await.expect("it listens");
        let (_, service) = tonic_health::server::health_reporter();
        transport.serve_also(Routes::new(service));
        let dir = folder();
        let host =
            Host::open_with_transport(crate::common::config(dir.path()), transport.clone()).await;
        Node { transport, host: host.expect("it opens"), _dir: dir }
    }

    fn address(&self) -> String {
        self.transport.local_addr().to_string()
    }

    /// Waits until this node reports its only peer as unreachable, with a reason that contains
    /// `words`.
    async fn wait_until_unreachable(&self, words: &str) {
        let deadline = crate::common::default_deadline();
        let mut reasons = std::collections::BTreeSet::new();
        while !reasons.iter().any(|why: &String| why.contains(words)) {
            assert!(
                tokio::time::Instant::now() < deadline,
                "expected {words:?}, found {reasons:?}"
            );
            reasons.extend(self.transport.figures().peers[0].why.clone());
            tokio::time::sleep(std::time::Duration::from_millis(2)).await;
        }
    }

    async fn wait_until_connected(&self) {
        until("the other node is reached", || self.transport.figures().peers[0].up).await;
    }

    async fn check_service_call(&self, node: NodeId) {
        let channel = self.transport.channel(node).expect("an address is known");
        HealthClient::new(channel).check(HealthCheckRequest::default()).await.expect("answered");
    }
}

/// Connects over TLS without a client certificate, and returns the result of the first read.
async fn connect_without_certificate(to: &Node, authority: &Authority) -> std::io::Result<usize> {
    let mut roots = RootCertStore::empty();
    let root = CertificateDer::from_pem_slice(authority.0.pem().as_bytes()).expect("a certificate");
    roots.add(root).expect("trusted");
    #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
    let crypto = Arc::new(rustls::crypto::ring::default_provider());
    let client = ClientConfig::builder_with_provider(crypto)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("a version")
        .with_root_certificates(roots)
        .with_no_client_auth();
    let stream = TcpStream::connect(to.address()).await?;
    let name = ServerName::try_from("127.0.0.1").expect("a name");
    let mut stream = TlsConnector::from(Arc::new(client)).connect(name, stream).await?;
    stream.read(&mut [0; 16]).await
}

#[test]
fn replication_and_snapshots_work_over_tls() {
    let authority = Authority::new("one");
    let dir = folder();
    let tls = authority.issue(dir.path(), "127.0.0.1");

    run_with_cluster(async |world| {
        *world = TestCluster::new();
        world.tls = Some(tls);
        world.settings = |cfg| cfg.keep_log_bytes = 0;
        for id in 1..=3 {
            world.start(id, Participation::Voter(vec![1, 2, 3])).await;
        }
        world.wait_until_settled().await;

        let owner = world.owner().await;
        let away = owner % 3 + 1;
        world.propose_text("before").await;
        world.wait_for_agreement().await;
        world.kill(away).await;
        for n in 0..50 {
            world.propose_text(&format!("line {n}")).await;
        }
        for node in world.nodes.values() {
            node.checkpoint_and_purge().await;
        }

        // The missing entries have been purged, so the node needs a snapshot.
        world.restart(away).await;
        world.wait_for_agreement().await;
        assert_eq!(world.node(away).ledger.len(), 51);
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_without_a_valid_certificate_is_rejected_with_a_reason() {
    let authority = Authority::new("one");
    let other = Authority::new("other");
    let here = folder();
    let there = folder();
    let mixed = folder();
    let named = folder();
    let one = Node::open(1, Some(authority.issue(here.path(), "127.0.0.1"))).await;

    let none = connect_without_certificate(&one, &authority).await.expect_err("refused");
    assert!(none.to_string().contains("CertificateRequired"), "{none}");
    until("it is counted", || one.transport.figures().strangers == 1).await;

    // With different authorities, neither side trusts the other.
    let two = Node::open(2, Some(other.issue(there.path(), "127.0.0.1"))).await;
    two.transport.set_address(1, Some(one.address()));
    two.wait_until_unreachable("the other side's certificate is not accepted: UnknownIssuer").await;

    // This node trusts both authorities, but node 1 does not trust its certificate.
    let tls = other.issue(mixed.path(), "127.0.0.1");
    std::fs::write(&tls.ca, [other.0.pem(), authority.0.pem()].concat()).expect("written");
    let three = Node::open(3, Some(tls)).await;
    three.transport.set_address(1, Some(one.address()));
    three
        .wait_until_unreachable(
            "the other side rejected this node's certificate or TLS settings: UnknownCA",
        )
        .await;

    // A certificate for another host.
    let four = Node::open(4, Some(authority.issue(named.path(), "elsewhere.example"))).await;
    one.transport.set_address(4, Some(four.address()));
    one.wait_until_unreachable("NotValidForName").await;

    // The other direction works, for both Raft traffic and additional services.
    four.transport.set_address(1, Some(one.address()));
    four.wait_until_connected().await;
    four.check_service_call(1).await;

    for node in [one, two, three, four] {
        node.host.close().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_sides_report_a_tls_mismatch() {
    let authority = Authority::new("one");
    let dir = folder();
    let with = Node::open(1, Some(authority.issue(dir.path(), "127.0.0.1"))).await;
    let without = Node::open(2, None).await;
    without.transport.set_address(1, Some(with.address()));
    without.wait_until_unreachable("this peer port wants TLS").await;
    until("it is counted", || with.transport.figures().strangers > 0).await;
    with.transport.set_address(2, Some(without.address()));
    with.wait_until_unreachable("the other side does not use TLS").await;
    // Calls to the port's other services report the mismatch too.
    let dialer = Dialer::new(&PeerConfig::default()).expect("settings");
    let channel = dialer.channel_to(&with.address()).expect("an address");
    let refused =
        HealthClient::new(channel).check(HealthCheckRequest::default()).await.expect_err("refused");
    let mut texts = vec![refused.to_string()];
    let mut cause = std::error::Error::source(&refused);
    while let Some(inner) = cause {
        texts.push(inner.to_string());
        cause = inner.source();
    }
    assert!(texts.iter().any(|text| text.contains("wants TLS")), "{texts:?}");
    for node in [with, without] {
        node.host.close().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn certificates_are_renewed_without_a_restart_and_broken_ones_change_nothing() {
    let old = Authority::new("one");
    let new = Authority::new("other");
    let here = folder();
    let there = folder();
    let one = Node::open(1, Some(old.issue(here.path(), "127.0.0.1"))).await;
    let two = Node::open(2, Some(old.issue(there.path(), "127.0.0.1"))).await;
    two.transport.set_address(1, Some(one.address()));
    two.wait_until_connected().await;
    let figures = |node: &Node| node.transport.figures().tls.expect("with TLS");

    // Install a certificate that does not match the key. A failed handshake triggers an immediate
    // reload.
    let cert = here.path().join("cert.pem");
    let good = std::fs::read(&cert).expect("read");
    std::fs::copy(there.path().join("cert.pem"), &cert).expect("written");
    connect_without_certificate(&one, &old).await.expect_err("refused");
    until("the broken file is noticed", || figures(&one).refused.is_some()).await;
    let why = figures(&one).refused.expect("a reason");
    assert!(why.contains("cert.pem") && why.contains("key.pem"), "{why}");
    assert_eq!(figures(&one).reloads, 0);
    two.check_service_call(1).await;

    std::fs::write(&cert, good).expect("written");
    connect_without_certificate(&one, &old).await.expect_err("refused");
    until("it is whole again", || figures(&one).refused.is_none()).await;

    // Replace all the files, including the authority's. Existing connections stay open.
    new.issue(here.path(), "127.0.0.1");
    new.issue(there.path(), "127.0.0.1");
    until("both have looked", || figures(&one).reloads == 1 && figures(&two).reloads == 1).await;
    assert_eq!(two.transport.figures().peers[0].connects, 1);
    let now = connect_without_certificate(&one, &new).await.expect_err("refused");
    assert!(now.to_string().contains("CertificateRequired"), "{now}");
    let before = connect_without_certificate(&one, &old).await.expect_err("refused");
    assert!(before.to_string().contains("UnknownIssuer"), "{before}");

    // New connections use the new files.
    one.transport.set_address(2, Some(two.address()));
    one.wait_until_connected().await;
    one.check_service_call(2).await;

    for node in [one, two] {
        node.host.close().await;
    }
}

#[tokio::test]
async fn unusable_tls_files_are_named_in_the_error() {
    let authority = Authority::new("one");
    let dir = folder();
    let why = |tls: PeerTls| {
        let refused = Dialer::new(&PeerConfig { tls: Some(tls), ..PeerConfig::default() });
        match refused.expect_err("refused") {
            OpenError::Config { name, why } if name == "tls" => why,
            other => panic!("{other}"),
        }
    };
    let good = authority.issue(dir.path(), "127.0.0.1");
    let gone = PeerTls { ca: dir.path().join("nowhere.pem"), ..good.clone() };
    assert!(why(gone).contains("nowhere.pem cannot be read"));
    let swapped = PeerTls { cert: good.key.clone(), key: good.cert.clone(), ca: good.ca.clone() };
    let text = why(swapped);
    assert!(text.contains("key.pem contains no certificate"), "{text}");
    let no_key = PeerTls { key: good.cert.clone(), ..good.clone() };
    let text = why(no_key);
    assert!(text.contains("the private key") && text.contains("cert.pem"), "{text}");
    let garbage = dir.path().join("garbage.pem");
    let text = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    std::fs::write(&garbage, text).expect("written");
    let text = why(PeerTls { ca: garbage, ..good });
    assert!(text.contains("garbage.pem cannot be used"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_expiry_appears_in_metrics_and_handshake_errors() {
    let authority = Authority::new("one");
    let here = folder();
    let there = folder();
    let old = Node::open(1, Some(authority.issue_until(here.path(), "127.0.0.1", 2020))).await;
    let good = Node::open(2, Some(authority.issue(there.path(), "127.0.0.1"))).await;
    let expires = |node: &Node| node.transport.figures().tls.and_then(|tls| tls.expires);
    assert_eq!([expires(&old), expires(&good)], [Some(1_577_836_800), Some(4_102_444_800)]);
    good.transport.set_address(1, Some(old.address()));
    good.wait_until_unreachable("expired on 2020-01-01, 00:00 UTC").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn among_several_authorities_the_expiry_of_the_nodes_issuer_is_reported() {
    const START_OF_2040: u64 = 2_208_988_800;
    let issuer = Authority::expiring_in("current", 2040);
    let bundle = [
        Authority::expiring_in("retired", 2020).0.pem(),
        Authority::expiring_in("current", 2030).0.pem(),
        issuer.0.pem(),
        Authority::expiring_in("next", 2060).0.pem(),
    ];
    let dir = folder();
    let files = issuer.issue(dir.path(), "127.0.0.1");
    std::fs::write(&files.ca, bundle.concat()).expect("written");

    let node = Node::open(1, Some(files)).await;
    let figures = node.transport.figures().tls.expect("with TLS");
    assert_eq!(figures.ca_expires, Some(START_OF_2040));
    node.host.close().await;
}
