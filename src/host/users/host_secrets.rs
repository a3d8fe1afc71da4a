//! Adds password hashes, TOTP secrets and passkeys to an export. They come from the database, so a stolen token reveals none.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_api::operations::import::{ImportedPasskey, ImportedUserSchema};
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::terminal::Terminal;
use hellojohn_control::{Slug, field};
use hellojohn_crypto::sealed::Sealer;
use hellojohn_store::pg::factors::passkeys::MovedPasskey;
use hellojohn_store::{Pools, StoreError};
use serde_json::json;
use uuid::Uuid;

use super::export::ExportLine;
use crate::migrate::{global, pool_of_tenant};
use crate::node::{node_config, sealers};

const ON_HOST: &str =
    "run this again on the host of a node, with the node's options (--config, --env, --env-file)";

pub(super) struct HostSecrets {
    tenant: Slug,
    pools: Pools,
    sealer: Arc<Sealer>,
}

impl HostSecrets {
    pub(super) fn open(tenant: &Slug, context: &mut CommandContext<'_>) -> Result<Self, CommandError> {
        let config = node_config(context).map_err(|error| error.remedy(ON_HOST))?.config;
        let (_, sealer) = sealers(&config).map_err(|error| CommandError::usage(error.to_string()))?;
        Ok(Self { tenant: tenant.clone(), pools: pool_of_tenant(&config, tenant, context)?, sealer })
    }

    pub(super) async fn add_to(
        &self,
        lines: &mut [ExportLine],
        terminal: &mut Terminal<'_>,
    ) -> Result<(), CommandError> {
        let unread = |error: StoreError| {
            CommandError::new(ExitKind::Unavailable, "cannot read the user database")
                .because(error.with_detail())
                .remedy(ON_HOST)
        };
        let ids: Vec<Uuid> = lines.iter().map(|line| line.id.0).collect();
        let mut work = global(&self.pools)?.begin(&self.tenant).await.map_err(unread)?;
        let found = work.users().secrets(&ids).await.map_err(unread)?;
        let passkeys = work.passkeys().of_users(&ids).await.map_err(unread)?;
        work.commit().await.map_err(unread)?;
        for ExportLine { id, fields } in lines {
            let id = *id;
            let failed = |why: String| {
                CommandError::failed(format!("cannot export the secrets of the user {id}"))
                    .because(why)
                    .remedy(ON_HOST)
            };
            let stored = found
                .iter()
                .find(|stored| stored.user == id)
                .ok_or_else(|| failed("the user was just deleted, or this is another database".to_owned()))?;
            if stored.is_of_directory {
                terminal.note(&format!(
                    "warning: the user {id} becomes a local user; remove the line if the directory has disabled this user"
                ));
            }
            if let Some(hash) = stored.password_hash.as_ref().filter(|hash| !hash.is_hook_mark()) {
                field!(ImportedUserSchema.password_hash).set(fields, hash.as_str().into());
            }
            let own: Vec<ImportedPasskey> =
                passkeys.iter().filter(|moved| moved.user == id).map(export_passkey).collect();
            if !own.is_empty() {
                field!(ImportedUserSchema.passkeys).set(fields, json!(own));
            }
            if let Some(sealed) = &stored.totp {
                let secret = self
                    .sealer
                    .open_totp(&self.tenant, id, sealed)
                    .map_err(|error| failed(error.to_string()))?;
                field!(ImportedUserSchema.totp_secret).set(fields, secret.base32().expose().into());
            } else if stored.has_other_factor && own.is_empty() {
                terminal.note(&format!("warning: the user {id} loses MFA; phone numbers are not exported"));
            }
        }
        Ok(())
    }

    pub(super) async fn close(&self) {
        self.pools.close(Duration::from_secs(5)).await;
    }
}

fn export_passkey(MovedPasskey { rp_id, passkey, .. }: &MovedPasskey) -> ImportedPasskey {
    ImportedPasskey {
        id: URL_SAFE_NO_PAD.encode(&passkey.credential.id),
        public_key: URL_SAFE_NO_PAD.encode(&passkey.credential.public_key),
        rp_id: rp_id.clone(),
        user_handle: passkey.user_handle.as_ref().map(|handle| URL_SAFE_NO_PAD.encode(handle)),
        sign_count: passkey.credential.sign_count,
        transports: passkey.credential.transports.clone(),
        name: passkey.name.clone(),
        created_at: Some(passkey.created_at),
        second_factor_only: passkey.second_factor_only,
    }
}
