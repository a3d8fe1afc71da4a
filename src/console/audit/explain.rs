//! Explains what is pasted. The page never repeats it.

use hellojohn_api::operations::explain::{Explain, ExplainRequest, Explanation};
use serde_json::json;

use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

pub(crate) async fn explain(visit: Visit) -> Shown {
    if !visit.is_post() {
        return visit.show("explain", json!({}));
    }
    match read_explanation(&visit, visit.value("text")).await {
        Ok(told) => visit.show("explain", json!({"told": told})),
        Err(problem) => visit.show_again("explain", json!({"saves_nothing": true}), Some(&problem)),
    }
}

pub(crate) async fn read_explanation(visit: &Visit, text: &str) -> Result<Explanation, ApiProblem> {
    visit.read(Explain::call().body(&ExplainRequest { text: text.into() })).await
}
