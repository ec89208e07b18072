//! Prints a customer's topics.

use crate::table::{Align, Table};
use crate::{Output, json, show};
use sojourn_proto::v1::TopicChoice;

pub(super) fn print(topics: &[TopicChoice], output: &mut Output) {
    if output.json() {
        for choice in topics {
            output.line(&serde_json::json!({
                "topic": choice.topic, "title": choice.title, "description": choice.description,
                "subscribed": choice.subscribed, "unsubscribed_at": json::time_to_json(choice.unsubscribed_at),
                "opt_in": choice.opt_in,
            }));
        }
    } else if topics.is_empty() {
        output.talk("this workspace has no topics; define them with `sojourn contact put`");
    } else {
        let mut table = Table::new(&["topic", "title", "status"].map(|name| (name, Align::Left)));
        for choice in topics {
            table.row([choice.topic.clone(), choice.title.clone(), topic_choice_text(choice)]);
        }
        output.data(table);
    }
}

fn topic_choice_text(choice: &TopicChoice) -> String {
    match choice.unsubscribed_at {
        at @ Some(_) => format!("unsubscribed since {}", show::time(at)),
        None if choice.subscribed => "subscribed".to_owned(),
        None => "not subscribed".to_owned(),
    }
}
