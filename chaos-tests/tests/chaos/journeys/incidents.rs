//! Operators can clear incidents manually, even on executions that have ended and been evicted from
//! memory.

use crate::support::{customer, execution, publish, send, signal};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::{Code, Command, ExecutionRef};

/// The end stage's action uses a value that is never set, which raises an incident.
const LOST_JOURNEY: &str = r#"
journey: lost
reentry: { mode: after_exit }
entry: [{ on: l.start }]
stages:
  - stage: here
    transitions: [{ to: gone, on: l.leave }]
  - stage: gone
    end: left
    enter:
      - log: { body: { who: "{{ signal.data.nobody }}" } }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clearing_an_ended_executions_incident_survives_a_restart() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, LOST_JOURNEY).await?;
    let who = customer("ann");
    for round in ["1", "2"] {
        send(&client, signal("l.start", &who, &format!("s{round}"))).await?;
        send(&client, signal("l.leave", &who, &format!("e{round}"))).await?;
    }

    let latest = execution(&client, &who, "lost").await?;
    ensure!(latest.run == 2 && latest.incident.is_some(), "{latest:?}");
    let first = ExecutionRef::Id(latest.id.trim_end_matches('2').to_owned() + "1");
    let latest = ExecutionRef::Id(latest.id);

    for one in [&latest, &first] {
        let command = Command::new("ann", "informed them by phone");
        let cleared = client.clear_incident(one, &command).await?;
        let after = cleared.execution.unwrap_or_default();
        ensure!(after.incident.is_none() && after.ended_at.is_some(), "{after:?}");
        ensure!(client.clear_incident(one, &command).await?.duplicate);
        let again = client.clear_incident(one, &Command::new("ann", "again")).await;
        let refused = again.err().map(|e| e.code());
        ensure!(refused == Some(Code::Conflict), "{refused:?}");
    }

    server.kill()?;
    server.restart().await?;
    let left = server.run(["execution", "list", "--incident", "--json"]).await?;
    ensure!(left.status.success() && left.stdout.trim_ascii().is_empty(), "{left:?}");
    Ok(())
}
