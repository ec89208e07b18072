//! Keeps other local users out of a data directory, and explains files that belong to one of them.

use rustix::fs::Access;
use rustix::io::Errno;
use rustix::process::{getegid, geteuid};
use std::fs::{self, DirBuilder, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::Path;

const PRIVATE_MODE: u32 = 0o700;
/// The permissions to list or enter a directory.
const GROUP_READ_BITS: u32 = 0o050;
const OTHER_READ_BITS: u32 = 0o005;
/// The entries of a data directory that a node must be able to write to.
const REQUIRED_WRITABLE_PATHS: [&str; 4] = ["lock", "log", "checkpoints", "history"];

fn is_owned_by_current_user(metadata: &Metadata) -> bool {
    metadata.uid() == geteuid().as_raw()
}

/// Creates a directory that only this user can enter, unless it exists. Missing parents get the
/// usual permissions.
///
/// # Errors
/// It cannot be created.
pub fn create_private_dir(dir: &Path) -> io::Result<()> {
    if let Some(parent) = dir.parent() {
        fs::create_dir_all(parent)?;
    }
    DirBuilder::new().recursive(true).mode(PRIVATE_MODE).create(dir)
}

/// Closes an existing directory to other users, if it belongs to this one.
pub(super) fn make_private(dir: &Path) {
    if fs::metadata(dir).is_ok_and(|metadata| is_owned_by_current_user(&metadata)) {
        // Some file systems have no permissions. The node then starts with a warning.
        let _ = fs::set_permissions(dir, Permissions::from_mode(PRIVATE_MODE));
    }
}

/// Returns a warning if other users can read a data directory.
pub fn readable_by_others_warning(dir: &Path) -> Option<String> {
    let metadata = fs::metadata(dir).ok()?;
    // In a directory of another user, such as a Kubernetes volume, the node needs the group's
    // access.
    let (unwanted, mode) = if is_owned_by_current_user(&metadata) {
        (GROUP_READ_BITS | OTHER_READ_BITS, "700")
    } else {
        (OTHER_READ_BITS, "o-rwx")
    };
    let dir = dir.display();
    (metadata.mode() & unwanted != 0).then(|| {
        format!(
            "other users of this machine can read the data directory {dir}, which holds customer data; \
             run `chmod {mode} {dir}`"
        )
    })
}

/// Explains why a node cannot use its data directory after another user has written it.
pub(super) fn describe_file_ownership_problem(dir: &Path) -> Option<String> {
    let chown =
        format!("sudo chown -R {}:{} {}", geteuid().as_raw(), getegid().as_raw(), dir.display());

    // `chown -R` is dangerous in a directory that is not Sojourn's, so the advice is conditional
    // unless the contents can be seen.
    if let Some(owner) = owner_if_inaccessible(dir, Access::EXEC_OK) {
        return Some(format!(
            "it cannot be written, because it belongs to {owner}; if that user created it with `restore`, give this user \
             write access with `{chown}`, and otherwise choose another with --data"
        ));
    }
    if !dir.join("FORMAT").exists() {
        return None;
    }

    REQUIRED_WRITABLE_PATHS.into_iter().find_map(|name| {
        let owner = owner_if_inaccessible(&dir.join(name), Access::WRITE_OK)?;
        Some(format!(
            "it cannot be written, because `{name}` belongs to {owner}, as happens when that user runs `restore` or \
             `repair`; give this user write access with `{chown}`"
        ))
    })
}

/// Names the owner of `path`, if that is another user and this one lacks `access`.
fn owner_if_inaccessible(path: &Path, access: Access) -> Option<String> {
    let metadata = fs::metadata(path).ok()?;
    let is_denied = rustix::fs::access(path, access) == Err(Errno::ACCESS);
    (is_denied && !is_owned_by_current_user(&metadata)).then(|| match metadata.uid() {
        0 => "root".to_owned(),
        uid => format!("user {uid}"),
    })
}
