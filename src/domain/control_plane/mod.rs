//! What surrounds a write to the control plane: its files, its id, warnings and predictions.
//! The documents themselves are in `hellojohn-control`.

pub mod change_id;
pub mod config_warnings;
pub mod deciding_settings;
pub mod predicted_access;
pub mod recommended_settings;
pub mod tenant_files;
