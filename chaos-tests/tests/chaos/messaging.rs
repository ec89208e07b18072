//! Email, templates, broadcasts and the checks before sending.

mod addresses;
mod answered;
mod attachments;
mod brand;
mod broadcasts;
mod campaign;
mod email_content;
mod email_links;
mod email_opens;
mod email_setup;
mod emails;
mod members;
mod missing_relay;
mod mjml;
mod named_relays;
mod pausing;
mod preview_examples;
mod relay_advice;
mod relay_reuse;
mod rendering;
pub mod sending;
mod smtp;
mod template_formats;
mod template_usage;
pub mod transactional;
mod utm_tags;
mod versioned_emails;
