//! Writes to the control plane at leaders and followers, and the reads that must see them.

mod followers;
mod forward;
mod idempotency;
mod killed_apply;
mod linearizable;
