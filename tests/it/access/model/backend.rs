//! A product's backend with `sys:tenant-users`. It makes an administrator's changes, but reaches no `sys:` account and no
//! setup link. Both organizations have such a link.
//!
//! Users also arrive by an import from a file of Auth0, where anybody can sign up with any email address.

use hellojohn_control::Timestamp;
use hellojohn_import::user_file::{Columns, UserRecords};
use serde_json::{Value, json};

use super::cast::Company;
use super::changes::Change;
use super::facts::StoredAccount;
use super::stage::{Agreement, Stage};
use super::step::Step;
use crate::roles::tenant_roles::AUDITOR;
use crate::world::text_of;

fn opens_setup_link(account: &StoredAccount) -> bool {
    let mut organizations = Company::ALL.into_iter().filter_map(Company::organization);
    organizations.any(|slug| account.memberships.get(slug).is_some_and(|roles| roles.contains("owner")))
}

impl Stage<'_> {
    /// Whether the product has made the change. Fails the story if the model forbids it.
    pub(super) async fn send_as_backend(&self, step: &Step, change: Change, id: Option<&str>) -> bool {
        let Some((method, path, body)) = self.request_of_backend(step, change, id) else { return false };
        let Some(token) = Box::pin(self.world.try_backend_token()).await else { return false };
        let response =
            self.world.ask(method, &format!("/v1/admin/{path}?tenant_id=acme"), &token, body).await;
        let (is_allowed, is_done) = (!self.is_beyond_backend(step, change, id), response.status.is_success());
        assert!(is_allowed || !is_done, "the backend has made {change:?}");
        if self.agreement == Agreement::Exact {
            assert_eq!(is_done, is_allowed, "{change:?}: {}", response.text());
        }
        is_done
    }

    fn is_beyond_backend(&self, step: &Step, change: Change, id: Option<&str>) -> bool {
        let id = match change {
            Change::Invite => self.account_with(&self.address_of(step.user(), step)),
            _ => id.map(str::to_owned),
        };
        let account = id.and_then(|id| self.rules.accounts.get(&id));
        let is_setup_owner = account.is_some_and(opens_setup_link);
        account.is_some_and(StoredAccount::is_administrator)
            || match change {
                Change::Role(AUDITOR) | Change::AddMember | Change::Invite => step.is_on,
                Change::SetPassword => is_setup_owner,
                Change::SetEmail => {
                    is_setup_owner && account.is_some_and(|own| own.email != step.email_of(step.actor))
                }
                Change::EnableUser => is_setup_owner && step.is_on,
                _ => false,
            }
    }

    /// The method, the path below `/v1/admin/` and the body.
    fn request_of_backend(
        &self,
        step: &Step,
        change: Change,
        id: Option<&str>,
    ) -> Option<(&'static str, String, Value)> {
        let (slug, roles) = (step.owned_organization(), [step.member_role()]);
        if change == Change::Invite {
            let body = json!({"email": self.address_of(step.user(), step), "roles": roles});
            return Some(("POST", format!("organizations/{slug}/invitations"), body));
        }
        let id = id?;
        let (user, member) = (format!("users/{id}"), format!("organizations/{slug}/members/{id}"));
        Some(match change {
            Change::EnableUser => {
                ("POST", format!("{user}/{}", if step.is_on { "enable" } else { "disable" }), Value::Null)
            }
            Change::Role(role) => {
                let body = json!({if step.is_on { "add" } else { "remove" }: [role]});
                ("POST", format!("rbac/{user}/roles"), body)
            }
            Change::SetPassword => ("PATCH", user, json!({"password": self.new_password()})),
            Change::SetEmail => {
                ("PATCH", user, json!({"email": step.email_of(step.actor), "email_verified": true}))
            }
            Change::AddMember => ("PUT", member, json!({"roles": roles})),
            Change::RemoveMember => ("DELETE", member, Value::Null),
            _ => return None,
        })
    }
}

impl Stage<'_> {
    /// A hash that the first login does not replace.
    async fn hash_new_password(&self) -> String {
        let world = self.world;
        let user = json!({"tenant_id": "acme", "email": "hash@example.com", "password": self.new_password()});
        let id =
            text_of(&world.ask("POST", "/v1/admin/users", &world.root(), user).await.json()["user"], "id");
        let hash = sqlx::query_scalar("SELECT password_hash FROM users WHERE id::text = $1").bind(&id);
        let hash = hash.fetch_one(&mut world.db.connection().await).await.unwrap();
        world.on_user("DELETE", &id, "").await;
        hash
    }

    /// Whether the import has created the account, or replaced its password.
    pub(super) async fn import_user(&self, step: &Step) -> bool {
        let email = step.email_of(step.user());
        let line = json!({"_id": {"$oid": email}, "email": email, "email_verified": step.is_on,
            "passwordHash": self.hash_new_password().await, "tenant": "acme",
            "connection": "Username-Password-Authentication"});
        let user = {
            let (file, columns) = (format!("{line}\n"), Columns::new(Vec::new(), None, Timestamp::default()));
            let mut records = UserRecords::open(Box::new(std::io::Cursor::new(file)), columns).unwrap();
            records.next_record().unwrap().unwrap().user.unwrap()
        };
        let body = json!({"tenant_id": "acme", "users": [user], "update": true});
        let response = self.world.ask("POST", "/v1/admin/users/import", &self.world.root(), body).await;
        matches!(response.json()["results"][0]["status"].as_str(), Some("created" | "updated"))
    }
}
