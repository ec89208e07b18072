//! Chooses the properties that a table reads before any report needs them, so that a new card
//! seldom reads history again. They are ordinary columns, so the choice affects only speed and
//! memory.

use super::table::{Column, EMAIL_FIELDS, TableRequirements};
use crate::limits;
use sojourn_journey::reports::marks::USUAL_CURRENCY_FIELDS;
use sojourn_paths::{PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD};
use sojourn_proto::v1::{ListSignalTypesResponse, SignalField};
use std::cmp::Reverse;

/// Adds the properties that later reports are likely to need. Returns whether it added any.
pub(super) fn add_extra_columns(
    needs: &mut TableRequirements,
    catalogue: &ListSignalTypesResponse,
) -> bool {
    let before = needs.columns.len();
    add_catalogue_properties(needs, catalogue);
    add_built_in_fields(needs);
    needs.columns.len() > before
}

/// Adds all fields of emails and of purchases, if the table is used for them. The catalogue does
/// not list these, but each needs a column, because a signal may have a field of the same name.
/// Any sum of money also looks for a currency under each of its usual names.
/// Few signals have these, so the columns take little memory and may exceed the limit for extra ones.
fn add_built_in_fields(needs: &mut TableRequirements) {
    let column = |name: &str| Column::Field(name.to_owned());
    let mut widened = needs.clone();
    if needs.messages {
        widened.columns.extend(EMAIL_FIELDS.map(column));
    }
    if needs.reads_history() {
        widened.columns.extend(USUAL_CURRENCY_FIELDS.map(column));
    }
    let purchase_columns = [PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD].map(column);
    if purchase_columns.iter().any(|one| needs.columns.contains(one)) {
        widened.columns.extend(purchase_columns);
    }

    if widened.fits_one_pass() {
        *needs = widened;
    }
}

/// Adds the short properties in the signal catalogue, as far as there is room.
fn add_catalogue_properties(needs: &mut TableRequirements, catalogue: &ListSignalTypesResponse) {
    let reads_history = needs.reads_history();
    let mut found = Vec::new();
    if reads_history {
        let fields = catalogue.types.iter().flat_map(|seen| &seen.data);
        found.extend(
            fields.filter_map(|field| Some((field, Column::Field(short_scalar_name(field)?)))),
        );
    }
    if reads_history || !needs.columns.is_empty() {
        // An attribute with an identifier's name takes decoding the whole customer.
        let is_identifier = |path: &str| catalogue.identifiers.iter().any(|one| one.path == path);
        let plain = catalogue
            .attributes
            .iter()
            .filter(|field| nesting_depth(field) == 0 && !is_identifier(&field.path));
        found.extend(
            plain.filter_map(|field| Some((field, Column::Attribute(short_scalar_name(field)?)))),
        );
    }
    found.sort_by_key(|(field, _)| (nesting_depth(field), Reverse(field.last_seen)));
    for (_, column) in found {
        if needs.columns.len() < limits::MAX_TABLE_COLUMNS_WITH_EXTRAS {
            needs.columns.insert(column);
        }
    }
}

fn nesting_depth(field: &SignalField) -> usize {
    field.path.matches('.').count()
}

/// Returns a field's name in reports, if its values are short scalars. The path `["Due date"]` has
/// the name `Due date`.
fn short_scalar_name(field: &SignalField) -> Option<String> {
    if matches!(field.kind.as_str(), "list" | "object") || field.example.ends_with('…') {
        return None;
    }
    match serde_json::from_str::<[String; 1]>(&field.path) {
        Ok([key]) => Some(key),
        Err(_) => (!field.path.contains('[')).then(|| field.path.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::v1::SignalType;

    fn field(path: &str, kind: &str, example: &str) -> SignalField {
        SignalField {
            path: path.to_owned(),
            kind: kind.to_owned(),
            example: example.to_owned(),
            last_seen: 0,
        }
    }

    fn needs(fields: &[&str], attributes: &[&str]) -> TableRequirements {
        let fields = fields.iter().map(|name| Column::Field(name.to_string()));
        let attributes = attributes.iter().map(|name| Column::Attribute(name.to_string()));
        TableRequirements {
            columns: fields.chain(attributes).collect(),
            ..TableRequirements::default()
        }
    }

    fn with_extras(mut needs: TableRequirements, data: Vec<SignalField>) -> TableRequirements {
        let email = field("email", "text", "ada@example.org");
        let catalogue = ListSignalTypesResponse {
            types: vec![SignalType { data, ..Default::default() }],
            attributes: vec![field("city", "text", "Leeds"), email.clone()],
            identifiers: vec![email],
            ..Default::default()
        };
        add_extra_columns(&mut needs, &catalogue);
        needs
    }

    #[test]
    fn short_properties_become_extra_columns_if_their_data_is_already_read() {
        let data = vec![
            field("device", "text", "phone"),
            field(r#"["Due date"]"#, "text", "2030-01-01"),
            field("cart", "object", ""),
            field("cart.size", "number", "2"),
            field("items", "list", "[]"),
            field("note", "text", "Dear…"),
        ];
        let catalogued = ["total", "device", "Due date", "cart.size"];
        let all = [&catalogued[..], &USUAL_CURRENCY_FIELDS[..]].concat();
        for (asked, expected) in [
            (needs(&[], &[]), needs(&[], &[])),
            (needs(&[], &["plan"]), needs(&[], &["plan", "city"])),
            (needs(&["total"], &[]), needs(&all, &["city"])),
        ] {
            assert_eq!(with_extras(asked, data.clone()).columns, expected.columns);
        }
    }

    #[test]
    fn top_level_properties_are_preferred_when_extra_columns_exceed_the_limit() {
        let data = (0..200)
            .map(|n| field(&format!("a.b{n}"), "number", "1"))
            .chain([field("device", "text", "phone")])
            .collect();
        let found = with_extras(needs(&["total"], &[]), data);
        let built_in = USUAL_CURRENCY_FIELDS.len();
        assert_eq!(found.columns.len(), limits::MAX_TABLE_COLUMNS_WITH_EXTRAS + built_in);
        assert!(found.covers(&needs(&["total", "device"], &["city"])));
    }

    fn with_emails(needs: TableRequirements) -> TableRequirements {
        TableRequirements { messages: true, ..needs }
    }

    #[test]
    fn a_table_gets_all_fields_of_its_emails_and_purchases_even_if_the_catalogue_fills_it() {
        let data = (0..200).map(|n| field(&format!("a{n}"), "number", "1")).collect();
        let found = with_extras(with_emails(needs(&["url", "purchase.currency"], &[])), data);
        assert!(found.covers(&needs(&["full_name", "opened", "bounced", "purchase.amount"], &[])));
    }

    #[test]
    fn the_fields_of_emails_are_left_out_if_a_shard_could_not_read_so_many_columns() {
        let columns = (0..95).map(|n| Column::Field(format!("a{n}"))).collect();
        let asked = with_emails(TableRequirements { columns, ..TableRequirements::default() });
        assert_eq!(with_extras(asked.clone(), Vec::new()).columns, asked.columns);
    }
}
