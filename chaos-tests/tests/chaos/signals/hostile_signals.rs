//! Invalid and malicious signals. Each gets an error that names the field, changes nothing and
//! leaves the server healthy.

use crate::signals::hostile_cases::{cases, valid_signal};
use crate::support::{customer, ensure_healthy, execution, publish, send, signal};
use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use prost::Message as _;
use sojourn_chaos_tests::invariants::{journey_snapshot, records};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::raw;
use sojourn_client::wire::signals_client::SignalsClient;
use sojourn_client::wire::{self as v1, item_result};
use sojourn_client::{Client, Identifier};
use tonic::transport::{Channel, Endpoint};
use tonic_types::StatusExt as _;

const JOURNEY: &str = r#"
journey: steps
entry: [{ on: h.start }]
stages:
  - stage: one
    transitions:
      - { to: two, on: h.up, keep: { x: signal.data.x } }
      - { to: two, when: h.fact.x > 1000 }
  - stage: two
    transitions: [{ to: one, on: h.back }]
"#;

/// Starts a server with one customer in the stage `one`. Also returns an SDK client and a raw
/// channel.
pub async fn start_with_customer() -> Result<(Server, Client, Channel)> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    send(&client, signal("h.start", &customer("good"), "start")).await?;
    let channel = Endpoint::from_shared(server.url())?.connect().await?;
    Ok((server, client, channel))
}

/// Checks that a status is `INVALID_ARGUMENT`, and returns its description of the problem with
/// `field`.
pub fn violation(status: &tonic::Status, field: &str) -> Result<String> {
    ensure!(
        status.code() == tonic::Code::InvalidArgument,
        "expected INVALID_ARGUMENT, got {:?}: {}",
        status.code(),
        status.message()
    );
    let found = status
        .get_details_bad_request()
        .with_context(|| format!("no field is named: {}", status.message()))?;
    let one = found
        .field_violations
        .iter()
        .find(|v| v.field.starts_with(field))
        .with_context(|| format!("no violation of {field}: {found:?}"))?;
    ensure!(
        !one.description.is_empty() && one.description.len() < 1_000,
        "its text is readable: {:?}",
        one.description.len()
    );
    Ok(one.description.clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invalid_signal_is_rejected_with_the_field_name_and_changes_nothing() -> Result<()> {
    let (mut server, client, channel) = start_with_customer().await?;
    let before = journey_snapshot(&client, "steps").await?;
    let mut signals = SignalsClient::new(channel.clone());
    for (name, change, field, says) in cases() {
        let mut hostile = valid_signal();
        change(&mut hostile);
        let request = v1::SendRequest { signal: Some(hostile), ..v1::SendRequest::default() };
        match signals.send(request).await {
            Ok(receipt) => bail!("{name}: it was taken: {receipt:?}"),
            Err(status) => {
                let text = violation(&status, field).with_context(|| name)?;
                ensure!(text.contains(says), "{name}: {text:?} does not say {says:?}");
            }
        }
    }
    let nothing = signals.send(v1::SendRequest::default()).await;
    violation(&nothing.err().context("no signal")?, "signal")?;
    let elsewhere =
        v1::SendRequest { workspace: "Not a Slug".into(), signal: Some(valid_signal()) };
    let elsewhere = signals.send(elsewhere).await;
    violation(&elsewhere.err().context("no workspace")?, "workspace")?;
    // If several fields are invalid, the error names them all.
    let mut both = valid_signal();
    both.id.clear();
    both.data = "[".into();
    let status =
        signals.send(v1::SendRequest { signal: Some(both), ..v1::SendRequest::default() }).await;
    let status = status.err().context("two wrong fields")?;
    violation(&status, "signal.id")?;
    violation(&status, "signal.data")?;

    ensure_healthy(&mut server).await?;
    ensure!(journey_snapshot(&client, "steps").await? == before, "something was half done");
    // The rejected signals did not use up their ID.
    let receipt = send(&client, signal("h.up", &customer("good"), "hostile")).await?;
    ensure!(!receipt.duplicate && receipt.word() == "moved", "{receipt:?}");
    ensure!(records(&client, &customer("good")).await?.len() == 2, "two records in all");
    Ok(())
}

/// Encodes a length-delimited protobuf field.
fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    let mut out = vec![number << 3 | 2];
    let mut length = bytes.len();
    while length >= 0x80 {
        out.push((length & 0x7f) as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend_from_slice(bytes);
    out
}

/// An encoded signal whose identifier is not valid UTF-8.
fn broken_signal() -> Vec<u8> {
    let identifier = [field(1, b"id"), field(2, b"go\xffod")].concat();
    [field(1, b"broken"), field(2, b"story"), field(3, b"h.up"), field(5, &identifier)].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn undecodable_messages_get_an_error_that_names_the_field() -> Result<()> {
    let (mut server, client, channel) = start_with_customer().await?;
    let before = journey_snapshot(&client, "steps").await?;
    let send = "/sojourn.v1.Signals/Send";

    let request = Bytes::from(field(2, &broken_signal()));
    let status = raw::unary(channel.clone(), send, request)
        .await
        .err()
        .context("an identifier that is not text")?;
    let text = violation(&status, "signal.identifiers.value")?;
    ensure!(text.contains("UTF-8"), "{text}");

    for (name, bytes) in [
        ("nonsense", vec![0xff; 64]),
        ("a length beyond the end", vec![0x12, 0xff, 0xff, 0x03, 0x0a]),
        ("a number where a message belongs", vec![0x10, 0x01]),
        ("a varint without end", vec![0x80; 32]),
        // Each byte opens another nested protobuf group.
        ("groups without end", vec![0x1b; 5_000]),
    ] {
        let status = raw::unary(channel.clone(), send, bytes.into())
            .await
            .err()
            .with_context(|| format!("{name} was taken"))?;
        ensure!(
            status.code() == tonic::Code::InvalidArgument && !status.message().is_empty(),
            "{name}: {status:?}"
        );
    }

    // A message over the size limit must still get a proper error.
    let huge = Bytes::from(vec![0u8; 17 << 20]);
    let status =
        raw::unary(channel.clone(), send, huge).await.err().context("17 MiB were taken")?;
    ensure!(
        matches!(
            status.code(),
            tonic::Code::OutOfRange | tonic::Code::ResourceExhausted | tonic::Code::InvalidArgument
        ),
        "{status:?}"
    );

    ensure_healthy(&mut server).await?;
    ensure!(journey_snapshot(&client, "steps").await? == before, "something was half done");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_rejects_invalid_signals_individually_and_continues() -> Result<()> {
    let (mut server, client, channel) = start_with_customer().await?;
    let cases = cases();
    let mut messages: Vec<Bytes> = Vec::new();
    for n in 0..cases.len() as u64 {
        // Precede each invalid signal with a valid one, which moves the customer back and forth.
        let mut good = valid_signal();
        good.id = format!("good{n}");
        good.r#type = if n % 2 == 0 { "h.up" } else { "h.back" }.into();
        let mut bad = valid_signal();
        cases[n as usize].1(&mut bad);
        for (number, signal) in [(2 * n, good), (2 * n + 1, bad)] {
            let request = v1::StreamRequest {
                number,
                workspace: String::new(),
                signal: signal.encode_to_vec().into(),
            };
            messages.push(request.encode_to_vec().into());
        }
    }

    let last = messages.len() as u64;
    // Add a request that has a valid number but a signal that cannot be decoded.
    let mut number = vec![0x08];
    prost::encoding::encode_varint(last, &mut number);
    messages.push([number, field(3, &broken_signal())].concat().into());

    let mut good = valid_signal();
    good.id = "after all".into();
    good.r#type = "h.nothing".into();
    let after = v1::StreamRequest {
        number: last + 1,
        workspace: String::new(),
        signal: good.encode_to_vec().into(),
    };
    messages.push(after.encode_to_vec().into());
    let expected = messages.len();

    let (sender, receiver) = tokio::sync::mpsc::channel(messages.len());
    for message in messages {
        sender.send(message).await?;
    }
    let incoming = tokio_stream::wrappers::ReceiverStream::new(receiver);
    let mut acks = raw::stream(channel, "/sojourn.v1.Signals/Stream", incoming).await?;

    let mut results = std::collections::BTreeMap::new();
    while results.len() < expected {
        let message = acks
            .message()
            .await
            .with_context(|| format!("after {} of {expected} acks", results.len()))?
            .context("the stream ended")?;
        for ack in v1::StreamResponse::decode(message)?.acks {
            let result = ack.result.and_then(|r| r.result).context("a result")?;
            ensure!(results.insert(ack.number, result).is_none(), "{} twice", ack.number);
        }
    }
    drop(sender);

    for (n, (name, _, field, says)) in cases.iter().enumerate() {
        let n = n as u64;
        match &results[&(2 * n)] {
            item_result::Result::Receipt(r) => ensure!(!r.duplicate, "good{n}: {r:?}"),
            item_result::Result::Error(e) => bail!("good{n}: {e:?}"),
        }
        match &results[&(2 * n + 1)] {
            item_result::Result::Receipt(r) => bail!("{name}: it was taken: {r:?}"),
            item_result::Result::Error(e) => {
                let named = e
                    .violations
                    .iter()
                    .any(|v| v.field.starts_with(field) && v.description.contains(says));
                ensure!(named && e.code == tonic::Code::InvalidArgument as i32, "{name}: {e:?}");
            }
        }
    }

    match &results[&last] {
        item_result::Result::Error(e) => {
            ensure!(e.code == tonic::Code::InvalidArgument as i32, "{e:?}");
        }
        item_result::Result::Receipt(r) => bail!("broken bytes were taken: {r:?}"),
    }
    let after = &results[&(last + 1)];
    ensure!(matches!(after, item_result::Result::Receipt(_)), "{after:?}");

    ensure_healthy(&mut server).await?;
    let visits = cases.len() as u32 + 1;
    ensure!(execution(&client, &customer("good"), "steps").await?.visit == visits);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_enforces_its_size_limits_and_returns_a_result_per_signal() -> Result<()> {
    let (mut server, client, channel) = start_with_customer().await?;
    let mut signals = SignalsClient::new(channel);
    let many = |count: usize, data: usize| v1::SendBatchRequest {
        workspace: String::new(),
        signals: (0..count)
            .map(|n| v1::Signal {
                id: format!("b{n}"),
                data: format!("{{\"x\":\"{}\"}}", "y".repeat(data)).into(),
                ..valid_signal()
            })
            .collect(),
    };

    for batch in [many(1_001, 0), many(20, 250_000)] {
        let status = signals.send_batch(batch).await.err().context("too much")?;
        let text = violation(&status, "signals")?;
        ensure!(text.contains("expected at most 1000"), "{text}");
    }
    ensure!(records(&client, &customer("good")).await?.len() == 1, "nothing of it was taken");

    let mut batch = many(1_000, 0);
    for n in [0, 499, 999] {
        batch.signals[n].id.clear();
    }
    let results = signals.send_batch(batch).await?.into_inner().results;
    ensure!(results.len() == 1_000);
    for (n, result) in results.into_iter().enumerate() {
        match result.result.context("a result")? {
            item_result::Result::Receipt(r) => {
                ensure!(r.signal_id == format!("b{n}"), "{n}: {r:?}");
            }
            item_result::Result::Error(e) => {
                let wrong = [0, 499, 999].contains(&n);
                ensure!(wrong && e.violations.iter().any(|v| v.field == "signal.id"), "{n}: {e:?}");
            }
        }
    }

    ensure!(records(&client, &customer("good")).await?.len() == 998);
    ensure_healthy(&mut server).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn equivalent_spellings_of_an_identifier_resolve_to_one_customer() -> Result<()> {
    let (mut server, client, _) = start_with_customer().await?;
    // These cover composed and decomposed accents, surrounding whitespace, right-to-left text and
    // joined emoji.
    for (n, (written, also)) in [
        ("Zo\u{eb}", "  Zoe\u{308}\u{2003}"),
        ("\u{1e69}", "s\u{307}\u{323}"),
        ("\u{5e9}\u{5dc}\u{5d5}\u{5dd}", "\u{5e9}\u{5dc}\u{5d5}\u{5dd} "),
        (
            "\u{1f468}\u{200d}\u{1f469}\u{200d}\u{1f467}",
            " \u{1f468}\u{200d}\u{1f469}\u{200d}\u{1f467}",
        ),
        ("\u{202e}evil", "\u{202e}evil"),
    ]
    .into_iter()
    .enumerate()
    {
        let one = customer(written);
        let two = customer(also);
        let first = send(&client, signal("h.start", &one, &format!("a{n}"))).await?;
        ensure!(first.word() == "started", "{written:?}: {first:?}");
        let second = send(&client, signal("h.up", &two, &format!("b{n}"))).await?;
        ensure!(second.word() == "moved", "{also:?} is another than {written:?}: {second:?}");
        ensure!(first.customer == second.customer, "{first:?} and {second:?}");

        server.kill_and_restart().await?;
        let found = execution(&client, &two, "steps").await?;
        ensure!(found.stage == "two", "after a crash {also:?} is in {}", found.stage);
    }

    let ada = Identifier::new("email", "Ada@Example.COM");
    send(&client, signal("h.start", &ada, "mail")).await?;
    let again = Identifier::new("email", "ada@example.com");
    ensure!(execution(&client, &again, "steps").await?.stage == "one");

    // Unlike email addresses, `id` values are case-sensitive.
    let upper = send(&client, signal("h.up", &customer("GOOD"), "case")).await?;
    ensure!(upper.no_match, "{upper:?}");
    ensure_healthy(&mut server).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unusual_but_valid_data_is_stored_unchanged() -> Result<()> {
    let (mut server, client, _) = start_with_customer().await?;
    let good = customer("good");
    let odd = r#"{"x":"nul \u0000, bell \u0007, \ud83d\ude00","x2":9223372036854775807,"":{"a":[null]},"d":1,"d":2}"#;
    let up = signal("h.up", &good, "odd").data_bytes(odd);
    let receipt = send(&client, up.clone()).await?;
    ensure!(receipt.word() == "moved", "{receipt:?}");

    server.kill_and_restart().await?;
    let kept = execution(&client, &good, "steps").await?.kept;
    let text = match kept.get("x").and_then(|v| v.kind.clone()) {
        Some(v1::value::Kind::String(text)) => text,
        other => bail!("kept as {other:?}"),
    };
    ensure!(text == "nul \u{0}, bell \u{7}, \u{1f600}", "{text:?}");

    let entries = records(&client, &good).await?;
    let sent = entries.iter().find_map(|e| match e.cause.as_ref()?.cause.as_ref()? {
        v1::timeline_entry::cause::Cause::Signal(s) if s.id == "odd" => Some(s.data.clone()),
        _ => None,
    });
    ensure!(sent.as_deref() == Some(odd.as_bytes()), "stored as sent: {sent:?}");

    let again = send(&client, up).await?;
    ensure!(again.duplicate && !again.content_differs);

    // Reusing the ID with different content returns the original receipt, with a warning.
    let other = send(&client, signal("h.up", &good, "odd").data_bytes("{}")).await?;
    ensure!(other.duplicate && other.content_differs, "{other:?}");
    ensure!(again.notes.is_empty() && other.notes.concat().contains("different content"));

    // A future event time is replaced with the current time, and the receipt says so.
    let ahead = jiff::Timestamp::from_microsecond(crate::support::now() + 86_400_000_000)?;
    let receipt = send(&client, signal("h.back", &good, "ahead").time(ahead)).await?;
    ensure!(receipt.time_ahead && receipt.occurred == receipt.at, "{receipt:?}");
    Ok(())
}
