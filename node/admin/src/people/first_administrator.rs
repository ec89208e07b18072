//! Issues the code with which the first administrator of a guarded cluster creates their account.

use super::codes::{self, HOUR_MICROS};
use sojourn_cluster::blocking;
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, SUPER_ADMIN};
use sojourn_engine::clock;
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, LoginSettings, OneTimeCode};
use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The file in the data directory.
const CODE_FILE: &str = "first-administrator";
const CODE_LIFETIME_MICROS: i64 = 24 * HOUR_MICROS;
/// How often a node checks whether it has become the one to issue a missing code.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How often a node checks whether the code has expired.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

fn is_needed(state: &AccessState) -> bool {
    let mut grants =
        state.principals().filter(|p| p.account.is_none()).flat_map(|person| &person.grants);
    state.guarded && !grants.any(|g| g.workspace == ALL_WORKSPACES && g.profile == SUPER_ADMIN)
}

/// The code's record, as long as it is valid and no person has been made a super administrator in
/// another way.
pub fn current_code(state: &AccessState) -> Option<&OneTimeCode> {
    let code = state.logins.first_administrator.as_ref();
    code.filter(|code| code.expires_at > clock::wall().0 && is_needed(state))
}

/// Keeps a valid code in the data directory of the node that issued it, for as long as one is
/// needed. Never returns.
pub async fn maintain_setup_code(api: Arc<ApiContext>, directory: PathBuf) {
    let path = directory.join(CODE_FILE);
    let mut changes = api.catalog.watch_access();
    let mut printed_code = None;
    loop {
        let state = changes.borrow_and_update().clone();
        // A replica that is still replaying its log may not have reached the code yet, so a missing
        // one proves nothing.
        if state.guarded
            && let Ok(code) = std::fs::read_to_string(&path)
            && (!is_needed(&state)
                || current_code(&state)
                    .is_some_and(|now| !codes::unexpired_code_matcher(&code)(Some(now))))
        {
            let _ = std::fs::remove_file(&path);
        }

        // This includes a code from before a restart, because a new container has a new log.
        if let Some(code) = read_valid_code(&path, &state)
            && printed_code.as_ref() != Some(&code)
        {
            let page = codes::invitation_page(&api);
            let file = path.display();
            tracing::info!(
                "to create the first administrator, open {page} and enter the code in {file}"
            );
            print_link_to_terminal(&api, &code);
            printed_code = Some(code);
        }

        let missing = is_needed(&state) && current_code(&state).is_none();
        if missing && api.membership.owns_catalog() {
            issue_setup_code(&api, &path).await;
        }
        let pause = if missing { RETRY_INTERVAL } else { RECHECK_INTERVAL };
        let _ = tokio::time::timeout(pause, changes.changed()).await;
    }
}

fn read_valid_code(path: &Path, state: &AccessState) -> Option<String> {
    let record = current_code(state)?;
    let text = std::fs::read_to_string(path).ok()?;
    let is_valid = codes::unexpired_code_matcher(&text)(Some(record));
    is_valid.then(|| text.trim().to_owned())
}

/// The link is a secret, so it stays out of log files.
fn print_link_to_terminal(api: &ApiContext, code: &str) {
    if std::io::stderr().is_terminal() {
        let page = codes::invitation_page(api);
        eprintln!("Create the first administrator within 24 hours: {page}#{code}");
    }
}

async fn issue_setup_code(api: &ApiContext, path: &Path) {
    let code = codes::generate();
    let call = CallContext::internal();
    let changed = access::commit_access_change(api, &call, "sojourn", |state| {
        let missing = is_needed(state) && current_code(state).is_none();
        Ok(missing.then(|| AccessChange {
            logins: Some(LoginSettings {
                first_administrator: Some(codes::new_record(&code, CODE_LIFETIME_MICROS)),
                ..state.logins.clone()
            }),
            ..AccessChange::default()
        }))
    });
    if !changed.await.is_ok_and(|state| codes::unexpired_code_matcher(&code)(current_code(&state)))
    {
        return;
    }

    if let Err(error) = blocking::block_in_place(|| write_private(path, &code)) {
        tracing::warn!(
            %error,
            "cannot write {}; invite the first administrator with `sojourn user invite` over the admin socket",
            path.display()
        );
        print_link_to_terminal(api, &code);
    }
}

/// A temporary file is readable only by its owner.
fn write_private(path: &Path, code: &str) -> std::io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new(".")))?;
    writeln!(file, "{code}")?;
    file.as_file().sync_all()?;
    file.persist(path).map(drop).map_err(|error| error.error)
}
