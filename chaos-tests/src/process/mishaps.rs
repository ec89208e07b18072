//! Changes that operators make to a server's data and flags, deliberately or by mistake.

use super::{Addresses, START_TIMEOUT, Server};
use crate::wait::until;
use anyhow::{Result, ensure};
use std::path::Path;

impl Addresses {
    /// Picks free ports in advance, for tests that must know a server's addresses before it starts.
    pub fn fixed() -> Result<Addresses> {
        let any = Addresses::free().grpc;
        let [grpc, http, peer] = [(); 3]
            .map(|()| std::net::TcpListener::bind(any))
            .map(|listener| listener?.local_addr());
        Ok(Addresses { grpc: grpc?, http: http?, peer: peer? })
    }
}

/// Replaces the directory `to` with a copy of `from`.
pub fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    if to.exists() {
        std::fs::remove_dir_all(to)?;
    }
    let copied = std::process::Command::new("cp").arg("-R").args([from, to]).status()?;
    ensure!(copied.success(), "{} was not copied", from.display());
    Ok(())
}

impl Server {
    /// Creates a stopped server with a copy of this one's data, and its own addresses.
    pub fn copy(&self) -> Result<Server> {
        let copy =
            Server::new(super::Setup { addresses: None, advertise: None, ..self.setup.clone() })?;
        copy_folder(&self.data(), &copy.data())?;
        Ok(copy)
    }

    /// Sets the listen addresses and seeds for later starts.
    pub fn relocate(&mut self, addresses: Addresses, join: Vec<String>) {
        self.addresses = addresses;
        self.setup.join = join;
    }

    /// Sets an environment variable for later starts.
    pub fn set_env(&mut self, key: &str, value: &str) {
        self.setup.env.push((key.to_owned(), value.to_owned()));
    }

    /// Launches the server if necessary, and checks that it prints `words` and exits with code 5
    /// (unsafe data).
    pub async fn expect_start_refused(&mut self, words: &str) -> Result<()> {
        if !self.is_started() {
            self.launch()?;
        }
        let status = self.wait_for_exit(START_TIMEOUT).await?;
        // Another thread copies the output, and may not have finished.
        let logged = until(words, super::STOP_TIMEOUT, async || {
            Ok(self.stderr().contains(words).then_some(()))
        })
        .await;
        ensure!(
            status.code() == Some(5) && logged.is_ok(),
            "expected {words:?}; it ended with {status}:\n{}",
            self.stderr()
        );
        Ok(())
    }
}
