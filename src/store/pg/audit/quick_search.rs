//! The statements of a quick search for audit events, which reads at most 5,000 rows along one index.
//!
//! An index for each filter would slow every login down.

use super::{AuditQuery, event_columns, event_filters};

macro_rules! scan {
    ($of:literal) => {
        concat!(
            "SELECT * FROM (SELECT *, (",
            event_filters!(),
            " AND ($9::text IS NULL OR tenant = $9)) IS TRUE AS is_match, \
             row_number() OVER (ORDER BY at DESC, id DESC ROWS UNBOUNDED PRECEDING) = 5000 AS is_last FROM (SELECT ",
            event_columns!(),
            ", changes FROM audit_events WHERE ",
            $of,
            " AND at >= $1 AND at <= $2 AND (at, id) < ($2, $3) ORDER BY at DESC, id DESC LIMIT 5000) e) e \
             WHERE is_match OR is_last ORDER BY at DESC, id DESC LIMIT $8"
        )
    };
}

/// The statement whose index is likely to have the fewest rows. Its parameters are those of [`AuditQuery::statement`].
pub(super) fn quick_statement(query: &AuditQuery, tenant: Option<&str>) -> &'static str {
    match tenant {
        None if query.target.is_some() => scan!("target = $6"),
        None if query.changed.is_some() => scan!("changes IS NOT NULL"),
        None => scan!("true"),
        Some(_) if query.changed.is_some() => scan!("tenant = $9 AND changes IS NOT NULL"),
        Some(_) if query.actor.is_some() => scan!("tenant = $9 AND actor = $4"),
        Some(_) if query.target.is_some() => scan!("tenant = $9 AND target = $6"),
        Some(_) if query.outcome == Some("refused") || query.reason.is_some() => {
            scan!("tenant = $9 AND outcome = 'refused'")
        }
        Some(_) if query.action.is_some() => scan!("tenant = $9 AND action = $5"),
        Some(_) => scan!("tenant = $9"),
    }
}
