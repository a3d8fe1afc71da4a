//! Explains what is pasted. The page never repeats it.

use axum::http::Method;
use serde_json::json;

use super::Shown;
use super::visit::Visit;

pub(super) async fn explain(visit: Visit) -> Shown {
    if !visit.is_post() {
        return visit.show("explain", json!({}));
    }
    match visit.send(Method::POST, "/v1/admin/explain", &json!({"text": visit.value("text")})).await {
        Ok(told) => visit.show("explain", json!({"told": told})),
        Err(problem) => visit.show_again("explain", json!({"saves_nothing": true}), Some(&problem)),
    }
}
