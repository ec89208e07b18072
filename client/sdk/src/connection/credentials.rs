//! The credentials file, in which `sojourn login` saves a token for each server.
//!
//! The file is `sojourn/credentials.toml` under `$XDG_CONFIG_HOME`, or else under `~/.config`. In
//! every function, `server` is one address or several separated by commas, as for
//! [`Client::connect`](crate::Client::connect).

use serde::{Deserialize, Serialize};
use sojourn_types::{Code, Error};
use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

#[derive(Default, Deserialize, Serialize)]
struct CredentialsFile {
    #[serde(default)]
    servers: BTreeMap<String, ServerEntry>,
}

#[derive(Deserialize, Serialize)]
struct ServerEntry {
    token: String,
}

/// Returns the location of the file, or `None` if the user has no home directory.
pub fn path() -> Option<PathBuf> {
    let directory = std::env::var_os("XDG_CONFIG_HOME")
        .map(PathBuf::from)
        .filter(|directory| directory.is_absolute())
        .or_else(|| Some(std::env::home_dir()?.join(".config")))?;
    Some(directory.join("sojourn").join("credentials.toml"))
}

/// Returns the token that is saved for a server.
///
/// # Errors
/// [`Code::Invalid`] if the file is malformed, or if it has a token for this server and other users
/// can read it.
pub fn find(server: &str) -> Result<Option<String>, Error> {
    let Some(path) = path() else { return Ok(None) };
    // Treat an unreadable file as empty: a service or `sudo` may run with another user's home
    // directory.
    let Ok(text) = fs::read_to_string(&path) else {
        return Ok(None);
    };
    let mut servers = parse(&path, &text)?.servers;
    let Some(entry) = server_keys(server).find_map(|key| servers.remove(&key)) else {
        return Ok(None);
    };
    if is_shared(&path) {
        let path = path.display();
        let text = format!("other users can access {path}; run `chmod 600 {path}`");
        return Err(Error::new(Code::Invalid, text));
    }
    Ok(Some(entry.token))
}

/// Saves a token for a server, replacing any earlier one, and returns the location of the file.
///
/// # Errors
/// [`Code::Invalid`] if the file is malformed or cannot be written.
pub fn save(server: &str, token: &str) -> Result<PathBuf, Error> {
    let path = path().ok_or_else(|| {
        let text = "cannot save the token without a home directory; set HOME or XDG_CONFIG_HOME";
        Error::new(Code::Invalid, text)
    })?;
    update(&path, |contents| {
        for key in server_keys(server) {
            let token = token.to_owned();
            contents.servers.insert(key, ServerEntry { token });
        }
    })?;
    Ok(path)
}

/// Removes a server's token, including from other addresses that it was saved for. Returns whether
/// there was one.
///
/// # Errors
/// [`Code::Invalid`] if the file is malformed or cannot be written.
pub fn remove(server: &str) -> Result<bool, Error> {
    let Some(path) = path().filter(|path| path.exists()) else {
        return Ok(false);
    };
    update(&path, |CredentialsFile { servers }| {
        let removed: Vec<String> = server_keys(server)
            .filter_map(|key| servers.remove(&key))
            .map(|entry| entry.token)
            .collect();
        servers.retain(|_, entry| !removed.contains(&entry.token));
        !removed.is_empty()
    })
}

fn server_keys(server: &str) -> impl Iterator<Item = String> {
    server
        .split(',')
        .map(str::trim)
        .filter(|address| !address.is_empty())
        .map(|address| address.trim_end_matches('/').to_ascii_lowercase())
}

fn parse(path: &Path, text: &str) -> Result<CredentialsFile, Error> {
    // The parser's own message would quote the line, and with it a token.
    toml::from_str(text).map_err(|_| {
        let text = format!(
            "{} is not a valid credentials file; delete it and run `sojourn login` again",
            path.display()
        );
        Error::new(Code::Invalid, text)
    })
}

/// Changes the file atomically, under a lock that keeps two logins from overwriting each other.
fn update<T>(path: &Path, change: impl FnOnce(&mut CredentialsFile) -> T) -> Result<T, Error> {
    let failed = |error: io::Error| {
        let text = format!("cannot update {}: {error}", path.display());
        Error::new(Code::Invalid, text)
    };
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory).map_err(failed)?;
    }
    let lock =
        owner_only_options().create(true).open(path.with_extension("lock")).map_err(failed)?;
    lock.lock().map_err(failed)?;
    let mut contents = match fs::read_to_string(path) {
        Ok(text) => parse(path, &text)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => CredentialsFile::default(),
        Err(error) => return Err(failed(error)),
    };
    let result = change(&mut contents);
    replace(path, &contents).map_err(failed)?;
    Ok(result)
}

fn replace(path: &Path, contents: &CredentialsFile) -> io::Result<()> {
    let text = toml::to_string(contents).map_err(io::Error::other)?;
    let part = path.with_extension("part");
    // An interrupted write may have left the temporary file behind.
    let _ = fs::remove_file(&part);
    let mut file = owner_only_options().create_new(true).open(&part)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(part, path)
}

/// Options for writing a file that only its owner can read.
fn owner_only_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

#[cfg(unix)]
fn is_shared(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    fs::metadata(path).is_ok_and(|file| file.permissions().mode() & 0o077 != 0)
}

#[cfg(not(unix))]
fn is_shared(_: &Path) -> bool {
    false
}
