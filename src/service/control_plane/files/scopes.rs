//! The steps for a tenant's scopes.

use std::sync::Arc;

use hellojohn_api::json::from_value;
use hellojohn_api::operations::scopes::ScopeInput;
use hellojohn_control::documents::{Scope, ScopeCatalogue};
use hellojohn_control::{Command, Reject, ScopesMode};
use hellojohn_domain::control_plane::tenant_files::SCOPES_DOCUMENT;
use serde_json::Value;

use super::draft::TenantDraft;
use crate::Result;
use crate::error::refusals::from_reject;

/// The scopes of a tenant whose files name none.
pub(super) fn default_scopes(has_groups: bool) -> ScopeCatalogue {
    let standard = ScopeCatalogue::standard();
    let with_groups = if has_groups { standard.with_groups_scope() } else { None };
    with_groups.unwrap_or(standard)
}

impl TenantDraft<'_> {
    /// Adds and changes scopes. Returns those that the tenant has in the end.
    pub(super) fn put_scopes(
        &mut self,
        listed: Vec<Value>,
        without: &[String],
        has_groups: bool,
    ) -> Result<Arc<ScopeCatalogue>> {
        let mut base = default_scopes(has_groups);
        base.scopes.retain(|scope| !without.iter().any(|name| name == scope.name.as_str()));
        let listed = self.read_scopes(listed);
        let merged = base.merged(&listed).map_err(|errors| from_reject(Reject::Invalid { errors }));
        let Some(wanted) = self.report(SCOPES_DOCUMENT, merged)? else {
            return Ok(Arc::clone(&self.entry()?.scopes));
        };
        let written = self.add_step(self.scopes_command(&wanted, ScopesMode::Merge));
        self.report(SCOPES_DOCUMENT, written)?;
        let mut last = ScopeCatalogue::clone(&self.entry()?.scopes);
        last.scopes.retain(|scope| {
            let existed = self.before.as_ref().is_some_and(|entry| entry.scopes.contains(&scope.name));
            let is_kept = existed && !self.prune && !wanted.contains(&scope.name);
            if is_kept {
                self.plan.kept.push(format!("scopes.{}", scope.name));
            }
            is_kept || wanted.contains(&scope.name)
        });
        Ok(Arc::new(last))
    }

    pub(super) async fn delete_scopes(&mut self, staying: &ScopeCatalogue) -> Result<()> {
        if self.add_step(self.scopes_command(staying, ScopesMode::Replace))? {
            self.control_plane.check_unused(self.slug, &staying.scopes, ScopesMode::Replace).await?;
        }
        Ok(())
    }

    fn scopes_command(&self, scope_list: &ScopeCatalogue, mode: ScopesMode) -> Command {
        Command::PutScopes { slug: self.slug.clone(), scopes: scope_list.scopes.clone(), mode }
    }

    fn read_scopes(&mut self, listed: Vec<Value>) -> Vec<Scope> {
        let mut scopes = Vec::new();
        for (index, scope) in listed.into_iter().enumerate() {
            match from_value::<ScopeInput>(&scope) {
                Ok(scope) => scopes.push(Scope::from(scope)),
                Err(one) => {
                    let field = format!("scopes[{index}].{}", one.field);
                    self.add_problem(SCOPES_DOCUMENT, field.trim_end_matches('.'), &one.code, &one.message);
                }
            }
        }
        scopes
    }
}
