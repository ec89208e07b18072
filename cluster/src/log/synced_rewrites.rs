//! A file system wrapper that syncs each write to a rewrite file before the next one starts.
//!
//! raft-engine writes several records to such a file and syncs once at the end. That loses no data,
//! because the old files are deleted afterwards, but a power cut could leave a bad record before
//! good ones, which the log would report as damage.

use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};
use std::io::{Result, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::Arc;

/// The extension of rewrite files.
const REWRITE_EXTENSION: &str = "rewrite";

pub(crate) struct SyncedRewrites<F>(pub Arc<F>);

pub(crate) struct OpenFile<H> {
    handle: Arc<H>,
    rewritten: bool,
}

impl<H> OpenFile<H> {
    fn new(path: &Path, handle: H) -> OpenFile<H> {
        OpenFile {
            handle: Arc::new(handle),
            rewritten: path.extension().is_some_and(|e| e == REWRITE_EXTENSION),
        }
    }
}

impl<H: Handle> Handle for OpenFile<H> {
    fn truncate(&self, offset: usize) -> Result<()> {
        self.handle.truncate(offset)
    }

    fn file_size(&self) -> Result<usize> {
        self.handle.file_size()
    }

    fn sync(&self) -> Result<()> {
        self.handle.sync()
    }
}

pub(crate) struct SyncingWriter<W, H> {
    writer: W,
    file: Arc<OpenFile<H>>,
}

impl<W: Write, H: Handle> Write for SyncingWriter<W, H> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let written = self.writer.write(bytes)?;
        if self.file.rewritten {
            self.file.sync()?;
        }
        Ok(written)
    }

    fn flush(&mut self) -> Result<()> {
        self.writer.flush()
    }
}

impl<W: Seek, H> Seek for SyncingWriter<W, H> {
    fn seek(&mut self, to: SeekFrom) -> Result<u64> {
        self.writer.seek(to)
    }
}

impl<W: WriteExt, H> WriteExt for SyncingWriter<W, H> {
    fn truncate(&mut self, offset: usize) -> Result<()> {
        self.writer.truncate(offset)
    }

    fn allocate(&mut self, offset: usize, size: usize) -> Result<()> {
        self.writer.allocate(offset, size)
    }
}

impl<F: FileSystem> FileSystem for SyncedRewrites<F> {
    type Handle = OpenFile<F::Handle>;
    type Reader = F::Reader;
    type Writer = SyncingWriter<F::Writer, F::Handle>;

    fn create<P: AsRef<Path>>(&self, path: P) -> Result<Self::Handle> {
        let handle = self.0.create(&path)?;
        Ok(OpenFile::new(path.as_ref(), handle))
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> Result<Self::Handle> {
        let handle = self.0.open(&path, permission)?;
        Ok(OpenFile::new(path.as_ref(), handle))
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        self.0.delete(path)
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> Result<()> {
        self.0.rename(from, to)
    }

    fn new_reader(&self, file: Arc<Self::Handle>) -> Result<Self::Reader> {
        self.0.new_reader(file.handle.clone())
    }

    fn new_writer(&self, file: Arc<Self::Handle>) -> Result<Self::Writer> {
        let writer = self.0.new_writer(file.handle.clone())?;
        Ok(SyncingWriter { writer, file })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use parking_lot::Mutex;
    use raft_engine::env::DefaultFileSystem;

    type RealHandle = <DefaultFileSystem as FileSystem>::Handle;

    /// Notes the size of a file at each of its syncs.
    #[derive(Default)]
    struct SyncRecordingFileSystem(Arc<Mutex<Vec<usize>>>);

    struct SyncRecordingHandle(Arc<RealHandle>, Arc<Mutex<Vec<usize>>>);

    impl Handle for SyncRecordingHandle {
        fn truncate(&self, offset: usize) -> Result<()> {
            self.0.truncate(offset)
        }
        fn file_size(&self) -> Result<usize> {
            self.0.file_size()
        }
        fn sync(&self) -> Result<()> {
            self.1.lock().push(self.0.file_size()?);
            self.0.sync()
        }
    }

    impl FileSystem for SyncRecordingFileSystem {
        type Handle = SyncRecordingHandle;
        type Reader = <DefaultFileSystem as FileSystem>::Reader;
        type Writer = <DefaultFileSystem as FileSystem>::Writer;

        fn create<P: AsRef<Path>>(&self, path: P) -> Result<SyncRecordingHandle> {
            let real = DefaultFileSystem.create(path)?;
            Ok(SyncRecordingHandle(Arc::new(real), self.0.clone()))
        }
        fn open<P: AsRef<Path>>(
            &self,
            path: P,
            permission: Permission,
        ) -> Result<SyncRecordingHandle> {
            let real = DefaultFileSystem.open(path, permission)?;
            Ok(SyncRecordingHandle(Arc::new(real), self.0.clone()))
        }
        fn delete<P: AsRef<Path>>(&self, path: P) -> Result<()> {
            DefaultFileSystem.delete(path)
        }
        fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> Result<()> {
            DefaultFileSystem.rename(from, to)
        }
        fn new_reader(&self, handle: Arc<SyncRecordingHandle>) -> Result<Self::Reader> {
            DefaultFileSystem.new_reader(handle.0.clone())
        }
        fn new_writer(&self, handle: Arc<SyncRecordingHandle>) -> Result<Self::Writer> {
            DefaultFileSystem.new_writer(handle.0.clone())
        }
    }

    #[test]
    fn only_rewritten_entries_are_synced_write_by_write() {
        let dir = tempfile::tempdir().expect("a folder");
        for (name, syncs) in [("1.raftlog", vec![]), ("1.rewrite", vec![3, 5])] {
            let noting = SyncRecordingFileSystem::default();
            let noted = noting.0.clone();
            let system = SyncedRewrites(Arc::new(noting));
            let file = system.create(dir.path().join(name)).expect("a file");
            let mut writer = system.new_writer(Arc::new(file)).expect("a writer");
            writer.write_all(b"one").expect("written");
            writer.write_all(b"23").expect("written");
            assert_eq!(*noted.lock(), syncs, "{name}");
        }
    }
}
