//! `customer create`: imports one customer, with the same checks as a file.

use super::set::parse_attribute;
use crate::Output;
use crate::exit::{CliError, Exit};
use serde_json::{Value, json};
use sojourn_journey::data::list::{TAGS_ATTRIBUTE, split_items};
use sojourn_proto::v1::{self, ImportStatus};
use sojourn_sdk::{Client, Identifier};

/// `sojourn customer create`.
#[derive(Debug, clap::Args)]
pub struct CreateArgs {
    /// The customer's key, such as email=ada@example.org
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    /// NAME=TEXT sets text, and NAME:=JSON any other value
    #[arg(value_name = "ATTRIBUTE", value_parser = parse_attribute)]
    attributes: Vec<(String, Value)>,
    /// Tags to add, separated by commas; can be repeated
    #[arg(long, value_name = "TAGS")]
    tag: Vec<String>,
    /// A topic that the customer has agreed to; can be repeated
    #[arg(long)]
    topic: Vec<String>,
}

fn to_imported_customer(args: CreateArgs) -> v1::ImportedCustomer {
    let items = Vec::from_iter(args.tag.iter().flat_map(|text| split_items(text)));
    let tags = (!items.is_empty())
        .then(|| v1::ImportedListItems { attribute: TAGS_ATTRIBUTE.to_owned(), items });
    let agreed = |topic| v1::ImportedTopic {
        topic,
        answer: v1::ImportedAnswer::Yes.into(),
        ..v1::ImportedTopic::default()
    };
    v1::ImportedCustomer {
        identifiers: vec![args.customer.wire()],
        attributes: Value::Object(args.attributes.into_iter().collect()).to_string().into(),
        lists: tags.into_iter().collect(),
        subscribed: !args.topic.is_empty(),
        topics: args.topic.into_iter().map(agreed).collect(),
        ..Default::default()
    }
}

pub(super) async fn run(
    client: &Client,
    args: CreateArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let result = client
        .import_customers(vec![to_imported_customer(args)], false)
        .await?
        .pop()
        .unwrap_or_default();
    let (status, text) = match result.status() {
        ImportStatus::New => ("new", "added"),
        ImportStatus::Changed => ("changed", "the customer already existed, and was updated"),
        ImportStatus::Unchanged => ("unchanged", "the customer already exists"),
        ImportStatus::Rejected => return Err(CliError::failure(result.reason)),
        ImportStatus::Retry | ImportStatus::Unspecified => {
            let text =
                format!("outcome unknown: {}; it is safe to run the command again", result.reason);
            return Err(CliError::new(Exit::Unknown, text));
        }
    };

    let mut notes = Vec::from_iter(Some(result.reason).filter(|reason| !reason.is_empty()));
    if result.stays_unsubscribed {
        notes.push("the customer stays unsubscribed; see `sojourn customer subscribe`".to_owned());
    }
    for topic in result.topics.unwrap_or_default().stay_unsubscribed {
        notes.push(format!("the customer stays unsubscribed from {topic}"));
    }
    if output.json() {
        output.value(&json!({ "status": status, "notes": notes }));
    }
    output.talk(text);
    for note in notes {
        output.talk(format_args!("note: {note}"));
    }
    Ok(())
}
