//! Certificates and command helpers for the tests of TLS and packaging.

use anyhow::{Result, ensure};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SanType};
use sojourn_chaos_tests::cli::output;
use sojourn_chaos_tests::process::{Addresses, Setup};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::TempDir;

/// A certificate authority with a directory for its files.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    directory: TempDir,
}

/// The files of a certificate.
pub struct CertificateFiles {
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl Authority {
    pub fn new(name: &str) -> Result<Authority> {
        Authority::expiring_in(name, 2100)
    }

    /// Creates an authority whose own certificate expires at the start of `year`.
    pub fn expiring_in(name: &str, year: i32) -> Result<Authority> {
        let mut params = CertificateParams::new(Vec::new())?;
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority = Authority {
            issuer: CertifiedIssuer::self_signed(params, KeyPair::generate()?)?,
            directory: tempfile::tempdir()?,
        };
        std::fs::write(authority.pem(), authority.issuer.pem())?;
        Ok(authority)
    }

    /// Returns the file with the authority's own certificate.
    pub fn pem(&self) -> PathBuf {
        self.directory.path().join("ca.pem")
    }

    /// Issues a certificate for an IP address, DNS name or URI.
    pub fn issue(&self, name: &str) -> Result<CertificateFiles> {
        let is_uri = name.contains("://");
        let hosts = Vec::from_iter((!is_uri).then(|| name.to_owned()));
        let mut params = CertificateParams::new(hosts)?;
        if is_uri {
            let uri = SanType::URI(name.try_into()?);
            params.subject_alt_names.push(uri);
        }
        let key = KeyPair::generate()?;
        let stem = name.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        let issued = CertificateFiles {
            cert: self.directory.path().join(format!("{stem}.pem")),
            key: self.directory.path().join(format!("{stem}.key")),
        };
        std::fs::write(&issued.cert, params.signed_by(&key, &self.issuer)?.pem())?;
        std::fs::write(&issued.key, key.serialize_pem())?;
        Ok(issued)
    }

    /// Returns the setup of a server that requires TLS, and the files of its certificate.
    pub fn server(&self) -> Result<(Setup, CertificateFiles)> {
        let addresses = Addresses::free();
        let issued = self.issue(&addresses.grpc.ip().to_string())?;
        let setup = Setup { addresses: Some(addresses), ..Setup::default() }
            .env("SOJOURN_LISTEN__TLS__CERT", &text(&issued.cert))
            .env("SOJOURN_LISTEN__TLS__KEY", &text(&issued.key));
        Ok((setup, issued))
    }
}

pub fn text(path: &Path) -> String {
    path.display().to_string()
}

/// Runs a command that must exit with `code`. Returns its stdout if `code` is 0, and its stderr
/// otherwise.
pub async fn expect_exit(code: i32, command: Command) -> Result<String> {
    let line = format!("{:?}", command.get_args().collect::<Vec<_>>());
    let ended = output(command).await?;
    let [stdout, stderr] = [&ended.stdout, &ended.stderr].map(|b| String::from_utf8_lossy(b));
    ensure!(
        ended.status.code() == Some(code),
        "{line} ended with {}: {stdout}{stderr}",
        ended.status
    );
    Ok(if code == 0 { stdout } else { stderr }.trim().to_owned())
}

/// Returns whether a command line succeeds on this machine.
pub fn command_succeeds(line: &str) -> bool {
    let mut shell = Command::new("sh");
    shell.args(["-c", line]);
    let status = shell.stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}
