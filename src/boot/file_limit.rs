//! The limit on open files. Listeners of events must leave enough of it for logins and for the Raft log.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// For HTTP connections, sockets without a token, databases, peers and files.
const RESERVED: usize = 6144;

/// Raises the soft limit, which is often 1,024, to the hard one. Returns how many of the `wanted` listeners fit.
pub(super) fn make_room_for_listeners(wanted: usize) -> usize {
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::debug!(%error, "the limit on open files stays as it is");
    }
    let files = getrlimit(Resource::Nofile).current.and_then(|files| usize::try_from(files).ok());
    let places = files.map_or(wanted, |files| wanted.min(room_in(files)));
    if places < wanted {
        tracing::info!(places, "the limit on open files allows fewer listeners than EVENTS_MAX_LISTENERS");
    }
    places
}

fn room_in(files: usize) -> usize {
    files.saturating_sub(RESERVED).max(files / 8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_get_a_small_part_of_a_low_limit() {
        assert_eq!([1024, 4096, 16_144].map(room_in), [128, 512, 10_000]);
    }
}
