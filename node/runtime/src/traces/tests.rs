use super::*;
use sojourn_engine::spans;

/// Reads settings from `NAME=value` words, whose names lack their `OTEL_`.
fn read_settings(words: &str) -> Result<Option<Settings>, String> {
    Settings::read(&|name| {
        let mut pairs = words.split(' ').filter_map(|word| word.split_once('='));
        let (_, value) = pairs.find(|(key, _)| name.strip_prefix("OTEL_") == Some(*key))?;
        Some(value.to_owned())
    })
}

fn enabled_settings(words: &str) -> Settings {
    read_settings(&format!("{words} TRACES_EXPORTER=otlp")).unwrap().unwrap()
}

/// A tracer whose spans stay in their queue.
fn tracer_and_queue(words: &str) -> (Tracer, Arc<SpanQueue>) {
    let settings = enabled_settings(words);
    let queue = Arc::new(SpanQueue::new(settings.batching));
    let backend = OtlpSpanBackend { sampler: settings.sampler, queue: queue.clone() };
    (Tracer::new(Arc::new(backend)), queue)
}

#[test]
fn tracing_is_on_only_with_an_endpoint_or_the_otlp_exporter() {
    for (words, is_on) in [
        ("", false),
        ("SERVICE_NAME=shop TRACES_SAMPLER=nonsense", false),
        ("EXPORTER_OTLP_ENDPOINT=", false),
        ("EXPORTER_OTLP_METRICS_ENDPOINT=http://c", false),
        ("EXPORTER_OTLP_ENDPOINT=http://c", true),
        ("EXPORTER_OTLP_TRACES_ENDPOINT=http://c", true),
        ("TRACES_EXPORTER=console,OTLP", true),
        ("EXPORTER_OTLP_ENDPOINT=http://c SDK_DISABLED=false", true),
        ("EXPORTER_OTLP_ENDPOINT=http://c SDK_DISABLED=TRUE", false),
        ("EXPORTER_OTLP_ENDPOINT=http://c TRACES_EXPORTER=none", false),
    ] {
        assert_eq!(read_settings(words).unwrap().is_some(), is_on, "{words}");
    }
}

#[test]
fn the_collectors_url_depends_on_the_variable_and_the_protocol() {
    for (options, expected) in [
        ("", "http://localhost:4318/v1/traces"),
        ("ENDPOINT=https://c/otlp/", "https://c/otlp/v1/traces"),
        ("ENDPOINT=http://c TRACES_ENDPOINT=http://d/spans", "http://d/spans"),
        ("PROTOCOL=grpc", "http://localhost:4317/"),
        ("PROTOCOL=grpc TRACES_PROTOCOL=http/protobuf ENDPOINT=http://c", "http://c/v1/traces"),
        ("PROTOCOL=grpc ENDPOINT=c:4317", "https://c:4317/"),
        ("PROTOCOL=grpc ENDPOINT=c:4317 INSECURE=true", "http://c:4317/"),
        ("PROTOCOL=grpc ENDPOINT=https://c:4317 INSECURE=true", "https://c:4317/"),
    ] {
        let words = format!(" {options}").replace(' ', " EXPORTER_OTLP_");
        assert_eq!(enabled_settings(&words).collector.url.as_str(), expected, "{options}");
    }
}

#[test]
fn an_invalid_value_is_reported_with_the_name_of_its_variable() {
    for word in [
        "TRACES_EXPORTER=zipkin",
        "EXPORTER_OTLP_ENDPOINT=secret:4318",
        "EXPORTER_OTLP_TRACES_PROTOCOL=http/json",
        "EXPORTER_OTLP_HEADERS=key:secret",
        "EXPORTER_OTLP_COMPRESSION=brotli",
        "EXPORTER_OTLP_TIMEOUT=10s",
        "EXPORTER_OTLP_CERTIFICATE=missing.pem",
        "EXPORTER_OTLP_CERTIFICATE=/dev/null",
        "EXPORTER_OTLP_CLIENT_KEY=alone.pem",
        "TRACES_SAMPLER=xray",
        "TRACES_SAMPLER_ARG=1%",
        "TRACES_SAMPLER_ARG=NaN",
        "TRACES_SAMPLER_ARG=10",
        "BSP_SCHEDULE_DELAY=0",
        "BSP_MAX_QUEUE_SIZE=-1",
        "RESOURCE_ATTRIBUTES=production",
    ] {
        let words = format!("{word} TRACES_EXPORTER=otlp TRACES_SAMPLER=traceidratio");
        let Err(error) = read_settings(&words) else { panic!("{word} was accepted") };
        let (name, _) = word.split_once('=').unwrap();
        assert!(error.starts_with(&format!("OTEL_{name} ")), "{error}");
        assert!(!error.contains("secret"), "{error}");
    }
}

#[test]
fn the_service_name_overrides_the_resource_attributes_which_override_the_default() {
    for (words, expected) in [
        ("", "sojourn"),
        ("RESOURCE_ATTRIBUTES=team=crm,service.name=a%2Cb", "a,b"),
        ("RESOURCE_ATTRIBUTES=service.name=a SERVICE_NAME=b", "b"),
    ] {
        let node = NodeIdentity { cluster: "cluster", id: 1, name: "first" };
        let resource = build_otel_resource(&node, enabled_settings(words).resource);
        assert_eq!(resource.get(&"service.name".into()).unwrap().as_str(), expected);
    }
}

#[test]
fn each_sampler_makes_the_same_sampling_decision_for_a_signal_and_its_actions() {
    // A ratio selects the lowest trace IDs.
    let callers = [(1, "01"), (1, "00"), (u128::MAX, "01"), (u128::MAX, "00")]
        .map(|(id, flags)| TraceParent::parse(&format!("00-{id:032x}-00f067aa0ba902b7-{flags}")));
    for (sampler, expected) in [
        ("", [true, false, true, false]),
        ("always_on", [true; 4]),
        ("always_off", [false; 4]),
        ("traceidratio", [true, true, false, false]),
        ("parentbased_always_off", [true, false, true, false]),
        ("parentbased_traceidratio", [true, false, true, false]),
    ] {
        let (tracer, _) =
            tracer_and_queue(&format!("TRACES_SAMPLER={sampler} TRACES_SAMPLER_ARG=0.01"));
        for (caller, is_sampled) in callers.into_iter().zip(expected) {
            let signal = tracer.start("signal", spans::SpanKind::Server, caller);
            let stored = signal.as_ref().map(spans::Span::context).or(caller);
            let action = tracer.start("action", spans::SpanKind::Client, stored);
            assert_eq!(
                [signal.is_some(), action.is_some()],
                [is_sampled; 2],
                "{sampler} {caller:?}"
            );
        }
    }
}

#[test]
fn a_span_without_a_parent_is_sampled_at_the_configured_ratio() {
    for (ratio, is_sampled) in [(0, false), (1, true)] {
        let words = format!("TRACES_SAMPLER=parentbased_traceidratio TRACES_SAMPLER_ARG={ratio}");
        let (tracer, _) = tracer_and_queue(&words);
        assert_eq!(tracer.start("signal", spans::SpanKind::Server, None).is_some(), is_sampled);
    }
}

#[tokio::test(start_paused = true)]
async fn the_queue_releases_full_batches_at_once_and_counts_the_spans_that_do_not_fit() {
    let (tracer, queue) = tracer_and_queue("BSP_MAX_QUEUE_SIZE=5 BSP_MAX_EXPORT_BATCH_SIZE=2");
    for _ in 0..8 {
        drop(tracer.start("signal", spans::SpanKind::Server, None));
    }
    assert_eq!(queue.counts_by_outcome(), [("exported", 0), ("failed", 0), ("dropped", 3)]);

    let start = tokio::time::Instant::now();
    for expected in [(0, 2), (0, 2), (5, 1)] {
        queue.wait_for_batch().await;
        assert_eq!((start.elapsed().as_secs(), queue.take_batch().len()), expected);
    }
}
