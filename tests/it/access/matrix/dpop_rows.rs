//! The rows of tokens that are bound by DPoP. They run with the password alone.

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::AccessPoint;
use serde_json::json;

use super::{Matrix, Reason, email_of, is_open};
use crate::access::password_grant::script_client;
use crate::tokens::dpop::TestDpopKey;
use crate::world::{PASSWORD, TokenPair};

const KEY: TestDpopKey = TestDpopKey(1);

impl Matrix {
    pub(super) async fn add_dpop_client(&self) {
        let mut client = script_client();
        client["require_verified_email"] = json!(true);
        client["require_dpop"] = json!(true);
        self.mailing.world.put_client("acme", "bound", client).await;
    }

    pub(super) async fn dpop_tokens(&self, method: &FirstFactor) -> Option<TokenPair> {
        if *method != FirstFactor::Password {
            return None;
        }
        let form = [
            ("grant_type", "password"),
            ("client_id", "bound"),
            ("username", email_of(method)),
            ("password", PASSWORD),
        ];
        Some(TokenPair::of(&KEY.request_tokens(&self.mailing.world, &form).await))
    }

    pub(super) async fn wrong_dpop_cells(
        &self,
        method: &FirstFactor,
        reason: Reason,
        tokens: Option<&TokenPair>,
    ) -> Vec<String> {
        let Some(TokenPair { access, refresh }) = tokens else { return Vec::new() };
        let world = &self.mailing.world;
        assert!(!world.accepts(access).await, "a bound token is no Bearer token, with {reason:?}");
        let form = [("grant_type", "refresh_token"), ("client_id", "bound"), ("refresh_token", refresh)];
        let cells = [
            (AccessPoint::Userinfo, KEY.get(world, "/userinfo", access).await.status == 200),
            (AccessPoint::Introspection, self.introspect(access).await["active"] == true),
            (AccessPoint::Refresh, KEY.request_tokens(world, &form).await.status == 200),
        ];
        cells
            .into_iter()
            .filter(|(point, accepted)| *accepted != is_open(method, *point, reason))
            .map(|(point, accepted)| {
                format!("a bound token at {point:?} with {reason:?}: accepted is {accepted}")
            })
            .collect()
    }
}
