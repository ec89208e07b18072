//! An outside reference: how fast Redis stores values of the same size, when it syncs each before
//! responding.

use super::median;
use anyhow::{Context, Result};
use sojourn_chaos_tests::process::Addresses;
use sojourn_chaos_tests::wait::until;
use std::io::ErrorKind;
use std::process::Stdio;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

/// The median rate of `SET` from 64 connections, or `None` if Redis is not installed.
pub(super) async fn writes_per_second(rounds: u32) -> Result<Option<f64>> {
    let folder = tempfile::tempdir()?;
    let address = TcpListener::bind(Addresses::free().grpc).await?.local_addr()?;
    let host = address.ip().to_string();
    let port = address.port().to_string();

    let started = Command::new("redis-server")
        .args(["--bind", &host, "--port", &port, "--save", ""])
        .args(["--appendonly", "yes", "--appendfsync", "always"])
        .current_dir(folder.path())
        .stdout(Stdio::null())
        .kill_on_drop(true)
        .spawn();
    let _server = match started {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        started => started?,
    };
    until("Redis listens", Duration::from_secs(10), async || {
        Ok(TcpStream::connect(address).await.ok())
    })
    .await?;

    let mut rates = Vec::new();
    for _ in 0..rounds {
        let mut benchmark = Command::new("redis-benchmark");
        benchmark.args(["-h", &host, "-p", &port]);
        benchmark.args("-t set -c 64 -d 200 -r 10000 -n 100000 --csv".split(' '));
        let output = String::from_utf8(benchmark.output().await?.stdout)?;
        let row = output.lines().find_map(|line| line.strip_prefix(r#""SET",""#));
        let rate = row.and_then(|row| row.split('"').next()?.parse::<f64>().ok());
        rates.push(rate.with_context(|| format!("redis-benchmark printed no rate: {output}"))?);
    }
    Ok(Some(median(rates.into_iter())))
}
