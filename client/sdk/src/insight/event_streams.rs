//! The `EventStreams` service, which posts journey events, such as transitions and outcomes, to
//! endpoints.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the event streams with their status, sorted by name.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn event_streams(&self) -> Result<Vec<v1::EventStreamInfo>, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ListEventStreamsRequest { workspace };
        Ok(self.call(rpc::eventstreams::List, request).await?.streams)
    }

    /// Creates an event stream, which starts with the next event, or replaces its settings and
    /// keeps its position.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if its endpoint, a journey or a type does not exist.
    pub async fn put_event_stream(
        &self,
        stream: v1::EventStream,
        actor: &str,
    ) -> Result<v1::EventStreamResponse, Error> {
        let request = v1::PutEventStreamRequest {
            workspace: self.workspace.to_string(),
            stream: Some(stream),
            actor: actor.to_owned(),
            only_create: false,
        };
        self.call_patiently(rpc::eventstreams::Put, request).await
    }

    /// Deletes an event stream, and returns whether it existed.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn delete_event_stream(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = self.stream_request(name, actor);
        let response = self.call_once(rpc::eventstreams::Delete, request).await?;
        Ok(response.deleted)
    }

    /// Pauses an event stream. New events are not delivered until it is resumed.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such stream.
    pub async fn pause_event_stream(
        &self,
        name: &str,
        actor: &str,
    ) -> Result<v1::EventStreamResponse, Error> {
        let request = self.stream_request(name, actor);
        self.call_patiently(rpc::eventstreams::Pause, request).await
    }

    /// Resumes an event stream. If its deliveries are failing, it retries immediately.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such stream.
    pub async fn resume_event_stream(
        &self,
        name: &str,
        actor: &str,
    ) -> Result<v1::EventStreamResponse, Error> {
        let request = self.stream_request(name, actor);
        self.call_patiently(rpc::eventstreams::Resume, request).await
    }

    /// Rewinds an event stream, so that it redelivers the events since `to` (microseconds since the
    /// Unix epoch). `None` rewinds to the oldest retained event.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such stream, and [`crate::Code::Invalid`] if the
    /// time is in the future or its events may have expired.
    pub async fn rewind_event_stream(
        &self,
        name: &str,
        to: Option<i64>,
        actor: &str,
    ) -> Result<v1::EventStreamResponse, Error> {
        let request = v1::RewindEventStreamRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
            to,
        };
        self.call_once(rpc::eventstreams::Rewind, request).await
    }

    fn stream_request(&self, name: &str, actor: &str) -> v1::ChangeEventStreamRequest {
        v1::ChangeEventStreamRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        }
    }
}
