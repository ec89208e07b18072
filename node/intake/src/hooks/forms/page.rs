//! Renders a form's pages in the sender's brand. They have no scripts.

use super::markup::{escape_html_with_line_breaks, form_element};
use super::text_or_default;
use crate::hooks::deliver::{HookIntake, Refusal};
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use sojourn_email::template::brand::CONFIRMATION_TEMPLATE;
use sojourn_journey::language::template::escape_html;
use sojourn_node_messaging::links::Branding;
use sojourn_proto::v1::PublicForm;

const STYLE: &str = include_str!("page.css");
/// How many directories below the public URL each page is.
const FORM_PAGE_URL_DEPTH: usize = 1;
const THANKS_PAGE_URL_DEPTH: usize = 2;
/// The policy has no `form-action`, which would block the redirect to another site, and any site
/// may show the page in a frame.
const RESPONSE_HEADERS: [(HeaderName, &str); 3] = [
    (header::CACHE_CONTROL, "no-cache"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' https: data:; base-uri 'none'",
    ),
];

pub(super) struct FormPage<'a> {
    form: &'a PublicForm,
    branding: Branding,
}

impl<'a> FormPage<'a> {
    pub fn new(intake: &HookIntake, form: &'a PublicForm) -> FormPage<'a> {
        let template = form.confirmation.as_ref().map_or("", |email| email.template.as_str());
        let template = text_or_default(template, CONFIRMATION_TEMPLATE);
        let branding = Branding::new(&intake.api, &intake.hook.workspace, template, None);
        FormPage { form, branding }
    }

    pub fn render_blank_form(&self) -> Response {
        let description = format!(
            r#"<p dir="auto">{}</p>"#,
            escape_html_with_line_breaks(&self.form.description)
        );
        self.respond_with_form(StatusCode::OK, &description)
    }

    pub fn render_refusal(&self, refusal: &Refusal) -> Response {
        let why = escape_html(refusal.message());
        self.respond_with_form(
            refusal.status,
            &format!(r#"<p role="alert">The form was not sent: {why}.</p>"#),
        )
    }

    /// The page is the same whether or not an email was sent.
    pub fn render_thanks(&self) -> Response {
        let (heading, content) = match self.form.confirmation {
            None => ("Thank you", "<p>We have received your details.</p>"),
            Some(_) => (
                "Check your inbox",
                "<p>To finish signing up, open our email and confirm your subscription.</p>\
                 <p><small>If you can’t find it, look in your spam folder. We send at most one such email a day.</small></p>",
            ),
        };
        self.respond(StatusCode::OK, THANKS_PAGE_URL_DEPTH, heading, content)
    }

    fn respond_with_form(&self, status: StatusCode, introduction: &str) -> Response {
        let content = format!("{introduction}\n{}", form_element(self.form, None));
        self.respond(
            status,
            FORM_PAGE_URL_DEPTH,
            text_or_default(&self.form.title, "Sign up"),
            &content,
        )
    }

    fn respond(&self, status: StatusCode, depth: usize, heading: &str, content: &str) -> Response {
        let sender = self.branding.logo_or_name_html(depth);
        let variables = &self.branding.variables;
        let heading = escape_html(heading);
        let html = format!(
            "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"><meta name=\"robots\" content=\"noindex\">\
             <title>{heading}</title><style>{variables}\n{STYLE}</style></head>\n\
             <body><main><header>{sender}</header><h1 dir=\"auto\">{heading}</h1>\n{content}</main></body></html>\n"
        );
        (status, RESPONSE_HEADERS, Html(html)).into_response()
    }
}
