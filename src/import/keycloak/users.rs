//! The realm's users, as lines of an import.

use std::collections::{BTreeSet, HashMap};

use hellojohn_control::documents::ScopeCatalogue;
use hellojohn_control::limits;
use hellojohn_crypto::password::{MAX_PASSWORD_BYTES, Password, check_stored};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::personal_name::valid_name;
use serde_json::{Value, json};
use url::Url;
use uuid::Uuid;

use super::RealmConversion;
use super::export::{compact, entries, find, is_on, is_on_or_absent, list, some_text, text, texts};
use super::plain_passwords::PlainPassword;
use super::roles::{MFA_ROLE, note_administrator};
use super::sources::directories::entry_id;
use super::user_login::{KeycloakLogin, KeycloakPassword};

/// Attributes that need no claim.
const OWN_ATTRIBUTES: [&str; 5] =
    ["locale", "LDAP_ID", "LDAP_ENTRY_DN", "createTimestamp", "modifyTimestamp"];

struct RealmUser<'a> {
    name: &'a str,
    exported: &'a Value,
    line: Value,
    groups: BTreeSet<String>,
    plain_password: Option<Password>,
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
        self.extend_profile_scope();
    }

    /// Lets userinfo give the standard claims that are declared, or that imported users have as attributes.
    fn extend_profile_scope(&mut self) {
        let is_used = |claim: &&str| {
            !self.settings["attributes"][*claim].is_null()
                || self.result.users.iter().any(|user| !user["custom"][*claim].is_null())
        };
        let claims: BTreeSet<&str> = self
            .profile_attributes
            .values()
            .copied()
            .filter(|claim| *claim != "picture")
            .filter(is_used)
            .collect();
        let standard =
            ScopeCatalogue::standard().scopes.into_iter().find(|scope| scope.name.as_str() == "profile");
        let Some(mut scope) = standard.filter(|_| !claims.is_empty()) else { return };
        for claim in claims {
            scope.claims.push(claim.to_owned());
            self.note(
                claim,
                "Claims of the scope profile are only in userinfo.",
                "Let applications read them there.",
            );
        }
        self.result.scopes.insert("profile".to_owned(), json!(scope));
    }

    fn convert_user(&mut self, exported: &Value, email: Option<&str>) {
        let name = text(&exported["username"]);
        let id = Uuid::parse_str(text(&exported["id"])).ok();
        if id.is_none() && some_text(&exported["id"]).is_some() {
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
                "They log in with their username. Set an address, so that they can reset their password.",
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
        let groups = self.imported_roles(exported);
        let mut user = RealmUser { name, exported, line, groups, plain_password: None };
        self.convert_login(&mut user);
        self.convert_links(&mut user);
        self.convert_attributes(&mut user);
        user.line["groups"] = json!(user.groups);
        if let Some(password) = user.plain_password {
            let plain = PlainPassword::new(self.result.users.len(), self.issuer, name, password);
            self.result.plain_passwords.push(plain);
        }
        self.result.users.push(compact(user.line));
    }

    /// The roles and groups that a user has after the import. Those that a source of the user manages stay behind.
    pub(super) fn imported_roles(&self, exported: &Value) -> BTreeSet<String> {
        let providers = list(&exported["federatedIdentities"])
            .filter_map(|identity| self.providers.get(text(&identity["identityProvider"])));
        let directory = some_text(&exported["federationLink"]).and_then(|id| self.directories.get(id));
        let mut roles = self.roles.held_by(exported);
        for source in providers.chain(directory) {
            roles.retain(|role| !source.managed_roles.contains(role));
            roles.extend(source.fixed_roles.iter().cloned());
        }
        roles
    }

    fn disable(&mut self, user: &mut RealmUser<'_>, reason: &str, remedy: &'static str) {
        // The remedy must not tell anybody to enable a user whom Keycloak had disabled.
        if is_on(&user.exported["enabled"]) {
            user.line["status"] = json!("disabled");
            self.note(user.name, &format!("Users are disabled, because {reason}."), remedy);
        }
    }

    fn convert_password(&mut self, user: &mut RealmUser<'_>, password: KeycloakPassword) {
        match password {
            KeycloakPassword::Missing => {}
            KeycloakPassword::Hash(hash) if check_stored(&hash).is_ok() => {
                user.line["password_hash"] = Value::String(hash);
            }
            KeycloakPassword::Plain(plain) if plain.expose().len() <= MAX_PASSWORD_BYTES => {
                user.plain_password = Password::parse(&plain).ok();
            }
            KeycloakPassword::Hash(_) | KeycloakPassword::Plain(_) | KeycloakPassword::Unreadable => {
                self.note(
                    user.name,
                    "Passwords are left out, because they are masks, placeholders, or hashes other than PBKDF2 and Argon2.",
                    "These users reset their password.",
                );
            }
        }
    }

    fn convert_login(&mut self, user: &mut RealmUser<'_>) {
        let exported = user.exported;
        let passkeys = self.convert_passkeys(exported);
        let KeycloakLogin {
            password,
            must_change_password,
            totp_secret,
            loses_mfa,
            has_more_credentials,
            must_set_up_mfa,
            must_confirm_email,
            must_update_profile,
            unknown_actions,
        } = KeycloakLogin::read(
            &exported["credentials"],
            &exported["requiredActions"],
            &exported["totp"],
            passkeys.len(),
        );
        self.convert_password(user, password);
        if must_change_password && some_text(&exported["federationLink"]).is_some() {
            self.note(
                user.name,
                "Users of a directory are not asked for a new password.",
                "Demand it at the directory.",
            );
        } else if must_change_password {
            user.line["must_change_password"] = json!(true);
        }
        if loses_mfa || must_set_up_mfa {
            user.groups.insert(MFA_ROLE.to_owned());
        }
        if loses_mfa {
            // Otherwise the password alone would be enough to set up a new factor.
            self.disable(
                user,
                "their second factor is neither TOTP with SHA-1, 6 digits and 30 seconds nor a passkey that comes along",
                "Enable each user when they are ready to log in and set up a new factor.",
            );
        } else if has_more_credentials {
            self.note(
                user.name,
                "Passkeys, recovery codes and further authenticators are left out.",
                "These users add them again.",
            );
        }
        // The mark lets a password reset remove the TOTP secret and the passkeys.
        let may_mark =
            (totp_secret.is_none() && passkeys.is_empty()) || is_on(&self.realm["resetPasswordAllowed"]);
        if may_mark && is_on(&self.realm["registrationAllowed"]) && !is_on(&user.exported["emailVerified"]) {
            user.line["self_registered"] = json!(true);
        }
        user.line["totp_secret"] = json!(totp_secret);
        user.line["passkeys"] = json!(passkeys);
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
            let remedy = if action.eq_ignore_ascii_case("TERMS_AND_CONDITIONS") {
                "Set settings.terms, and enable them."
            } else {
                "Settle it in another way, and enable them."
            };
            self.disable(user, &format!("they have the required action {action}"), remedy);
        }
    }

    fn convert_links(&mut self, user: &mut RealmUser<'_>) {
        let (exported, mut links) = (user.exported, Vec::new());
        for identity in list(&exported["federatedIdentities"]) {
            let Some(provider) = self.providers.get(text(&identity["identityProvider"])) else { continue };
            links.extend(
                provider.name.as_ref().map(|name| json!({"source": name, "subject": identity["userId"]})),
            );
        }
        if let Some(component) = some_text(&exported["federationLink"]) {
            user.line["password_hash"] = Value::Null;
            user.plain_password = None;
            let link = self.directories.get(component).and_then(|directory| {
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
        } else if links.is_empty()
            && find(&exported["credentials"], "type", "password").is_none()
            && list(&user.line["passkeys"]).all(|passkey| is_on(&passkey["second_factor_only"]))
        {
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
            let mut is_kept = OWN_ATTRIBUTES.contains(&name);
            match self.profile_attributes.get(name).copied() {
                Some("picture") if is_picture_url(text(values)) => {
                    user.line["picture"] = json!(text(values));
                    is_kept = true;
                }
                Some("picture") | None => {}
                Some(claim) => {
                    user.line["custom"][claim] = json!(text(values));
                    is_kept = true;
                }
            }
            if let Some(value) = self.attributes.get(name).and_then(|shape| shape.convert(values)) {
                user.line["custom"][name] = value;
                is_kept = true;
            }
            if !is_kept {
                self.note(
                    name,
                    "Attributes of users are left out, because no imported claim or declaration can have their value.",
                    "If an application needs one, set it as a custom attribute, and add it to the client's claims.",
                );
            }
        }
    }
}

/// A node refuses the whole user for another picture.
fn is_picture_url(written: &str) -> bool {
    let authority = written.strip_prefix("https://").and_then(|rest| rest.split(['/', '?', '#']).next());
    authority.is_some_and(|authority| !authority.contains('@'))
        && Url::parse(written).is_ok_and(|url| url.as_str().len() <= limits::URL && url.username().is_empty())
}
