//! Reads a secret's file, which may be a pipe that a secret manager writes to.

use super::MAX_FILE_BYTES;
use rustix::fs::{Mode, OFlags};
use sojourn_cluster::blocking;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// How long to wait for a program to open a pipe for writing.
const PIPE_WRITER_TIMEOUT: Duration = Duration::from_secs(10);
const PIPE_POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) fn read_file(path: &Path) -> io::Result<String> {
    if std::fs::metadata(path)?.file_type().is_fifo() {
        blocking::block_in_place(|| read_pipe(path, PIPE_WRITER_TIMEOUT))
    } else {
        read_text_up_to_limit(&File::open(path)?)
    }
}

fn read_pipe(path: &Path, writer_timeout: Duration) -> io::Result<String> {
    // An ordinary open would wait for a writer forever. A read waits only if there is one.
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let pipe = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    rustix::fs::fcntl_setfl(&pipe, OFlags::empty())?;

    let deadline = Instant::now() + writer_timeout;
    while Instant::now() < deadline {
        let text = read_text_up_to_limit(&pipe)?;
        if !text.is_empty() {
            return Ok(text);
        }
        std::thread::sleep(PIPE_POLL_INTERVAL);
    }
    Err(io::Error::new(io::ErrorKind::TimedOut, "it is a pipe, and nothing writes to it"))
}

fn read_text_up_to_limit(file: &File) -> io::Result<String> {
    io::read_to_string(file.take(MAX_FILE_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_read_from_a_named_pipe_or_times_out_without_a_writer() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("secret");
        assert!(std::process::Command::new("mkfifo").arg(&path).status()?.success());

        let unwritten = read_pipe(&path, Duration::from_millis(50));
        assert_eq!(unwritten.map_err(|error| error.kind()), Err(io::ErrorKind::TimedOut));

        let secret = std::thread::scope(|scope| {
            scope.spawn(|| std::fs::write(&path, "open sesame"));
            read_file(&path)
        })?;
        assert_eq!(secret, "open sesame");
        Ok(())
    }
}
