//! The directory or bucket that holds backups, one subdirectory each. Unrelated files are never
//! read or deleted.

use super::BackupError;
use super::age::{self, Recipient};
use super::keys::Keys;
use super::manifest::{ENCRYPTED_FORMAT, Manifest, Object, time_from_backup_id};
use bytes::Bytes;
use jiff::{SignedDuration, Timestamp};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt};
use prost::Message;
use sha2::{Digest, Sha256};
use sojourn_engine::backup::import;
use sojourn_engine::catalog::{CatalogDecoder, CatalogParts};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::DirBuilderExt;

pub use sojourn_node_runtime::config::{BucketCredentials, Location};

const MANIFEST: &str = "manifest.json";
/// The suffix of every object except the manifest.
const PAGES_SUFFIX: &str = ".pages";
const ENCRYPTED_PAGES_SUFFIX: &str = ".pages.age";

pub struct Archive {
    store: Box<dyn ObjectStore>,
    /// The location's display name.
    pub name: String,
    /// The keys that decrypt its files.
    pub keys: Keys,
    /// The key that new files are encrypted for.
    recipient: Option<Recipient>,
}

/// The names and sizes of all backup files, including those of incomplete backups.
pub struct Listing(BTreeMap<String, u64>);

impl Listing {
    /// The backups, oldest first.
    pub fn ids(&self) -> Vec<&str> {
        self.0.keys().filter_map(|name| name.strip_suffix(MANIFEST)?.strip_suffix('/')).collect()
    }

    /// The names of all objects.
    pub(super) fn objects(&self) -> BTreeSet<String> {
        self.0
            .keys()
            .filter(|name| name.ends_with(PAGES_SUFFIX) || name.ends_with(ENCRYPTED_PAGES_SUFFIX))
            .cloned()
            .collect()
    }

    /// Whether all objects of a backup are there.
    pub fn has_all_objects_of(&self, manifest: &Manifest) -> bool {
        manifest.objects().all(|object| self.0.get(&object.name) == Some(&object.bytes))
    }
}

impl Archive {
    /// Opens a location. With `create`, a missing directory is created, readable only by this user.
    pub fn open(
        place: &str,
        create: bool,
        credentials: BucketCredentials,
        key_file: Option<&std::path::Path>,
    ) -> Result<Archive, BackupError> {
        let keys = Keys::read(key_file)?;
        let recipient = keys.recipient();

        match Location::parse(place).map_err(BackupError::Usage)? {
            Location::Folder(dir) => {
                let name = dir.display().to_string();
                let there = if create {
                    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir)
                } else {
                    std::fs::read_dir(&dir).map(drop)
                };
                there.map_err(|e| BackupError::Store(format!("{name}: {e}")))?;
                let store = LocalFileSystem::new_with_prefix(&dir).map_err(BackupError::store)?;
                Ok(Archive {
                    store: Box::new(store.with_fsync(true).with_automatic_cleanup(true)),
                    name,
                    keys,
                    recipient,
                })
            }
            Location::Bucket { bucket: name, prefix } => {
                let path = Path::parse(&prefix).map_err(|e| BackupError::Usage(e.to_string()))?;
                Ok(Archive {
                    store: Box::new(PrefixStore::new(
                        super::bucket::open(&name, credentials)?,
                        path,
                    )),
                    name: format!("s3://{name}/{prefix}"),
                    keys,
                    recipient,
                })
            }
        }
    }

    /// The newest backup of any cluster whose manifest is intact.
    pub(super) async fn newest_backup(&self) -> Result<Option<Manifest>, BackupError> {
        let listing = self.list().await?;
        for id in listing.ids().into_iter().rev() {
            match self.read_manifest(id).await {
                Err(BackupError::Damaged(_)) => {}
                found => return found.map(Some),
            }
        }
        Ok(None)
    }

    /// Makes a node encrypt what it adds between backups for the key of the newest backup, which
    /// the node need not have. If that backup is unencrypted, the node's own key applies only to
    /// its scheduled location. Returns that backup's public key.
    pub(super) async fn adopt_newest_backup_key(
        &mut self,
        is_scheduled: bool,
    ) -> Result<Option<String>, BackupError> {
        let key = self.newest_backup().await?.and_then(|backup| backup.encrypted_for);
        self.recipient = match &key {
            Some(key) => Some(Recipient::parse(key).ok_or_else(|| self.unusable_key_error())?),
            None => self.keys.recipient().filter(|_| is_scheduled),
        };
        Ok(key)
    }

    fn unusable_key_error(&self) -> BackupError {
        let place = &self.name;
        BackupError::Damaged(format!("the newest backup in {place} names an invalid key"))
    }

    /// Encrypts a file, if this location is encrypted.
    pub(super) async fn encrypt_if_enabled(&self, plain: Vec<u8>) -> Result<Vec<u8>, BackupError> {
        let Some(recipient) = self.recipient.clone() else {
            return Ok(plain);
        };
        tokio::task::spawn_blocking(move || age::encrypt(&recipient, &plain))
            .await
            .map_err(BackupError::store)?
            .ok_or_else(|| self.unusable_key_error())
    }

    fn store_error(&self, error: &object_store::Error) -> BackupError {
        BackupError::Store(format!("{}: {error}", self.name))
    }

    /// Lists the files of all backups.
    pub async fn list(&self) -> Result<Listing, BackupError> {
        let top = self.store.list_with_delimiter(None).await.map_err(|e| self.store_error(&e))?;
        let mut files = BTreeMap::new();
        for folder in top.common_prefixes {
            if time_from_backup_id(folder.as_ref()).is_some() {
                let found = self
                    .store
                    .list_with_delimiter(Some(&folder))
                    .await
                    .map_err(|e| self.store_error(&e))?;
                files.extend(
                    found.objects.into_iter().map(|file| (file.location.to_string(), file.size)),
                );
            }
        }
        Ok(Listing(files))
    }

    /// The files in a directory, named with that directory, and when each was written.
    pub(super) async fn files_in(
        &self,
        dir: &str,
    ) -> Result<BTreeMap<String, Timestamp>, BackupError> {
        let files = self
            .store
            .list_with_delimiter(Some(&Path::from(dir)))
            .await
            .map_err(|e| self.store_error(&e))?
            .objects
            .into_iter()
            .map(|file| {
                let written_at = super::timestamp(file.last_modified.timestamp_micros());
                (file.location.to_string(), written_at)
            });
        Ok(files.collect())
    }

    /// The names of the directories in a directory.
    pub(super) async fn folders_in(&self, dir: &str) -> Result<Vec<String>, BackupError> {
        let found = self.store.list_with_delimiter(Some(&Path::from(dir))).await;
        let folders = found.map_err(|e| self.store_error(&e))?.common_prefixes;
        Ok(folders.iter().filter_map(|folder| folder.filename().map(str::to_owned)).collect())
    }

    pub(super) async fn has_file(&self, name: &str) -> Result<bool, BackupError> {
        match self.store.head(&Path::from(name)).await {
            Ok(_) => Ok(true),
            Err(object_store::Error::NotFound { .. }) => Ok(false),
            Err(error) => Err(self.store_error(&error)),
        }
    }

    /// Writes a message after its checksum.
    pub(super) async fn write_message(
        &self,
        name: &str,
        message: &impl Message,
    ) -> Result<(), BackupError> {
        let mut file = message.encode_to_vec();
        let checksum = crc32c::crc32c(&file).to_le_bytes();
        file.splice(..0, checksum);
        self.write(name, self.encrypt_if_enabled(file).await?).await
    }

    /// Reads what [`Self::write_message`] wrote; `None` if it is damaged or gone.
    pub(super) async fn read_message<M: Message + Default>(
        &self,
        name: &str,
    ) -> Result<Option<M>, BackupError> {
        let decrypt = |file: Bytes| {
            if age::is_encrypted(&file) {
                self.keys.decrypt(name, &file).map(Bytes::from)
            } else {
                Ok(file)
            }
        };
        let file = match self.read(name).await.and_then(decrypt) {
            Err(BackupError::Damaged(_)) => return Ok(None),
            file => file?,
        };
        let body = file
            .split_first_chunk::<4>()
            .filter(|(sum, body)| u32::from_le_bytes(**sum) == crc32c::crc32c(body));
        Ok(body.and_then(|(_, body)| M::decode(body).ok()))
    }

    pub(super) async fn read(&self, name: &str) -> Result<Bytes, BackupError> {
        let read = async { self.store.get(&Path::from(name)).await?.bytes().await };
        read.await.map_err(|error| self.read_error(name, &error))
    }

    /// Reads at most the first `bytes` of a file.
    pub(super) async fn read_start(&self, name: &str, bytes: u64) -> Result<Bytes, BackupError> {
        match self.store.get_range(&Path::from(name), 0..bytes).await {
            Ok(start) => Ok(start),
            // An empty file has no such range, and stores differ in how they say so.
            Err(_) => self.read(name).await,
        }
    }

    fn read_error(&self, name: &str, error: &object_store::Error) -> BackupError {
        match error {
            object_store::Error::NotFound { .. } => {
                BackupError::Damaged(format!("{name} is missing"))
            }
            error => self.store_error(error),
        }
    }

    pub(super) async fn write(&self, name: &str, bytes: Vec<u8>) -> Result<(), BackupError> {
        self.store
            .put(&Path::from(name), bytes.into())
            .await
            .map(drop)
            .map_err(|e| self.store_error(&e))
    }

    pub(super) async fn delete(&self, name: &str) -> Result<(), BackupError> {
        match self.store.delete(&Path::from(name)).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.store_error(&error)),
        }
    }

    /// Writes pages as a new object.
    pub async fn put(&self, stem: &str, pages: Vec<u8>) -> Result<Object, BackupError> {
        let pages = self.encrypt_if_enabled(pages).await?;
        let suffix = self.recipient.as_ref().map_or(PAGES_SUFFIX, |_| ENCRYPTED_PAGES_SUFFIX);
        let (sha256, pages) =
            tokio::task::spawn_blocking(|| (hex::encode(Sha256::digest(&pages)), pages))
                .await
                .map_err(BackupError::store)?;
        let object = Object { name: format!("{stem}{suffix}"), bytes: pages.len() as u64, sha256 };
        self.write(&object.name, pages).await?;
        Ok(object)
    }

    /// Reads, checks and decrypts an object.
    pub async fn get(&self, object: &Object) -> Result<Bytes, BackupError> {
        let bytes = self.read(&object.name).await?;
        if hex::encode(Sha256::digest(&bytes)) != object.sha256 {
            return Err(BackupError::Damaged(format!(
                "{} does not match its checksum",
                object.name
            )));
        }
        if object.name.ends_with(ENCRYPTED_PAGES_SUFFIX) {
            self.keys.decrypt(&object.name, &bytes).map(Bytes::from)
        } else {
            Ok(bytes)
        }
    }

    /// Reads a backup's catalog, and returns it with its hash.
    pub(super) async fn read_catalog(
        &self,
        manifest: &Manifest,
        mut decoder: CatalogDecoder,
    ) -> Result<(CatalogParts, u128), BackupError> {
        self.keys.require_key_for(manifest)?;
        for object in &manifest.catalog.state {
            let pages = self.get(object).await?;
            import::decode_catalog_pages(&mut decoder, &pages).map_err(BackupError::Damaged)?;
        }
        let hash = decoder.hash();
        Ok((decoder.finish().map_err(BackupError::Damaged)?, hash))
    }

    /// A cluster's oldest backup whose manifest is intact.
    pub(super) async fn oldest_backup_of_cluster(
        &self,
        cluster: &str,
    ) -> Result<Option<Manifest>, BackupError> {
        let listing = self.list().await?;
        for id in listing.ids() {
            match self.read_manifest(id).await {
                Ok(manifest) if manifest.cluster == cluster => return Ok(Some(manifest)),
                Ok(_) | Err(BackupError::Damaged(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    pub(super) fn manifest_name(id: &str) -> String {
        format!("{id}/{MANIFEST}")
    }

    /// Writes the manifest, which completes a backup.
    pub async fn put_manifest(&self, manifest: &Manifest) -> Result<(), BackupError> {
        let text = serde_json::to_vec_pretty(manifest).map_err(BackupError::store)?;
        self.write(&Self::manifest_name(&manifest.id), text).await
    }

    /// Reads the manifest of a backup.
    pub async fn read_manifest(&self, id: &str) -> Result<Manifest, BackupError> {
        let name = Self::manifest_name(id);
        let manifest: Manifest = serde_json::from_slice(&self.read(&name).await?)
            .map_err(|e| BackupError::Damaged(format!("{name} cannot be read: {e}")))?;
        if manifest.format > ENCRYPTED_FORMAT {
            return Err(BackupError::Damaged(format!(
                "{name} has format {}, but this version reads formats up to {ENCRYPTED_FORMAT}",
                manifest.format
            )));
        }
        Ok(manifest)
    }

    /// Deletes the files of a failed backup.
    pub async fn discard_failed_backup(&self, stem: &str) -> Result<(), BackupError> {
        for name in self.list().await?.0.keys().filter(|name| name.starts_with(stem)) {
            self.delete(name).await?;
        }
        Ok(())
    }

    /// Deletes the cluster's backups that are older than the retention of `newest`, and then the
    /// objects of that age that no backup needs. A backup must also be older than its own
    /// `promised_days`. Nothing is deleted while a manifest cannot be read, because the objects
    /// that it needs are unknown.
    pub async fn prune(
        &self,
        newest: &Manifest,
        now: Timestamp,
        promised_days: impl Fn(&Manifest) -> u16,
    ) -> Result<Vec<String>, BackupError> {
        let listing = self.list().await?;
        let is_older = |name: &str, days: u16| {
            let before = now - SignedDuration::from_hours(24 * i64::from(days));
            name.split('/').next().and_then(time_from_backup_id).is_some_and(|at| at < before)
        };
        let is_old = |name: &str| is_older(name, newest.keep_days);

        let mut old = Vec::new();
        let mut needed = BTreeSet::new();
        for id in listing.ids() {
            let manifest = self.read_manifest(id).await?;
            let has_expired = is_old(id) && is_older(id, promised_days(&manifest));
            if has_expired && manifest.cluster == newest.cluster && id != newest.id {
                old.push(id.to_owned());
            } else {
                needed.extend(manifest.objects().map(|object| object.name.clone()));
            }
        }

        for id in &old {
            self.delete(&Self::manifest_name(id)).await?;
        }
        for name in &listing.objects() {
            if is_old(name) && !needed.contains(name) {
                self.delete(name).await?;
            }
        }
        Ok(old)
    }
}
