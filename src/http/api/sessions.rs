//! The response body of a live session, for its owner and for administrators.

use hellojohn_api::operations::users::SessionBody;
use hellojohn_domain::sessions::refresh_token::Session;

pub(crate) fn session_body(session: Session) -> SessionBody {
    SessionBody {
        id: session.id.0.to_string(),
        kind: session.kind.as_str().to_owned(),
        client_id: session.client_id.map(|client_id| client_id.to_string()),
        user_agent: session.user_agent,
        ip: session.ip,
        amr: session.amr,
        created_at: session.created_at,
        last_used_at: session.last_used_at,
        expires_at: session.expires_at,
    }
}
