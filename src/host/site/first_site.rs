//! Checks whether the voters of the first site still answer.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use tokio::net::TcpStream;
use tokio::time::timeout;

const CONNECT: Duration = Duration::from_secs(2);

/// One line for each voter that may be running. `voters` has their Raft addresses.
pub(super) async fn find_running_voters(voters: &BTreeMap<String, Option<String>>) -> Vec<String> {
    let asked = voters.iter().map(|(name, address)| async move {
        let Some(address) = address else {
            return Some(format!(
                "{name} was not asked, because neither the disk nor CLUSTER_NODES has its address"
            ));
        };
        let answers = matches!(timeout(CONNECT, TcpStream::connect(address.as_str())).await, Ok(Ok(_)));
        answers.then(|| format!("{name} accepts connections at {address}"))
    });
    join_all(asked).await.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_voter_may_be_running_if_it_listens_or_cannot_be_asked() {
        let [open, closed] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let address = |listener: &TcpListener| Some(listener.local_addr().unwrap().to_string());
        let voters = [("a1", address(&open)), ("a2", address(&closed)), ("a3", None)];
        drop(closed);
        let running =
            find_running_voters(&voters.map(|(name, address)| (name.to_owned(), address)).into()).await;
        assert_eq!(running.len(), 2, "{running:?}");
        assert!(running[0].starts_with("a1 accepts") && running[1].starts_with("a3 was not asked"));
    }
}
