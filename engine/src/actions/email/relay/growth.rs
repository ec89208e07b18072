//! Opens extra connections while email waits. Each is opened and tested in the background, so no
//! email depends on a connection that the relay refuses or leaves unanswered.

use super::{COMMAND_TIMEOUT, Connection, Relay};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// How often a relay looks for extra connections that it no longer needs.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(2);

impl Relay {
    /// Starts opening one more connection if that would shorten the queue. Calling this after each
    /// accepted email at most doubles the connections in the time that one email takes.
    pub(in crate::actions::email) fn add_connection_if_needed(self: &Arc<Self>) {
        let waiting = self.limiter.count_waiting_for_slot(&self.limits);
        if self.inbox().is_some() || !self.pool.begin_opening_extra_connection_if_needed(waiting) {
            return;
        }

        self.cleanup_started.call_once(|| {
            tokio::spawn(close_unused_connections(Arc::downgrade(self)));
        });
        let relay = self.clone();
        tokio::spawn(async move {
            let opened = Box::pin(relay.open_tested_connection()).await;
            relay.pool.finish_opening_extra_connection(opened);
            relay.update_concurrency();
        });
    }

    /// Lets the queue send as many emails at once as there are connections for.
    pub(super) fn update_concurrency(&self) {
        self.limiter.set_concurrency(self.pool.concurrency());
    }

    /// Some relays refuse a connection only at its first `MAIL FROM`, so this starts a message and
    /// abandons it.
    async fn open_tested_connection(&self) -> Option<Connection> {
        let sender = &self.return_path;
        let mut connection = self.connect().await.ok()?;
        connection.send_mail_from(sender, sender, &[], COMMAND_TIMEOUT).await.ok()?;
        connection.reset().await
    }
}

/// Runs until the relay is dropped.
async fn close_unused_connections(relay: Weak<Relay>) {
    loop {
        tokio::time::sleep(CLEANUP_INTERVAL).await;
        let Some(relay) = relay.upgrade() else { return };
        relay.pool.close_unused_extra_connections();
    }
}
