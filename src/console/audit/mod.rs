//! Security events, changes of the control plane, and explanations of tokens and refusals.

pub(crate) mod changes;
pub(crate) mod events;
pub(crate) mod explain;
pub(crate) mod log;
pub(crate) mod names;
pub(crate) mod sentences;
