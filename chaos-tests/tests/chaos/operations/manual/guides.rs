//! Follows each page of docs/guides against a new `sojourn dev`, and checks the output that the
//! page shows.
//!
//! - A block after a sentence that ends in "as `NAME`:" is saved as that file.
//! - An `sh` block is run, and must succeed. A `sojourn worker` keeps running in the background.
//! - A block directly after it is its output, with stdout and stderr together. `…` stands for any
//!   text in a line or, on a line of its own, for any number of lines. The width of spaces is
//!   ignored.
//!
//! console/test/tools/manual-pictures.ts follows the same rules to take the guides' pictures.

use anyhow::{Context, Result, bail, ensure};
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::wait::until;
use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Runs before each script. A busy test machine may need longer than the default deadline.
const PRELUDE: &str = r#"exec 2>&1; sojourn() { command sojourn --deadline 30s "$@"; }"#;
/// Commands that show the results of actions, which run after the command that causes them returns.
const POLLED_COMMANDS: [&str; 6] = [
    "sojourn customer members ",
    "sojourn customer messages ",
    "sojourn inbox ",
    "sojourn execution timeline ",
    "sojourn execution count ",
    "sojourn message list",
];

#[tokio::test]
async fn the_abandoned_cart_guide_runs_as_documented() -> Result<()> {
    follow("abandoned-carts.md", &[]).await.map(drop)
}

#[tokio::test]
async fn the_shop_guide_earns_its_revenue() -> Result<()> {
    follow("shop.md", &[]).await?.expect_revenue("abandoned_checkout", "25.00").await
}

#[tokio::test]
async fn the_software_guide_earns_its_revenue() -> Result<()> {
    follow("software.md", &[]).await?.expect_revenue("failed_payment", "49.00").await
}

#[tokio::test]
async fn the_consultancy_guide_earns_its_revenue() -> Result<()> {
    follow("consultancy.md", &[]).await?.expect_revenue("onboarding", "4800.00").await
}

#[tokio::test]
async fn the_team_guide_honours_each_administrators_consent_and_erasure() -> Result<()> {
    let reader = follow("team-accounts.md", &[]).await?;
    check_team(&reader)
}

/// Checks that Cleo stays erased, that the account has no personal data, and that only Ada has mail.
fn check_team(reader: &Reader) -> Result<()> {
    let cleo = reader.run("! sojourn customer show user_id=3")?;
    ensure!(cleo.contains("no customer"), "{cleo}");
    let account = reader.run("sojourn customer export account_id=acme")?;
    ensure!(account.contains("account.paid"), "{account}");
    ensure!(!account.contains("user_id") && !account.contains("@example.com"), "{account}");

    let inbox = reader.run("sojourn inbox list")?;
    ensure!(matches("id …\n… ada@example.com …", &inbox), "{inbox}");
    Ok(())
}

#[tokio::test]
async fn the_password_reset_guide_runs_as_documented() -> Result<()> {
    follow("password-resets.md", &[]).await?;
    Ok(())
}

#[tokio::test]
async fn the_drop_off_guide_runs_as_documented() -> Result<()> {
    follow("drop-off.md", &["checkout.csv"]).await?;
    Ok(())
}

#[test]
fn output_matching_tolerates_only_ellipses_and_spacing() {
    assert!(matches("a  … (…)\n…\nz", "a b c (1)\nx\ny\nz\n"));
    assert!(matches("a\n…", "a\n"));
    assert!(!matches("a", "a\nb"));
    assert!(!matches("a\n…\nb", "b\na"));
    assert!(!matches("members 2", "members 21"));
    assert!(!matches("… ada", "1 ben\n2 ada"));
    assert!(!matches("a … a", "a"));
}

/// Runs a guide's commands in a new directory that contains only the files in `downloads`.
async fn follow(guide: &str, downloads: &[&str]) -> Result<Reader> {
    let guides = binary::workspace().join("docs/guides");
    let page = fs::read_to_string(guides.join(guide))?;
    let mut reader = Reader::start().await?;
    for name in downloads {
        fs::copy(guides.join(name), reader.directory.path().join(name))?;
    }

    // A Python block shows code for the reader's own application.
    let mut blocks =
        blocks(&page)?.into_iter().filter(|block| block.language != "python").peekable();
    ensure!(
        blocks.next().map(|block| block.text) == Some("sojourn dev\n"),
        "{guide} must begin by starting a server"
    );

    while let Some(block) = blocks.next() {
        if let Some(name) = block.file_name() {
            fs::write(reader.directory.path().join(name), block.text)?;
            continue;
        }

        let script = block.text;
        ensure!(block.language == "sh", "nothing checks:\n{script}");
        match blocks.next_if(|next| next.intro.is_empty() && next.language == "text") {
            Some(shown) if POLLED_COMMANDS.iter().any(|command| script.starts_with(command)) => {
                reader.wait_for(script, shown.text).await?;
            }
            Some(Block { text: shown, .. }) => {
                let output = reader.run(script)?;
                ensure!(
                    matches(shown, &output),
                    "{script}\nprinted:\n{output}\nbut {guide} shows:\n{shown}"
                );
            }
            None if script.starts_with("sojourn worker ") => reader.start_worker(script)?,
            None => {
                reader.run(script)?;
            }
        }
    }
    Ok(reader)
}

struct Block<'a> {
    /// The prose since the previous block.
    intro: &'a str,
    language: &'a str,
    text: &'a str,
}

impl Block<'_> {
    fn file_name(&self) -> Option<&str> {
        let (sentence, name) = self.intro.strip_suffix("`:")?.rsplit_once('`')?;
        (sentence.split_whitespace().next_back() == Some("as")).then_some(name)
    }
}

fn blocks(page: &str) -> Result<Vec<Block<'_>>> {
    let mut parts = page.split("```");
    let mut blocks = Vec::new();
    while let Some(intro) = parts.next()
        && let Some(fenced) = parts.next()
    {
        let (language, text) = fenced.split_once('\n').context("a block is empty")?;
        blocks.push(Block { intro: intro.trim(), language, text });
    }
    Ok(blocks)
}

fn matches(shown: &str, output: &str) -> bool {
    let lines = |text: &str| -> Vec<String> {
        text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")).collect()
    };
    lines_match(&lines(shown), &lines(output))
}

fn lines_match(shown: &[String], output: &[String]) -> bool {
    match shown.split_first() {
        None => output.is_empty(),
        Some((first, rest)) if first == "…" => {
            (0..=output.len()).any(|skipped| lines_match(rest, &output[skipped..]))
        }
        Some((first, rest)) => output
            .split_first()
            .is_some_and(|(line, later)| line_matches(first, line) && lines_match(rest, later)),
    }
}

fn line_matches(shown: &str, line: &str) -> bool {
    let Some((start, rest)) = shown.split_once('…') else {
        return shown == line;
    };
    line.strip_prefix(start).is_some_and(|tail| {
        (0..=tail.len()).any(|at| tail.get(at..).is_some_and(|end| line_matches(rest, end)))
    })
}

/// The environment of someone who follows a guide: a running server and an empty working directory.
struct Reader {
    server: Child,
    workers: Vec<Child>,
    url: String,
    directory: TempDir,
    /// Holds the server's data and log, the CLI's settings, and a link to the binary.
    home: TempDir,
}

impl Drop for Reader {
    fn drop(&mut self) {
        for process in self.workers.iter_mut().chain([&mut self.server]) {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

impl Reader {
    async fn start() -> Result<Reader> {
        let directory = tempfile::tempdir()?;
        let home = tempfile::tempdir()?;
        let program = home.path().join("sojourn");
        std::os::unix::fs::symlink(binary::sojourn()?.canonicalize()?, &program)?;
        let log_path = home.path().join("log");
        let log = fs::File::create(&log_path)?;
        let server = Command::new(program)
            .args(["dev", "--shards", "2", "--data"])
            .arg(home.path().join("data"))
            .args(["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"])
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        let mut reader =
            Reader { server, workers: Vec::new(), url: String::new(), directory, home };
        let printed = until("the server is ready", WAIT_TIMEOUT, async || {
            let printed = fs::read_to_string(&log_path)?;
            ensure!(!printed.contains("error: "), "{printed}");
            Ok(printed.contains("Ctrl-C").then_some(printed))
        })
        .await?;
        let (_, rest) = printed.split_once("gRPC on ").context("no address")?;
        let (address, _) = rest.split_once(',').context("no address")?;
        reader.url = format!("http://{address}");
        Ok(reader)
    }

    /// Prepares to run a program in the reader's directory and environment.
    fn command(&self, program: &str) -> Result<Command> {
        let home = self.home.path();
        let path = format!("{}:{}", home.display(), std::env::var("PATH")?);
        let mut command = Command::new(program);
        command
            .env("PATH", path)
            .env("SOJOURN_SERVER", &self.url)
            .env("XDG_CONFIG_HOME", home)
            .env("no_proxy", "127.0.0.1")
            .current_dir(self.directory.path())
            .stdin(Stdio::null());
        Ok(command)
    }

    fn start_worker(&mut self, command_line: &str) -> Result<()> {
        let script = command_line.replacen("sojourn", "exec sojourn --deadline 30s", 1);
        let worker = self.command("bash")?.arg("-c").arg(script).spawn()?;
        self.workers.push(worker);
        Ok(())
    }

    /// Runs a script that must succeed, and returns its output.
    fn run(&self, script: &str) -> Result<String> {
        let done = self
            .command("timeout")?
            .args(["120", "bash", "-eo", "pipefail", "-c"])
            .arg(format!("{PRELUDE}\n{script}"))
            .output()?;
        let output = String::from_utf8(done.stdout)?;
        if !done.status.success() {
            bail!("{script}\nended with {}:\n{output}", done.status);
        }
        Ok(output)
    }

    /// Checks the amount that a guide tells its reader to find in the console.
    async fn expect_revenue(&self, journey: &str, amount: &str) -> Result<()> {
        let script = format!("sojourn journey report {journey}");
        self.wait_for(&script, &format!("…\n…{amount}…\n…")).await
    }

    /// Repeats a script that changes nothing until it prints what is expected.
    async fn wait_for(&self, script: &str, expected: &str) -> Result<()> {
        let mut last = String::new();
        let waited = until(script, WAIT_TIMEOUT, async || {
            last = self.run(script).unwrap_or_else(|error| error.to_string());
            Ok(matches(expected, &last).then_some(()))
        })
        .await;
        waited.with_context(|| format!("expected:\n{expected}\nbut got:\n{last}"))
    }
}
