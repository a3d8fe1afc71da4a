//! Who gets in, and what a session may do, where login methods, sources and administrators meet.

mod agents;
mod apis;
mod budgets;
mod default_audiences;
mod demanded_password;
pub(crate) mod forward_auth;
mod grants;
mod guards;
pub(crate) mod impersonation;
mod large_lists;
mod login_rules;
pub(crate) mod lost_access;
pub(crate) mod matrix;
pub(crate) mod model;
mod password_api;
mod password_grant;
pub(crate) mod restricted_clients;
mod terms;

use serde_json::{Value, json};

use crate::federation::company::CompanyProvider;
use crate::harness::stand_ins::smtp::Received;
use crate::login::authenticator::SoftPasskey;
use crate::oauth::{ASK, CALLBACK, encoded, with};
use crate::world::mailing::Mailing;
use crate::world::page_browser::PageBrowser;
use crate::world::{ISSUER, PASSWORD, TestAnswer, TokenPair, World, text_of};

pub(crate) const ADA: &str = "ada@company.example";
pub(crate) const ACME: &str = "/v1/admin/tenants/acme";

impl Mailing {
    /// `acme` has the SAML provider `corp`, which maps a group to the role `finance`. The client `app` offers it, and gets roles.
    pub(crate) async fn with_company(env: &[(&'static str, &str)]) -> (Self, CompanyProvider) {
        let usual = [
            ("SERVER_DIRECTORY_NETWORKS", "127.0.0.0/8"),
            ("SERVER_PUBLIC_URL", ISSUER),
            ("CONSENT_AUTO_SCOPES", "openid profile roles"),
            ("CONSOLE_PUBLIC_URL", "https://console.example"),
        ];
        let mailing = Self::with(&[&usual, env].concat()).await;
        let (world, company) = (&mailing.world, CompanyProvider::new(&mailing.world));
        world.furnish_apps("acme").await;
        world.with_scopes("acme").await;
        world.set(json!({"saml": {}, "socialProviders": {"corp": company.settings()}})).await;
        world
            .put_client(
                "acme",
                "app",
                json!({"providers": ["password", "corp"], "scopes": ["openid", "profile", "roles"]}),
            )
            .await;
        (mailing, company)
    }

    /// The mail that a step sends, if it sends one.
    pub(crate) async fn mail_after<T>(&self, step: impl Future<Output = T>) -> (T, Option<Received>) {
        self.world.sql("DELETE FROM mail_outbox").await;
        let (sent, done) = (self.sink.mails().len(), step.await);
        (done, if self.waiting().await == 0 { None } else { self.delivered(sent + 1).await.pop() })
    }

    /// Sets the usual password by a mailed link. False if no link came.
    pub(crate) async fn reset_by_mail(&self, email: &str) -> bool {
        self.world.clock.advance(std::time::Duration::from_secs(61));
        let Some(mail) = self.mail_after(self.forgot(email)).await.1 else { return false };
        self.reset(&mail.token(), PASSWORD).await.status.is_success()
    }
}

impl World {
    /// An account that an administrator makes. Returns its id.
    pub(crate) async fn make_user(&self, email: &str, is_confirmed: bool) -> String {
        let user = json!({"tenant_id": "acme", "email": email, "password": PASSWORD, "email_verified": is_confirmed});
        let made = self.ask("POST", "/v1/admin/users", &self.root(), user).await;
        assert_eq!(made.status, 201, "{}", made.text());
        text_of(&made.json()["user"], "id")
    }

    /// An account from another system, with a passkey and no password. Returns its id.
    async fn import_with_passkey(&self, email: &str, former_id: &str, passkey: &SoftPasskey) -> String {
        let user = json!({"email": email, "email_verified": true, "passkeys": [passkey.to_import()],
            "custom": {"former_id": former_id}});
        let body = json!({"tenant_id": "acme", "users": [user]});
        let imported = self.ask("POST", "/v1/admin/users/import", &self.root(), body).await.json();
        assert_eq!(imported["results"][0]["status"], "created", "{imported}");
        text_of(&imported["results"][0], "id")
    }

    pub(crate) async fn id_of(&self, email: &str) -> String {
        text_of(
            &self.get(&format!("/v1/admin/users?tenant_id=acme&q={email}"), &self.root()).await.json()["items"]
                [0],
            "id",
        )
    }

    /// Calls a route of the administrators below an account.
    pub(crate) async fn on_user(&self, method: &str, id: &str, below: &str) -> TestAnswer {
        self.ask(method, &format!("/v1/admin/users/{id}{below}?tenant_id=acme"), &self.root(), Value::Null)
            .await
    }

    pub(crate) async fn stored_roles(&self, id: &str) -> Value {
        self.get(&format!("/v1/admin/rbac/users/{id}/roles?tenant_id=acme"), &self.root()).await.json()["roles"].clone()
    }

    pub(crate) async fn is_disabled(&self, id: &str) -> bool {
        self.on_user("GET", id, "").await.json()["user"]["status"] == "disabled"
    }

    /// Removes all links of this kind.
    pub(crate) async fn remove_links(&self, id: &str, kind: &str) {
        for link in self.on_user("GET", id, "/links").await.json()["items"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|link| link["kind"] == kind)
        {
            assert_eq!(
                self.on_user("DELETE", id, &format!("/links/{}", text_of(link, "id"))).await.status,
                204
            );
        }
    }

    /// Sets up TOTP, and returns its secret.
    pub(crate) async fn enrol_totp(&self, token: &str) -> String {
        let secret =
            text_of(&self.ask("POST", "/v1/mfa/totp/enroll", token, json!({})).await.json(), "secret_base32");
        let verified =
            self.ask("POST", "/v1/mfa/totp/verify", token, json!({"code": self.next_code(&secret)})).await;
        assert_eq!(verified.status, 200, "{}", verified.text());
        secret
    }

    pub(crate) async fn has_totp(&self, id: &str) -> bool {
        let statement = sqlx::query_scalar("SELECT count(*) > 0 FROM totp_factors WHERE user_id::text = $1");
        statement.bind(id).fetch_one(&mut self.db.connection().await).await.unwrap()
    }

    pub(crate) async fn accepts(&self, token: &str) -> bool {
        self.get("/userinfo", token).await.status == 200
    }
}

impl PageBrowser<'_> {
    /// The code that the client `app` gets for this scope without showing a page.
    pub(crate) async fn code_for(&mut self, scope: &str) -> Option<String> {
        let answer =
            self.open(&format!("/oauth2/authorize?{}", encoded(&with(&ASK, &[("scope", scope)])))).await;
        answer.answer.header("location").filter(|to| to.starts_with(CALLBACK))?;
        answer.sent("code")
    }

    pub(crate) async fn tokens(&mut self, world: &World) -> TokenPair {
        TokenPair::of(&world.redeem(&self.code_for("openid roles").await.unwrap(), &[]).await)
    }

    /// Whether the browser's session is handed over to the console.
    pub(crate) async fn enters_console(&mut self) -> bool {
        self.visit("/login?tenant=acme").await;
        self.is_in_console().await
    }

    pub(crate) async fn is_in_console(&mut self) -> bool {
        self.open("https://console.example/tenants/acme/people").await.answer.status == 200
    }
}
