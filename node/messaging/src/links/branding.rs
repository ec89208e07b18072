//! The sender's logo, name and colour on the pages that the public sees.

use sojourn_journey::language::template::escape_html;
use sojourn_node_runtime::context::ApiContext;

const DEFAULT_COLOUR: &str = "#2563eb";
/// How deep the preference page is, to which the URL of an uploaded logo is relative.
pub(super) const PREFERENCE_PAGE_DEPTH: usize = 2;

pub struct Branding {
    name: String,
    logo: Option<String>,
    pub colour: String,
}

impl Branding {
    /// The branding of a template, or else of the workspace's only layout.
    pub fn new(
        api: &ApiContext,
        workspace: &str,
        template: &str,
        language: Option<&str>,
    ) -> Branding {
        let brand = api.actions.templates(workspace).brand(template, language);
        let name = brand.name.or_else(|| api.actions.relay_for(workspace)?.from().name.clone());
        Branding {
            name: name.unwrap_or_default(),
            logo: brand.logo,
            colour: brand.colour.unwrap_or_else(|| DEFAULT_COLOUR.to_owned()),
        }
    }

    /// The logo or name, for a page that is `depth` directories below the public URL.
    pub fn sender_html(&self, depth: usize) -> String {
        let name = escape_html(&self.name);
        let Some(logo) = &self.logo else { return name };
        let url = match logo.strip_prefix("../".repeat(PREFERENCE_PAGE_DEPTH).as_str()) {
            Some(path) => "../".repeat(depth) + path,
            None => logo.clone(),
        };
        format!("<img src=\"{}\" alt=\"{name}\">", escape_html(&url))
    }
}
