//! Reads the properties that a query uses from the rows of a file.

use super::log_args::invalid_config;
use crate::exit::CliError;
use crate::simulate::convert_unvalidated;
use sojourn_formats::RowError;
use sojourn_journey::reports::marks::{ItemSources, VariableSources};
use sojourn_paths::{LogBuilder, Property, Query, encode_item_values};
use sojourn_sdk::Signal;

pub(super) struct PropertySources {
    /// The log's columns: those of `values`, and then those of `items`.
    pub names: Vec<String>,
    values: VariableSources,
    items: ItemSources,
}

impl PropertySources {
    /// Skips variables that are not declared, which reports warn about.
    pub fn new(query: &Query) -> Result<PropertySources, CliError> {
        let mut expressions = Vec::new();
        let mut item_fields = Vec::new();
        for property in query.properties() {
            match &property {
                Property::Event(_) => expressions.push((property.key(), property.to_string())),
                Property::Variable(name) => {
                    let source = query.variables.get(name);
                    expressions.extend(source.map(|source| (property.key(), source.clone())));
                }
                Property::Item(field) => item_fields.push((property.key(), field.clone())),
                Property::FirstTime | Property::Earlier(_) => {}
                Property::Customer(_) | Property::Group { .. } => {
                    return Err(invalid_config(&format_args!(
                        "only a server knows {property}; for a file, use event.COLUMN or a variable"
                    )));
                }
            }
        }

        let values = expressions.iter().map(|(name, source)| (name.as_str(), source.as_str()));
        let items = (expressions.len()..)
            .zip(&item_fields)
            .map(|(column, (_, field))| (column, query.item_list(), field.as_str()));
        Ok(PropertySources {
            values: VariableSources::read(values).map_err(|why| invalid_config(&why))?,
            items: ItemSources::read(items).map_err(|why| invalid_config(&why))?,
            names: expressions.iter().chain(&item_fields).map(|(name, _)| name.clone()).collect(),
        })
    }

    /// Records a signal's properties. If it was not added as an event, they still change the
    /// variables of later events.
    pub fn record(
        &self,
        signal: &Signal,
        is_added: bool,
        log: &mut LogBuilder,
    ) -> Result<(), RowError> {
        if self.names.is_empty() {
            return Ok(());
        }
        let identifiers = signal.identifiers();
        let (Some(case), Some(time)) = (identifiers.first(), signal.happened()) else {
            return Ok(());
        };

        let signal = convert_unvalidated(signal)?;
        let mut texts = self.values.values_of(&signal);
        texts.resize(self.names.len(), String::new());
        self.items.for_each_field(&signal, |column, all| texts[column] = encode_item_values(&all));

        let set = if is_added {
            LogBuilder::set_event_value
        } else {
            LogBuilder::set_omitted_event_value
        };
        for (column, text) in texts.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
            set(log, &case.value, time.as_microsecond(), column, text);
        }
        Ok(())
    }
}
