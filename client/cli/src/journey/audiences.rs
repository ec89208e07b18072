//! Reads the audience files that `journey test` and `simulate` run with.

use super::{print_compiler_problems, read_text_file};
use crate::Output;
use crate::exit::CliError;
use sojourn_journey::customers::audience::Audience;
use std::path::PathBuf;
use std::sync::Arc;

/// Parses audience files, and shows the problems of the first one that has errors.
pub(crate) fn read_audience_files(
    paths: &[PathBuf],
    output: &mut Output,
) -> Result<Vec<Arc<Audience>>, CliError> {
    let mut audiences: Vec<Arc<Audience>> = Vec::new();
    for path in paths {
        let audience = Audience::parse(&read_text_file(path)?).map_err(|problems| {
            print_compiler_problems(path, &problems, output);
            CliError::failure(format!("{}: the audience has errors", path.display()))
        })?;
        if audiences.iter().any(|other| other.name == audience.name) {
            return Err(CliError::usage(format!(
                "{}: another file already defines the audience `{}`",
                path.display(),
                audience.name
            )));
        }
        audiences.push(Arc::new(audience));
    }
    Ok(audiences)
}
