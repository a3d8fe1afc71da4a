//! Where traces go and which requests have one, from the settings `TRACES_*` and OpenTelemetry's variables.
//!
//! The variables `OTEL_*` are no settings, because platforms give them to every program. So they switch nothing on,
//! and a wrong one is only a warning.

use std::collections::BTreeMap;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use url::Url;

use super::observability::{ObservabilityConfig, TraceCollector, headers};
use crate::layers::Resolved;
use crate::secret::Secret;
use crate::setting::RawValue;
use crate::value::{Invalid, quoted, whole};

const PATH: &str = "/v1/traces";
const DEFAULT_ENDPOINT: &str = "http://localhost:4318";
const DEFAULT_TIMEOUT_MS: u64 = 10_000;

/// Of each pair, the variable for traces wins over that for all signals.
const ENDPOINT: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"];
const HEADERS: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_HEADERS", "OTEL_EXPORTER_OTLP_HEADERS"];
const PROTOCOL: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL"];
const TIMEOUT: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT"];
/// The variables that switch traces off, each with the value that does.
const OFF: [(&str, &str); 2] = [("OTEL_SDK_DISABLED", "true"), ("OTEL_TRACES_EXPORTER", "none")];

/// How a node exports its traces.
#[derive(Debug, Clone)]
pub struct TraceExport {
    /// Where batches are posted.
    pub url: Url,
    /// The variable that sets `url`, for messages.
    pub url_variable: &'static str,
    /// The variable that sets `headers`, for messages.
    pub headers_variable: &'static str,
    /// The headers of each request.
    pub headers: Vec<(String, Secret)>,
    /// The limit for one request, and for the start of a batch's last retry.
    pub timeout: Duration,
    /// Which requests are traced.
    pub sampling: TraceSampling,
    /// The operator's attributes of the resource. Of two with the same name, the later one wins.
    pub resource: Vec<(String, String)>,
}

/// Which requests are traced.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct TraceSampling {
    /// The share of requests, from 0 to 1.
    pub ratio: f64,
    /// Whether the flag of a `traceparent` wins over the ratio.
    pub follows_caller: bool,
}

impl TraceExport {
    /// `None` when traces are off. `resolved` receives the warnings.
    pub(crate) fn resolve(
        settings: &ObservabilityConfig,
        variables: &BTreeMap<String, String>,
        resolved: &mut Resolved,
    ) -> Option<Self> {
        let collector = settings.traces_url.as_ref()?;
        let has_percent = resolved.given("observability.traces_percent").is_some();
        let mut otel = OtelVariables { variables, resolved };
        let (url, is_their_collector) = match collector {
            TraceCollector::Platform => (otel.platform_url()?, true),
            TraceCollector::Url(base) => {
                if let Some(name) = otel.off_switch() {
                    otel.warn(format!("wins over {name}; to switch traces off, unset TRACES_URL"));
                }
                (with_traces_path(base.url()), otel.is_meant_for(base.url()))
            }
        };
        let url_variable = match collector {
            TraceCollector::Platform => otel.find(&ENDPOINT).map_or(ENDPOINT[1], |(name, _)| name),
            TraceCollector::Url(_) => "TRACES_URL",
        };
        let injected =
            otel.find(&HEADERS).filter(|_| is_their_collector && settings.traces_headers.is_none());
        let headers_variable = injected.map_or("TRACES_HEADERS", |(name, _)| name);
        let headers = match &settings.traces_headers {
            Some(own) => own.clone(),
            None if is_their_collector => otel.read(&HEADERS, headers).unwrap_or_default(),
            None => Vec::new(),
        };
        let percent =
            TraceSampling { ratio: f64::from(settings.traces_percent) / 100.0, follows_caller: true };
        let sampling = if has_percent { percent } else { otel.sampling().unwrap_or(percent) };
        let timeout = otel.read(&TIMEOUT, whole(1, 600_000)).unwrap_or(DEFAULT_TIMEOUT_MS);
        let mut resource = otel.read(&["OTEL_RESOURCE_ATTRIBUTES"], attributes).unwrap_or_default();
        if let Some((_, name)) = otel.find(&["OTEL_SERVICE_NAME"]) {
            resource.push(("service.name".to_owned(), name.to_owned()));
        }
        Some(Self {
            url,
            url_variable,
            headers_variable,
            headers,
            timeout: Duration::from_millis(timeout),
            sampling,
            resource,
        })
    }
}

struct OtelVariables<'a> {
    variables: &'a BTreeMap<String, String>,
    resolved: &'a mut Resolved,
}

impl<'a> OtelVariables<'a> {
    /// The first of these variables that is not empty, with its value.
    fn find(&self, names: &[&'static str]) -> Option<(&'static str, &'a str)> {
        let variables = self.variables;
        let mut set = names.iter().filter_map(|name| Some((*name, variables.get(*name)?.trim())));
        set.find(|(_, value)| !value.is_empty())
    }

    /// `None` also for a wrong value, with a warning.
    fn read<T>(
        &mut self,
        names: &[&'static str],
        parse: impl Fn(&RawValue) -> Result<T, Invalid>,
    ) -> Option<T> {
        let (name, text) = self.find(names)?;
        match parse(&RawValue::Text(text.to_owned())) {
            Ok(value) => Some(value),
            Err(Invalid { reason, remedy }) => {
                self.warn(format!("{name} is not used: {reason}; {remedy}"));
                None
            }
        }
    }

    fn warn(&mut self, text: String) {
        self.resolved.warn("observability.traces_url", text);
    }

    fn off_switch(&self) -> Option<&'static str> {
        OFF.into_iter().find_map(|(name, off)| {
            self.find(&[name]).is_some_and(|(_, value)| value.eq_ignore_ascii_case(off)).then_some(name)
        })
    }

    /// The credentials for the platform's collector must not reach another one.
    fn is_meant_for(&self, url: &Url) -> bool {
        self.find(&ENDPOINT)
            .is_none_or(|(_, theirs)| Url::parse(theirs).is_ok_and(|theirs| theirs.origin() == url.origin()))
    }

    /// `None` when the platform switches traces off, or its endpoint is wrong.
    fn platform_url(&mut self) -> Option<Url> {
        if self.off_switch().is_some() {
            return None;
        }
        self.read(&PROTOCOL, protocol);
        let Some((name, _)) = self.find(&ENDPOINT) else {
            return Url::parse(DEFAULT_ENDPOINT).ok().as_ref().map(with_traces_path);
        };
        let url = self.read(&ENDPOINT, endpoint)?;
        Some(if name == ENDPOINT[0] { url } else { with_traces_path(&url) })
    }

    fn sampling(&mut self) -> Option<TraceSampling> {
        let (fixed, follows_caller) = self.read(&["OTEL_TRACES_SAMPLER"], sampler)?;
        let ratio = fixed.or_else(|| self.read(&["OTEL_TRACES_SAMPLER_ARG"], ratio)).unwrap_or(1.0);
        Some(TraceSampling { ratio, follows_caller })
    }
}

fn with_traces_path(base: &Url) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}{PATH}", base.path().trim_end_matches('/').trim_end_matches(PATH)));
    url
}

/// The reason does not repeat the text, which can contain a password.
fn endpoint(raw: &RawValue) -> Result<Url, Invalid> {
    let url = Url::parse(raw.text()?).ok().filter(|url| {
        matches!(url.scheme(), "http" | "https") && url.username().is_empty() && url.password().is_none()
    });
    url.ok_or_else(|| {
        Invalid::new(
            "is no http or https URL, or contains a login, so traces are off",
            "write a URL such as http://collector:4318",
        )
    })
}

fn protocol(raw: &RawValue) -> Result<(), Invalid> {
    let text = raw.text()?;
    if text.eq_ignore_ascii_case("http/protobuf") {
        return Ok(());
    }
    Err(Invalid::new(
        format!("the node sends http/protobuf in place of {}", quoted(text)),
        "give the endpoint of OTLP over HTTP, usually with the port 4318",
    ))
}

/// The ratio unless the sampler takes an argument, and whether it follows the caller.
fn sampler(raw: &RawValue) -> Result<(Option<f64>, bool), Invalid> {
    let name = raw.text()?.to_ascii_lowercase();
    let root = name.strip_prefix("parentbased_");
    match root.unwrap_or(&name) {
        "always_on" => Ok((Some(1.0), root.is_some())),
        "always_off" => Ok((Some(0.0), root.is_some())),
        "traceidratio" => Ok((None, root.is_some())),
        _ => Err(Invalid::new(
            format!("{} is not a supported sampler", quoted(&name)),
            "write always_on, always_off or traceidratio, also after parentbased_",
        )),
    }
}

fn ratio(raw: &RawValue) -> Result<f64, Invalid> {
    let text = raw.text()?;
    let ratio = text.parse::<f64>().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
    ratio
        .ok_or_else(|| Invalid::new(format!("{} is not a ratio", quoted(text)), "write a number from 0 to 1"))
}

fn attributes(raw: &RawValue) -> Result<Vec<(String, String)>, Invalid> {
    let decode = |text: &str| percent_decode_str(text.trim()).decode_utf8_lossy().into_owned();
    let items = raw.text()?.split(',').filter(|item| !item.trim().is_empty());
    let pairs = items.map(|item| item.split_once('=').map(|(name, value)| (decode(name), decode(value))));
    pairs
        .collect::<Option<Vec<_>>>()
        .ok_or_else(|| Invalid::new("has an item without a value", "write name=value, with commas between"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::tests::loaded;

    const PLATFORM: (&str, &str) = ("TRACES_URL", "platform");
    const OWN: (&str, &str) = ("TRACES_URL", "https://own.example");
    const INJECTED: [(&str, &str); 3] = [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", "https://platform.example/otlp/"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "api-key=planted%20key"),
        ("OTEL_TRACES_SAMPLER", "always_on"),
    ];

    fn export(more: &[(&str, &str)]) -> Option<TraceExport> {
        loaded(&[&INJECTED[..], more].concat()).config.traces
    }

    fn header_values(more: &[(&str, &str)]) -> Vec<String> {
        export(more).unwrap().headers.iter().map(|(_, value)| value.expose().to_owned()).collect()
    }

    #[test]
    fn injected_variables_switch_traces_off_and_never_on() {
        assert!(export(&[]).is_none());
        for off in OFF {
            assert!(export(&[PLATFORM, off]).is_none());
            let own = loaded(&[OWN, off]);
            assert!(own.config.traces.is_some());
            assert!(own.warnings.iter().any(|warning| warning.text.contains(off.0)));
        }
    }

    #[test]
    fn the_platform_names_the_collector() {
        for (variable, url) in [
            ((ENDPOINT[0], ""), "https://platform.example/otlp/v1/traces"),
            ((ENDPOINT[0], "https://spans.example/in"), "https://spans.example/in"),
            ((ENDPOINT[1], ""), "http://localhost:4318/v1/traces"),
            (OWN, "https://own.example/v1/traces"),
            (("TRACES_URL", "https://own.example/v1/traces"), "https://own.example/v1/traces"),
        ] {
            assert_eq!(export(&[PLATFORM, variable]).unwrap().url.as_str(), url);
        }
    }

    #[test]
    fn advice_names_the_variables_in_force() {
        for (variable, names) in [
            (PLATFORM, (ENDPOINT[1], HEADERS[1])),
            ((ENDPOINT[0], "https://spans.example/in"), (ENDPOINT[0], HEADERS[1])),
            (("TRACES_HEADERS", "a=own"), (ENDPOINT[1], "TRACES_HEADERS")),
            (OWN, ("TRACES_URL", "TRACES_HEADERS")),
        ] {
            let export = export(&[PLATFORM, variable]).unwrap();
            assert_eq!((export.url_variable, export.headers_variable), names);
        }
    }

    #[test]
    fn injected_headers_reach_only_their_collector() {
        assert_eq!(header_values(&[PLATFORM]), ["planted key"]);
        assert_eq!(header_values(&[("TRACES_URL", "https://platform.example")]), ["planted key"]);
        assert_eq!(header_values(&[OWN, (ENDPOINT[1], "")]), ["planted key"]);
        assert!(header_values(&[OWN]).is_empty());
        assert_eq!(header_values(&[PLATFORM, ("TRACES_HEADERS", "a=own")]), ["own"]);
        assert!(!format!("{:?}", export(&[PLATFORM])).contains("planted"));
    }

    #[test]
    fn traces_percent_wins_over_the_injected_sampler() {
        let argument = ("OTEL_TRACES_SAMPLER_ARG", "0.25");
        for (variable, ratio, follows_caller) in [
            (("OTEL_TRACES_SAMPLER", "always_off"), 0.0, false),
            (("OTEL_TRACES_SAMPLER", "parentbased_always_on"), 1.0, true),
            (("OTEL_TRACES_SAMPLER", "TraceIdRatio"), 0.25, false),
            (("OTEL_TRACES_SAMPLER", "xray"), 0.1, true),
            (("TRACES_PERCENT", "10"), 0.1, true),
        ] {
            let sampling = export(&[OWN, argument, variable]).unwrap().sampling;
            assert_eq!(sampling, TraceSampling { ratio, follows_caller }, "{variable:?}");
        }
    }

    #[test]
    fn a_wrong_otel_variable_is_a_warning_without_its_secret() {
        for wrong in [
            (ENDPOINT[1], "https://ann:planted@platform.example"),
            (HEADERS[1], "Authorization: planted"),
            (PROTOCOL[1], "grpc"),
            (TIMEOUT[1], "0"),
            ("OTEL_RESOURCE_ATTRIBUTES", "staging"),
        ] {
            let warnings = format!("{:?}", loaded(&[PLATFORM, wrong]).warnings);
            assert!(warnings.contains(wrong.0) && !warnings.contains("planted"), "{warnings}");
        }
    }

    proptest! {
        #[test]
        fn resource_attributes_survive_percent_encoding(value in "\\PC*") {
            let encoded = percent_encoding::utf8_percent_encode(&value, percent_encoding::NON_ALPHANUMERIC);
            let parsed = attributes(&RawValue::Text(format!(" team = {encoded},"))).ok();
            prop_assert_eq!(parsed, Some(vec![("team".to_owned(), value)]));
        }
    }
}
