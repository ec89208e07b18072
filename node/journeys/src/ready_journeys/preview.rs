//! Renders a ready journey's emails for a made-up customer, in the workspace's brand.

use sojourn_email::template::{Recipient, blank_execution};
use sojourn_engine::actions::email::preview;
use sojourn_engine::clock;
use sojourn_formats::ready::{Definition, Plan, PreviewData};
use sojourn_journey::customers::customer::{Attribute, Customer};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_proto::v1;
use tonic::{Code, Status};

pub(super) fn render(
    api: &ApiContext,
    space: &str,
    plan: &Plan<'_>,
    emails: &[Definition],
) -> Result<Vec<v1::ReadyEmail>, Status> {
    let now = clock::wall();
    let PreviewData { attributes, variables } = plan.preview_data(now);
    let mut customer =
        Customer::new(Identifier { name: "id".to_owned(), value: "sample".to_owned() });
    for (name, value) in attributes {
        customer.attributes.insert(name, Attribute { value, occurred: now });
    }

    let execution = blank_execution(&customer, now);
    let settings = super::workspace::settings(api, space);
    let base = EvalSettings::default().in_workspace(&settings.time_zone, &settings.locale);
    let library = api.actions.templates(space);
    let relay = api.actions.relay_for(space);

    let mut previews = Vec::new();
    for Definition { name, text } in emails {
        let to = Recipient::new(&customer, &execution, &base, now)
            .with_required_email(plan.is_transactional());
        let text = Some(text.as_str());
        let rendered =
            preview::render(relay.as_deref(), &library, name, text, to, variables.clone());
        let Some(email) = rendered.email else {
            let text = format!("the email {name} cannot be rendered: {}", rendered.error);
            return Err(with_reason(Code::Internal, "internal", text));
        };
        previews.push(v1::ReadyEmail {
            template: name.clone(),
            subject: email.subject,
            html: email.html.unwrap_or_default(),
        });
    }
    Ok(previews)
}
