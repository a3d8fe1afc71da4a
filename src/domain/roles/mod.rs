//! Roles and groups: their names, which roles follow from the stored ones, and when they expire.

pub mod expiry;
pub mod held_roles;
pub mod role;
