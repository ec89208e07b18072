//! Tests simulating realistic files: amounts, repeated IDs, and the order of rows.

use super::{Folder, json, run};
use sojourn_client::cli::Exit;
use std::path::Path;

const PATRON_JOURNEY: &str = "\
journey: patron
entry:
  - on: gift.given
stages:
  - stage: friend
    transitions:
      - { to: patron, on: gift.given, when: signal.data.amount > 100 }
  - stage: patron
    end: patron
";

/// Simulates the `PATRON_JOURNEY` journey, reading each row as a `gift.given` signal.
async fn simulate(folder: &Folder, inputs: &[&Path], more: &[&str]) -> (Exit, String, String) {
    let journey = folder.file("patron.yaml", PATRON_JOURNEY).display().to_string();
    let mut words = vec!["simulate", &journey, "--json", "--customer", "card=card"];
    let inputs: Vec<String> = inputs.iter().map(|f| f.display().to_string()).collect();
    words.extend(inputs.iter().flat_map(|input| ["--input", input]));
    words.extend(["--type-const", "gift.given", "--id", "id", "--time", "time"]);
    words.extend(more);
    run(&words).await
}

#[tokio::test]
async fn a_simulation_reports_an_incident_if_the_amount_column_is_read_as_text() {
    let folder = Folder::new();
    let gifts = "id;time;card;Amount\n\
                 1;2026-03-05T09:00:00Z;c1;5\n\
                 2;2026-03-05T10:00:00Z;c1;250,50\n";
    let file = folder.file("gifts.csv", gifts);
    let (exit, data, stderr) = simulate(&folder, &[&file], &["--data", "amount:text"]).await;
    assert_eq!(exit, Exit::Done);
    assert!(stderr.contains("warning: 1 incident:\n  1 × patron: "), "{stderr}");
    let report = json(&data);
    assert_eq!(report["reports"][0]["incidents"], 1);
    assert!(
        report["incidents"][0]["message"].as_str().is_some_and(|m| m.contains("text")),
        "{report}"
    );

    for numbers in [&["--data", "amount:number", "--decimal-comma"][..], &["--data", "amount"]] {
        let (exit, data, stderr) = simulate(&folder, &[&file], numbers).await;
        assert_eq!(exit, Exit::Done);
        assert!(!stderr.contains("incident"), "{stderr}");
        assert_eq!(json(&data)["reports"][0]["outcomes"][0]["outcome"], "patron");
    }
}

#[tokio::test]
async fn a_repeated_id_with_different_content_is_reported() {
    let folder = Folder::new();
    // The `id` column holds the order number, which is not unique for each line item.
    let lines = "id,time,card,item\n\
                 7,2026-03-05T09:00:00Z,c1,tea\n\
                 7,2026-03-05T09:00:00Z,c1,milk\n\
                 7,2026-03-05T09:00:00Z,c1,tea\n\
                 7,2026-03-05T09:00:00Z,c2,tea\n";
    let file = folder.file("lines.csv", lines);
    let (exit, data, _) = simulate(&folder, &[&file], &[]).await;
    let report = json(&data);
    assert_eq!(exit, Exit::Done);
    assert_eq!(
        (
            &report["fates"]["duplicate"],
            &report["first_fates"]["started"],
            &report["content_differs"]
        ),
        (&2.into(), &4.into(), &1.into())
    );
}

#[tokio::test]
async fn a_simulation_with_a_cap_admits_the_earliest_customers() {
    const CAPPED_JOURNEY: &str = "journey: first
entry: [{ on: gift.given, at_most: 2 }]
stages:
  - stage: giver
    transitions: [{ to: settled, after: 10d }]
  - { stage: settled, end: settled }
";
    let folder = Folder::new();
    // Only the two earliest gifts are ten days older than the last.
    let gifts = "id,time,card\n\
                 1,2026-03-20T09:00:00Z,c1\n\
                 1,2026-03-02T09:00:00Z,c2\n\
                 1,2026-03-19T09:00:00Z,c3\n\
                 1,2026-03-18T09:00:00Z,c4\n\
                 1,2026-03-01T09:00:00Z,c5\n";
    let journey = folder.file("first.yaml", CAPPED_JOURNEY).display().to_string();
    let input = folder.file("gifts.csv", gifts).display().to_string();
    let mut words = vec!["simulate", &journey, "--json", "--input", &input];
    words.extend("--customer card=card --type-const gift.given --id id --time time".split(' '));
    let (_, data, stderr) = run(&words).await;
    let result = json(&data);
    assert_eq!(result["fates"]["refused"], 3, "{result} {stderr}");
    let report = &result["reports"][0];
    assert_eq!(report["started"], 2);
    assert_eq!(report["active"], 0);
}
