//! What `audience enrol` and `broadcast send` share: waiting for the audience, and printing whom
//! they would reach.

use super::POLL_INTERVAL;
use crate::table::{Align, Table};
use crate::{Output, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::Error;

/// Repeats a request for as long as its audience is being computed.
pub(crate) async fn retry_until_ready<T, F: Future<Output = Result<T, Error>>>(
    output: &mut Output,
    request: impl Fn() -> F,
) -> Result<T, Error> {
    let mut is_first = true;
    loop {
        match request().await {
            Err(error) if error.cause() == "computing" => {}
            result => return result,
        }
        if std::mem::take(&mut is_first) {
            output.talk("waiting until the audience has been computed");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Tells the user what to expect while the exact count runs. `reached` is as for [`reach_table`].
pub(crate) fn report_estimate(
    estimate: Option<&v1::ReachEstimate>,
    reached: &str,
    output: &mut Output,
) {
    if let Some(estimate) = estimate {
        output.talk(format_args!(
            "estimate: about {} of {} members {reached}; counting exactly",
            show::count(estimate.reached),
            show::count(estimate.members)
        ));
    }
}

pub(crate) fn to_json(reach: &v1::AudienceReach) -> Value {
    let row = |one: &v1::AudienceExclusion| json!({ "code": one.code, "reason": one.reason, "count": one.count });
    json!({
        "dry_run": true,
        "members": reach.members,
        "reached": reach.reached,
        "subscribed": reach.consent.map(|consent| consent.subscribed),
        "never_asked": reach.consent.map(|consent| consent.never_asked),
        "excluded": Vec::from_iter(reach.excluded.iter().map(row)),
        "notes": Vec::from_iter(reach.notes.iter().map(row)),
    })
}

/// Builds a table of how many members would be reached or excluded. `reached` labels the row of
/// those reached.
pub(crate) fn reach_table(reach: &v1::AudienceReach, reached: &str) -> Table {
    let members = show::count(reach.members);
    let mut table = Table::new(&[("members", Align::Left), (&members, Align::Right)]);
    table.row([reached.to_owned(), show::count(reach.reached)]);
    if let Some(consent) = reach.consent.filter(|all| all.subscribed + all.never_asked > 0) {
        table.row(["  recipients who have subscribed".to_owned(), show::count(consent.subscribed)]);
        table.row([
            "  recipients who were never asked".to_owned(),
            show::count(consent.never_asked),
        ]);
    }
    for one in &reach.excluded {
        table.row([one.reason.clone(), show::count(one.count)]);
    }
    for one in &reach.notes {
        table.row([format!("note: {}", one.reason), show::count(one.count)]);
    }
    table
}
