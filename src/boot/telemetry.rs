//! Log lines: JSON or text on standard error, filtered by `LOG_LEVEL`.
//!
//! A failure here must not stop the process: a node that cannot log still serves.

use std::fmt;
use std::io::IsTerminal as _;

use hellojohn_config::sections::observability::LogLevel;
use hellojohn_config::{LogFormat, ObservabilityConfig};
use tracing::{Metadata, Subscriber};
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, dynamic_filter_fn};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer, Registry};

use super::json_log::JsonLine;
use super::released_log_targets::with_present_names;
use super::traces::Traces;

/// Log target of security events.
const AUDIT: &str = "audit";

/// A subscriber was installed before; it goes on working.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AlreadyInstalled;

impl fmt::Display for AlreadyInstalled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a log subscriber is installed already")
    }
}

impl std::error::Error for AlreadyInstalled {}

/// Sends the log of this process to standard error, and its spans to `traces`.
pub(super) fn init(settings: &ObservabilityConfig, traces: Option<&Traces>) -> Result<(), AlreadyInstalled> {
    let ansi = std::io::stderr().is_terminal();
    let log = subscriber(settings.log_format, &settings.log_level, ansi, std::io::stderr);
    match traces {
        Some(traces) => log.with(traces.layer()).try_init(),
        None => log.try_init(),
    }
    .map_err(|_| AlreadyInstalled)
}

/// The subscriber that [`init`] installs, writing to `writer`; `ansi` colours text lines.
fn subscriber<W>(
    format: LogFormat,
    level: &LogLevel,
    ansi: bool,
    writer: W,
) -> impl Subscriber + for<'a> LookupSpan<'a> + Send + Sync + 'static
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    // Security events have the level info and their own target, so that `LOG_LEVEL=warn` keeps them unless it names
    // that target. The configuration has checked the filter already; if it cannot be parsed here, `info` is used.
    let quiet = EnvFilter::try_new(level.as_str())
        .is_ok_and(|filter| filter.max_level_hint().is_some_and(|most| most <= LevelFilter::WARN));
    // openraft logs every heartbeat at level info.
    let openraft = if quiet { "" } else { "openraft=warn," };
    let filter = EnvFilter::try_new(format!("{AUDIT}=info,{openraft}{}", with_present_names(level.as_str())))
        .unwrap_or_else(|_| EnvFilter::new("info"));
    let wants_retries = level.as_str().contains("openraft");
    // Dynamic, so that each event is asked about. A cached answer loses the event that follows a refused `log_enabled!`.
    // Without a hint, the level of the other filter would no longer switch off events before they are built.
    let retries = dynamic_filter_fn(move |event, _| wants_retries || !is_raft_retry(event))
        .with_max_level_hint(LevelFilter::TRACE);
    let filter = filter.and(retries);
    let lines: Box<dyn Layer<Registry> + Send + Sync> = match format {
        LogFormat::Json => {
            tracing_subscriber::fmt::layer().json().event_format(JsonLine::new()).with_writer(writer).boxed()
        }
        LogFormat::Text => tracing_subscriber::fmt::layer().with_ansi(ansi).with_writer(writer).boxed(),
    };
    tracing_subscriber::registry().with(lines.with_filter(filter))
}

/// openraft logs each failed call to a peer. Our network logs when a peer's state changes.
fn is_raft_retry(event: &Metadata<'_>) -> bool {
    match event.target() {
        "openraft::replication"
        | "openraft::network::snapshot_transport"
        | "openraft::engine::handler::replication_handler" => true,
        // Votes and linearizable reads. The core's other errors, those of storage too, name no peer.
        "openraft::core::raft_core" => event.fields().field("target").is_some(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::sync::{Arc, Mutex};

    use hellojohn_config::{Inputs, load};

    use super::*;

    #[derive(Clone, Default)]
    struct Captured(Arc<Mutex<Vec<u8>>>);

    impl Write for Captured {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    fn settings(level: &str, format: &str) -> ObservabilityConfig {
        let env = [
            ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef"),
            ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
            ("LOG_LEVEL", level),
            ("LOG_FORMAT", format),
        ];
        let env = env.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        load(&Inputs { env, ..Inputs::default() }).unwrap().config.observability
    }

    fn captured(level: &str, format: &str, log: impl FnOnce()) -> String {
        let captured = Captured::default();
        let writer = captured.clone();
        let settings = settings(level, format);
        let subscriber = subscriber(settings.log_format, &settings.log_level, false, move || writer.clone());
        tracing::subscriber::with_default(subscriber, log);
        let bytes = captured.0.lock().unwrap().clone();
        String::from_utf8(bytes).unwrap()
    }

    /// A line break in a value does not start a new log line.
    #[test]
    fn json_is_one_object_a_line_with_flat_fields() {
        let text = captured("info", "json", || {
            let span = tracing::info_span!("http.auth.login", request_id = "r1");
            let _entered = span.enter();
            tracing::info!(user = "a\n{\"forged\":true}", "login\r\nok");
        });
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 1, "{text}");
        let line: serde_json::Value = serde_json::from_str(lines[0]).unwrap();
        assert_eq!(line["level"], "INFO");
        assert_eq!(line["message"], "login\r\nok");
        assert_eq!(line["user"], "a\n{\"forged\":true}");
        assert_eq!(line["span"]["request_id"], "r1");
        assert!(line["timestamp"].as_str().unwrap().ends_with('Z'));
    }

    #[test]
    fn a_json_line_has_its_innermost_span_with_all_its_fields() {
        let text = captured("info", "json", || {
            tracing::info!("outside");
            let request = tracing::info_span!("request", id = "a\"}\n", trace = tracing::field::Empty);
            request.record("trace", 7);
            let _request = request.entered();
            tracing::info!("}}");
            tracing::info_span!("bare").in_scope(|| tracing::info!("inside"));
        });
        let spans =
            text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["span"].take());
        let expected =
            serde_json::json!([null, {"name": "request", "id": "a\"}\n", "trace": 7}, {"name": "bare"}]);
        assert_eq!(spans.collect::<serde_json::Value>(), expected);
    }

    #[test]
    fn level_filters_by_severity_and_module() {
        let log = || {
            tracing::debug!("quiet");
            tracing::warn!("loud");
            tracing::debug!(target: "hellojohn_raft", "detail");
        };
        let text = captured("warn,hellojohn_raft=debug", "text", log);
        assert!(text.contains("loud") && text.contains("detail") && !text.contains("quiet"), "{text}");
        assert_eq!(captured("off", "text", log), "");
        let openraft = || {
            tracing::warn!(target: "openraft::core", "loud");
            tracing::info!(target: "openraft::core", "quiet");
        };
        assert_eq!(captured("error", "text", openraft), "");
        assert_eq!(captured("off", "text", openraft), "");
        for level in ["info", "warn", "hellojohn_raft=debug,info"] {
            let text = captured(level, "text", openraft);
            assert!(text.contains("loud") && !text.contains("quiet"), "{level}: {text}");
        }
        assert!(captured("info,openraft=info", "text", openraft).contains("quiet"));
    }

    #[test]
    fn a_filter_with_the_module_names_of_the_single_crate_keeps_working() {
        let log = || {
            tracing::debug!(target: "hellojohn_service::login", "of a service");
            tracing::debug!(target: "hellojohn_connectors::mail::smtp", "of a mail");
        };
        let lines = |level| captured(level, "text", log).lines().count();
        assert_eq!(lines("warn,hellojohn=debug"), 2);
        assert_eq!(lines("warn,hellojohn::service::login=debug"), 1);
        assert_eq!(lines("warn,hellojohn::mail=debug"), 1);
        assert_eq!(lines("warn,hellojohn::store=debug"), 0);
        let log = || tracing::debug!(target: "hellojohn_service::control_plane::keys", "of a renamed module");
        assert_eq!(captured("warn,hellojohn_service::catalogue=debug", "text", log).lines().count(), 1);
    }

    #[test]
    fn a_moved_module_keeps_the_level_of_its_released_name() {
        let log = || tracing::debug!(target: "hellojohn_service::federation::start", "of a moved module");
        for (level, lines) in [
            ("warn,hellojohn_service::login=debug", 1),
            ("warn,hellojohn::service::login::federation=debug", 1),
            ("warn,hellojohn_service::login=debug,hellojohn_service::login::federation=warn", 0),
            ("debug,hellojohn_service::login=off", 0),
            ("warn,hellojohn_service::login=warn,hellojohn_service::federation=debug", 1),
            ("warn,hellojohn_service::users=debug", 0),
        ] {
            assert_eq!(captured(level, "text", log).lines().count(), lines, "{level}");
        }
    }

    /// sqlx asks so after each statement, as soon as any module has the level debug.
    #[test]
    fn a_refused_question_about_a_level_loses_no_later_line() {
        let text = captured("info,hellojohn_service=debug", "text", || {
            let callsite = tracing::info_span!("any").metadata().unwrap().callsite();
            let (fields, kind) =
                (tracing::field::FieldSet::new(&[], callsite), tracing::metadata::Kind::EVENT);
            let question = tracing::Metadata::new(
                "log",
                "sqlx::query",
                tracing::Level::DEBUG,
                None,
                None,
                None,
                fields,
                kind,
            );
            tracing::dispatcher::get_default(|current| current.enabled(&question));
            tracing::info!(target: "audit", "after the question");
        });
        assert!(text.contains("after the question"), "{text}");
    }

    /// `LOG_LEVEL=warn` keeps security events.
    #[test]
    fn security_events_are_kept_at_every_level_of_severity() {
        let log = || tracing::info!(target: "audit", "login");
        for level in ["warn", "error", "hellojohn_raft=debug"] {
            assert!(captured(level, "text", log).contains("login"), "{level}");
        }
        assert_eq!(captured("warn,audit=off", "text", log), "");
    }

    #[test]
    fn second_initialisation_is_reported_and_harmless() {
        let settings = settings("off", "json");
        // Another test of this process may have been first; the second call here cannot be.
        let _first = init(&settings, None);
        assert_eq!(init(&settings, None), Err(AlreadyInstalled));
    }
}
