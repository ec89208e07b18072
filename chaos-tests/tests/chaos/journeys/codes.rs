//! Problems and explanations have codes, so that programs need not read their text.

use crate::support::{customer, execution, publish, send, signal};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{problem::Code, way::State};
use sojourn_client::{ExecutionRef, Read};

const JOURNEY: &str = "
journey: coded
entry: [{ on: c.start }]
stages:
  - stage: here
    transitions:
      - { all: [c.one, c.two], do: [log: both] }
      - { to: there, absent: c.paid, within: 1d }
  - stage: there
    enter: [{ email: { to: ann@example.org, template: unsaved } }]
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn problems_and_transitions_have_codes() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    for (text, code) in [
        (JOURNEY, Code::MissingTemplate),
        (JOURNEY, Code::DeadEnd),
        (&*JOURNEY.replace("absent: c.paid, ", ""), Code::NeedsSignal),
        ("journey: empty\nentry: []\nstages: []", Code::NoStages),
    ] {
        let problems = client.validate(text).await?.problems;
        let coded = problems.iter().filter(|problem| problem.code() == code);
        ensure!(coded.count() == 1, "{code:?}: {problems:?}");
    }

    let unbounded = JOURNEY.replace(", within: 1d", "");
    let problems = client.validate(unbounded.as_str()).await?.problems;
    ensure!(problems.iter().any(|p| p.missing_keys == ["within"]), "{problems:?}");

    publish(&client, JOURNEY).await?;
    let ann = customer("ann");
    for kind in ["c.start", "c.one", "c.two"] {
        send(&client, signal(kind, &ann, kind)).await?;
    }
    let id = ExecutionRef::Id(execution(&client, &ann, "coded").await?.id);
    let ways = client.why(&id, Read::default()).await?.ways;
    ensure!(ways[0].state() == State::Done, "{ways:?}");
    ensure!(ways[1].state() == State::Open, "{ways:?}");
    ensure!(ways[1].absent == ["c.paid"], "{ways:?}");
    Ok(())
}
