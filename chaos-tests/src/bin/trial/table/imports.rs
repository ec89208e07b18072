//! Imports of new customers: plain, with two identifiers, and into a journey with `at_most`.

use super::bench::MeasuredCluster;
use super::resources::peak_resident_bytes;
use super::{Args, ResultsTable, Target, cluster_size_label};
use anyhow::{Context, Result, ensure};
use std::io::{BufWriter, Write};
use std::ops::Range;
use std::time::Instant;
use tempfile::NamedTempFile;

/// The default number of rows in the smaller imports, which `--rows` overrides.
pub(super) const ROWS: u32 = 20_000;

/// A journey with a variable and a timer. `entry` is extra YAML for its entry rule.
fn journey(name: &str, entry: &str) -> String {
    format!(
        "
journey: {name}
variables: {{ product: {{ type: text, from: signal.data.product }} }}
entry: [{{ on: {name}.opened{entry} }}]
stages:
  - stage: open
    transitions: [{{ to: bought, on: order.placed }}, {{ to: abandoned, after: 14d }}]
  - {{ stage: bought, end: converted }}
  - {{ stage: abandoned, end: lost }}
"
    )
}

/// A CSV file with one row for each customer.
pub(super) struct CustomerFile {
    file: NamedTempFile,
}

/// The result of an import.
struct ImportMetrics {
    /// Rows per second.
    rate: f64,
    /// Microseconds of all nodes' CPU per row, including the work that immediately follows the
    /// import.
    cpu: f64,
}

impl CustomerFile {
    /// Each row has two identifiers, four attributes and two data fields, of which `when` is one.
    pub fn write(numbers: Range<u32>, when: &str) -> Result<CustomerFile> {
        let file = NamedTempFile::with_suffix(".csv")?;
        let mut out = BufWriter::new(file.as_file());
        writeln!(out, "email,user_id,name,city,plan,country,product,when")?;
        for n in numbers {
            let plan = ["free", "basic", "plus"][n as usize % 3];
            let country = ["DE", "FR", "GB", "SE", "US"][n as usize % 5];
            let name = n % 7_919;
            let city = n % 307;
            let product = n % 1_009;
            writeln!(
                out,
                "customer{n}@example.org,u{n},Customer {name},City {city},{plan},{country},Product {product},{when}"
            )?;
        }
        out.flush()?;
        drop(out);
        Ok(CustomerFile { file })
    }

    /// Imports each row as a signal of type `kind`, passing `flags` to `signal import`.
    pub async fn import(
        &self,
        subject: &MeasuredCluster,
        kind: &str,
        flags: &[&str],
    ) -> Result<()> {
        let path = self.file.path().to_str().context("the path is not UTF-8")?;
        let mut words = vec!["signal", "import", path, "--type-const", kind];
        words.extend(["--source", "trial", "--customer", "email=email"]);
        words.extend(["--attributes", "name,city,plan,country"]);
        words.extend(["--data", "product,when", "--no-resume", "--yes"]);
        words.extend(flags);
        subject.cli.expect_exit(0, &words).await.map(drop)
    }
}

/// Publishes a journey, and imports these customers into it.
async fn import_into_journey(
    subject: &MeasuredCluster,
    (name, entry): (&str, &str),
    numbers: Range<u32>,
    flags: &[&str],
) -> Result<ImportMetrics> {
    subject.publish(&journey(name, entry)).await?;
    let rows = numbers.len() as u64;
    let people = CustomerFile::write(numbers, "today")?;
    let kind = format!("{name}.opened");
    let before = subject.cpu()?;
    let begun = Instant::now();
    people.import(subject, &kind, flags).await?;
    let rate = rows as f64 / begun.elapsed().as_secs_f64();
    subject.settle().await?;
    let cpu = (subject.cpu()? - before) * 1e6 / rows as f64;
    let active = subject.cluster.client()?.report(name, None).await?.active;
    ensure!(active == rows, "{active} of {rows} rows entered {name}");
    Ok(ImportMetrics { rate, cpu })
}

pub(super) async fn measure_plain_import(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let rows = args.rows.unwrap_or(200_000);
    let job = async |setup| {
        let subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let imported = import_into_journey(&subject, ("cart", ""), 0..rows, &[]).await?;
        let mib = subject.mean(peak_resident_bytes)? / f64::from(1 << 20);
        Ok([imported.rate, imported.cpu, mib])
    };
    let [rate, cpu, mib] = args.alternate(job).await?;
    let what = format!("{}, importing {rows} new customers: rows/s", cluster_size_label(nodes));
    page.row(&what, &rate, Target::None)?;
    page.row("The same, µs of CPU per row", &cpu, Target::None)?;
    let target = Target::RatioAtMost(0.6).if_single(nodes);
    page.row("The same, a node's peak memory in MiB", &mib, target)
}

pub(super) async fn measure_linked_import(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let rows = args.rows.unwrap_or(ROWS);
    let job = async |setup| {
        let subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let linking = ["identity", "put", "email", "user_id"];
        subject.cli.expect_exit(0, &linking).await?;
        let one = import_into_journey(&subject, ("one", ""), 0..rows, &[]).await?;
        let second = ["--customer", "user_id=user_id"];
        let two = import_into_journey(&subject, ("two", ""), rows..2 * rows, &second).await?;
        let last = 2 * rows - 1;
        let show = ["customer", "show", &format!("user_id=u{last}")];
        let shown = subject.cli.expect_exit(0, &show).await?;
        let is_linked = shown.contains(&format!("customer{last}@example.org"));
        ensure!(is_linked, "the last row was not linked: {shown}");
        Ok([two.cpu, two.cpu / one.cpu, two.rate])
    };
    let [cpu, times, rate] = args.alternate(job).await?;
    let size = cluster_size_label(nodes);
    let what = format!("{size}, importing {rows} new customers with two identifiers: rows/s");
    page.row(&what, &rate, Target::None)?;
    let target = Target::RatioAtMost(0.5).if_single(nodes);
    page.row("The same, µs of CPU per row", &cpu, target)?;
    let what = "The same, as a multiple of the CPU with one identifier";
    page.row(what, &times, Target::None)
}

pub(super) async fn measure_capped_import(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let rows = args.rows.unwrap_or(ROWS);
    // The cap is high enough that no row is refused.
    let cap = format!(", at_most: {}", 5 * rows);
    let job = async |setup| {
        let subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let free = import_into_journey(&subject, ("free", ""), 0..rows, &[]).await?;
        let capped = import_into_journey(&subject, ("capped", &cap), rows..2 * rows, &[]).await?;
        Ok([capped.rate, capped.rate / free.rate])
    };
    let [rate, share] = args.alternate(job).await?;
    let size = cluster_size_label(nodes);
    let what = format!("{size}, importing {rows} rows into a journey with `at_most`: rows/s");
    page.row(&what, &rate, Target::None)?;
    let what = "The same, as a share of the rate without it";
    page.row(what, &share, Target::AtLeast(0.6).if_single(nodes))
}
