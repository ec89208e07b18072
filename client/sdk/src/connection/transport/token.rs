//! Finds the client's token, and follows changes to a token file.

use super::env_var;
use crate::connection::credentials;
use sojourn_types::{Code, Error};
use std::fmt;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tonic::metadata::AsciiMetadataValue;

/// The maximum size of a token.
const MAX_TOKEN_BYTES: usize = 4_096;
/// How often a token file is read while the client is in use.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// How long calls are retried after a file's token is first rejected. The old token may be revoked
/// just before the file is rewritten, and the new one takes a moment to reach every node.
const ROTATION_GRACE_PERIOD: Duration = Duration::from_secs(2);
/// Rejections this far apart are unrelated, so each gets its own grace period.
const GRACE_RESET_INTERVAL: Duration = Duration::from_secs(10);

/// Where the caller wants the token to come from.
#[derive(Clone, Default)]
pub(crate) enum TokenSetting {
    /// `SOJOURN_TOKEN`, `SOJOURN_TOKEN_FILE` or the credentials file, in that order.
    #[default]
    Discover,
    Value(String),
    File(PathBuf),
    Anonymous,
}

impl fmt::Debug for TokenSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TokenSetting::Discover => f.write_str("Discover"),
            TokenSetting::Value(_) => f.write_str("Value(..)"),
            TokenSetting::File(path) => f.debug_tuple("File").field(path).finish(),
            TokenSetting::Anonymous => f.write_str("Anonymous"),
        }
    }
}

pub(super) struct Token {
    /// Where it came from, for error messages.
    source: Option<String>,
    file: Option<PathBuf>,
    state: Mutex<TokenState>,
}

struct TokenState {
    header: AsciiMetadataValue,
    read_at: Instant,
    /// The first and the latest rejection of this token.
    rejected: Option<(Instant, Instant)>,
}

impl Token {
    pub fn resolve(setting: &TokenSetting, server: &str) -> Result<Option<Token>, Error> {
        match setting {
            TokenSetting::Anonymous => Ok(None),
            TokenSetting::Value(token) => Token::new(header(token), None, None).map(Some),
            TokenSetting::File(path) => Token::from_file(path).map(Some),
            TokenSetting::Discover => Token::discover(server),
        }
    }

    fn discover(server: &str) -> Result<Option<Token>, Error> {
        if let Some(token) = env_var("SOJOURN_TOKEN") {
            let source = Some("SOJOURN_TOKEN".to_owned());
            return Token::new(header(&token.to_string_lossy()), source, None).map(Some);
        }
        if let Some(path) = env_var("SOJOURN_TOKEN_FILE") {
            return Token::from_file(Path::new(&path)).map(Some);
        }
        let source = credentials::path().map(|path| path.display().to_string());
        let saved = credentials::find(server)?;
        saved.map(|token| Token::new(header(&token), source, None)).transpose()
    }

    fn from_file(path: &Path) -> Result<Token, Error> {
        // A pipe, such as `<(vault read …)`, can be read only once.
        let followed = path.is_file().then(|| path.to_owned());
        Token::new(read(path), Some(path.display().to_string()), followed)
    }

    fn new(
        header: Result<AsciiMetadataValue, String>,
        source: Option<String>,
        file: Option<PathBuf>,
    ) -> Result<Token, Error> {
        let header = header.map_err(|why| {
            let text = match &source {
                Some(source) => format!("cannot use the token in {source}: {why}"),
                None => format!("cannot use the token: {why}"),
            };
            Error::new(Code::Invalid, text)
        })?;
        let state = Mutex::new(TokenState { header, read_at: Instant::now(), rejected: None });
        Ok(Token { source, file, state })
    }

    pub fn source(&self) -> Option<&str> {
        self.source.as_deref()
    }

    /// Returns the current value of the `authorization` header.
    pub fn header(&self) -> AsciiMetadataValue {
        let mut state = self.state();
        if let Some(file) = &self.file
            && state.read_at.elapsed() >= RELOAD_INTERVAL
        {
            state.reload(file);
        }
        state.header.clone()
    }

    /// Records a rejection, and returns whether the call is worth retrying.
    pub fn retry_after_rejection(&self) -> bool {
        let Some(file) = &self.file else { return false };
        let mut state = self.state();
        state.reload(file);
        let now = Instant::now();
        let first = match state.rejected {
            Some((first, latest)) if now - latest < GRACE_RESET_INTERVAL => first,
            _ => now,
        };
        state.rejected = Some((first, now));
        now - first < ROTATION_GRACE_PERIOD
    }

    fn state(&self) -> MutexGuard<'_, TokenState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TokenState {
    /// Rereads the token file. Keeps the current token if the file is missing or empty, as it
    /// briefly is while being replaced.
    fn reload(&mut self, file: &Path) {
        self.read_at = Instant::now();
        if let Ok(header) = read(file)
            && header != self.header
        {
            self.header = header;
            self.rejected = None;
        }
    }
}

fn read(path: &Path) -> Result<AsciiMetadataValue, String> {
    let mut text = String::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(MAX_TOKEN_BYTES as u64 + 1).read_to_string(&mut text))
        .map_err(|error| error.to_string())?;
    header(&text)
}

fn header(token: &str) -> Result<AsciiMetadataValue, String> {
    if token.len() > MAX_TOKEN_BYTES {
        return Err(format!("it is longer than {MAX_TOKEN_BYTES} bytes"));
    }
    let token = token.trim();
    if token.is_empty() {
        return Err("it is empty".to_owned());
    }
    let mut value = format!("Bearer {token}")
        .parse::<AsciiMetadataValue>()
        .ok()
        .filter(|_| token.bytes().all(|byte| byte.is_ascii_graphic()))
        .ok_or("expected only the token, on one line and without spaces")?;
    value.set_sensitive(true);
    Ok(value)
}
