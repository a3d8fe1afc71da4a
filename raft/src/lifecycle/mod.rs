//! The life of a node in its cluster.
//!
//! ```text
//! start          opens the disk and the listener, and starts the supervisor
//! supervisor     finds a cluster, runs Raft, and starts over when the disk is given up
//! state          how far the disk is bound to a cluster: pristine, promised, joining, member
//! forming        the founders agree on a new cluster; formation_rule decides when and by whom
//! joining        a node without a disk is admitted to a cluster that exists
//! member         waits until the state is current, then serves
//! leaving        gives up a disk that the others refuse or contradict
//! ```
//!
//! A cluster is formed once, from empty disks, and only when every configured node agrees. A peer that does not
//! answer means "wait", never "I am alone", so two halves of a split network cannot form two clusters.

pub(crate) mod disk_check;
pub(crate) mod formation_rule;
mod forming;
mod issuer_check;
mod joining;
mod leaving;
mod member;
pub(crate) mod messages;
mod participation;
pub(crate) mod start;
pub(crate) mod state;
mod supervisor;
