//! Counts the results of a batch, for its audit row and the metrics.

use super::ImportedLine;

/// Number of lines with each result.
pub(super) struct ImportCounts {
    created: u64,
    updated: u64,
    unchanged: u64,
    refused: u64,
}

impl ImportCounts {
    pub(super) fn of(results: &[ImportedLine]) -> Self {
        let mut counts = Self { created: 0, updated: 0, unchanged: 0, refused: 0 };
        for result in results {
            match result {
                ImportedLine::Created(_) => counts.created += 1,
                ImportedLine::Updated(_) => counts.updated += 1,
                ImportedLine::Unchanged(_) => counts.unchanged += 1,
                ImportedLine::Refused(_) => counts.refused += 1,
            }
        }
        counts
    }

    pub(super) fn publish(&self) {
        for (outcome, count) in [
            ("created", self.created),
            ("updated", self.updated),
            ("unchanged", self.unchanged),
            ("refused", self.refused),
        ] {
            metrics::counter!("hellojohn_users_imported_total", "outcome" => outcome).increment(count);
        }
    }
}

impl std::fmt::Display for ImportCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} created, {} unchanged, {} refused", self.created, self.unchanged, self.refused)?;
        if self.updated > 0 {
            write!(f, ", {} updated", self.updated)?;
        }
        Ok(())
    }
}
