//! A hook document's `person`, which follows someone whose ID or address changes in the sending
//! application.

use super::definition::{Choice, Definition, Entry, ITEM};
use super::evaluate::{into_list, scalar};
use super::reader::Reader;
use sojourn_journey::customers::address::ADDRESSES;
use sojourn_journey::data::placeholder::is_placeholder;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::language::expr::Expression;
use sojourn_journey::limits::CUSTOMER_IDENTIFIERS;
use sojourn_proto::v1;

/// The details of an event's person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The person's ID in the sending application, as given in the event.
    pub id: Identifier,
    /// The IDs that their record has had, oldest first. Never empty.
    pub same: Vec<Identifier>,
    /// The IDs of other records that were merged into theirs.
    pub duplicates: Vec<Identifier>,
    /// A new address that is not among the signal's identifiers.
    pub email: Option<Identifier>,
    /// Whether the event only repeats an address that was set elsewhere.
    pub is_copy: bool,
    /// When the address was current, if not at the event's time.
    pub as_of: Option<i64>,
    /// Whether `id` is a lead's, which a contact's ID will replace.
    pub is_lead: bool,
}

impl Person {
    /// Whether the event says that several IDs are one person.
    pub fn is_merge(&self) -> bool {
        self.same.len() + self.duplicates.len() > 1
    }
}

#[derive(Debug)]
pub(super) struct Rule {
    identifier: String,
    same: Vec<Expression>,
    duplicates: Vec<Expression>,
    email: Choice,
    copied: Option<Expression>,
    as_of: Choice,
    lead: Option<Expression>,
}

impl Rule {
    pub fn parse(entry: &Entry<'_>, customer: &[(String, Choice)]) -> Result<Rule, String> {
        entry.only(&["identifier", "same", "duplicates", "email", "copied", "as_of", "lead"])?;
        let named = entry.required("identifier")?;
        let item = Some(ITEM);
        let identifier = named.text()?;
        if ADDRESSES.contains(&identifier.as_str())
            || customer.iter().all(|(name, _)| *name != identifier)
        {
            return Err(
                named.error("expected the name that the application's own ID has in `customer`")
            );
        }
        Ok(Rule {
            identifier,
            same: entry.choice("same", item)?,
            duplicates: entry.choice("duplicates", item)?,
            email: entry.choice("email", item)?,
            copied: entry.optional("copied", |entry| entry.expression(item))?,
            as_of: entry.choice("as_of", item)?,
            lead: entry.optional("lead", |entry| entry.expression(item))?,
        })
    }

    /// The distinct IDs that the expressions yield, each of which may be a list.
    fn ids(
        &self,
        key: &str,
        all: &[Expression],
        reader: &Reader<'_>,
    ) -> Result<Vec<Identifier>, String> {
        let mut ids = Vec::new();
        for expression in all.chunks(1) {
            for value in reader.first(key, expression)?.into_iter().flat_map(into_list) {
                let id =
                    usable(&self.identifier, &scalar(key, &value)?).filter(|id| !ids.contains(id));
                ids.extend(id);
                if ids.len() > CUSTOMER_IDENTIFIERS {
                    return Err(format!("{key}: expected at most {CUSTOMER_IDENTIFIERS} IDs"));
                }
            }
        }
        Ok(ids)
    }
}

fn usable(name: &str, value: &str) -> Option<Identifier> {
    Identifier::new(name, value).ok().filter(|_| !is_placeholder(name, value))
}

impl Definition {
    /// The text of the parts of `person` that decide which customers are merged, if the document
    /// has it.
    pub fn merge_rule(&self) -> Option<(String, [Vec<String>; 2])> {
        let rule = self.person.as_ref()?;
        let parts = [&rule.same[..], &rule.duplicates[..]];
        let sources = parts.map(|part| part.iter().map(|one| one.source.clone()).collect());
        Some((rule.identifier.clone(), sources))
    }

    /// Applies `person` to an event with these identifiers.
    pub(super) fn person(
        &self,
        reader: &Reader<'_>,
        identifiers: &[v1::Identifier],
    ) -> Result<Option<Person>, String> {
        let Some(rule) = &self.person else {
            return Ok(None);
        };
        let id = identifiers.iter().find(|id| id.name == rule.identifier);
        let Some(id) = id.and_then(|id| usable(&id.name, &id.value)) else {
            return Ok(None);
        };

        let mut same = rule.ids("person.same", &rule.same, reader)?;
        let mut duplicates = rule.ids("person.duplicates", &rule.duplicates, reader)?;
        if same.is_empty() || !(same.contains(&id) || duplicates.contains(&id)) {
            same.push(id.clone());
        }
        duplicates.retain(|id| !same.contains(id));

        let holds = |key: &str, condition: Option<&Expression>| {
            condition.map_or(Ok(false), |condition| reader.holds(key, condition))
        };
        let email = reader.text("person.email", &rule.email)?;
        Ok(Some(Person {
            id,
            same,
            duplicates,
            email: email.and_then(|address| usable("email", &address)),
            is_copy: holds("person.copied", rule.copied.as_ref())?,
            as_of: self.time(reader, &rule.as_of).ok().flatten(),
            is_lead: holds("person.lead", rule.lead.as_ref())?,
        }))
    }
}
