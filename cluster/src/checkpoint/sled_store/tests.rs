use super::*;

const GROUP_A: GroupId = GroupId(3);
const GROUP_B: GroupId = GroupId(7);

/// Retries `call` until sled releases its file lock, which happens shortly after it closes.
fn retry_while_locked<T>(mut call: impl FnMut() -> Result<T, StoreFault>) -> Result<T, StoreFault> {
    let until = std::time::Instant::now() + std::time::Duration::from_secs(20);
    loop {
        match call() {
            Err(fault)
                if fault.what.contains("acquire lock") && std::time::Instant::now() < until =>
            {
                std::thread::yield_now();
            }
            other => return other,
        }
    }
}

fn fail(store: &SledStore) {
    let failed: Result<(), StoreFault> =
        store.with_sled("failing", |_| Err(sled::Error::Unsupported("on purpose".into())));
    assert!(failed.is_err());
}

fn bytes(seed: u32, length: usize) -> Vec<u8> {
    let mut state = seed | 1;
    let next = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    };
    std::iter::repeat_with(next).take(length).collect()
}

#[test]
fn chunks_of_every_size_are_read_as_they_were_stored() {
    let dir = tempfile::tempdir().expect("a folder");
    let (store, _) = SledStore::open(&dir.path().join("c"), 1 << 20).expect("opens");
    let sizes = [0, 1, PIECE_BYTES, PIECE_BYTES + 1, 1 << 20, 2 * PIECE_BYTES, 3];
    let chunks: Vec<Vec<u8>> = (1..).zip(sizes).map(|(n, size)| bytes(n, size)).collect();
    store.put_chunks(GROUP_A, 1, 0, &chunks).expect("stores");
    store.put_chunks(GROUP_A, 2, 0, &[b"next".to_vec()]).expect("stores");
    for first in 0..=sizes.len() {
        let mut found = Vec::new();
        let read = store.read_chunks_from(GROUP_A, 1, first as u32, &mut |number, chunk| {
            found.push((number as usize, chunk.to_vec()));
            Ok(())
        });
        read.expect("reads");
        let expected = chunks.iter().cloned().enumerate().skip(first);
        assert!(found == expected.collect::<Vec<_>>(), "from {first}");
    }
    while store.delete_chunks(GROUP_A, 1, 100).expect("removes") == 100 {}
    assert_eq!(store.generations(GROUP_A).expect("lists"), [2]);
}

#[test]
fn a_chunk_that_an_earlier_version_stored_whole_is_read() {
    let dir = tempfile::tempdir().expect("a folder");
    let (store, _) = SledStore::open(&dir.path().join("c"), 1 << 20).expect("opens");
    let chunk = bytes(7, 300_000);
    let key = [0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0];
    store
        .with_sled("storing as before", |open| open.chunks.insert(key, chunk.as_slice()).map(drop))
        .expect("stores");
    store.put_chunks(GROUP_A, 1, 1, &[bytes(8, 20_000)]).expect("stores");
    let mut found = Vec::new();
    let read = store.read_chunks(GROUP_A, 1, &mut |number, chunk| {
        found.push((number, chunk.to_vec()));
        Ok(())
    });
    read.expect("reads");
    assert!(found == [(0, chunk), (1, bytes(8, 20_000))]);
}

#[test]
fn the_space_of_deleted_chunks_is_reused() {
    for size in [3 << 10, 8 << 10, 200 << 10] {
        let dir = tempfile::tempdir().expect("a folder");
        let (store, _) = SledStore::open(&dir.path().join("c"), 1 << 20).expect("opens");
        let each = (1 << 20) / size;
        let mut used = Vec::new();
        let chunks = [bytes(1, size)];
        for generation in 1..=20_u32 {
            for first in 0..each {
                store
                    .put_chunks(GROUP_A, generation.into(), first as u32, &chunks)
                    .expect("stores");
            }
            store.flush(GROUP_A).expect("flushes");
            while store.delete_chunks(GROUP_A, u64::from(generation) - 1, 100).expect("removes")
                == 100
            {}
            used.push(store.used_bytes() >> 20);
        }
        assert!(used[19] <= 16, "chunks of {size} bytes, MiB after each: {used:?}");
    }
}

#[test]
fn flush_reports_writes_lost_in_another_groups_failure() {
    let dir = tempfile::tempdir().expect("a folder");
    let (store, _) = SledStore::open(&dir.path().join("c"), 1 << 20).expect("opens");
    store.put_chunks(GROUP_A, 1, 0, &[b"a".to_vec()]).expect("stores");
    store.put_chunks(GROUP_B, 1, 0, &[b"b".to_vec()]).expect("stores");
    store.flush(GROUP_B).expect("nothing has failed yet");
    fail(&store);
    // A's first chunk was flushed with B's. Its next chunk is lost in the failure.
    retry_while_locked(|| store.flush(GROUP_A)).expect("all of it is there");
    store.put_chunks(GROUP_A, 2, 0, &[b"c".to_vec()]).expect("stores");
    fail(&store);
    retry_while_locked(|| store.put_chunks(GROUP_A, 2, 1, &[b"d".to_vec()])).expect("stores");
    store.put_manifest(GROUP_B, b"b").expect("stores");
    store.flush(GROUP_B).expect("B has lost nothing");
    let error = store.flush(GROUP_A).expect_err("the first chunk may be gone");
    assert!(error.what.contains("were lost when the store failed"), "{}", error.what);
    // the next attempt starts over
    store.put_chunks(GROUP_A, 3, 0, &[b"e".to_vec()]).expect("stores");
    store.flush(GROUP_A).expect("all of it is there");
    // A lost manifest is detected too.
    store.put_manifest(GROUP_A, b"m").expect("stores");
    fail(&store);
    let error = retry_while_locked(|| store.flush(GROUP_A)).expect_err("the manifest may be gone");
    assert!(error.what.contains("were lost when"), "{}", error.what);
}
