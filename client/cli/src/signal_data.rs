//! The option `--data`, which enrolments and messages share.

use crate::exit::CliError;
use crate::{Output, args};
use serde_json::Value;

pub(crate) fn parse(flag: Option<&str>) -> Result<Option<Value>, CliError> {
    let parsed = flag.map(args::parse_json_object).transpose();
    parsed.map_err(|why| CliError::usage(format!("--data: {why}")))
}

/// Prints a note for each of a journey's `fields` that `data` lacks, and returns those fields.
pub(crate) fn warn_and_return_missing_fields(
    mut fields: Vec<String>,
    data: Option<&Value>,
    output: &mut Output,
) -> Vec<String> {
    fields.retain(|field| data.is_none_or(|data| data.get(field).is_none()));
    for field in &fields {
        output.talk(format_args!(
            "note: the journey reads the field {field:?}, which is missing; give it with --data, unless \
             another signal provides it before a message or wait needs it"
        ));
    }
    fields
}
