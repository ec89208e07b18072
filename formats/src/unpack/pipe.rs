//! Runs a decoder on a thread of its own and reads its output as a stream. The libraries' readers
//! borrow from their archives, and some panic on damaged files; a thread contains both problems.

use super::{BUFFER_BYTES, damaged_file};
use std::io::{self, BufWriter, Cursor, Read, Write};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

/// The number of chunks that the decoder may queue ahead of the reader.
const MAX_QUEUED_CHUNKS: usize = 2;
/// The decoder thread's stack size. It is large because nested Parquet schemas are read
/// recursively.
const STACK_BYTES: usize = 64 << 20;

enum DecoderMessage {
    Chunk(Vec<u8>),
    End(io::Result<()>),
}

pub(super) struct Pipe {
    what: &'static str,
    messages: Receiver<DecoderMessage>,
    chunk: Cursor<Vec<u8>>,
    end: Option<io::Result<()>>,
}

struct PipeWriter(SyncSender<DecoderMessage>);

/// Starts `decode`, which stops at its next write once the pipe is dropped. `what` names the kind
/// of file in errors.
pub(super) fn spawn_decoder(
    what: &'static str,
    decode: impl FnOnce(&mut dyn Write) -> io::Result<()> + Send + 'static,
) -> io::Result<Pipe> {
    let (sender, messages) = sync_channel(MAX_QUEUED_CHUNKS);
    let thread = std::thread::Builder::new().name("unpack".to_owned());
    thread.stack_size(STACK_BYTES).spawn(move || {
        let mut out = BufWriter::with_capacity(BUFFER_BYTES, PipeWriter(sender.clone()));
        let decoded = decode(&mut out);
        let flushed = out.flush();
        // Sending fails only if the reader has been dropped.
        let _ = sender.send(DecoderMessage::End(decoded.and(flushed)));
    })?;
    Ok(Pipe { what, messages, chunk: Cursor::default(), end: None })
}

impl Write for PipeWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.send(DecoderMessage::Chunk(bytes.to_vec()));
        sent.map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Pipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.chunk.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            match &self.end {
                Some(Ok(())) => return Ok(0),
                Some(Err(error)) => return Err(io::Error::new(error.kind(), error.to_string())),
                None => {}
            }
            match self.messages.recv() {
                Ok(DecoderMessage::Chunk(chunk)) => self.chunk = Cursor::new(chunk),
                Ok(DecoderMessage::End(end)) => self.end = Some(end),
                Err(_) => self.end = Some(Err(damaged_file(self.what, "unexpected content"))),
            }
        }
    }
}
