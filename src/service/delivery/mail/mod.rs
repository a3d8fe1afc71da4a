//! Mails to users. They are written into the outbox in the transaction of the change that they report, and sent from
//! there.
//!
//! [`MailWriter`] writes and [`MailSender`] sends, so no request waits for a mail server. Links always begin with
//! a configured address, never with a host name from a request. A link is logged only with `EMAIL_DEBUG_LINKS` and an
//! issuer without https.

mod content;
mod debug_mails;
mod samples;
mod sender;
mod server_slots;
mod sign_up_code;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

pub use debug_mails::{DebugMail, OpenedDebugMail};
use hellojohn_cluster::Sealing;
use hellojohn_config::Config;
use hellojohn_config::secret::Secret;
use hellojohn_connectors::mail::{MailLogin, MailServer};
use hellojohn_connectors::outbound::OAuthGrant;
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_control::{ClientId, Timestamp};
use hellojohn_crypto::address_code;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::delivery::mail::{MailKind, TokenPurpose};
use hellojohn_domain::delivery::mail_limits::MailLimits;
use hellojohn_domain::delivery::sender::HeaderLine;
use hellojohn_domain::factors::sent_code::SENT_CODE_TTL;
use hellojohn_domain::organizations::Organization;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::runtime::rng::{self, Rng};
use hellojohn_store::pg::accounts::mail_tokens::{NewMail, NewToken};
use hellojohn_texts::{self as texts, Language};
pub use samples::{MailSamples, SendingAccount};
pub use sender::{MailOutbox, MailSender};
use uuid::Uuid;

use self::content::MailContent;
use self::debug_mails::DebugMailbox;
use crate::audit::Requester;
use crate::{Error, Result};

/// Shortest time between two mailed links of one purpose to one account. An earlier request gets the same answer and
/// no mail.
pub const COOL_DOWN: Duration = Duration::from_secs(60);
/// How long the link of an invitation to an organization works.
pub(crate) const ORGANIZATION_INVITATION_LIFE: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// How long a notice without a link is worth sending.
const NOTICE_LIFE: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Debug, Clone)]
pub struct MailSettings {
    /// The beginning of links with a token (`EMAIL_BASE_URL`), which may lead to the operator's own pages.
    pub base_url: String,
    /// The beginning of all other links (`SERVER_PUBLIC_URL`).
    pub public_url: String,
    /// `EMAIL_DEBUG_LINKS`.
    pub debug_links: bool,
    /// `AUTH_VERIFY_TTL`.
    pub verify_ttl: Duration,
    /// `AUTH_RESET_TTL`.
    pub reset_ttl: Duration,
    /// The server for tenants without their own (`SMTP_*`).
    pub server: Option<MailServer>,
}

impl MailSettings {
    /// The settings of `config`.
    pub fn new(config: &Config) -> Self {
        let smtp = &config.smtp;
        let text =
            |secret: &Option<Secret>| secret.as_ref().map(|secret| SecretString::from(secret.expose()));
        let grant =
            smtp.oauth_token_url.as_ref().zip(smtp.oauth_client_id.clone()).map(|(url, client_id)| {
                OAuthGrant {
                    token_url: url.as_str().to_owned(),
                    client_id,
                    client_secret: text(&smtp.oauth_client_secret),
                    refresh_token: text(&smtp.oauth_refresh_token),
                    scope: smtp.oauth_scope.clone(),
                }
            });
        let proof = grant.map(MailLogin::OAuth).or_else(|| text(&smtp.password).map(MailLogin::Password));
        let server = smtp.host.clone().zip(smtp.from.clone()).map(|(host, from)| MailServer {
            check_address: false,
            host,
            port: smtp.port,
            login: smtp.username.clone().zip(proof),
            from,
            tls: smtp.tls,
            limits: MailLimits {
                connections: smtp.max_connections,
                per_minute: smtp.max_per_minute,
                per_day: smtp.max_per_day,
            },
        });
        Self {
            base_url: config.email.base_url.as_str().to_owned(),
            public_url: config.server.public_url.as_str().to_owned(),
            debug_links: config.email.debug_links,
            verify_ttl: config.auth.verify_ttl,
            reset_ttl: config.auth.reset_ttl,
            server,
        }
    }

    /// How long the link or code in a mail of this kind works.
    fn life_of_link(&self, kind: MailKind) -> Duration {
        // The reader of an invitation does not wait for it.
        let is_awaited = kind.purpose() == Some(TokenPurpose::Reset) && kind != MailKind::Invite;
        if is_awaited { self.reset_ttl } else { self.verify_ttl }
    }
}

/// The recipient of a mail.
#[derive(Debug, Clone)]
pub struct Recipient<'a> {
    /// The account. The nil UUID if there is none; the same work is done then, so that the time reveals nothing.
    pub user: UserId,
    /// The account's address, never one from the request.
    pub email: &'a Email,
    /// The user's name.
    pub name: Option<&'a str>,
    /// The account's language, else that of the request.
    pub language: Language,
}

impl<'a> Recipient<'a> {
    /// The account, or nobody at the requested address.
    pub fn of(user: Option<&'a User>, asked: &'a Email, language: Language) -> Self {
        match user {
            // The name is left out until the address is verified. Otherwise anybody could register to send a text of
            // their own to strangers.
            Some(user) => {
                let name = user.given_name.as_deref().filter(|_| user.email_verified);
                let language = user.locale.as_deref().and_then(Language::parse).unwrap_or(language);
                Self { user: user.id, email: &user.email, name, language }
            }
            None => Self { user: UserId(Uuid::nil()), email: asked, name: None, language },
        }
    }
}

/// A link that is not in the outbox yet.
pub struct MailedLink<'a> {
    /// For the unit of work.
    pub token: NewToken<'a>,
    text: String,
    kind: MailKind,
    debug_copy: Option<Box<DebugMail>>,
}

impl MailedLink<'_> {
    /// Drops the mail, and returns the URL for an administrator to pass on.
    pub(crate) fn take_from_mail(&mut self, reserved_roles: Vec<String>) -> String {
        self.token.mail = None;
        self.token.shown_roles = Some(reserved_roles);
        self.text.clone()
    }
}

/// Hides the link.
impl fmt::Debug for MailedLink<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Link").field("kind", &self.kind).finish_non_exhaustive()
    }
}

/// Characters of a user agent that nodes of the first release show.
const SHORT_USER_AGENT: usize = 80;

/// Writes mails into outboxes. Cheap to clone.
#[derive(Debug, Clone)]
pub struct MailWriter(OpaqueArc<MailWriterParts>);

#[derive(Debug)]
struct MailWriterParts {
    settings: MailSettings,
    sealing: Sealing,
    rng: Arc<dyn Rng>,
    debug_mailbox: DebugMailbox,
}

impl MailWriter {
    /// Writes mails according to `settings`.
    pub fn new(settings: MailSettings, sealing: Sealing, rng: Arc<dyn Rng>) -> Self {
        Self(OpaqueArc::new(MailWriterParts {
            settings,
            sealing,
            rng,
            debug_mailbox: DebugMailbox::default(),
        }))
    }

    /// Whether the tenant's mails have a server. Without one no mail is written, because it might be sent much later.
    pub fn has_server(&self, tenant: &Tenant) -> bool {
        tenant.settings.smtp.is_some() || self.0.settings.server.is_some()
    }

    /// Whether a link can reach its reader: by a server, or by the log during development.
    pub fn reaches_users(&self, tenant: &Tenant) -> bool {
        self.has_server(tenant) || self.0.settings.debug_links
    }

    /// A new link of `kind`, for [`hellojohn_store::pg::accounts::mail_tokens::MailTokens::issue`].
    ///
    /// # Errors
    /// `internal` for a kind without a link, or when nothing can be sealed.
    pub fn link<'a>(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        to: &Recipient<'a>,
        client_id: Option<&'a ClientId>,
        now: Timestamp,
    ) -> Result<MailedLink<'a>> {
        self.link_with_content(tenant, kind, to, client_id, MailContent::to(to), now)
    }

    /// As [`Self::link`], in a mail that can name the client and the inviter.
    pub(crate) fn invitation<'a>(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        to: &Recipient<'a>,
        client: Option<&'a Client>,
        inviter: Option<String>,
        now: Timestamp,
    ) -> Result<MailedLink<'a>> {
        let content = MailContent {
            application: client.map(|client| client.name.clone()),
            inviter,
            ..MailContent::to(to)
        };
        self.link_with_content(tenant, kind, to, client.map(|client| &client.client_id), content, now)
    }

    fn link_with_content<'a>(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        to: &Recipient<'a>,
        client_id: Option<&'a ClientId>,
        content: MailContent,
        now: Timestamp,
    ) -> Result<MailedLink<'a>> {
        let MailWriterParts { settings, rng, .. } = &*self.0;
        let purpose =
            kind.purpose().ok_or_else(|| Error::internal(format_args!("{} has no link", kind.as_str())))?;
        let page = match purpose {
            TokenPurpose::Verify => "verify-email",
            TokenPurpose::Reset => "reset",
        };
        let life = settings.life_of_link(kind);
        let expires_at = now.plus(life);
        let valid_for = Some(texts::duration(Language::ENGLISH, life));
        let content = MailContent { valid_for, client_id: client_id.cloned(), ..content };
        let (content, hash, text) = if kind == MailKind::VerifyCode {
            let code = address_code::generate(rng.as_ref());
            let (link, text) = (Some(self.page(tenant, "account/email")), code.expose().to_owned());
            (
                MailContent { link, code: Some(text.clone()), ..content },
                address_code::hash(to.user, &code),
                text,
            )
        } else {
            let token = OpaqueToken::generate_of(TokenKind::Mail, rng.as_ref(), &tenant.slug);
            let text = format!("{}/{page}?token={}", tenant.public_url(&settings.base_url), token.expose());
            (MailContent { link: Some(text.clone()), ..content }, token.hash(), text)
        };
        let debug_copy = self.debug_copy(tenant, kind, &content, now, expires_at).map(Box::new);
        let mail = self.mail(tenant, kind, content, expires_at)?;
        // A link that is younger than this is not replaced, and no mail is sent.
        let not_since = Timestamp::from_millis(
            now.millis().saturating_sub(i64::try_from(COOL_DOWN.as_millis()).unwrap_or(i64::MAX)),
        );
        let token = NewToken {
            user: to.user,
            email: to.email,
            purpose,
            hash,
            client_id,
            expires_at,
            not_since,
            mail,
            shown_roles: None,
        };
        Ok(MailedLink { token, text, kind, debug_copy })
    }

    /// The notice of `kind` about something that happened to an account; `None` without a mail server. It names the
    /// device of `by`, which is `None` for administrators.
    ///
    /// # Errors
    /// `internal` when nothing can be sealed.
    pub fn notice(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        user: &User,
        by: Option<&Requester>,
        now: Timestamp,
    ) -> Result<Option<NewMail>> {
        // Without `://`, because the client chooses this text and mail programs would make a link of it.
        let agent = by.map(|by| by.user_agent.as_deref().unwrap_or_default().replace("://", " "));
        let short = |agent: &String| {
            HeaderLine::new(&agent.chars().take(SHORT_USER_AGENT).collect::<String>()).to_string()
        };
        let to = Recipient::of(Some(user), &user.email, by.map_or_default(|by| by.language));
        let page = match (kind.advises_new_password(), tenant.settings.allows_password_login()) {
            (true, true) => "forgot",
            (true, false) => "account/sessions",
            (false, _) if kind == MailKind::OrganizationKeyCreated => "account/keys",
            (false, _) if kind == MailKind::Impersonated => "account/sessions",
            (false, _) => "account",
        };
        let content = MailContent {
            at: Some(now),
            ip: by.map(|by| by.ip.to_string()),
            user_agent: agent.as_ref().map(short),
            whole_user_agent: agent,
            link: Some(self.page(tenant, page)),
            ..MailContent::to(&to)
        };
        self.mail(tenant, kind, content, now.plus(NOTICE_LIFE))
    }

    /// The notice of `kind` about a new link to `provider`; `None` without a mail server.
    ///
    /// # Errors
    /// `internal` when nothing can be sealed.
    pub fn provider_linked(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        to: &Recipient<'_>,
        provider: &str,
        now: Timestamp,
    ) -> Result<Option<NewMail>> {
        let (link, provider) = (Some(self.page(tenant, "account/providers")), Some(provider.to_owned()));
        self.mail(tenant, kind, MailContent { link, provider, ..MailContent::to(to) }, now.plus(NOTICE_LIFE))
    }

    /// The notice of `kind` about a request for access to `application`; `None` without a mail server. Its link only opens a page.
    pub(crate) fn access_request_notice(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        user: &User,
        application: &str,
        now: Timestamp,
    ) -> Result<Option<NewMail>> {
        let page = if kind == MailKind::AccessRequested { "account/requests" } else { "account" };
        let to = Recipient::of(Some(user), &user.email, Language::default());
        let (link, application) = (Some(self.page(tenant, page)), Some(application.to_owned()));
        self.mail(
            tenant,
            kind,
            MailContent { link, application, ..MailContent::to(&to) },
            now.plus(NOTICE_LIFE),
        )
    }

    /// A notice about an organization, which `by` has caused; `None` without a mail server. Its link only opens a page.
    pub(crate) fn organization_notice(
        &self,
        tenant: &Tenant,
        (kind, organization, by): (MailKind, &Organization, Option<&str>),
        user: &User,
        now: Timestamp,
    ) -> Result<Option<NewMail>> {
        let tab = if kind == MailKind::AccessRequested { "invitations" } else { "settings" };
        let link = format!(
            "{}&organization={}&tab={tab}",
            self.page(tenant, "account/organization"),
            organization.slug
        );
        let content = MailContent {
            link: Some(link),
            application: Some(organization.name.clone()),
            inviter: by.map(str::to_owned),
            ..MailContent::to(&Recipient::of(Some(user), &user.email, Language::default()))
        };
        self.mail(tenant, kind, content, now.plus(NOTICE_LIFE))
    }

    /// The mail of `kind` with a code; `None` without a mail server. It has no link, because the code belongs into the
    /// page that is open.
    ///
    /// # Errors
    /// `internal` when nothing can be sealed.
    pub fn code(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        to: &Recipient<'_>,
        code: &SecretString,
        now: Timestamp,
    ) -> Result<Option<NewMail>> {
        self.log_secret(tenant, kind, code.expose());
        let valid_for = Some(texts::duration(Language::ENGLISH, SENT_CODE_TTL));
        let content = MailContent { valid_for, code: Some(code.expose().to_owned()), ..MailContent::to(to) };
        let expires_at = now.plus(SENT_CODE_TTL);
        self.0.debug_mailbox.keep(self.debug_copy(tenant, kind, &content, now, expires_at));
        self.mail(tenant, kind, content, expires_at)
    }

    /// The URL of a hosted page, with a query that names the tenant.
    pub(crate) fn page(&self, tenant: &Tenant, page: &str) -> String {
        format!("{}/{page}?tenant_id={}", tenant.public_url(&self.0.settings.public_url), tenant.slug)
    }

    fn mail(
        &self,
        tenant: &Tenant,
        kind: MailKind,
        mut content: MailContent,
        expires_at: Timestamp,
    ) -> Result<Option<NewMail>> {
        content.kind = (kind != kind.stored_as()).then(|| kind.as_str().to_owned());
        let id = rng::uuid(self.0.rng.as_ref());
        let bytes = content.encode().map_err(Error::internal)?;
        // Sealed even if it is not sent, so that the time does not reveal whether an account exists.
        let sealed = self.0.sealing.seal_mail(&tenant.slug, id, &bytes).map_err(Error::internal)?;
        let can_arrive = self.has_server(tenant) && !content.to.is_placeholder();
        Ok(can_arrive.then_some(NewMail { id, kind, sealed, expires_at }))
    }

    /// To be called after the commit that issued a link.
    pub fn issued(&self, tenant: &Tenant, link: &MailedLink<'_>) {
        self.log_for_development(tenant, link);
        if link.token.mail.is_none() {
            count(link.kind, "no_server");
        }
    }

    /// Logs the link or code, and keeps the mail for the console, if `EMAIL_DEBUG_LINKS` says so.
    pub fn log_for_development(&self, tenant: &Tenant, link: &MailedLink<'_>) {
        self.log_secret(tenant, link.kind, &link.text);
        self.0.debug_mailbox.keep(link.debug_copy.as_deref().cloned());
    }

    fn log_secret(&self, tenant: &Tenant, kind: MailKind, link: &str) {
        if self.0.settings.debug_links {
            tracing::warn!(tenant = tenant.slug.as_str(), kind = kind.as_str(), link, "EMAIL_DEBUG_LINKS");
        }
    }
}

/// Counts the outcome of a mail.
pub(super) fn count(kind: MailKind, outcome: &'static str) {
    metrics::counter!("hellojohn_mail_total", "kind" => kind.stored_as().as_str(), "outcome" => outcome)
        .increment(1);
}
