//! Reports the node's state to systemd. Nothing happens unless `NOTIFY_SOCKET` is set.

use sd_notify::NotifyState;

/// Reports that startup has finished, with a line for `systemctl status`.
pub fn notify_ready(status: &str) {
    notify(&[NotifyState::Ready, NotifyState::Status(status)]);
}

/// Reports that the node has begun to stop.
pub fn notify_stopping() {
    notify(&[NotifyState::Stopping, NotifyState::Status("Handing over shards")]);
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(%error, "cannot notify the service manager");
    }
}
