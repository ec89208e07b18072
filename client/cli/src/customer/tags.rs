//! `customer tag` and `customer tags`: changes customers' tags, and lists those in use.

use crate::exit::{CliError, Exit};
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{ActorArgs, Output, json, show};
use sojourn_journey::data::list::{TAGS_ATTRIBUTE, split_items};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Identifier};
use std::collections::BTreeMap;
use std::time::Duration;

const MAX_CUSTOMERS_PER_REQUEST: usize = 1_000;
/// How often the customers for whom the server was too busy are sent again.
const MAX_RETRIES_PER_PAGE: usize = 5;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// `sojourn customer tag`.
#[derive(Debug, clap::Args)]
pub struct TagArgs {
    /// The customers' keys or linked identifiers
    #[arg(value_name = "NAME=VALUE", required_unless_present = "audience")]
    customers: Vec<Identifier>,
    /// Change the tags of every member of this audience
    #[arg(long, value_name = "NAME", conflicts_with = "customers")]
    audience: Option<String>,
    /// Tags to add, separated by commas; can be repeated
    #[arg(long, value_name = "TAGS", required_unless_present = "remove")]
    add: Vec<String>,
    /// Tags to remove, separated by commas; can be repeated
    #[arg(long, value_name = "TAGS")]
    remove: Vec<String>,
    /// The list attribute that holds the tags
    #[arg(long, value_name = "NAME", default_value = TAGS_ATTRIBUTE)]
    attribute: String,
    /// With --audience, don't ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn customer tags`.
#[derive(Debug, clap::Args)]
pub struct ListTagsArgs {
    /// The list attribute that holds the tags
    #[arg(long, value_name = "NAME", default_value = TAGS_ATTRIBUTE)]
    attribute: String,
}

/// One change of tags, and its results so far.
struct TaggingOperation<'a> {
    client: &'a Client,
    /// The request without its customers.
    change: v1::ChangeTagsRequest,
    done: u64,
    failures: Vec<v1::TagFailure>,
}

pub(super) async fn change_tags(
    client: &Client,
    args: &TagArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let split = |texts: &[String]| Vec::from_iter(texts.iter().flat_map(|text| split_items(text)));
    let change = v1::ChangeTagsRequest {
        add: split(&args.add),
        remove: split(&args.remove),
        attribute: args.attribute.clone(),
        actor: args.actor.name().to_owned(),
        ..Default::default()
    };
    let mut tagging = TaggingOperation { client, change, done: 0, failures: Vec::new() };

    if let Some(audience) = &args.audience {
        if !args.yes {
            confirm_tagging_audience(client, audience, output).await?;
        }
        tagging.tag_audience(audience).await?;
    }
    for customers in args.customers.chunks(MAX_CUSTOMERS_PER_REQUEST) {
        let page =
            tagging.send_for_customers(customers.iter().map(Identifier::wire).collect()).await?;
        tagging.retry_and_record_results(page).await?;
    }
    tagging.print_results_and_check_failures(output)
}

async fn confirm_tagging_audience(
    client: &Client,
    name: &str,
    output: &mut Output,
) -> Result<(), CliError> {
    let found = client.audience(name).await.map_err(CliError::from_query)?;
    let audience = found.audience.unwrap_or_default();
    let so_far = if audience.state() == v1::AudienceState::Ready { "" } else { " so far" };
    output.talk(format_args!("members of {name}{so_far}: {}", show::count(audience.members)));
    output.talk("a change of tags can start journeys, through the audiences that test them");
    match output.confirm("Change their tags?") {
        Some(true) => Ok(()),
        Some(false) => Err(CliError::failure("nothing was changed")),
        None => Err(CliError::usage("nothing was changed; add --yes to confirm")),
    }
}

impl TaggingOperation<'_> {
    async fn send_for_customers(
        &self,
        customers: Vec<v1::Identifier>,
    ) -> Result<v1::ChangeTagsResponse, CliError> {
        Ok(self
            .client
            .change_tags(v1::ChangeTagsRequest { customers, ..self.change.clone() })
            .await?)
    }

    async fn tag_audience(&mut self, audience: &str) -> Result<(), CliError> {
        let client = self.client;
        let request =
            v1::ChangeTagsRequest { audience: audience.to_owned(), ..self.change.clone() };
        let fetch = |page_token| {
            client.change_tags(v1::ChangeTagsRequest { page_token, ..request.clone() })
        };
        let mut pager = Pager::for_mutation();
        while let Some(page) = pager.next(fetch).await? {
            self.retry_and_record_results(page).await?;
        }
        Ok(())
    }

    /// Counts a page's results, after retrying the customers for whom the server was too busy.
    async fn retry_and_record_results(
        &mut self,
        mut page: v1::ChangeTagsResponse,
    ) -> Result<(), CliError> {
        for _ in 0..MAX_RETRIES_PER_PAGE {
            let busy = page.failures.extract_if(.., |failure| failure.retry);
            let customers = Vec::from_iter(busy.filter_map(|failure| failure.customer));
            if customers.is_empty() {
                break;
            }
            tokio::time::sleep(RETRY_DELAY).await;
            let retried = self.send_for_customers(customers).await?;
            page.done += retried.done;
            page.failures.extend(retried.failures);
        }
        self.done += u64::from(page.done);
        self.failures.extend(page.failures);
        Ok(())
    }

    fn print_results_and_check_failures(&self, output: &mut Output) -> Result<(), CliError> {
        if output.json() {
            let failures = self.failures.iter().map(|failure| {
                let customer = json::identifier_to_json(failure.customer.as_ref());
                serde_json::json!({ "customer": customer, "reason": failure.reason, "retry": failure.retry })
            });
            output.value(
                &serde_json::json!({ "done": self.done, "failures": Vec::from_iter(failures) }),
            );
        } else {
            output.data(format_args!("customers updated: {}", show::count(self.done)));
            for failure in &self.failures {
                output.talk(format_args!(
                    "{}: {}",
                    show::identifier(failure.customer.as_ref()),
                    failure.reason
                ));
            }
        }

        if self.failures.iter().any(|failure| failure.retry) {
            let text = "the server could not process everyone; it is safe to run the command again";
            return Err(CliError::new(Exit::Unknown, text));
        }
        if !self.failures.is_empty() {
            return Err(CliError::failure("not every customer's tags were changed"));
        }
        Ok(())
    }
}

pub(super) async fn list(
    client: &Client,
    args: &ListTagsArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let mut counts: BTreeMap<String, (String, u64)> = BTreeMap::new();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(|token| client.tag_counts(&args.attribute, token)).await? {
        for count in page.tags {
            let (_, customers) = counts.entry(count.key).or_insert((count.tag, 0));
            *customers += count.customers;
        }
    }

    let mut table = Table::new(&[("tag", Align::Left), ("customers", Align::Right)]);
    for (tag, customers) in counts.into_values() {
        if output.json() {
            output.line(&serde_json::json!({ "tag": tag, "customers": customers }));
        } else {
            table.row([tag, show::count(customers)]);
        }
    }
    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no tags");
    }
    Ok(())
}
