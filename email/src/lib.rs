//! Email templates and their rendering, without I/O.
//!
//! A [`template::Library`] finds a workspace's templates in a [`store`], and renders one for a
//! [`template::Recipient`]. The result is [`content`], to which the engine adds the addresses and
//! the unsubscribe and tracking links before it sends the email.

pub mod address;
pub mod content;
pub mod content_checks;
pub mod encoded_words;
pub mod entities;
pub mod pictures;
pub mod store;
pub mod template;
