//! Gives an imported user the id that stands for their former id, so that a client can receive that as `sub`.

use std::collections::HashSet;

use hellojohn_control::TenantEntry;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_store::UnitOfWork;

use super::{AcceptedLine, CheckedLine};
use crate::audit::Administrator;
use crate::tokens::subjects::{former_id_of, is_derived, user_of_subject};
use crate::{FieldError, Result};

/// Such an id opens its former owner's data in the applications, so the role for users alone gives none.
pub(super) async fn derive_ids(
    work: &mut UnitOfWork,
    by: &Administrator,
    entry: &TenantEntry,
    lines: &mut [CheckedLine],
) -> Result<()> {
    let is_in_use = entry.clients.values().any(|client| client.keeps_former_subjects());
    if by.rights.manages_only_users() {
        refuse_subjects(lines, is_in_use);
        return Ok(());
    }
    let mut derived: Vec<&mut AcceptedLine> = Vec::new();
    for line in lines.iter_mut().flatten().filter(|line| !line.with_id) {
        // Two systems count their users with the same numbers, so a number names a user only on demand.
        let former = former_id_of(&line.arrival.user).filter(|id| is_in_use || id.parse::<u64>().is_err());
        if let Some(former) = former {
            line.arrival.user.id = user_of_subject(entry.tenant.slug.as_str(), &former);
            derived.push(line);
        }
    }
    if derived.is_empty() {
        return Ok(());
    }
    let ids: Vec<UserId> = derived.iter().map(|line| line.arrival.user.id).collect();
    let existing = work.imports().find(&ids, &[]).await?;
    let mut taken: HashSet<UserId> = existing.iter().map(|account| account.id).collect();
    for line in derived {
        // Otherwise the email address finds the user, to whom an earlier import may have given a random id.
        line.with_id = !taken.insert(line.arrival.user.id);
    }
    Ok(())
}

/// Refuses the lines that name a derived id, and those that need one.
fn refuse_subjects(lines: &mut [CheckedLine], is_in_use: bool) {
    for line in lines {
        let Ok(AcceptedLine { arrival, with_id, .. }) = &*line else { continue };
        let field = match with_id {
            true if is_derived(arrival.user.id) => "id",
            false if is_in_use && former_id_of(&arrival.user).is_some() => "custom.former_id",
            _ => continue,
        };
        let message = "gives the user a former subject; import this line as sys:tenant-admin";
        *line = Err(vec![FieldError::new(field, "forbidden", message)]);
    }
}
