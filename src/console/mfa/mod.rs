//! The page MFA: everything that demands MFA or has a login rule, in sentences, and the form of each rule.

pub(crate) mod page;
pub(crate) mod rule_forms;
pub(crate) mod sentences;
