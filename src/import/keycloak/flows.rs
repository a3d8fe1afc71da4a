//! What an authentication flow demands. A condition that cannot be expressed counts as always true.

use std::collections::BTreeSet;

use serde_json::Value;

use super::export::{find, is_demanded, list, some_text, text};
use super::roles::RealmRoles;

const PASSWORD_STEPS: [&str; 3] =
    ["auth-username-password-form", "auth-password-form", "direct-grant-validate-password"];
const SECOND_FACTORS: [&str; 5] = [
    "auth-otp-form",
    "auth-conditional-otp-form",
    "webauthn-authenticator",
    "auth-recovery-authn-code-form",
    "direct-grant-validate-otp",
];
/// Steps of the built-in flows that keep no user out.
const OPEN_STEPS: [&str; 10] = [
    "auth-cookie",
    "auth-username-form",
    "direct-grant-validate-username",
    "organization",
    "registration-user-creation",
    "registration-profile-action",
    "registration-password-action",
    "idp-review-profile",
    "idp-create-user-if-unique",
    "idp-auto-link",
];
/// Steps that prove an existing account to a provider's user. No imported provider links by email address.
const LINKING_STEPS: [&str; 4] = [
    "idp-confirm-link",
    "idp-email-verification",
    "idp-username-password-form",
    "idp-add-organization-member",
];
const REDIRECTOR: &str = "identity-provider-redirector";
/// Stops a flow that includes itself.
const MAX_SUBFLOWS: usize = 100;

/// The users who must pass a step.
#[derive(Clone)]
enum StepAudience {
    Everybody,
    HoldersOf(Vec<String>),
    /// Users who have set the factor up. hellojohn asks them anyway.
    Enrolled,
}

#[derive(Default)]
pub(super) struct FlowDemands {
    pub(super) takes_password: bool,
    pub(super) mfa_for_all: bool,
    pub(super) mfa_roles: BTreeSet<String>,
    pub(super) creates_users: bool,
    /// Steps that may keep users out, and have no equivalent.
    pub(super) unknown_steps: BTreeSet<String>,
    /// Login methods beside the password, such as Kerberos.
    pub(super) other_methods: BTreeSet<String>,
}

impl FlowDemands {
    /// Reads the flow that a field names, by default the built-in one. A file without flows has the built-in ones.
    pub(super) fn of(realm: &Value, roles: &RealmRoles, named: &Value, built_in: &str) -> Self {
        let (flows, name) = (&realm["authenticationFlows"], some_text(named).unwrap_or(built_in));
        if flows.is_null() && name == built_in {
            return Self { takes_password: true, creates_users: true, ..Self::default() };
        }
        let (mut demands, mut seen) = (Self::default(), 0);
        let mut open = vec![(name, false, StepAudience::Everybody)];
        while let Some((name, is_conditional, audience)) = open.pop() {
            seen += 1;
            let flow = find(flows, "alias", name).or_else(|| find(flows, "id", name));
            let Some(flow) = flow.filter(|_| seen <= MAX_SUBFLOWS) else {
                demands.unknown_steps.insert(name.to_owned());
                continue;
            };
            let (conditions, mut steps): (Vec<&Value>, Vec<&Value>) = list(&flow["authenticationExecutions"])
                .filter(|step| step["requirement"] != "DISABLED")
                .partition(|step| text(&step["authenticator"]).starts_with("conditional-"));
            // Keycloak skips the alternatives beside a required step.
            if steps.iter().any(|step| step["requirement"] == "REQUIRED") {
                steps.retain(|step| step["requirement"] != "ALTERNATIVE");
            }
            let audience =
                if is_conditional { narrow(audience, &conditions, realm, roles) } else { audience };
            let offers_first_factors =
                seen == 1 || steps.iter().any(|step| PASSWORD_STEPS.contains(&text(&step["authenticator"])));
            for step in steps {
                match some_text(&step["flowAlias"]) {
                    Some(subflow) => {
                        open.push((subflow, step["requirement"] == "CONDITIONAL", audience.clone()));
                    }
                    None => demands.add_step(step, &audience, offers_first_factors),
                }
            }
        }
        demands
    }

    fn add_step(&mut self, step: &Value, audience: &StepAudience, offers_first_factors: bool) {
        let (name, is_alternative) = (text(&step["authenticator"]), step["requirement"] == "ALTERNATIVE");
        self.creates_users |= name == "idp-create-user-if-unique";
        if OPEN_STEPS.contains(&name)
            || LINKING_STEPS.contains(&name)
            || (name == REDIRECTOR && is_alternative)
        {
            return;
        }
        if PASSWORD_STEPS.contains(&name) && !matches!(audience, StepAudience::HoldersOf(_)) {
            self.takes_password = true;
        } else if SECOND_FACTORS.contains(&name) {
            match audience {
                StepAudience::Everybody => self.mfa_for_all = true,
                StepAudience::HoldersOf(roles) => self.mfa_roles.extend(roles.iter().cloned()),
                StepAudience::Enrolled => {}
            }
        } else if is_alternative && offers_first_factors {
            self.other_methods.insert(name.to_owned());
        } else {
            self.unknown_steps.insert(name.to_owned());
        }
    }

    /// Whether the flow has no check that would be lost.
    pub(super) fn is_open(&self) -> bool {
        self.unknown_steps.is_empty() && !self.mfa_for_all && self.mfa_roles.is_empty()
    }
}

fn narrow(audience: StepAudience, conditions: &[&Value], realm: &Value, roles: &RealmRoles) -> StepAudience {
    let condition = |name: &str| {
        conditions.iter().find(|step| step["authenticator"] == name && step["requirement"] == "REQUIRED")
    };
    if condition("conditional-user-configured").is_some() {
        return StepAudience::Enrolled;
    }
    condition("conditional-user-role")
        .and_then(|step| find(&realm["authenticatorConfig"], "alias", text(&step["authenticatorConfig"])))
        .filter(|found| !is_demanded(&found["config"]["negate"]))
        .map(|found| roles.of_dotted(text(&found["config"]["condUserRole"])))
        .filter(|roles| !roles.is_empty())
        .map_or(audience, StepAudience::HoldersOf)
}
