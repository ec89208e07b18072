//! Runs the journey tests in `tests/interactions`, which cover interactions between features.

use crate::helper::compile;
use sojourn_journey::testing::testfile;
use std::fs;
use std::path::Path;

#[test]
#[expect(clippy::disallowed_methods, reason = "the examples are files")]
fn every_feature_interaction_test_file_passes() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/interactions");
    let read = |name: &str| fs::read_to_string(folder.join(name)).expect(name);
    let mut count = 0;
    let mut failures = Vec::new();
    for entry in fs::read_dir(&folder).expect("the folder") {
        let file_name = entry.expect("an entry").file_name();
        let name = file_name.to_string_lossy();
        let Some(stem) = name.strip_suffix(".test.yaml") else {
            continue;
        };
        let journey = compile(&read(&format!("{stem}.yaml")));
        let report = testfile::run(&read(&name), &journey);
        for test in report.unwrap_or_else(|e| panic!("{name}: {e:?}")).tests {
            count += 1;
            let failed = test.failures.iter();
            failures.extend(failed.map(|failure| format!("{name}: {}: {failure}", test.name)));
        }
    }
    assert!(count > 0, "no tests in {}", folder.display());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
