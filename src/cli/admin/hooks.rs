//! `hellojohn admin hooks …`: the registration hook and the password hook of a tenant.

use clap::{Args, Subcommand, ValueEnum};
use hellojohn_api::operations::tenants::{GetTenant, PutTenant};
use hellojohn_api::operations::webhooks::complete_secret;
use hellojohn_control::documents::{FieldPath, RegistrationHook, Tenant};
use hellojohn_control::{Slug, field};
use serde_json::{Value, json};

use super::report_removal;
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs};

#[derive(Debug, Subcommand)]
pub enum HooksCommand {
    /// Set or change a hook
    ///
    /// A new hook gets a secret. The command shows that secret once. Only sys:admin can change the password hook.
    #[command(after_long_help = "Examples:
  hellojohn admin hooks put --tenant acme registration --to https://app.example/registration
  hellojohn admin hooks put --tenant acme password --to https://old.example/password
  hellojohn admin hooks put --tenant acme claims --to https://app.example/claims --on-failure omit")]
    Put(PutHookArgs),
    /// Delete a hook
    #[command(after_long_help = "Examples:
  hellojohn admin hooks delete --tenant acme password")]
    Delete(HookArgs),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum HookName {
    Registration,
    Password,
    Claims,
}

#[derive(Debug, Args)]
pub struct HookArgs {
    /// Which hook
    #[arg(value_name = "HOOK", value_enum)]
    name: HookName,
    /// Tenant of the hook
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct PutHookArgs {
    /// URL to which requests are posted
    #[arg(long, value_name = "URL")]
    to: Option<String>,
    /// What happens when the hook fails: allow is for registrations, and omit for claims. Default: refuse
    #[arg(long, value_name = "RULE", value_parser = ["refuse", "allow", "omit"])]
    on_failure: Option<String>,
    /// Replace the secret. A tenant's administrator needs this to change the URL
    #[arg(long)]
    new_secret: bool,
    #[command(flatten)]
    hook: HookArgs,
}

impl HooksCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::Put(put) => put.run(context).await?,
            Self::Delete(hook) => hook.delete(context).await?,
        }
        Ok(ExitKind::Ok)
    }
}

impl HookArgs {
    fn path(&self) -> FieldPath {
        match self.name {
            HookName::Registration => field!(Tenant.settings.hooks.registration),
            HookName::Password => field!(Tenant.settings.hooks.password),
            HookName::Claims => field!(Tenant.settings.hooks.claims),
        }
    }

    async fn delete(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (api, path) = (self.connection.authorised(context).await?, self.path());
        let tenant = api.send(GetTenant::call(&self.tenant).linearizable()).await?.json;
        if path.of(&tenant).is_null() {
            return Err(CommandError::failed(format!("the tenant has no {} hook", path.name()))
                .remedy("`hellojohn admin tenants get` shows its settings"));
        }
        let answer = api.send(PutTenant::call(&self.tenant).patch(path.patch(Value::Null))).await?;
        report_removal(&format!("the {} hook", path.name()), &answer.json, context)
    }
}

impl PutHookArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (hook, path, mut patch) = (&self.hook, self.hook.path(), json!({}));
        // The fields of the other hooks have the same names.
        let (url_field, secret_field) = (field!(RegistrationHook.url), field!(RegistrationHook.secret));
        if let Some(url) = &self.to {
            url_field.set(&mut patch, json!(url));
        }
        if let Some(rule) = &self.on_failure {
            if hook.name == HookName::Password {
                return Err(CommandError::usage("a failure of the password hook always refuses the login")
                    .remedy("leave out --on-failure"));
            }
            field!(RegistrationHook.on_failure).set(&mut patch, json!(rule));
        }
        if self.new_secret {
            secret_field.set(&mut patch, Value::Null);
        }
        let api = hook.connection.authorised(context).await?;
        // This also keeps a mistyped slug from creating a tenant.
        let tenant = api.send(GetTenant::call(&hook.tenant).linearizable()).await?.json;
        let secret = complete_secret(&mut patch, path.of(&tenant), context.rng.as_ref());
        let answer = api.send(PutTenant::call(&hook.tenant).patch(path.patch(patch))).await?;
        let mut shown = path.of(&answer.json).clone();
        if let Some(secret) = secret {
            secret_field.set(&mut shown, json!(secret.expose()));
            context.terminal.note("The secret is shown only now. Give it to the hook's server.");
        }
        let fields = [
            ("url", url_field),
            ("on failure", field!(RegistrationHook.on_failure)),
            ("secret", secret_field),
        ];
        context.terminal.show(&shown, || pairs(&fields.map(|(name, field)| (name, cell(field.of(&shown))))))
    }
}
