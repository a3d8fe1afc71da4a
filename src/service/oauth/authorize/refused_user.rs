//! What follows when the access decision refuses the user of an authorization request.

use super::code::CodeRequest;
use crate::access::{AccessRefusal, AccessRequest, AccountFacts, is_refused_guest};
use crate::oauth::{AuthorizeOutcome, LoginPrompt, OAuthService};
use crate::organizations::prompt::OrganizationPrompt;
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// What decides the next step, beside the refusal.
#[derive(Debug, Clone, Copy, Default)]
struct RefusalContext {
    /// The request has `prompt=none`.
    is_silent: bool,
    is_for_device: bool,
    /// The user has logged in for this request, so another login would be no newer.
    has_new_login: bool,
}

/// The page that the user gets, or the error that the application gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StepAfterRefusal {
    VerifyEmailPage,
    NotAllowedPage,
    JoinOrganizationPage,
    ChooseOrganizationPage,
    OrganizationLoginPage,
    NewLoginPage,
    MfaPage,
    /// The error of the refusal itself.
    RefusalError,
    /// `login_required`, which says nothing about the account.
    LoginRequiredError,
    /// `login_required`, with the advice to drop `prompt=none`.
    MfaRequiredError,
}

fn step_after(refusal: AccessRefusal, context: RefusalContext) -> StepAfterRefusal {
    use AccessRefusal as Refusal;
    use StepAfterRefusal as Step;
    let unless_silent = |page| if context.is_silent { Step::RefusalError } else { page };
    match refusal {
        Refusal::RegistrationUnconfirmed | Refusal::EmailUnverified => unless_silent(Step::VerifyEmailPage),
        Refusal::OrganizationAccount | Refusal::NotAllowed => unless_silent(Step::NotAllowedPage),
        Refusal::NotMember | Refusal::MailboxProofRequired => unless_silent(Step::JoinOrganizationPage),
        Refusal::OrganizationNotChosen => unless_silent(Step::ChooseOrganizationPage),
        Refusal::OrganizationLoginOnly => unless_silent(Step::OrganizationLoginPage),
        // No application can show this error to the user of a device.
        Refusal::ApiNotAllowed if context.is_for_device => Step::NotAllowedPage,
        Refusal::LoginTooOld if !context.has_new_login => unless_silent(Step::NewLoginPage),
        Refusal::PasskeyRequired | Refusal::MfaRequired if context.is_silent => Step::MfaRequiredError,
        Refusal::PasskeyRequired | Refusal::MfaRequired => Step::MfaPage,
        Refusal::Expired
        | Refusal::UserDisabled
        | Refusal::UserLocked
        | Refusal::UserNotImpersonable
        | Refusal::ImpersonatorRefused => Step::LoginRequiredError,
        Refusal::TenantSuspended
        | Refusal::ClientDisabled
        | Refusal::MethodClosed
        | Refusal::DirectoryOnly
        | Refusal::SsoOnly
        | Refusal::AudienceRemoved
        | Refusal::ApiNotAllowed
        | Refusal::OutsideNetworks
        | Refusal::LoginTooOld
        | Refusal::NoAdministrator => Step::RefusalError,
    }
}

impl OAuthService {
    /// Audits the refusal, and takes the next step. No transaction may be open.
    pub(super) async fn answer_refusal(
        &self,
        case: &CodeRequest<'_>,
        refusal: AccessRefusal,
        access: &AccessRequest<'_>,
        facts: &AccountFacts,
    ) -> Result<AuthorizeOutcome> {
        let TenantClient { entry, client, .. } = &case.checked.tenant_client;
        let context = RefusalContext {
            is_silent: case.request.prompt.none,
            is_for_device: case.device_user_code().is_some(),
            has_new_login: case.has_new_login(),
        };
        let step = step_after(refusal, context);
        let is_sign_up =
            step == StepAfterRefusal::JoinOrganizationPage && access.awaits_first_organization(facts);
        let error = if is_sign_up { refusal.into() } else { self.audit_refused_user(case, refusal).await };
        let prompt = || self.prompt_leading_back(case);
        let organizations = || OrganizationPrompt::new(access, &client.client_id, facts);
        Ok(match step {
            StepAfterRefusal::VerifyEmailPage => {
                let (logins, requester) = (&self.0.login_service, case.input.requester);
                logins
                    .send_first_verification(requester, &entry.tenant, &client.client_id, access.user)
                    .await?;
                AuthorizeOutcome::ConfirmAddress(prompt()?)
            }
            StepAfterRefusal::NotAllowedPage => AuthorizeOutcome::NotAllowed(prompt()?, error),
            StepAfterRefusal::JoinOrganizationPage => AuthorizeOutcome::NeedsOrganization(prompt()?, error),
            StepAfterRefusal::ChooseOrganizationPage => {
                AuthorizeOutcome::ChooseOrganization(prompt()?, Box::new(organizations()))
            }
            StepAfterRefusal::OrganizationLoginPage => {
                let organization = organizations().choices.first().map(|only| only.id);
                let email = &access.user.email;
                let provider = organization
                    .and_then(|id| self.0.access.provider_of_organization(entry, client, (id, email)));
                // Without a provider to go to, the same login page again would loop.
                if provider.is_none() && context.has_new_login
                    || organization.is_some_and(|id| is_refused_guest(&entry.tenant, id, email))
                {
                    AuthorizeOutcome::NotAllowed(prompt()?, error)
                } else {
                    // With the email address, the login page offers every method, and not only the domain's provider.
                    let login_hint = (!email.is_placeholder()).then(|| email.as_str().to_owned());
                    AuthorizeOutcome::LogIn(LoginPrompt { provider, create: false, login_hint, ..prompt()? })
                }
            }
            StepAfterRefusal::NewLoginPage => AuthorizeOutcome::LogIn(self.login_prompt(
                case.input,
                case.checked,
                case.request,
                case.now,
            )?),
            StepAfterRefusal::MfaPage => AuthorizeOutcome::NeedsMfa(prompt()?),
            StepAfterRefusal::RefusalError => return Err(error),
            StepAfterRefusal::LoginRequiredError => return Err(Code::LoginRequired.into()),
            StepAfterRefusal::MfaRequiredError => {
                let detail = "the user needs a second factor: ask again without prompt=none";
                return Err(Error::new(Code::LoginRequired).detail(detail));
            }
        })
    }

    /// Returns the error of the refusal.
    async fn audit_refused_user(&self, case: &CodeRequest<'_>, refusal: AccessRefusal) -> Error {
        let (stores, event) = (&self.0.stores, case.audit_event());
        match refusal {
            AccessRefusal::OrganizationAccount | AccessRefusal::NotAllowed => {
                return stores.refuse_at_client(&event, &case.checked.tenant_client.client, refusal).await;
            }
            // The choice of an organization is an ordinary step of a login.
            AccessRefusal::OrganizationNotChosen => {}
            _ => stores.record_access_refusal(&event, refusal).await,
        }
        refusal.into()
    }
}

#[cfg(test)]
mod tests {
    use super::StepAfterRefusal::{LoginRequiredError, MfaRequiredError, NewLoginPage, RefusalError};
    use super::*;

    /// OpenID Connect Core §3.1.2.1.
    #[test]
    fn an_application_that_sends_prompt_none_gets_no_page() {
        for refusal in AccessRefusal::ALL {
            let step = step_after(refusal, RefusalContext { is_silent: true, ..RefusalContext::default() });
            assert!(
                [RefusalError, LoginRequiredError, MfaRequiredError].contains(&step),
                "{refusal:?}: {step:?}"
            );
        }
    }

    #[test]
    fn a_login_that_is_too_old_is_repeated_only_once() {
        let step = |has_new_login| {
            step_after(
                AccessRefusal::LoginTooOld,
                RefusalContext { has_new_login, ..RefusalContext::default() },
            )
        };
        assert_eq!([false, true].map(step), [NewLoginPage, RefusalError]);
    }
}
