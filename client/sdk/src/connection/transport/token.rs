//! Finds the client's token, and follows changes to a token file.

use super::env_var;
use crate::connection::credentials;
use sojourn_types::{Code, Error};
use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};
use tonic::metadata::AsciiMetadataValue;

/// The maximum size of a token.
const MAX_TOKEN_BYTES: usize = 4_096;
/// How long to wait for a program to open a named pipe for writing.
const PIPE_WRITER_TIMEOUT: Duration = Duration::from_secs(30);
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
    open(path, PIPE_WRITER_TIMEOUT)
        .and_then(|file| file.take(MAX_TOKEN_BYTES as u64 + 1).read_to_string(&mut text))
        .map_err(|error| error.to_string())?;
    header(&text)
}

/// Opening a named pipe blocks until it has a writer, so that is done on another thread.
fn open(path: &Path, writer_timeout: Duration) -> io::Result<File> {
    if std::fs::metadata(path)?.is_file() {
        return File::open(path);
    }

    let (sender, opened) = mpsc::channel();
    let path = path.to_owned();
    std::thread::spawn(move || sender.send(File::open(path)));
    opened.recv_timeout(writer_timeout).map_err(|_| {
        io::Error::new(io::ErrorKind::TimedOut, "it is a pipe, and nothing writes to it")
    })?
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

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_gives_its_writers_token_and_times_out_without_a_writer() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("token");
        assert!(std::process::Command::new("mkfifo").arg(&path).status()?.success());

        let written = std::thread::scope(|scope| {
            scope.spawn(|| std::fs::write(&path, "abc\n"));
            read(&path)
        });
        assert_eq!(written.expect("a token"), "Bearer abc");

        let error = open(&path, Duration::from_millis(50)).expect_err("there is no writer");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        Ok(())
    }
}
