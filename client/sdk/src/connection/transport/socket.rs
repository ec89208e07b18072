//! Connects to Unix sockets, including those whose path is too long for a socket address.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// The longest socket path that every Unix accepts.
const MAX_PATH_BYTES: usize = 103;

/// A socket path that fits in a socket address, valid until this value is dropped. On Linux, a long
/// path is shortened by opening its directory and going through `/proc/self/fd`.
#[derive(Debug)]
#[doc(hidden)]
pub struct SocketPath {
    path: PathBuf,
    _directory: Option<File>,
}

impl SocketPath {
    /// Shortens the path if it is too long.
    ///
    /// # Errors
    /// If the directory cannot be opened.
    pub fn new(path: &Path) -> io::Result<SocketPath> {
        let is_long = path.as_os_str().len() > MAX_PATH_BYTES;
        #[cfg(target_os = "linux")]
        if is_long
            && let Some(directory) = path.parent()
            && let Some(name) = path.file_name()
        {
            use std::os::fd::AsRawFd as _;
            let directory = File::open(directory)?;
            let alias = format!("/proc/self/fd/{}", directory.as_raw_fd());
            return Ok(SocketPath {
                path: Path::new(&alias).join(name),
                _directory: Some(directory),
            });
        }
        if is_long {
            let text = format!("the path of a socket is limited to {MAX_PATH_BYTES} bytes");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
        }
        Ok(SocketPath { path: path.to_owned(), _directory: None })
    }

    /// Returns the path to bind or connect to.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

#[cfg(unix)]
pub(super) async fn connect(
    path: &Path,
) -> Result<tokio::net::UnixStream, sojourn_types::internal::ExplainedError> {
    let connected = async {
        let short = SocketPath::new(path)?;
        tokio::net::UnixStream::connect(short.path()).await
    };
    connected.await.map_err(|error| {
        let advice = match error.kind() {
            io::ErrorKind::PermissionDenied => "run this as root or as the user that runs the node",
            _ => "check that a node is running with this data directory",
        };
        sojourn_types::internal::ExplainedError(format!("{error}; {advice}"))
    })
}

#[cfg(not(unix))]
pub(super) async fn connect(_: &Path) -> io::Result<tokio::net::TcpStream> {
    Err(io::ErrorKind::Unsupported.into())
}
