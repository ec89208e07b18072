//! People: invitations, passwords, sessions, and the limits on what administrators may do to each
//! other.

use crate::support::guarded::{self, GuardedCluster};
use anyhow::{Context, Result, ensure};
use prost::Message as _;
use sojourn_chaos_tests::faults::micros;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::people_client::PeopleClient;
use sojourn_client::wire::{AcceptInvitationRequest, InviteRequest, LoginRequest};
use sojourn_client::{Client, Error};
use std::io::{Seek as _, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tonic::transport::Channel;

pub const PASSWORD: &str = "walrus tandem copper fjord";
pub const OTHER_PASSWORD: &str = "pickle orbit lantern moss";
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Calls one node without credentials or retries.
pub fn service(server: &Server) -> Result<PeopleClient<Channel>> {
    Ok(PeopleClient::new(Channel::from_shared(server.url())?.connect_lazy()))
}

pub fn invitation(workspace: &str, email: &str, profile: &str) -> InviteRequest {
    InviteRequest {
        workspace: workspace.to_owned(),
        email: email.to_owned(),
        profile: profile.to_owned(),
        ..Default::default()
    }
}

/// The code in a link, or in an email that contains one.
pub fn code(text: &str) -> String {
    let after = text.split_once('#').unwrap_or_default().1;
    after.split_whitespace().next().unwrap_or_default().to_owned()
}

pub fn anonymous(guarded: &GuardedCluster) -> Result<Client> {
    let builder = Client::builder(guarded.cluster.seeds()).deadline(WAIT_TIMEOUT);
    Ok(builder.no_token().connect_lazy()?)
}

pub fn credentials(email: &str, password: &str) -> LoginRequest {
    LoginRequest { email: email.to_owned(), password: password.to_owned(), ..Default::default() }
}

/// Accepts an invitation and returns the session's token.
pub async fn accept(guarded: &GuardedCluster, link: &str) -> Result<String> {
    let request = AcceptInvitationRequest {
        code: code(link),
        password: PASSWORD.to_owned(),
        ..Default::default()
    };
    Ok(anonymous(guarded)?.accept_invitation(request).await?.token)
}

pub async fn join(
    guarded: &GuardedCluster,
    workspace: &str,
    email: &str,
    profile: &str,
) -> Result<Client> {
    let invited = guarded.admin()?.invite(invitation(workspace, email, profile)).await?;
    guarded.client(&accept(guarded, &invited.link).await?)
}

/// Why a call was refused.
pub fn refusal_cause<T>(result: Result<T, Error>) -> String {
    result.map_or_else(|error| error.cause().to_owned(), |_| "not refused".to_owned())
}

/// Runs a command as a person whose files are in `home`, and returns its output.
pub async fn run_as_person(
    server: &Server,
    home: &Path,
    input: &str,
    exit: i32,
    args: &str,
) -> Result<String> {
    let mut typed = tempfile::tempfile()?;
    writeln!(typed, "{input}")?;
    typed.rewind()?;
    let mut command = server.cli(args.split(' '))?;
    command.env("XDG_CONFIG_HOME", home).stdin(typed);
    let output = sojourn_chaos_tests::cli::output(command).await?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    ensure!(output.status.code() == Some(exit), "{args}: {}: {text}", output.status);
    Ok(text)
}

/// Makes a gRPC-Web call, and returns the whole response as text.
async fn call_from_browser(
    address: SocketAddr,
    method: &str,
    headers: &str,
    message: &[u8],
) -> Result<String> {
    let head = format!(
        "POST /sojourn.v1.People/{method} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         content-type: application/grpc-web+proto\r\ngrpc-timeout: 30S\r\n{headers}content-length: {}\r\n\r\n\0",
        message.len() + 5
    );
    let length = (message.len() as u32).to_be_bytes();
    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(&[head.as_bytes(), &length[..], message].concat()).await?;
    let mut response = Vec::new();
    tokio::time::timeout(WAIT_TIMEOUT, stream.read_to_end(&mut response)).await??;
    Ok(String::from_utf8_lossy(&response).into_owned())
}

#[tokio::test]
async fn the_first_administrator_invites_a_colleague_on_the_command_line() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let server = guarded.server();
    let homes = tempfile::tempdir()?;
    let kim = homes.path().join("kim");
    let ada = homes.path().join("ada");
    let file = server.data().join("first-administrator");
    let first =
        until("the first code", WAIT_TIMEOUT, async || Ok(std::fs::read_to_string(&file).ok()))
            .await?;
    assert_eq!(file.metadata()?.permissions().mode() & 0o777, 0o600);

    let accept = format!("user accept --code-file {} --email Kim@Example.com", file.display());
    for (weak, why) in [("short", "12 to 256"), ("kim@example.com1", "easy to guess")] {
        assert!(run_as_person(server, &kim, weak, 1, &accept).await?.contains(why));
    }
    run_as_person(server, &kim, PASSWORD, 0, &accept).await?;
    assert_eq!(refusal_cause(anonymous(&guarded)?.invitation(&first).await), "unknown_invitation");
    until("the file's removal", WAIT_TIMEOUT, async || Ok((!file.exists()).then_some(()))).await?;

    let link = run_as_person(server, &kim, "", 0, "user invite ada@example.com --profile standard")
        .await?;
    let typed = format!("{}\n{OTHER_PASSWORD}", code(&link));
    run_as_person(server, &ada, &typed, 0, "user accept").await?;
    run_as_person(server, &ada, &typed, 1, "user accept").await?;
    run_as_person(server, &ada, "", 1, "user list").await?;
    run_as_person(server, &ada, "", 1, "user settings --time-zone Mars/Olympus").await?;
    run_as_person(server, &ada, "", 0, "user settings --name Ada --time-zone Asia/Tokyo").await?;
    let shown = run_as_person(server, &kim, "", 0, "user show ada@example.com").await?;
    assert!(shown.contains("Asia/Tokyo") && shown.contains("standard in default"), "{shown}");

    // A person cannot record a change under another name.
    run_as_person(server, &ada, "", 0, "view put Mine /paths --actor mallory").await?;
    assert_eq!(guarded.admin()?.views().await?[0].actor, "ada@example.com");

    let saved = std::fs::read_to_string(ada.join("sojourn/credentials.toml"))?;
    let token = saved.split('"').find(|part| part.starts_with("sjp_")).context("no token")?;
    run_as_person(server, &ada, "", 0, "logout").await?;
    assert_eq!(refusal_cause(guarded.client(token)?.current_person().await), "session_ended");
    run_as_person(server, &ada, PASSWORD, 1, "login ada@example.com").await?;
    run_as_person(server, &ada, OTHER_PASSWORD, 0, "login ada@example.com").await?;
    run_as_person(server, &kim, "", 0, "user remove ada@example.com").await?;
    run_as_person(server, &ada, "", 1, "view list").await?;

    guarded.expect_exit(&guarded.root, 0, &["account", "delete", "root", "--cluster"]).await?;
    // An invited super administrator does not count until they accept, so Kim is still the last
    // one.
    run_as_person(server, &kim, "", 0, "user invite lee@example.com --profile super_admin").await?;
    for command in
        ["remove kim@example.com --cluster", "grant kim@example.com --cluster --profile admin"]
    {
        let refused = run_as_person(server, &kim, "", 1, &format!("user {command}")).await?;
        assert!(refused.contains("last super administrator"), "{refused}");
    }

    // The admin socket is the way back in after a forgotten password.
    let socket = crate::access::tls::admin(server);
    let link = socket.expect_exit(0, &["user", "reset-password", "kim@example.com"]).await?;
    run_as_person(server, &kim, "", 1, "user list").await?;
    let typed = format!("{}\n{OTHER_PASSWORD}", code(&link));
    run_as_person(server, &kim, &typed, 0, "user accept").await?;
    assert!(!server.stderr().contains("sji_"));
    Ok(())
}

#[tokio::test]
async fn wrong_passwords_are_throttled_and_reveal_nothing() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let ada = join(&guarded, "default", "ada@example.com", "standard").await?;
    let mut refusals = Vec::new();
    for email in ["ada@example.com", "nobody@example.com"] {
        let attempts = (0..8).map(|_| async {
            let refused =
                service(guarded.server())?.login(credentials(email, "a wrong guess")).await;
            let status = refused.err().context("a wrong password was accepted")?;
            anyhow::Ok((status.code(), status.message().to_owned()))
        });
        let mut answers = futures::future::try_join_all(attempts).await?;
        assert!(
            answers.iter().any(|(code, _)| *code == tonic::Code::ResourceExhausted),
            "{answers:?}"
        );
        answers.retain(|(code, _)| *code == tonic::Code::Unauthenticated);
        assert!(answers.len() >= 5, "{answers:?}");
        refusals.append(&mut answers);
    }
    refusals.dedup();
    assert_eq!(refusals.len(), 1, "{refusals:?}");

    // The SDK waits until the delay imposed by the failed logins has passed.
    let second = anonymous(&guarded)?.login(credentials("ADA@example.com", PASSWORD)).await?;
    assert_eq!(ada.sessions().await?.len(), 2);
    assert!(ada.change_password("a wrong guess", OTHER_PASSWORD).await.is_err());
    ada.change_password(PASSWORD, OTHER_PASSWORD).await?;
    assert_eq!(refusal_cause(guarded.client(&second.token)?.sessions().await), "session_ended");
    let old = anonymous(&guarded)?.login(credentials("ada@example.com", PASSWORD)).await;
    assert_eq!(refusal_cause(old), "wrong_password");
    let session = ada.sessions().await?.remove(0);
    assert!(session.current && session.address.starts_with("127."), "{session:?}");
    Ok(())
}

#[tokio::test]
async fn a_workspace_administrator_cannot_reach_beyond_the_workspace() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("other").await?;
    let root = guarded.admin()?;
    let admin = guarded.client(&guarded.token("default", "admin").await?)?;
    let neighbour = guarded.client(&guarded.token("other", "admin").await?)?;

    let escalation = admin.invite(invitation("default", "eve@example.com", "super_admin")).await;
    assert_eq!(refusal_cause(escalation), "escalation");
    let everywhere = admin.invite(invitation("*", "eve@example.com", "standard")).await;
    assert_eq!(refusal_cause(everywhere), "permission_denied");

    let ada = join(&guarded, "other", "ada@example.com", "admin").await?;
    assert_eq!(refusal_cause(admin.person("default", "ada@example.com").await), "no_person");
    admin.invite(invitation("default", "ada@example.com", "developer")).await?;
    ada.answer_workspace_invitation("default", true).await?;
    assert_eq!(admin.person("default", "ada@example.com").await?.grants.len(), 1);
    assert_eq!(
        refusal_cause(admin.reset_password("default", "ada@example.com", true).await),
        "escalation"
    );
    assert_eq!(
        refusal_cause(admin.remove_person("default", "ada@example.com", true).await),
        "escalation"
    );
    assert!(!admin.remove_person("default", "ada@example.com", false).await?.account_deleted);
    assert_eq!(ada.current_person().await?.grants.len(), 1);

    // Bob has a pending invitation to another workspace. A second invitation link would let this
    // administrator claim his account and enter that workspace.
    let pending = neighbour.invite(invitation("other", "bob@example.com", "admin")).await?;
    assert_eq!(
        refusal_cause(admin.invite(invitation("default", "bob@example.com", "standard")).await),
        "escalation"
    );
    // The other workspace's administrator may have kept Bob's invitation link, so a new grant must
    // invalidate it.
    let replaced = root.grant_person("*", "bob@example.com", "super_admin").await?;
    assert!(accept(&guarded, &pending.link).await.is_err());
    let bob = guarded.client(&accept(&guarded, &replaced.link).await?)?;
    assert_eq!(
        refusal_cause(admin.reset_password("default", "bob@example.com", true).await),
        "escalation"
    );

    // That administrator could also register an account under someone else's address. It must not
    // gain access to this workspace.
    let squatted = neighbour.invite(invitation("other", "ceo@example.com", "standard")).await?;
    accept(&guarded, &squatted.link).await?;
    let refused = admin.invite(invitation("default", "ceo@example.com", "admin")).await;
    assert_eq!(refusal_cause(refused), "unconfirmed_email");
    let promote = || root.grant_person("*", "ceo@example.com", "super_admin");
    assert_eq!(refusal_cause(promote().await), "unconfirmed_email");
    root.reset_password("*", "ceo@example.com", true).await?;
    promote().await?;

    let bobs = bob.sessions().await?.remove(0).id;
    assert_eq!(ada.end_session(Some(bobs.as_str())).await?, 0);
    assert_eq!(bob.people("*").await?.len(), 3);
    Ok(())
}

#[tokio::test]
async fn account_links_are_emailed_if_the_relay_accepts_them() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "sojourn@example.org");
    let guarded = GuardedCluster::start_with(1, setup).await?;
    let admin = guarded.client(&guarded.token("default", "admin").await?)?;

    let invited = admin.invite(invitation("default", "ada@example.com", "standard")).await?;
    assert!(invited.emailed && invited.link.is_empty());
    let mail = relay.received().remove(0);
    assert_eq!(mail.to, "ada@example.com");
    let ada = guarded.client(&accept(&guarded, &mail.part("text/plain")).await?)?;
    assert!(ada.current_person().await?.email_confirmed);

    relay.refuse("ada", "550 5.1.1 no such user");
    let reset = admin.reset_password("default", "ada@example.com", false).await?;
    assert!(reset.email_error.contains("550"), "{reset:?}");
    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    let old = anonymous(&guarded)?.login(credentials("ada@example.com", PASSWORD)).await;
    assert_eq!(refusal_cause(old), "wrong_password");
    let ada = guarded.client(&accept(&guarded, &reset.link).await?)?;
    assert!(!ada.current_person().await?.email_confirmed);
    Ok(())
}

#[tokio::test]
async fn the_cookie_works_only_from_the_console_and_until_it_is_idle() -> Result<()> {
    let setup = Setup::default().with_faults();
    let guarded = GuardedCluster::start_with(1, setup).await?;
    let terminal = join(&guarded, "default", "ada@example.com", "standard").await?;
    let unused =
        guarded.admin()?.invite(invitation("default", "bob@example.com", "standard")).await?;
    let server = guarded.server();
    let http = server.http_address();
    let grpc = server.url().replace("http://", "").parse()?;
    let own = "origin: http://localhost\r\n";

    let login =
        LoginRequest { cookie: true, ..credentials("ada@example.com", PASSWORD) }.encode_to_vec();
    assert!(call_from_browser(grpc, "Login", own, &login).await?.contains("grpc-status: 3"));
    let response = call_from_browser(http, "Login", own, &login).await?;
    let set = response.lines().find_map(|line| line.strip_prefix("set-cookie: "));
    let (cookie, attributes) = set.and_then(|set| set.split_once("; ")).context("no cookie")?;
    assert_eq!(attributes, "Max-Age=43200; Path=/; Secure; HttpOnly; SameSite=Lax");
    assert_eq!(response.matches("sjc_").count(), 1, "scripts must not see the session: {response}");

    let admits = async |address: SocketAddr, origin: &str| {
        let headers = format!("{origin}cookie: theme=dark; {cookie}\r\n");
        anyhow::Ok(
            call_from_browser(address, "GetSelf", &headers, &[]).await?.contains("ada@example.com"),
        )
    };
    assert!(admits(http, own).await?);
    assert!(!admits(grpc, own).await?);
    assert!(!admits(http, "").await?);
    assert!(!admits(http, "origin: http://localhost:8080\r\n").await?);
    let secret = cookie.trim_start_matches("__Host-sojourn=");
    let bearer = format!("authorization: Bearer {secret}\r\n");
    assert!(call_from_browser(http, "GetSelf", &bearer, &[]).await?.contains("grpc-status: 16"));
    let (status, _) = guarded::http(server, "GET /metrics", "", &[("cookie", cookie)], "").await?;
    assert_eq!(status, 401);

    let pass =
        |minutes: u64| server.faults()?.set_clock_ahead(micros(Duration::from_secs(minutes * 60)));
    pass(75)?;
    until("the idle session's end", WAIT_TIMEOUT, async || {
        Ok((!admits(http, own).await?).then_some(()))
    })
    .await?;
    terminal.current_person().await?;
    pass(8 * 24 * 60)?;
    until("the token's expiry", WAIT_TIMEOUT, async || Ok(terminal.current_person().await.err()))
        .await?;
    assert_eq!(
        refusal_cause(anonymous(&guarded)?.invitation(&code(&unused.link)).await),
        "unknown_invitation"
    );
    Ok(())
}

#[tokio::test]
#[ignore = "slow"]
async fn without_a_majority_sessions_still_work_and_logins_fail_with_a_reason() -> Result<()> {
    let mut guarded = GuardedCluster::start_with(3, Setup::default()).await?;
    join(&guarded, "default", "ada@example.com", "standard").await?;
    let login = || credentials("ada@example.com", PASSWORD);
    let token = anonymous(&guarded)?.login(login()).await?.token;
    guarded.cluster.kill(0)?;
    guarded.cluster.kill(1)?;

    let survivor = guarded.cluster.node(2);
    let ada = guarded::connect(&survivor.url(), &token)?;
    assert_eq!(ada.current_person().await?.email, "ada@example.com");
    until("an explanation", WAIT_TIMEOUT, async || {
        let refused = service(survivor)?.login(login()).await.err().context("logged in")?;
        Ok(refused.message().contains("nobody can log in").then_some(()))
    })
    .await?;

    guarded.cluster.restart(0).await?;
    let client = anonymous(&guarded)?;
    until("a login", WAIT_TIMEOUT, async || Ok(client.login(login()).await.ok())).await?;
    Ok(())
}
