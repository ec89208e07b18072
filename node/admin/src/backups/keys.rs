//! Key files, in the format of `age-keygen`: one secret key on each line, and comments that start
//! with `#`.

use super::BackupError;
use super::age::{self, DecryptError, Identity, Recipient};
use super::manifest::Manifest;
use ::age::secrecy::ExposeSecret as _;
use ::age::secrecy::zeroize::Zeroizing;
use std::io::{Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

const MAX_KEY_FILE_BYTES: u64 = 64 << 10;

/// The keys of a key file. The first encrypts, and all of them decrypt. The default is to have
/// none.
#[derive(Clone, Default)]
pub struct Keys {
    file: String,
    identities: Vec<Identity>,
}

impl Keys {
    /// Reads a key file, if there is one. Errors never quote it.
    pub fn read(path: Option<&Path>) -> Result<Keys, BackupError> {
        let Some(path) = path else {
            return Ok(Keys::default());
        };

        let file = path.display().to_string();
        let mut text = Zeroizing::new(String::with_capacity(MAX_KEY_FILE_BYTES as usize));
        std::fs::File::open(path)
            .and_then(|opened| opened.take(MAX_KEY_FILE_BYTES).read_to_string(&mut text))
            .map_err(|e| BackupError::Key(format!("cannot read the key file {file}: {e}")))?;

        let invalid = |what: String| {
            BackupError::Key(format!(
                "{file} is not a valid key file: {what}; expected AGE-SECRET-KEY-1…, as `sojourn backup keygen` and \
                 `age-keygen` write it"
            ))
        };
        let mut identities = Vec::new();
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
        for (number, line) in (1..).zip(lines) {
            if !line.is_empty() && !line.starts_with('#') {
                let wrong = || invalid(format!("line {number} is not a secret key"));
                identities.push(Identity::parse(line).ok_or_else(wrong)?);
            }
        }

        if identities.is_empty() {
            return Err(invalid("it contains no key".to_owned()));
        }
        Ok(Keys { file, identities })
    }

    /// Writes a new key to a new file that only this user can read, and returns its public key.
    pub fn generate(path: &Path) -> Result<Recipient, BackupError> {
        let identity = Identity::generate();
        let secret = identity.to_secret_text();
        let public = identity.recipient;
        let mut options = std::fs::OpenOptions::new();
        let opened = options.write(true).create_new(true).mode(0o600).open(path);
        let written = opened.and_then(|mut file| {
            writeln!(file, "# public key: {public}\n{}", secret.expose_secret())?;
            file.sync_all()
        });
        let failed = |e| BackupError::Key(format!("cannot create {}: {e}", path.display()));
        written.map(|()| public).map_err(failed)
    }

    /// The public key that new backups are encrypted with.
    pub fn recipient(&self) -> Option<Recipient> {
        self.identities.first().map(|first| first.recipient.clone())
    }

    /// Fails unless a backup is unencrypted or one of these keys opens it.
    pub fn require_key_for(&self, backup: &Manifest) -> Result<(), BackupError> {
        let mut own = self.identities.iter();
        match &backup.encrypted_for {
            Some(key) if !own.any(|identity| identity.recipient.to_string() == *key) => {
                Err(self.missing_key_error(&format!("backup {} is encrypted for {key}", backup.id)))
            }
            _ => Ok(()),
        }
    }

    /// Decrypts the file `name`.
    pub(super) fn decrypt(&self, name: &str, file: &[u8]) -> Result<Vec<u8>, BackupError> {
        age::decrypt(&self.identities, file).map_err(|error| match error {
            DecryptError::WrongKey => self.missing_key_error(&format!("{name} is encrypted")),
            DecryptError::Damaged => {
                BackupError::Damaged(format!("{name} is damaged and cannot be decrypted"))
            }
        })
    }

    fn missing_key_error(&self, problem: &str) -> BackupError {
        BackupError::Key(match self.recipient() {
            None => format!(
                "{problem}, but no key was given; name the key file with --key-file or backup.key_file"
            ),
            Some(first) => format!(
                "{problem}, but {} does not have the matching key (its first key is {first}); use the right key file, or \
                 add the matching key to this one",
                self.file
            ),
        })
    }
}
