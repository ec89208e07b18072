//! `journey report --conversions`: lists a journey's conversions and credited orders.

use crate::exit::{CliError, Exit};
use crate::pager::Pager;
use crate::report::goal::printable;
use crate::report::revenue::{amount_text, email_json};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, json, show};
use sojourn_proto::v1;

/// The largest page that the server returns.
const PAGE_SIZE: u32 = 1_000;

pub(super) async fn run(
    name: &str,
    version: Option<u32>,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = crate::options::with_report_progress(&global.client().await?);
    let request = v1::ListConversionsRequest {
        journey: name.to_owned(),
        version: version.unwrap_or_default(),
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let fetch = |page_token| {
        client.conversions(v1::ListConversionsRequest { page_token, ..request.clone() })
    };

    let mut table = Table::new(&[
        ("time", Align::Left),
        ("customer", Align::Left),
        ("amount", Align::Right),
        ("email", Align::Left),
        ("execution", Align::Left),
    ]);
    let mut pager = Pager::for_query();
    let mut is_download = false;
    while let Some(page) = pager.next(fetch).await? {
        if pager.has_more() && !is_download {
            let started = client.start_download(v1::DownloadList::Customers, "").await;
            started.map_err(CliError::from_query)?;
            is_download = true;
        }
        for conversion in &page.conversions {
            if output.json() {
                output.line(&to_json(conversion));
            } else {
                table.row(to_row(conversion));
            }
        }
    }

    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no conversions");
    }
    Ok(Exit::Done)
}

fn to_row(conversion: &v1::Conversion) -> [String; 5] {
    let amount = conversion.amount.map(|amount| amount_text(amount, &conversion.currency));
    [
        show::time(Some(conversion.time)),
        show::identifier(conversion.customer.as_ref()),
        amount.unwrap_or_default(),
        conversion.email.as_ref().map(|email| printable(&email.label)).unwrap_or_default(),
        conversion.execution.clone(),
    ]
}

fn to_json(conversion: &v1::Conversion) -> serde_json::Value {
    let email = conversion.email.as_ref().map(email_json);
    serde_json::json!({
        "customer": json::identifier_to_json(conversion.customer.as_ref()),
        "execution": conversion.execution, "time": json::time_to_json(Some(conversion.time)),
        "amount": conversion.amount, "currency": conversion.currency,
        "record": conversion.record, "email": email,
    })
}
