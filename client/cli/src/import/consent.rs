//! Records the opt-outs that the consent columns of the imported files contain.

use super::wake::ExecutionsToWake;
use crate::Output;
use crate::exit::CliError;
use sojourn_formats::ImportConsentReader;
use sojourn_sdk::{Client, History, Outcome};

/// The most entries or signals that are sent at once.
const MAX_OPT_OUTS_PER_BATCH: usize = 1_000;
const IMPORT_ACTOR_NAME: &str = "import";

pub(super) struct OptOutRecorder {
    pub consent: ImportConsentReader,
    pub client: Client,
    pub history: bool,
    /// The number of opt-outs that the server rejected as invalid.
    pub failures: u64,
    pub has_warned: bool,
}

impl OptOutRecorder {
    /// Records the opt-outs found so far, before the next row can trigger a message. In a history
    /// import, opt-out signals wait for [`OptOutRecorder::finish`]: history sends no messages, and
    /// earlier rows must not see a later opt-out.
    pub async fn flush_before_row(
        &mut self,
        unwoken: &mut ExecutionsToWake,
        output: &mut Output,
    ) -> Result<(), CliError> {
        let (signals, suppressions) = self.consent.pending();
        if suppressions > 0 {
            self.send_suppressions(output).await?;
        }
        if signals > 0 && !self.history {
            self.send_signals(unwoken, output).await?;
        }
        Ok(())
    }

    pub async fn finish(
        &mut self,
        unwoken: &mut ExecutionsToWake,
        output: &mut Output,
    ) -> Result<(), CliError> {
        self.send_suppressions(output).await?;
        self.send_signals(unwoken, output).await?;
        self.consent.mark_recorded();
        Ok(())
    }

    async fn send_suppressions(&mut self, output: &mut Output) -> Result<(), CliError> {
        loop {
            let entries = self.consent.take_suppressions(MAX_OPT_OUTS_PER_BATCH);
            if entries.is_empty() {
                return Ok(());
            }

            let result = loop {
                match self.client.add_opt_outs(entries.clone(), IMPORT_ACTOR_NAME).await {
                    // A low quota can hold a batch back for longer than a request's deadline.
                    Err(error) if error.cause() == "overloaded_workspace" => {
                        tokio::time::sleep(error.retry_after().unwrap_or_default()).await;
                    }
                    result => break result,
                }
            };
            let response = result.map_err(|error| {
                let mut error = CliError::from(error);
                error.text = format!(
                    "the file's SMS opt-outs, bounces and complaints could not be suppressed: {}",
                    error.text
                );
                error
            })?;

            if !response.warning.is_empty() && !std::mem::replace(&mut self.has_warned, true) {
                output.talk(format_args!("warning: {}", response.warning));
            }
            for rejected in response.rejected {
                self.failures += 1;
                output.talk(format_args!(
                    "warning: an address was not suppressed: {}",
                    rejected.error
                ));
            }
        }
    }

    async fn send_signals(
        &mut self,
        unwoken: &mut ExecutionsToWake,
        output: &mut Output,
    ) -> Result<(), CliError> {
        loop {
            let mut sent = Vec::new();
            for signal in self.consent.take_opt_outs(MAX_OPT_OUTS_PER_BATCH) {
                let signal = if self.history { signal.history(History::Last) } else { signal };
                sent.push(self.client.enqueue(signal).await?);
            }
            if sent.is_empty() {
                return Ok(());
            }
            for pending in sent {
                match pending.await? {
                    Outcome::Done(receipt) => unwoken.add_from_receipt(&receipt),
                    Outcome::Refused(error) if error.is_invalid() => {
                        self.failures += 1;
                        output.talk(format_args!("warning: an opt-out was not recorded: {error}"));
                    }
                    Outcome::Refused(error) | Outcome::Unknown(error) => return Err(error.into()),
                }
            }
        }
    }
}
