//! The realm's users, as lines of an import.

use std::collections::{BTreeSet, HashMap};

use hellojohn_crypto::password::check_stored;
use hellojohn_domain::email::Email;
use hellojohn_domain::personal_name::valid_name;
use serde_json::{Value, json};
use uuid::Uuid;

use super::RealmConversion;
use super::directories::entry_id;
use super::export::{compact, entries, find, is_on, is_on_or_absent, list, some_text, text, texts};
use super::roles::{MFA_ROLE, note_administrator};
use super::user_login::{KeycloakLogin, KeycloakPassword};

/// Attributes that need no claim.
const OWN_ATTRIBUTES: [&str; 5] =
    ["locale", "LDAP_ID", "LDAP_ENTRY_DN", "createTimestamp", "modifyTimestamp"];

struct RealmUser<'a> {
    name: &'a str,
    exported: &'a Value,
    line: Value,
    groups: BTreeSet<String>,
}

impl RealmConversion<'_> {
    pub(super) fn convert_users(&mut self) {
        let users: Vec<(&Value, Option<Email>)> = list(&self.realm["users"])
            .filter(|user| user["serviceAccountClientId"].is_null())
            .map(|user| (user, Email::parse(text(&user["email"])).ok()))
            .collect();
        if users.is_empty() {
            self.note(
                "realm",
                "The export has no users.",
                "Use kc.sh export, and name its files of users too.",
            );
        }
        let mut holders: HashMap<&str, usize> = HashMap::new();
        for email in users.iter().filter_map(|(_, email)| email.as_ref()) {
            *holders.entry(email.key()).or_default() += 1;
        }
        for (user, email) in &users {
            let email = email.as_ref().filter(|email| holders.get(email.key()) == Some(&1));
            self.convert_user(user, email.map(Email::as_str));
        }
    }

    fn convert_user(&mut self, exported: &Value, email: Option<&str>) {
        let name = text(&exported["username"]);
        let id = Uuid::parse_str(text(&exported["id"])).ok();
        if id.is_none() {
            self.note(
                name,
                "Users get a new id, because theirs is no UUID.",
                "Update it in the applications.",
            );
        }
        if email.is_none() {
            self.note(
                name,
                "Users have no email address, because it is missing, invalid or shared.",
                "Set one. A login with a local password needs it.",
            );
        }
        let line = json!({
            "id": id,
            "username": name,
            "email": email,
            "email_verified": is_on(&exported["emailVerified"]),
            "given_name": valid_name(some_text(&exported["firstName"])),
            "family_name": valid_name(some_text(&exported["lastName"])),
            "locale": some_text(&exported["attributes"]["locale"]),
            "created_at": exported["createdTimestamp"],
            "status": (!is_on(&exported["enabled"])).then_some("disabled"),
            "skip_default_groups": true,
        });
        note_administrator(name, &exported["clientRoles"], &mut self.result.notes);
        let mut groups = self.roles.named(&exported["realmRoles"], &exported["clientRoles"]);
        groups.extend(texts(&exported["groups"]).filter_map(|path| self.roles.of_group(path)));
        let mut user = RealmUser { name, exported, line, groups };
        self.convert_login(&mut user);
        self.convert_links(&mut user);
        self.convert_attributes(&mut user);
        user.line["groups"] = json!(user.groups);
        self.result.users.push(compact(user.line));
    }

    fn disable(&mut self, user: &mut RealmUser<'_>, reason: &str, remedy: &'static str) {
        // The remedy must not tell anybody to enable a user whom Keycloak had disabled.
        if is_on(&user.exported["enabled"]) {
            user.line["status"] = json!("disabled");
            self.note(user.name, &format!("Users are disabled, because {reason}."), remedy);
        }
    }

    fn convert_password(&mut self, user: &mut RealmUser<'_>, password: KeycloakPassword) {
        const REMEDY: &str = "These users reset their password.";
        match password {
            KeycloakPassword::Missing => {}
            KeycloakPassword::Hash(hash) if check_stored(&hash).is_ok() => {
                user.line["password_hash"] = Value::String(hash);
            }
            KeycloakPassword::Hash(_) | KeycloakPassword::Unreadable => {
                self.note(
                    user.name,
                    "Passwords are left out, because they are no PBKDF2 or Argon2 hashes.",
                    REMEDY,
                );
            }
            KeycloakPassword::Temporary => self.note(user.name, "Temporary passwords are left out.", REMEDY),
        }
    }

    fn convert_login(&mut self, user: &mut RealmUser<'_>) {
        let exported = user.exported;
        let KeycloakLogin {
            password,
            totp_secret,
            loses_mfa,
            has_more_credentials,
            must_set_up_mfa,
            must_confirm_email,
            must_update_profile,
            unknown_actions,
        } = KeycloakLogin::read(&exported["credentials"], &exported["requiredActions"], &exported["totp"]);
        self.convert_password(user, password);
        if loses_mfa || must_set_up_mfa {
            user.groups.insert(MFA_ROLE.to_owned());
        }
        if loses_mfa {
            // Otherwise the password alone would be enough to set up a new factor.
            self.disable(
                user,
                "their second factor is not TOTP with SHA-1, 6 digits and 30 seconds",
                "Enable each user when they are ready to log in and set up a new factor.",
            );
        } else if has_more_credentials {
            self.note(
                user.name,
                "Passkeys, recovery codes and further authenticators are left out.",
                "These users add them again.",
            );
        }
        // The mark lets a password reset remove the TOTP secret.
        let may_mark = totp_secret.is_none() || is_on(&self.realm["resetPasswordAllowed"]);
        if may_mark && is_on(&self.realm["registrationAllowed"]) && !is_on(&user.exported["emailVerified"]) {
            user.line["self_registered"] = json!(true);
        }
        user.line["totp_secret"] = json!(totp_secret);
        if must_confirm_email {
            user.line["must_confirm_email"] = json!(true);
        }
        if must_update_profile {
            self.note(
                user.name,
                "Users are not asked to update their profile.",
                "Ask them to open their account page.",
            );
        }
        for action in unknown_actions {
            self.disable(
                user,
                &format!("they have the required action {action}"),
                "Settle it in another way, and enable them.",
            );
        }
    }

    fn convert_links(&mut self, user: &mut RealmUser<'_>) {
        let (exported, mut links) = (user.exported, Vec::new());
        for identity in list(&exported["federatedIdentities"]) {
            let Some(provider) = self.providers.get(text(&identity["identityProvider"])) else { continue };
            user.groups.retain(|role| !provider.managed_roles.contains(role));
            links.extend(
                provider.name.as_ref().map(|name| json!({"source": name, "subject": identity["userId"]})),
            );
        }
        if let Some(component) = some_text(&exported["federationLink"]) {
            user.line["password_hash"] = Value::Null;
            let link = self.directories.get(component).and_then(|directory| {
                user.groups.retain(|role| !directory.managed_roles.contains(role));
                let subject = entry_id(directory.config, some_text(&exported["attributes"]["LDAP_ID"])?)?;
                directory.name.as_ref().map(|name| json!({"source": name, "subject": subject}))
            });
            match link {
                Some(link) => links.push(link),
                None => self.disable(
                    user,
                    "their link to a user federation is left out",
                    "Add a directory with linkByEmail, and enable them.",
                ),
            }
        } else if links.is_empty() && find(&exported["credentials"], "type", "password").is_none() {
            // A password reset would open an account that only a provider, or nothing, has opened so far.
            let had_provider = list(&exported["federatedIdentities"]).next().is_some();
            if had_provider || !is_on(&self.realm["resetPasswordAllowed"]) {
                self.disable(
                    user,
                    "they have no login method that comes along",
                    "Enable those who may set a password by email.",
                );
            }
        }
        if some_text(&exported["federationLink"]).is_none()
            && self.lacks_link_for_domain(text(&user.line["email"]), &links)
        {
            self.note(
                user.name,
                "Users cannot log in, because a provider with ssoOnly has their email domain, and they have no link to it.",
                "Remove ssoOnly from the provider. Its users can then set a password by email.",
            );
        }
        user.line["links"] = json!(links);
    }

    /// A provider with `ssoOnly` also claims the other users of its domains.
    fn lacks_link_for_domain(&self, email: &str, links: &[Value]) -> bool {
        let own = email.rsplit('@').next().unwrap_or_default();
        let sso_only =
            || entries(&self.settings["socialProviders"]).filter(|(_, provider)| is_on(&provider["ssoOnly"]));
        let is_claimed = sso_only()
            .filter(|(_, provider)| is_on_or_absent(&provider["enabled"]))
            .flat_map(|(_, provider)| texts(&provider["hostedDomains"]))
            .any(|domain| domain.eq_ignore_ascii_case(own));
        is_claimed && !sso_only().any(|(name, _)| links.iter().any(|link| link["source"] == name))
    }

    fn convert_attributes(&mut self, user: &mut RealmUser<'_>) {
        for (name, values) in entries(&user.exported["attributes"]) {
            match self.attributes.get(name).copied() {
                Some(true) => user.line["custom"][name] = values.clone(),
                Some(false) => user.line["custom"][name] = json!(text(values)),
                None if OWN_ATTRIBUTES.contains(&name) => {}
                None => self.note(
                    name,
                    "Attributes of users are left out, because no imported claim needs them.",
                    "Add a mapper in Keycloak before the export, or set the users' custom attributes.",
                ),
            }
        }
    }
}
