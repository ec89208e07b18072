//! Compares the indexed lookups with a scan of all erasures.

use super::*;

fn erasure(n: i64) -> Erasure {
    let location = stored::ErasureLocation { place: "/a".to_owned(), recorded_at: n % 2 };
    Erasure {
        id: format!("{:03}", n * 37 % 211),
        workspace: format!("w{}", n % 2),
        request_id: format!("q{}", n / 2),
        records: vec![format!("r{}", n % 50)],
        addresses: vec![format!("a{}", n % 60)],
        erased_at: n % 7 * 10,
        settled_at: n % 5,
        confirmed_at: n % 11 / 6,
        locations: Vec::from_iter((n % 3 > 0).then_some(location)),
        ..Erasure::default()
    }
}

/// 211 erasures, most of which have replaced an earlier one.
fn sample_erasures() -> Erasures {
    let mut erasures = Erasures::default();
    (0..400).for_each(|n| erasures.put(erasure(n)));
    erasures
}

#[test]
fn indexed_lookups_return_the_same_erasures_as_a_full_scan() {
    let erasures = sample_erasures();
    let mut all: Vec<_> = (189..400).map(erasure).collect();
    all.sort_by(|a, b| a.id.cmp(&b.id));
    assert_eq!(Vec::from_iter(erasures.all()), all);
    assert_eq!(erasures.latest().as_ref(), all.last());
    let open = all.iter().filter(|e| e.settled_at == 0 || !is_recorded_in_backups(e));
    assert!(erasures.unfinished().eq(open));
    assert!(erasures.erased_until().eq([("w0", 60), ("w1", 60)]));
    let newest = || all.iter().rev().cloned();
    for one in (0..400).step_by(13).map(erasure) {
        let same = newest().filter(|e| e.records == one.records);
        assert!(erasures.find_by_record(&one.records[0]).eq(same));
        let same = newest().filter(|e| e.addresses == one.addresses);
        assert!(erasures.find_by_address(&one.addresses[0]).eq(same));
        let own = || newest().filter(|e| e.workspace == one.workspace);
        let page = erasures.in_workspace(&one.workspace, Some(&one.id));
        assert!(page.eq(own().filter(|e| e.id <= one.id)));
        let started = own().find(|e| e.request_id == one.request_id);
        assert_eq!(erasures.find_by_request_id(&one.workspace, &one.request_id), started);
    }
}

/// At level 8, replicas scanned every erasure when they recorded a backup, so the indexed version
/// must produce the same state.
#[test]
fn recording_a_backup_by_index_updates_the_same_erasures_as_a_full_scan() {
    let mut erasures = sample_erasures();
    let mut all: Vec<_> = erasures.all().collect();
    for (place, at) in [("/a", 30), ("/b", 45), ("/a", 99), ("/b", i64::MAX), ("/c", -1)] {
        for erasure in &mut all {
            let listed = erasure.locations.iter_mut().find(|l| l.place == place);
            if (1..=at).contains(&erasure.erased_at) {
                if let Some(listed) = listed.filter(|l| l.recorded_at == 0) {
                    listed.recorded_at = at;
                }
            } else if listed.is_none() {
                erasure
                    .locations
                    .push(stored::ErasureLocation { place: place.to_owned(), recorded_at: 0 });
            }
        }
        erasures.record_backup(&BackupInfo {
            place: place.to_owned(),
            at,
            ..BackupInfo::default()
        });
        assert_eq!(Vec::from_iter(erasures.all()), all, "{place} at {at}");
    }
}
