//! Explains why a connection to a relay failed, in words that say which setting to change.
//!
//! The console has fields for the host, port and encryption, and the configuration has a URL, so
//! the advice gives both. lettre and rustls tell their errors apart only by their text.

use super::smtp::{SmtpServer, TlsMode};

/// What to do about a relay that refuses a command until the connection is encrypted.
pub(super) const ENCRYPTION_REQUIRED: &str =
    "the relay requires encryption: set the encryption to STARTTLS (`?tls=required` in its URL)";
/// What to do about a relay that offers `STARTTLS` and then refuses it.
pub(super) const STARTTLS_REFUSED: &str =
    "the relay cannot start encryption: check its certificate, or ask its provider";

const USUAL_PORTS: &str = "usually 587 with STARTTLS, or 465 with TLS";

fn mentions(text: &str, phrases: &[&str]) -> bool {
    let text = text.to_lowercase();
    phrases.iter().any(|phrase| text.contains(phrase))
}

/// Whether a relay's refusal asks for an encrypted connection.
pub(super) fn asks_for_encryption(reply: &str) -> bool {
    mentions(reply, &["starttls", "encryption required", "tls required", "tls is required"])
}

/// Whether an error shows that the other side has completed its part of a TLS handshake.
pub(super) fn is_certificate_error(cause: &str) -> bool {
    mentions(cause, &["invalid peer certificate"])
}

/// Whether the other side accepted the connection, but then sent no SMTP greeting.
pub(super) fn is_missing_greeting(cause: &str) -> bool {
    mentions(cause, &["response error", "network error"])
}

impl SmtpServer {
    fn authority(&self) -> String {
        if self.host.contains(':') {
            format!("[{}]:{}", self.host, self.port)
        } else {
            format!("{}:{}", self.host, self.port)
        }
    }

    /// The advice for a port that was contacted without TLS, but starts with it.
    pub(super) fn expects_tls_advice(&self) -> String {
        let authority = self.authority();
        format!(
            "port {} expects TLS from the start: set the encryption to TLS (smtps://{authority}), \
             or use the relay's STARTTLS port, usually 587",
            self.port
        )
    }

    /// The advice for a relay that is unreachable or silent.
    pub(super) fn no_response_advice(&self) -> String {
        let firewall = if self.port == 25 {
            "many hosting providers block port 25"
        } else {
            "a firewall may also block it"
        };
        format!(
            "no mail relay responds at {}: check the host and the port ({USUAL_PORTS}); {firewall}",
            self.authority()
        )
    }

    /// The advice for a login on a connection for which the relay lists no method that works.
    pub(super) fn no_login_advice(&self, can_start_tls: bool) -> String {
        if can_start_tls {
            return ENCRYPTION_REQUIRED.to_owned();
        }
        format!(
            "the relay accepts no password on port {}: use its submission port ({USUAL_PORTS}), \
             or remove the user name",
            self.port
        )
    }

    /// The advice for an error while connecting or starting TLS; `None` if it has no known remedy.
    pub(super) fn connection_advice(&self, cause: &str) -> Option<String> {
        if is_certificate_error(cause) {
            return Some(self.certificate_advice(cause));
        }

        let SmtpServer { host, port, .. } = self;
        let authority = self.authority();
        let has = |phrases: &[&str]| mentions(cause, phrases);
        Some(if has(&["failed to lookup address", "could not resolve", "valid dns name"]) {
            format!("the host {host} was not found: check its spelling, and this server's DNS")
        } else if has(&["connection refused"]) {
            format!(
                "{authority} refused the connection: check the host and the port ({USUAL_PORTS}), \
                 and that the relay is running"
            )
        } else if has(&["timed out", "unreachable", "no route to host"]) {
            self.no_response_advice()
        } else if has(&["corrupt message"]) && self.security == TlsMode::Implicit {
            format!(
                "port {port} does not start with TLS: set the encryption to STARTTLS \
                 (smtp://{authority}?tls=required), or use the relay's TLS port, usually 465"
            )
        } else if has(&["starttls is not supported"]) {
            format!(
                "the relay offers no encryption on port {port}: use another port ({USUAL_PORTS}). \
                 Only on a network that you trust, {}",
                self.no_encryption_setting()
            )
        } else if has(&["certificaterequired"]) {
            "the relay asks for a client certificate, which Sojourn cannot send: use a port that \
             takes a password"
                .to_owned()
        } else if has(&[
            "peer is incompatible",
            "protocolversion",
            "handshakefailure",
            "handshake eof",
        ]) {
            format!(
                "the relay broke off the TLS handshake: check the port ({USUAL_PORTS}), and that \
                 the relay has a certificate and supports TLS 1.2 or later"
            )
        } else if has(&["incomplete response", "connection reset"]) {
            format!(
                "{authority} closed the connection: check the port ({USUAL_PORTS}), and that the \
                 relay accepts connections from this server"
            )
        } else if has(&["response error"]) {
            format!(
                "the service on port {port} is not a mail relay: use the SMTP port ({USUAL_PORTS}), \
                 not the one for IMAP or POP"
            )
        } else {
            return None;
        })
    }

    fn no_encryption_setting(&self) -> String {
        format!("set the encryption to None (smtp://{}?tls=none)", self.authority())
    }

    fn certificate_advice(&self, cause: &str) -> String {
        let has = |phrases: &[&str]| mentions(cause, phrases);
        let mut advice = if has(&["not valid for name", "notvalidforname"]) {
            let names = certificate_names(cause);
            format!(
                "the relay's certificate is not for {}: set the host to a name in the certificate{names}",
                self.host
            )
        } else if has(&["expired"]) {
            "the relay's certificate has expired: renew it, or correct this server's clock"
                .to_owned()
        } else if has(&["not valid yet", "notvalidyet"]) {
            "the relay's certificate is not valid yet: correct this server's clock, or replace the \
             certificate"
                .to_owned()
        } else if has(&["causedasendentity"]) {
            "the relay's certificate is self-signed and marked as an authority: replace it with one \
             from a public authority, or with one that has CA:FALSE and is listed in the file that \
             SSL_CERT_FILE names"
                .to_owned()
        } else if has(&["unknownissuer", "badsignature"]) {
            "the relay's certificate is not trusted, because it is self-signed, comes from a private \
             authority or lacks its chain: install a complete public certificate on the relay, or \
             add its issuer to the system's certificates or to SSL_CERT_FILE, and restart Sojourn"
                .to_owned()
        } else {
            let detail = cause.rsplit("certificate: ").next().unwrap_or_default();
            format!("the relay's certificate is not valid ({detail}): replace it on the relay")
        };

        if self.security == TlsMode::Opportunistic {
            let setting = self.no_encryption_setting();
            advice = format!("{advice}. On a network that you trust, you can instead {setting}");
        }
        advice
    }
}

/// The names that an error lists for a certificate, in parentheses; empty if it lists none.
fn certificate_names(cause: &str) -> String {
    let Some((_, listed)) = cause.split_once("only valid for ") else { return String::new() };
    let names = listed.replace("DnsName(", "").replace("IpAddress(", "").replace(['"', ')'], "");
    format!(" ({names})")
}
