//! The JSON log line with its span.
//!
//! tracing-subscriber keeps a span's fields as JSON, and parses them again for each line. Here they are copied as text.

use std::fmt;

use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::{Format, Json, JsonFields, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormattedFields};
use tracing_subscriber::registry::LookupSpan;

pub(super) struct JsonLine(Format<Json>);

impl JsonLine {
    pub(super) fn new() -> Self {
        Self(Format::default().json().flatten_event(true).with_current_span(false).with_span_list(false))
    }
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> FormatEvent<S, JsonFields> for JsonLine {
    fn format_event(
        &self,
        context: &FmtContext<'_, S, JsonFields>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let Some(span) = event.parent().and_then(|id| context.span(id)).or_else(|| context.lookup_current())
        else {
            return self.0.format_event(context, writer, event);
        };
        let mut line = String::with_capacity(256);
        self.0.format_event(context, Writer::new(&mut line), event)?;
        writer.write_str(line.strip_suffix("}\n").ok_or(fmt::Error)?)?;
        let extensions = span.extensions();
        let fields =
            extensions.get::<FormattedFields<JsonFields>>().and_then(|fields| fields.strip_suffix('}'));
        let (fields, name) =
            (fields.unwrap_or("{"), serde_json::to_string(span.name()).map_err(|_| fmt::Error)?);
        let comma = if fields == "{" { "" } else { "," };
        writeln!(writer, r#","span":{fields}{comma}"name":{name}}}}}"#)
    }
}
