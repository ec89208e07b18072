//! The `Messages` service, which sends single transactional emails.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::internal::to_json_object;
use sojourn_types::{Code, Error, Identifier};
use std::fmt;
use std::time::Duration;

/// A transactional email, such as a password reset. It keeps its ID, so sending a clone again
/// creates no second email.
#[derive(Clone)]
pub struct Message {
    request: v1::SendMessageRequest,
}

impl Message {
    /// Creates an email from a template, with a new ID. `customer` is whose record shows it.
    pub fn new(template: impl Into<String>, customer: &Identifier) -> Message {
        let request = v1::SendMessageRequest {
            id: uuid::Uuid::now_v7().to_string(),
            customer: Some(customer.wire()),
            template: template.into(),
            ..Default::default()
        };
        Message { request }
    }

    /// Sets the ID (1 to 128 bytes), which must be unique among the customer's messages.
    pub fn id(mut self, id: impl Into<String>) -> Message {
        self.request.id = id.into();
        self
    }

    /// Sets the recipient. The default is the customer's identifier, if that is an `email`.
    pub fn to(mut self, address: impl Into<String>) -> Message {
        self.request.to = address.into();
        self
    }

    /// Sets the values that the template reads under `vars`: a JSON object of at most 32 KiB.
    ///
    /// # Errors
    /// [`Code::Invalid`] if the value does not serialise to a JSON object.
    pub fn data(mut self, data: &impl serde::Serialize) -> Result<Message, Error> {
        self.request.data = to_json_object(data, "data")?;
        Ok(self)
    }

    /// Like [`Message::data`], for values that only the recipient may see, such as a reset link.
    /// The server encrypts them, and decrypts them only to render the email's body.
    ///
    /// # Errors
    /// [`Code::Invalid`] if the value does not serialise to a JSON object.
    pub fn private_data(mut self, data: &impl serde::Serialize) -> Result<Message, Error> {
        self.request.private_data = to_json_object(data, "private_data")?;
        Ok(self)
    }

    /// Skips the email if the relay has not taken it within this time, which is at most a day. The
    /// default is an hour with private data, and otherwise no limit.
    pub fn expires_in(mut self, time: Duration) -> Message {
        // Zero would select the default.
        self.request.expires_in_seconds = u32::try_from(time.as_secs().max(1)).unwrap_or(u32::MAX);
        self
    }

    /// Attaches the file at a URL on one of the workspace's attachment hosts.
    pub fn attach(mut self, name: impl Into<String>, url: impl Into<String>) -> Message {
        let attachment = v1::MessageAttachment { name: name.into(), url: url.into() };
        self.request.attachments.push(attachment);
        self
    }

    /// Returns the ID that detects duplicates.
    pub fn request_id(&self) -> &str {
        &self.request.id
    }
}

/// Leaves out the data, so that logging a message does not reveal its private values.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("id", &self.request.id)
            .field("template", &self.request.template)
            .finish_non_exhaustive()
    }
}

impl Client {
    /// Has the server send one email, and returns once the request is durable. The email is
    /// untracked, and is sent even after an opt-out.
    ///
    /// # Errors
    /// The message is invalid, its template does not exist, or there is no relay. If
    /// [`Error::is_unknown`] is true, send it again with the same ID.
    pub async fn send_message(&self, message: Message) -> Result<v1::SendMessageResponse, Error> {
        let request =
            v1::SendMessageRequest { workspace: self.workspace.to_string(), ..message.request };
        let customer = request.customer.clone().map(Identifier::of_wire);
        let place = customer.and_then(|customer| self.placement_hash(&customer));
        self.call_at(rpc::messages::Send, place, request).await
    }

    /// Returns the record of a message, given the `message_id` from [`Client::send_message`].
    ///
    /// # Errors
    /// [`Code::NotFound`] if there is no such message.
    pub async fn message(&self, message_id: &str) -> Result<v1::MessageRecord, Error> {
        let request = v1::GetMessageRequest {
            workspace: self.workspace.to_string(),
            message_id: message_id.to_owned(),
        };
        let found = self.call(rpc::messages::Get, request).await?.message;
        found.ok_or_else(|| Error::new(Code::Internal, "the server responded without a message"))
    }

    /// Returns a page of the messages from [`Client::send_message`], newest first. A short page is
    /// not necessarily the last.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn transactional_messages(
        &self,
        mut request: v1::ListTransactionalMessagesRequest,
    ) -> Result<v1::ListMessagesResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::messages::List, request).await
    }

    /// Counts the messages from [`Client::send_message`] by template and result.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn message_templates(&self) -> Result<Vec<v1::MessageTemplateCounts>, Error> {
        let request = v1::ListMessageTemplatesRequest { workspace: self.workspace.to_string() };
        Ok(self.call(rpc::messages::ListTemplates, request).await?.templates)
    }
}
