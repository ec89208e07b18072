//! Reads the standard `OTEL_*` variables.
//!
//! The SDK reads only some of them, and replaces an invalid value with its default, so that a
//! mistyped ratio would sample every signal. Here, an invalid value is an error. Errors never
//! quote a value, which may hold a credential.

use super::collector::{ClientIdentity, Collector, Protocol, has_certificate};
use opentelemetry::KeyValue;
use opentelemetry_sdk::trace::Sampler;
use percent_encoding::percent_decode_str;
use std::time::Duration;
use url::Url;

pub(super) struct Settings {
    pub collector: Collector,
    pub sampler: Sampler,
    pub batching: BatchingSettings,
    /// A later attribute replaces an earlier one with its key.
    pub resource: Vec<KeyValue>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct BatchingSettings {
    /// The most spans that wait to be exported.
    pub queue_size: usize,
    /// The most spans in one export.
    pub batch_size: usize,
    /// The longest pause between exports.
    pub delay: Duration,
}

impl Settings {
    /// Returns `None` unless the variables ask for tracing.
    pub fn read(lookup: &dyn Fn(&str) -> Option<String>) -> Result<Option<Settings>, String> {
        let environment = Environment(lookup);
        if !environment.enables_tracing()? {
            return Ok(None);
        }
        Ok(Some(Settings {
            collector: environment.collector()?,
            sampler: environment.sampler()?,
            batching: environment.batching()?,
            resource: environment.resource()?,
        }))
    }
}

/// A variable that is set and not empty.
struct EnvVariable {
    name: String,
    value: String,
}

impl EnvVariable {
    fn equals_ignoring_case(&self, word: &str) -> bool {
        self.value.eq_ignore_ascii_case(word)
    }

    fn invalid_value_error(&self, expected: &str) -> String {
        format!("{} is invalid: expected {expected}", self.name)
    }

    /// Parses `key=value,key=value`, with percent-encoded values.
    fn parse_pairs(&self) -> Result<Vec<(String, String)>, String> {
        let parse = |entry: &str| {
            let (key, value) = entry.split_once('=').filter(|(key, _)| !key.trim().is_empty())?;
            let value = percent_decode_str(value.trim()).decode_utf8().ok()?;
            Some((key.trim().to_owned(), value.into_owned()))
        };
        let entries = self.value.split(',').filter(|entry| !entry.trim().is_empty());
        let pairs: Option<Vec<_>> = entries.map(parse).collect();
        pairs.ok_or_else(|| self.invalid_value_error("key=value pairs, separated by commas"))
    }

    fn read_file(&self) -> Result<Vec<u8>, String> {
        std::fs::read(&self.value)
            .map_err(|error| format!("{} names a file that cannot be read: {error}", self.name))
    }

    fn read_certificates(&self) -> Result<Vec<u8>, String> {
        let pem = self.read_file()?;
        if has_certificate(&pem) {
            Ok(pem)
        } else {
            Err(self.invalid_value_error("a file of PEM certificates"))
        }
    }
}

fn parse_positive_number(variable: Option<EnvVariable>, default: u32) -> Result<u32, String> {
    let Some(variable) = variable else { return Ok(default) };
    let number = variable.value.parse::<u32>().ok().filter(|number| *number > 0);
    number.ok_or_else(|| variable.invalid_value_error("a whole number above 0"))
}

fn parse_milliseconds(variable: Option<EnvVariable>, default: u32) -> Result<Duration, String> {
    Ok(Duration::from_millis(parse_positive_number(variable, default)?.into()))
}

struct Environment<'a>(&'a dyn Fn(&str) -> Option<String>);

impl Environment<'_> {
    fn get(&self, name: &str) -> Option<EnvVariable> {
        let value = (self.0)(name)?.trim().to_owned();
        (!value.is_empty()).then(|| EnvVariable { name: name.to_owned(), value })
    }

    /// An option of the exporter. Its form for traces overrides the general one.
    fn exporter_option(&self, option: &str) -> Option<EnvVariable> {
        self.get(&format!("OTEL_EXPORTER_OTLP_TRACES_{option}"))
            .or_else(|| self.get(&format!("OTEL_EXPORTER_OTLP_{option}")))
    }

    fn enables_tracing(&self) -> Result<bool, String> {
        if self
            .get("OTEL_SDK_DISABLED")
            .is_some_and(|disabled| disabled.equals_ignoring_case("true"))
        {
            return Ok(false);
        }
        let is_otlp = |name: &str| name.trim().eq_ignore_ascii_case("otlp");
        match self.get("OTEL_TRACES_EXPORTER") {
            None => Ok(self.exporter_option("ENDPOINT").is_some()),
            Some(exporters) if exporters.equals_ignoring_case("none") => Ok(false),
            Some(exporters) if exporters.value.split(',').any(is_otlp) => Ok(true),
            Some(exporters) => Err(exporters.invalid_value_error("otlp or none")),
        }
    }

    fn collector(&self) -> Result<Collector, String> {
        let protocol = match self.exporter_option("PROTOCOL") {
            None => Protocol::HttpProtobuf,
            Some(protocol) if protocol.equals_ignoring_case("http/protobuf") => {
                Protocol::HttpProtobuf
            }
            Some(protocol) if protocol.equals_ignoring_case("grpc") => Protocol::Grpc,
            Some(protocol) => return Err(protocol.invalid_value_error("grpc or http/protobuf")),
        };

        // The exporter reads these two itself, but would silently skip an invalid value.
        if let Some(headers) = self.exporter_option("HEADERS") {
            headers.parse_pairs()?;
        }
        if let Some(compression) = self.exporter_option("COMPRESSION")
            && !compression.equals_ignoring_case("gzip")
            && !compression.equals_ignoring_case("none")
        {
            return Err(compression.invalid_value_error("gzip or none"));
        }

        let ca_file = self.exporter_option("CERTIFICATE");
        Ok(Collector {
            url: self.collector_url(protocol)?,
            protocol,
            timeout: parse_milliseconds(self.exporter_option("TIMEOUT"), 10_000)?,
            ca_certificates: ca_file.map(|file| file.read_certificates()).transpose()?,
            identity: self.client_identity()?,
        })
    }

    fn collector_url(&self, protocol: Protocol) -> Result<Url, String> {
        const BASE_ENDPOINT_VARIABLE: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
        let default = match protocol {
            Protocol::Grpc => "http://localhost:4317",
            Protocol::HttpProtobuf => "http://localhost:4318",
        };
        let mut endpoint = self.exporter_option("ENDPOINT").unwrap_or_else(|| EnvVariable {
            name: BASE_ENDPOINT_VARIABLE.to_owned(),
            value: default.to_owned(),
        });

        if protocol == Protocol::Grpc && !endpoint.value.contains("://") {
            let is_plain = self
                .exporter_option("INSECURE")
                .is_some_and(|flag| flag.equals_ignoring_case("true"));
            endpoint.value.insert_str(0, if is_plain { "http://" } else { "https://" });
        }
        let mut url = Url::parse(&endpoint.value)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"))
            .ok_or_else(|| endpoint.invalid_value_error(&format!("a URL such as {default}")))?;

        if protocol == Protocol::HttpProtobuf && endpoint.name == BASE_ENDPOINT_VARIABLE {
            let path = format!("{}/v1/traces", url.path().trim_end_matches('/'));
            url.set_path(&path);
        }
        Ok(url)
    }

    fn client_identity(&self) -> Result<Option<ClientIdentity>, String> {
        match (self.exporter_option("CLIENT_CERTIFICATE"), self.exporter_option("CLIENT_KEY")) {
            (None, None) => Ok(None),
            (Some(certificate), Some(key)) => Ok(Some(ClientIdentity {
                certificate: certificate.read_certificates()?,
                key: key.read_file()?,
            })),
            (Some(only), None) | (None, Some(only)) => {
                Err(format!("{} is set, but mutual TLS needs a certificate and a key", only.name))
            }
        }
    }

    fn sampler(&self) -> Result<Sampler, String> {
        let Some(variable) = self.get("OTEL_TRACES_SAMPLER") else {
            return Ok(Sampler::ParentBased(Box::new(Sampler::AlwaysOn)));
        };
        let name = variable.value.to_ascii_lowercase();
        let root_name = name.strip_prefix("parentbased_");
        let sampler = match root_name.unwrap_or(&name) {
            "always_on" => Sampler::AlwaysOn,
            "always_off" => Sampler::AlwaysOff,
            "traceidratio" => Sampler::TraceIdRatioBased(self.sampling_ratio()?),
            _ => {
                let expected =
                    "always_on, always_off or traceidratio, with or without parentbased_";
                return Err(variable.invalid_value_error(expected));
            }
        };
        Ok(if root_name.is_some() { Sampler::ParentBased(Box::new(sampler)) } else { sampler })
    }

    fn sampling_ratio(&self) -> Result<f64, String> {
        let Some(variable) = self.get("OTEL_TRACES_SAMPLER_ARG") else { return Ok(1.0) };
        let ratio = variable.value.parse::<f64>().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
        ratio.ok_or_else(|| variable.invalid_value_error("a number from 0 to 1"))
    }

    fn batching(&self) -> Result<BatchingSettings, String> {
        let queue_size = parse_positive_number(self.get("OTEL_BSP_MAX_QUEUE_SIZE"), 2_048)?;
        let batch_size = parse_positive_number(self.get("OTEL_BSP_MAX_EXPORT_BATCH_SIZE"), 512)?;
        Ok(BatchingSettings {
            queue_size: queue_size as usize,
            batch_size: batch_size.min(queue_size) as usize,
            delay: parse_milliseconds(self.get("OTEL_BSP_SCHEDULE_DELAY"), 5_000)?,
        })
    }

    fn resource(&self) -> Result<Vec<KeyValue>, String> {
        let mut pairs = match self.get("OTEL_RESOURCE_ATTRIBUTES") {
            Some(attributes) => attributes.parse_pairs()?,
            None => Vec::new(),
        };
        if let Some(service) = self.get("OTEL_SERVICE_NAME") {
            pairs.push(("service.name".to_owned(), service.value));
        }
        Ok(pairs.into_iter().map(|(key, value)| KeyValue::new(key, value)).collect())
    }
}
