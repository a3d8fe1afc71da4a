//! Upload and remove one's own picture.

use bytes::Bytes;
use hellojohn_api::operations::me::ProfilePatch;
use hellojohn_control::documents::Patch;
use hellojohn_domain::accounts::user::User;

use super::{OwnAccountService, event, update_account};
use crate::audit::{AccountAction, Requester};
use crate::pictures::PictureShape;
use crate::tokens::authenticator::token_user_of;
use crate::{Code, Principal, Result};

impl OwnAccountService {
    /// Replaces the picture and returns the account, whose `picture` is the new URL.
    ///
    /// # Errors
    /// `invalid_token` if the account was deleted, and those of every upload.
    pub async fn upload_picture(
        &self,
        requester: &Requester,
        principal: &Principal,
        file: impl Future<Output = Result<Bytes>>,
    ) -> Result<User> {
        let (token_user, view) = (token_user_of(principal)?, self.0.plane.view());
        let tenant = &view.tenant(&token_user.tenant).ok_or(Code::InvalidToken)?.tenant;
        let uploader = token_user.user.to_string();
        let (picture, url) =
            Box::pin(self.0.pictures.receive(tenant, &uploader, PictureShape::Portrait, file)).await?;
        let apply = |user: &mut User| {
            user.picture = Some(url.clone());
            Ok(())
        };
        let (mut work, user) =
            update_account(&self.0.stores, self.0.clock.as_ref(), tenant, token_user.user, apply).await?;
        let user = user.ok_or(Code::InvalidToken)?;
        work.insert_picture(picture, Some(user.id), self.0.clock.now()).await?;
        let event = event(requester, AccountAction::EditProfile, &token_user, principal);
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(user)
    }

    /// Removes the picture, whether it is an upload or a link.
    pub async fn remove_picture(&self, requester: &Requester, principal: &Principal) -> Result<User> {
        self.edit_profile(
            requester,
            principal,
            ProfilePatch { picture: Patch::Clear, ..ProfilePatch::default() },
        )
        .await
    }
}
