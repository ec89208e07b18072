//! One SMTP connection, driven step by step so that every reply is checked and attributed to its
//! command.
//!
//! A connection must be dropped after a timeout or a cancellation, so that a late reply is never
//! mistaken for the answer to a later command. Commands are not pipelined, because lettre sends one
//! line at a time and waits for its reply.

use crate::messages::smtp_reply::{SmtpFault, SmtpStep, classify};
use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Noop, Rcpt, Rset};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use lettre::transport::smtp::response::Response;
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_proto::legacy::{DATA, MESSAGE, RCPT_TO, REFUSED};
use std::error::Error as _;
use std::time::Duration;

/// The longest wait for a new connection to be ready.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for `NOOP` and `RSET`, which a relay answers immediately.
const QUICK_COMMAND_TIMEOUT: Duration = Duration::from_secs(5);
/// The most characters of a reply that are kept for timelines.
const MAX_REPLY_CHARS: usize = 400;
/// A message is written in pieces of this size, because lettre copies each piece.
const TRANSFER_CHUNK_BYTES: usize = 256 << 10;

/// A message that was not accepted.
#[derive(Debug)]
pub(super) struct SendError {
    pub fault: SmtpFault,
    pub text: String,
    /// The code of the reply, if the relay refused.
    pub code: Option<u16>,
}

impl SendError {
    pub fn relay_down(text: impl Into<String>) -> SendError {
        SendError { fault: SmtpFault::RelayDown, text: text.into(), code: None }
    }

    /// Whether the connection cannot be used for another message.
    pub fn ends_connection(&self) -> bool {
        self.fault == SmtpFault::RelayDown || self.code == Some(421)
    }
}

/// When a connection is encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TlsMode {
    /// TLS starts as soon as the socket is connected (`smtps`).
    Implicit,
    /// TLS starts with `STARTTLS`, which the relay must offer.
    Required,
    /// TLS starts with `STARTTLS` if the relay offers it.
    Opportunistic,
    Never,
}

/// Where and how to connect.
pub(super) struct SmtpServer {
    pub host: String,
    pub port: u16,
    pub security: TlsMode,
    /// The host name to send in `EHLO`.
    pub hello: ClientId,
    /// The longest wait for any reply.
    pub timeout: Duration,
}

/// A connection on which no reply is outstanding.
pub(super) struct Connection {
    /// Boxed, because its TLS state would enlarge every future that holds a connection.
    smtp: Box<AsyncSmtpConnection>,
    timeout: Duration,
    /// Whether the connection has started a message before. A relay may close a connection after
    /// any message.
    pub is_reused: bool,
    /// Whether the connection's latest message was throttled.
    pub was_throttled: bool,
}

impl Connection {
    /// Connects, greets, encrypts and logs in. `tls` is called only if the connection is to be
    /// encrypted.
    pub async fn open(
        target: &SmtpServer,
        tls: impl Fn() -> Result<TlsParameters, String>,
        login: Option<Credentials>,
    ) -> Result<Connection, SendError> {
        let failed = |what: &'static str| {
            move |error: Error| to_send_error(SmtpStep::Handshake, what, &error, "")
        };
        let handshake = async {
            let implicit = (target.security == TlsMode::Implicit).then(&tls).transpose();
            let address = (target.host.as_str(), target.port);
            let connecting = AsyncSmtpConnection::connect_tokio1(
                address,
                None,
                &target.hello,
                implicit.map_err(SendError::relay_down)?,
                None,
            );
            let mut smtp = connecting.await.map_err(failed("connecting"))?;

            let upgrade = match target.security {
                TlsMode::Required => Some(tls().map_err(SendError::relay_down)?),
                // A machine without CA certificates can still use a relay that merely offers TLS.
                TlsMode::Opportunistic if smtp.can_starttls() => tls().ok(),
                TlsMode::Opportunistic | TlsMode::Implicit | TlsMode::Never => None,
            };
            if let Some(tls) = upgrade {
                smtp.starttls(tls, &target.hello).await.map_err(failed("STARTTLS"))?;
            }

            if let Some(login) = login {
                smtp.auth(DEFAULT_MECHANISMS, &login).await.map_err(failed("logging in"))?;
            }
            Ok(smtp)
        };

        let within = HANDSHAKE_TIMEOUT.min(target.timeout);
        match tokio::time::timeout(within, Box::pin(handshake)).await {
            Ok(smtp) => smtp.map(|smtp| Connection {
                smtp: Box::new(smtp),
                timeout: target.timeout,
                is_reused: false,
                was_throttled: false,
            }),
            Err(_) => Err(timeout_error("connecting", within)),
        }
    }

    /// Probes an idle connection with `NOOP`; `None` if it no longer works.
    pub async fn probe(mut self) -> Option<Connection> {
        let reply = tokio::time::timeout(QUICK_COMMAND_TIMEOUT, self.smtp.command(Noop)).await;
        matches!(reply, Ok(Ok(reply)) if reply.has_code(250)).then_some(self)
    }

    /// Abandons the current message.
    pub async fn reset(mut self) -> Option<Connection> {
        let reply = tokio::time::timeout(QUICK_COMMAND_TIMEOUT, self.smtp.command(Rset)).await;
        matches!(reply, Ok(Ok(reply)) if reply.has_code(250)).then_some(self)
    }

    /// Sends `MAIL FROM`, with the extensions that non-ASCII addresses or content need.
    pub async fn send_mail_from(
        &mut self,
        from: &Address,
        to: &Address,
        message: &[u8],
        within: Duration,
    ) -> Result<(), SendError> {
        let mut parameters = Vec::new();
        let international = !from.to_string().is_ascii() || !to.to_string().is_ascii();
        let eight_bit = MailParameter::Body(MailBodyParameter::EightBitMime);
        for (needed, extension, parameter) in [
            (international, Extension::SmtpUtfEight, MailParameter::SmtpUtfEight),
            (!message.is_ascii(), Extension::EightBitMime, eight_bit),
        ] {
            if needed && !self.smtp.server_info().supports_feature(extension) {
                return Err(SendError {
                    fault: SmtpFault::Message,
                    code: None,
                    text: format!(
                        "the message to {to} has non-ASCII characters that need {extension}, which the relay lacks"
                    ),
                });
            }
            parameters.extend(needed.then_some(parameter));
        }

        let within = within.min(self.timeout);
        let mail = self.smtp.command(Mail::new(Some(from.clone()), parameters));
        expect_reply(SmtpStep::Sender, "MAIL FROM", &[250], to, within, mail).await?;
        self.is_reused = true;
        Ok(())
    }

    /// Sends `RCPT TO`.
    pub async fn send_rcpt_to(&mut self, to: &Address, within: Duration) -> Result<(), SendError> {
        let within = within.min(self.timeout);
        let rcpt = self.smtp.command(Rcpt::new(to.clone(), Vec::new()));
        expect_reply(SmtpStep::Recipient, RCPT_TO, &[250, 251], to, within, rcpt).await?;
        Ok(())
    }

    /// Sends `RCPT TO` for each copy. A refusal does not stop the message, because a retry would
    /// hold up or repeat the other recipients' copies. Returns the refusals, to append to the reply.
    pub async fn add_copies(
        &mut self,
        copies: &[Address],
        within: Duration,
    ) -> Result<String, SendError> {
        let mut refusals = Vec::new();
        for copy in copies {
            match self.send_rcpt_to(copy, within).await {
                Ok(()) => {}
                Err(error) if error.ends_connection() => return Err(error),
                Err(error) => {
                    let code = error.code.unwrap_or_default();
                    refusals.push(format!("; the relay refused the copy to {copy} with {code}"));
                }
            }
        }
        Ok(refusals.concat())
    }

    /// Transfers the message and returns the relay's reply. `within` applies only to the `DATA`
    /// command.
    pub async fn send_data(
        &mut self,
        to: &Address,
        message: &[u8],
        within: Duration,
    ) -> Result<String, SendError> {
        let within = within.min(self.timeout);
        expect_reply(SmtpStep::Data, DATA, &[354], to, within, self.smtp.command(Data)).await?;
        // Use the full timeout: the relay may still deliver a message that timed out, and the retry
        // would duplicate it.
        let transfer = self.smtp.message_iter(message.chunks(TRANSFER_CHUNK_BYTES));
        let reply =
            expect_reply(SmtpStep::Data, MESSAGE, &[250], to, self.timeout, transfer).await?;
        self.was_throttled = false;
        Ok(reply)
    }
}

/// Waits for a reply with one of the `accepted` codes. The library itself takes any 2xx or 3xx for
/// success.
async fn expect_reply(
    step: SmtpStep,
    what: &str,
    accepted: &[u16],
    to: &Address,
    within: Duration,
    exchange: impl Future<Output = Result<Response, Error>>,
) -> Result<String, SendError> {
    let reply = tokio::time::timeout(within, exchange)
        .await
        .map_err(|_| timeout_error(what, within))?
        .map_err(|error| to_send_error(step, what, &error, to.as_ref()))?;
    let text =
        shorten(&format!("{} {}", reply.code(), reply.message().collect::<Vec<_>>().join(" ")));
    if accepted.iter().any(|code| reply.has_code(*code)) {
        Ok(text)
    } else {
        Err(SendError::relay_down(format!("{what} got an unexpected reply: {text}")))
    }
}

fn to_send_error(step: SmtpStep, what: &str, error: &Error, recipient: &str) -> SendError {
    let Some(code) = error.status().map(u16::from) else {
        return SendError::relay_down(format!(
            "{what} failed: {}",
            shorten(&describe_error_chain(error))
        ));
    };
    let reply = error.source().map(ToString::to_string).unwrap_or_default();
    SendError {
        fault: classify(step, code, &reply, recipient),
        code: Some(code),
        text: format!("{what}{REFUSED}{code} {}", shorten(&reply)),
    }
}

fn timeout_error(what: &str, within: Duration) -> SendError {
    SendError::relay_down(format!("{what} timed out after {} s", within.as_secs()))
}

fn shorten(reply: &str) -> String {
    let one_line = reply.chars().map(|c| if c.is_control() { ' ' } else { c });
    one_line.take(MAX_REPLY_CHARS).collect()
}
