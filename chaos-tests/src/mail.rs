//! A mail relay for tests. It speaks as much SMTP (RFC 5321) as Sojourn uses, keeps the messages,
//! and refuses or stalls on request.

use anyhow::Result;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// A received message.
#[derive(Clone, Debug, Default)]
pub struct Mail {
    /// The envelope recipient.
    pub to: String,
    /// The headers and body.
    pub raw: String,
    /// The time just before the relay replied to `RCPT TO`. Until then, the sender could still
    /// cancel the message.
    pub offered: Option<Instant>,
}

/// A step at which the relay can be made to misbehave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// `MAIL FROM`.
    Sender,
    /// `RCPT TO`.
    Recipient,
    /// The end of the message.
    End,
}

/// How the relay refuses a connection beyond its limit.
#[derive(Clone, Copy, Debug)]
pub enum ConnectionRefusal {
    /// It closes the connection without a greeting.
    HangUp,
    /// It accepts the connection and never greets.
    Silence,
    /// It sends this reply instead of the greeting.
    Greeting(&'static str),
    /// It answers this command with this reply.
    Command(&'static str, &'static str),
}

impl Mail {
    /// A header's value, or an empty string if it is missing.
    pub fn header(&self, name: &str) -> String {
        let parsed = mailparse::parse_headers(self.raw.as_bytes());
        let value = parsed.ok().and_then(|(headers, _)| {
            let found = headers.iter().find(|h| h.get_key_ref().eq_ignore_ascii_case(name));
            found.map(mailparse::MailHeader::get_value)
        });
        value.unwrap_or_default()
    }

    /// The body of the part with this media type, or an empty string if there is none.
    pub fn part(&self, media: &str) -> String {
        let parsed = mailparse::parse_mail(self.raw.as_bytes());
        let body = parsed.ok().and_then(|mail| {
            let found = mail.parts().find(|part| part.ctype.mimetype == media)?;
            found.get_body().ok()
        });
        body.unwrap_or_default().replace("\r\n", "\n")
    }
}

#[derive(Default)]
struct Inner {
    got: Vec<Mail>,
    /// The configured rejections: the SMTP step, the prefix of the recipients' addresses, and the
    /// reply.
    refused: Vec<(Step, String, String)>,
    asked: Vec<String>,
    greetings: Vec<String>,
    /// How long the relay takes to accept a message.
    delay: Duration,
    /// The step at which replies are currently withheld.
    stalled: watch::Sender<Option<Step>>,
    /// The number of connections that are waiting for a withheld reply.
    waiting: usize,
    hangs_up: bool,
    discards_messages: bool,
    connection_limit: Option<(usize, ConnectionRefusal)>,
    /// The open connections that are within the limit.
    connections: usize,
    refused_connections: usize,
    /// The limit on messages per second, and when the latest ones were accepted.
    quota: Option<(usize, Vec<Instant>)>,
}

/// The relay, which stops when it is dropped.
pub struct MailRelay {
    address: String,
    inner: Arc<Mutex<Inner>>,
    task: JoinHandle<()>,
}

impl Drop for MailRelay {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl MailRelay {
    /// Listens on this port, or on a free one if it is 0.
    pub async fn listen(port: u16) -> Result<MailRelay> {
        let listener = TcpListener::bind(("127.0.0.1", port)).await?;
        let address = listener.local_addr()?.to_string();
        let inner: Arc<Mutex<Inner>> = Arc::default();
        let shared = inner.clone();
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // Errors from clients that disconnect are ignored.
                tokio::spawn(serve_connection(stream, shared.clone()));
            }
        });
        Ok(MailRelay { address, inner, task })
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The value for the `email.relay` setting.
    pub fn url(&self) -> String {
        format!("smtp://{}", self.address)
    }

    pub fn port(&self) -> u16 {
        let port = self.address.rsplit(':').next();
        port.and_then(|port| port.parse().ok()).unwrap_or_default()
    }

    /// Refuses recipients whose address starts with `prefix`.
    pub fn refuse(&self, prefix: &str, reply: &str) {
        self.refuse_at(Step::Recipient, prefix, reply);
    }

    /// Like [`MailRelay::refuse`], but at any step. Only the empty prefix matches at
    /// [`Step::Sender`].
    pub fn refuse_at(&self, step: Step, prefix: &str, reply: &str) {
        self.inner().refused.push((step, prefix.to_owned(), reply.to_owned()));
    }

    /// Counts messages without keeping their text.
    pub fn discard_messages(&self) {
        self.inner().discards_messages = true;
    }

    /// Closes each connection after its first message.
    pub fn hang_up_after_each_message(&self) {
        self.inner().hangs_up = true;
    }

    /// Accepts this many messages in any second and refuses the rest, as Amazon SES does.
    pub fn throttle(&self, per_second: usize) {
        self.inner().quota = Some((per_second, Vec::new()));
    }

    /// Refuses new connections while this many are open.
    pub fn limit_connections(&self, limit: usize, refusal: ConnectionRefusal) {
        self.inner().connection_limit = Some((limit, refusal));
    }

    /// How many connections are open, apart from refused ones.
    pub fn open_connections(&self) -> usize {
        self.inner().connections
    }

    /// How many connections have exceeded the limit.
    pub fn refused_connections(&self) -> usize {
        self.inner().refused_connections
    }

    /// Removes all configured rejections.
    pub fn accept_all(&self) {
        self.inner().refused.clear();
    }

    /// Takes this long to accept each message.
    pub fn delay(&self, delay: Duration) {
        self.inner().delay = delay;
    }

    /// Withholds the reply at a step; `None` sends the withheld replies.
    pub fn stall(&self, step: Option<Step>) {
        self.inner().stalled.send_replace(step);
    }

    /// How many connections are waiting for a withheld reply.
    pub fn stalled(&self) -> usize {
        self.inner().waiting
    }

    /// The address in every `RCPT TO` command so far, whether or not it was accepted.
    pub fn attempted_recipients(&self) -> Vec<String> {
        self.inner().asked.clone()
    }

    /// The `EHLO` name of each connection.
    pub fn greetings(&self) -> Vec<String> {
        self.inner().greetings.clone()
    }

    /// How many messages have arrived.
    pub fn count(&self) -> usize {
        self.inner().got.len()
    }

    /// The accepted messages, in order of arrival.
    pub fn received(&self) -> Vec<Mail> {
        self.inner().got.clone()
    }
}

impl Inner {
    fn admit_connection(&mut self) -> Result<(), ConnectionRefusal> {
        if let Some((limit, refusal)) = self.connection_limit
            && self.connections >= limit
        {
            self.refused_connections += 1;
            return Err(refusal);
        }
        self.connections += 1;
        Ok(())
    }
}

async fn serve_connection(stream: TcpStream, inner: Arc<Mutex<Inner>>) -> Result<()> {
    let lock = || inner.lock().unwrap_or_else(PoisonError::into_inner);
    let admission = lock().admit_connection();
    if let Err(refusal) = admission {
        return refuse_connection(stream, refusal).await;
    }
    let result = serve_smtp_session(stream, inner.clone()).await;
    lock().connections -= 1;
    result
}

async fn refuse_connection(mut stream: TcpStream, refusal: ConnectionRefusal) -> Result<()> {
    let (from, mut to) = stream.split();
    let mut lines = BufReader::new(from).lines();
    let reply = match refusal {
        ConnectionRefusal::HangUp => return Ok(()),
        ConnectionRefusal::Silence => {
            lines.next_line().await?;
            return Ok(());
        }
        ConnectionRefusal::Greeting(reply) => reply,
        ConnectionRefusal::Command(command, reply) => {
            to.write_all(b"220 relay of a test\r\n").await?;
            while lines.next_line().await?.is_some_and(|line| !line.starts_with(command)) {
                to.write_all(b"250-relay\r\n250 AUTH PLAIN\r\n").await?;
            }
            reply
        }
    };
    Ok(to.write_all(format!("{reply}\r\n").as_bytes()).await?)
}

async fn serve_smtp_session(mut stream: TcpStream, inner: Arc<Mutex<Inner>>) -> Result<()> {
    let lock = || inner.lock().unwrap_or_else(PoisonError::into_inner);
    let refusal = async |step: Step, recipient: &str| {
        let mut stalled = lock().stalled.subscribe();
        if *stalled.borrow() == Some(step) {
            lock().waiting += 1;
            drop(stalled.wait_for(|stalled| *stalled != Some(step)).await);
            lock().waiting -= 1;
        }
        let inner = lock();
        let found = inner
            .refused
            .iter()
            .find(|(at, prefix, _)| *at == step && recipient.starts_with(prefix));
        found.map(|(_, _, reply)| reply.clone())
    };

    let (from, mut to) = stream.split();
    let mut lines = BufReader::new(from).lines();
    to.write_all(b"220 relay of a test\r\n").await?;
    let mut mail = Mail::default();

    while let Some(line) = lines.next_line().await? {
        let (word, rest) = line.split_once([' ', ':']).unwrap_or((&line, ""));
        let answer = match word.to_ascii_uppercase().as_str() {
            "EHLO" => {
                lock().greetings.push(rest.to_owned());
                "250-relay\r\n250-AUTH PLAIN\r\n250 8BITMIME".to_owned()
            }
            "AUTH" => "235 welcome".to_owned(),
            "MAIL" => refusal(Step::Sender, "").await.unwrap_or_else(|| "250 fine".to_owned()),
            "RCPT" => {
                let address = rest.trim_start_matches("TO:").trim_matches(['<', '>']);
                address.clone_into(&mut mail.to);
                lock().asked.push(address.to_owned());
                let refusal = refusal(Step::Recipient, address).await;
                mail.offered = Some(Instant::now());
                refusal.unwrap_or_else(|| "250 known".to_owned())
            }
            "DATA" => {
                to.write_all(b"354 go on\r\n").await?;
                loop {
                    // A message that was cut off is not delivered.
                    let Some(line) = lines.next_line().await? else {
                        return Ok(());
                    };
                    if line == "." {
                        break;
                    }
                    // Undo SMTP's dot-stuffing.
                    mail.raw.push_str(line.strip_prefix('.').unwrap_or(&line));
                    mail.raw.push_str("\r\n");
                }

                let mail = std::mem::take(&mut mail);
                let delay = lock().delay;
                tokio::time::sleep(delay).await;
                refusal(Step::End, &mail.to).await.unwrap_or_else(|| {
                    let mut inner = lock();
                    if let Some((most, recent)) = &mut inner.quota {
                        recent.retain(|at| at.elapsed() < Duration::from_secs(1));
                        if recent.len() >= *most {
                            return "454 Throttling failure".to_owned();
                        }
                        recent.push(Instant::now());
                    }
                    let raw = if inner.discards_messages { String::new() } else { mail.raw };
                    inner.got.push(Mail { raw, ..mail });
                    format!("250 taken as mail-{:08}", inner.got.len())
                })
            }
            "QUIT" => {
                to.write_all(b"221 bye\r\n").await?;
                return Ok(());
            }
            "RSET" => {
                mail = Mail::default();
                "250 forgotten".to_owned()
            }
            _ => "250 fine".to_owned(),
        };

        to.write_all(format!("{answer}\r\n").as_bytes()).await?;
        if word == "DATA" && lock().hangs_up {
            break;
        }
    }
    Ok(())
}
