//! Offers to import names and phone numbers under the attributes that Sojourn reads them from.

use super::ImportArgs;
use crate::Output;
use crate::customer::columns::{flag_for_heading, headings_in_flags};
use sojourn_proto::v1::{AudienceColumn, ColumnFormat, PersonalDetailColumn};

/// Renames the `found` columns if the user agrees. A script's columns keep their names, and it gets
/// a note with the flags that rename them.
pub(super) fn offer(
    found: &[PersonalDetailColumn],
    columns: &mut [AudienceColumn],
    args: &ImportArgs,
    output: &mut Output,
) -> Option<String> {
    let chosen = headings_in_flags(&args.column);
    let mut found =
        Vec::from_iter(found.iter().map(|one| (one.column as usize, one.attribute.as_str())));
    found.retain(|(index, _)| {
        let heading = columns[*index].heading.to_lowercase();
        !chosen.iter().any(|named| named.to_lowercase() == heading)
    });
    if found.is_empty() {
        return None;
    }

    let mut uses = Vec::new();
    let mut flags = Vec::new();
    for (index, name) in &found {
        let heading = &columns[*index].heading;
        uses.push(format!("{heading:?} as `{name}`"));
        flags.push(flag_for_heading("column", heading, &format!("attribute:{name}:text")));
    }
    let uses = uses.join(", ");
    let flags = flags.join(" ");

    let question = format!("Some columns look like names or phone numbers. Import {uses}?");
    if args.yes || args.dry_run || output.confirm(&question) != Some(true) {
        return Some(format!(
            "some columns look like names or phone numbers; to import them as such, add {flags}"
        ));
    }

    for (index, name) in found {
        name.clone_into(&mut columns[index].name);
        columns[index].set_format(ColumnFormat::Unspecified);
    }
    Some(format!("to get the same names with --yes, add {flags}"))
}
