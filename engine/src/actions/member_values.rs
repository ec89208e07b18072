//! Limits the account's values in an email to a member. The journey's rules cannot do that, because
//! they do not know what the email's template reads.

use super::attempt::ActionContext;
use crate::convert::signal::signal_from_stored;
use sojourn_email::template::brand::BRAND_LAYOUT;
use sojourn_email::template::{
    Library, is_layout, layout_name, normalise_template_name, split_name,
};
use sojourn_journey::customers::member_email::{EmailReads, Sender, journey_name};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::MEMBER_EMAIL;
use sojourn_journey::data::value::Value;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compiled::{Action, Body};
use sojourn_proto::v1;

impl ActionContext {
    /// Removes the values that the email does not read, if the signal is an email to a member.
    ///
    /// # Errors
    /// The signal or the version that sent it cannot be read.
    pub fn limit_account_values(
        &self,
        workspace: &str,
        sent: &mut v1::Signal,
    ) -> Result<(), String> {
        let level = self.endpoints.catalog_state().cluster.level;
        if sent.r#type != MEMBER_EMAIL || !Feature::ScopedMemberValues.is_available_at(level) {
            return Ok(());
        }

        let mut signal = signal_from_stored(sent.clone()).map_err(|error| error.to_string())?;
        let sender = Sender::from_signal(&signal).ok_or("the email to members cannot be read")?;
        let view = self.endpoints.view();
        let generated = view
            .workspace_or_empty(workspace)
            .version(&journey_name(&sender.journey), sender.version);
        let email = generated
            .iter()
            .flat_map(|journey| journey.actions())
            .find(|action| action.place == sender.place)
            .ok_or("the version that sent the email to members cannot be read")?;

        let library = self.templates(workspace).for_version(&sender.journey, sender.version);
        reads_of(email, &library).remove_unread_values(&mut signal.data);
        sent.data = Value::Map(signal.data).to_json().into_bytes().into();
        Ok(())
    }
}

/// The paths that an email reads in any language: in its own keys, its template and its layout.
fn reads_of(email: &Action, library: &Library) -> EmailReads {
    let names = template_names(email, library);
    let templates = Vec::from_iter(names.iter().flat_map(|name| library.with_variants(name)));
    let layout_names = templates.iter().filter_map(|template| layout_name(template));
    let layouts = layout_names.chain([BRAND_LAYOUT]).flat_map(|name| library.with_variants(name));

    let mut reads = EmailReads::of_action(email);
    for text in templates.iter().copied().chain(layouts) {
        let Ok(source) = library.parsed_source(text) else { continue };
        for part in source.parts() {
            reads.add(part);
        }
    }
    reads
}

/// The templates that an email may send. A computed name can depend on the member, so it stands for
/// every template that starts as it does.
fn template_names(email: &Action, library: &Library) -> Vec<String> {
    let Body::Map(keys) = &email.body else { return Vec::new() };
    match keys.get("template") {
        Some(Body::Plain(name)) => vec![normalise_template_name(&name.to_text())],
        Some(Body::Text(computed)) => {
            let start = computed.source.trim_start().split('{').next().unwrap_or_default();
            let matching = library.all().filter(|saved| saved.name.starts_with(start));
            let templates = matching.filter(|saved| !is_layout(saved));
            templates.map(|saved| split_name(&saved.name).0.to_owned()).collect()
        }
        _ => Vec::new(),
    }
}
