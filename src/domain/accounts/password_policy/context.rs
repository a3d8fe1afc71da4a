//! Refuses passwords that consist of the names of the account or its tenant.

use std::cmp::Reverse;

use super::fold;

/// Shortest word that counts. Shorter ones occur in many passwords by chance.
const SHORTEST: usize = 4;
/// Number of other characters that a password with such words needs.
const BESIDE: usize = 8;

/// The names around a password. A password that is one of them, or little more, is refused.
#[derive(Debug, Clone, Copy, Default)]
pub struct PasswordContext<'a> {
    /// E-mail address; its local part and the names in its domain count as well.
    pub email: Option<&'a str>,
    /// Slug of the tenant.
    pub tenant: Option<&'a str>,
    /// Name of the tenant, as users read it.
    pub tenant_name: Option<&'a str>,
}

impl PasswordContext<'_> {
    /// Whether a folded password is the address, its local part, or the tenant's slug or name.
    pub(super) fn is_name(&self, password: &str) -> bool {
        let local = self.address().map(|(local, _)| local);
        let words = [self.email, local, self.tenant, self.tenant_name];
        words.into_iter().flatten().any(|word| fold(word) == password)
    }

    /// Whether a folded password consists of such words and little else.
    pub(super) fn is_mostly_names(&self, password: &str) -> bool {
        let mut words = self.words();
        // The longest first, so that the rest of a longer name does not count as other characters.
        words.sort_by_key(|word| Reverse(word.len()));
        let mut beside = password.to_owned();
        let mut found = false;
        for word in words.iter().filter(|word| word.chars().count() >= SHORTEST) {
            if beside.contains(word) {
                beside = beside.replace(word, "");
                found = true;
            }
        }
        found && beside.chars().count() < BESIDE
    }

    fn address(&self) -> Option<(&str, &str)> {
        self.email?.rsplit_once('@')
    }

    /// Each name as a whole and in its parts, folded. The last label of a domain is left out.
    fn words(&self) -> Vec<String> {
        let (local, domain) = self.address().unzip();
        let domain = domain.and_then(|domain| domain.rsplit_once('.')).map(|(names, _)| names);
        let mut words = Vec::new();
        for text in [local, domain, self.tenant, self.tenant_name].into_iter().flatten() {
            words.push(fold(text));
            words.extend(text.split(|c: char| !c.is_alphanumeric()).map(fold));
        }
        words
    }
}
