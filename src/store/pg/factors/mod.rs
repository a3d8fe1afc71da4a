//! Second factors, trusted devices, and the count of wrong proofs. Lock the account's row before changing one.

pub mod passkeys;
pub mod phone_numbers;
pub mod recovery_codes;
pub(super) mod tables;
pub mod totp;
pub mod trusted_devices;
pub(super) mod unproven;
pub mod wrong_proofs;
