//! One connection to a directory, and the searches and binds on it.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::FutureExt as _;
use hellojohn_config::value::net::Network;
use hellojohn_crypto::secret::SecretString;
use ldap3::adapters::{Adapter, EntriesOnly, PagedResults};
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry, StdStream};
use tokio::net::UnixStream;

use super::transport::{self, BUSY, UNAVAILABLE, unreachable};
use super::{
    DirectoryAccess, DirectoryError, DirectoryResult, DirectoryUser, DirectoryVerdict, filter,
    password_policy,
};

/// Result codes (RFC 4511 appendix A).
const REFERRAL: u32 = 10;
const NO_SUCH_OBJECT: u32 = 32;
const INVALID_CREDENTIALS: u32 = 49;

/// Entries of a page; Active Directory cuts an answer at 1,000.
const PAGE: i32 = 500;
/// Most entries of one search, and most groups of one user.
pub(super) const MAX_ENTRIES: usize = 10_000;

/// A connection that is bound as the account that searches.
pub(super) struct DirectoryConnection<'a> {
    ldap: Ldap,
    pub(super) access: &'a DirectoryAccess,
    /// The mapped attributes that searches for users read.
    pub(super) mapping: BTreeMap<String, String>,
}

/// Connects, binds, sets `is_bound`, and asks the question. The connection ends with this future.
pub(super) async fn converse<'a, T, F>(
    access: &'a DirectoryAccess,
    networks: &[Network],
    is_bound: &AtomicBool,
    question: impl FnOnce(DirectoryConnection<'a>) -> F,
) -> DirectoryResult<T>
where
    F: Future<Output = DirectoryResult<T>>,
{
    let talk = async {
        let directory = transport::connect(access, networks).await?;
        let (ours, theirs) = UnixStream::pair().map_err(unreachable)?;
        let settings =
            LdapConnSettings::new().set_std_stream(StdStream::Unix(theirs.into_std().map_err(unreachable)?));
        let (driver, ldap) =
            LdapConnAsync::with_settings(settings, "ldapi://relay").await.map_err(unreachable)?;
        let asked = async {
            let mut connection =
                DirectoryConnection { ldap, access, mapping: access.settings.attributes.clone() };
            connection.bind_for_searches().await?;
            is_bound.store(true, Ordering::Relaxed);
            question(connection).await
        };
        // When the connection ends, the operation that waits for it fails.
        let driven = driver.drive().then(|_| std::future::pending());
        tokio::select! {
            answer = asked => answer,
            refusal = transport::relay(directory, ours) => Err(refusal),
            never = driven => never,
        }
    };
    // The library panics at messages that are not LDAP.
    let answer = AssertUnwindSafe(talk).catch_unwind().await;
    answer.unwrap_or_else(|_| Err(DirectoryError::Unreachable("its answer is not LDAP".to_owned())))
}

fn failed(step: &str, error: LdapError) -> DirectoryError {
    let LdapError::LdapResult { result } = error else {
        return DirectoryError::Unreachable(error.to_string());
    };
    let why = match result.rc {
        BUSY | UNAVAILABLE => return DirectoryError::Unreachable(format!("{step}: result {}", result.rc)),
        REFERRAL => "it refers to another server; name that one, or a global catalog".to_owned(),
        NO_SUCH_OBJECT => "the base does not exist, or bindDn may not read it".to_owned(),
        INVALID_CREDENTIALS => "bindDn or bindPassword is wrong".to_owned(),
        code => format!("result {code}"),
    };
    DirectoryError::Unusable(format!("{step}: {why}"))
}

impl DirectoryConnection<'_> {
    async fn bind_for_searches(&mut self) -> DirectoryResult<()> {
        let DirectoryAccess { settings, bind_password, .. } = self.access;
        let password = bind_password.as_ref().map_or("", SecretString::expose);
        if settings.bind_dn.is_some() && password.is_empty() {
            return Err(DirectoryError::Unusable("bindDn needs bindPassword".to_owned()));
        }
        let bound = self.ldap.simple_bind(settings.bind_dn.as_deref().unwrap_or_default(), password).await;
        bound.and_then(ldap3::LdapResult::success).map(drop).map_err(|error| failed("bind", error))
    }

    /// Why the directory refuses the password, if it does. After a right one the connection can search again.
    pub(super) async fn bind_as(
        &mut self,
        dn: &str,
        password: &SecretString,
    ) -> DirectoryResult<Option<DirectoryVerdict>> {
        let bind = self.ldap.with_controls(password_policy::request()).simple_bind(dn, password.expose());
        let result = bind.await.map_err(|error| failed("bind", error))?;
        // Active Directory has the reason in its text.
        let says = |codes: [&str; 2]| codes.iter().any(|code| result.text.contains(code));
        Ok(Some(match result.rc {
            0 | INVALID_CREDENTIALS if password_policy::demands_change(&result) => {
                DirectoryVerdict::PasswordExpired
            }
            0 => return self.bind_for_searches().await.map(|()| None),
            BUSY | UNAVAILABLE | REFERRAL => return Err(failed("bind", LdapError::LdapResult { result })),
            INVALID_CREDENTIALS if says(["data 533", "data 701"]) => DirectoryVerdict::Disabled,
            INVALID_CREDENTIALS if says(["data 532", "data 773"]) => DirectoryVerdict::PasswordExpired,
            _ => DirectoryVerdict::Wrong("wrong_password"),
        }))
    }

    /// The entries that best fit the first of the names that any entry has. The known entry counts even if it has lost
    /// its name, unless another entry has that name now.
    pub(super) async fn find_named(
        &mut self,
        names: &[String],
        known_entry: Option<&str>,
    ) -> DirectoryResult<Vec<DirectoryUser>> {
        for name in names {
            let mut found = self.users(&filter::users_named(&self.access.settings, name)).await?;
            if let Some(entry_id) = known_entry
                && found.is_empty()
            {
                found = self.find_entries(&[entry_id]).await?;
            }
            let best = found.iter().map(|user| user.rank(name, known_entry)).max();
            if let Some(best) = best {
                found.retain(|user| user.rank(name, known_entry) == best);
                return Ok(found);
            }
        }
        Ok(Vec::new())
    }

    pub(super) async fn find_entries(&mut self, entry_ids: &[&str]) -> DirectoryResult<Vec<DirectoryUser>> {
        self.users(&filter::users_among(&self.access.settings, entry_ids)).await
    }

    async fn users(&mut self, filter: &str) -> DirectoryResult<Vec<DirectoryUser>> {
        let base = filter::base(&self.access.settings, self.access.settings.user_search_base.as_ref());
        let attributes = DirectoryUser::requested_attributes(&self.mapping);
        let entries = self.search(&base, filter, attributes).await?;
        let users: Option<_> = entries
            .iter()
            .filter(|entry| !entry.dn.is_empty())
            .map(|entry| DirectoryUser::of(entry, &self.mapping))
            .collect();
        users.ok_or_else(|| {
            DirectoryError::Unusable(
                "bindDn may read none of objectGUID, entryUUID, nsUniqueId and ipaUniqueID".to_owned(),
            )
        })
    }

    pub(super) async fn search(
        &mut self,
        base: &str,
        filter: &str,
        attributes: Vec<String>,
    ) -> DirectoryResult<Vec<SearchEntry>> {
        let failed = |error| failed("search", error);
        let adapters: Vec<Box<dyn Adapter<_, _>>> =
            vec![Box::new(EntriesOnly::new()), Box::new(PagedResults::new(PAGE))];
        let search = self.ldap.streaming_search_with(adapters, base, Scope::Subtree, filter, attributes);
        let (mut stream, mut entries) = (search.await.map_err(failed)?, Vec::new());
        while let Some(entry) = stream.next().await.map_err(failed)? {
            if entries.len() == MAX_ENTRIES {
                return Err(DirectoryError::Unusable(format!(
                    "a search finds more than {MAX_ENTRIES} entries"
                )));
            }
            entries.push(SearchEntry::construct(entry));
        }
        stream.finish().await.success().map_err(failed)?;
        Ok(entries)
    }
}
