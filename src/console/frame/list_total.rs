//! The total beside the heading of a list.

use hellojohn_api::PageOf;

use super::visit::VisitParts;

/// The items of all pages, if that is known. `unfiltered` is their number without a search.
pub(crate) fn list_total<T>(
    visit: &VisitParts,
    page: &PageOf<T>,
    unfiltered: Option<usize>,
) -> Option<usize> {
    if visit.value("cursor").is_empty() && page.next_cursor.is_none() {
        return Some(page.items.len());
    }
    unfiltered.filter(|_| visit.value("q").is_empty())
}
