//! Keeps a derived master key in use.
//!
//! Version 0.1 ignored `SECRETBOX_MASTER_KEY_FILE`. A single node with that variable has encrypted its secrets with the
//! derived key, and the key in the file opens none of them.

use hellojohn_cluster::offline::stored_fingerprints;
use hellojohn_config::{Config, ConfigErrors, Inputs, Loaded, Source, Warning, load};

use crate::node::sealers;

const SETTING: &str = "keys.secretbox_master_key";

/// The configuration of the node on this host, with the master keys that its disk knows.
pub fn load_config(inputs: &Inputs) -> Result<Loaded, ConfigErrors> {
    let mut loaded = load(inputs)?;
    let shown = loaded.sources.iter_mut().find(|shown| shown.setting.key == SETTING);
    if let Some(shown) = shown.filter(|shown| shown.source.is_secret_file())
        && let Some(config) = with_derived_key(&loaded.config)
    {
        shown.source = Source::Default;
        loaded.config = config;
        let text = "SECRETBOX_MASTER_KEY_FILE is ignored, because this disk is encrypted with the key that is derived from \
                    SIGNING_MASTER_KEY; remove the variable, or a restore on an empty disk will use the wrong key";
        loaded.warnings.push(Warning { key: Some(SETTING), text: text.to_owned() });
    }
    Ok(loaded)
}

/// The configuration with the derived key, if the disk knows that one and not the given one. The start reports a disk that
/// cannot be read.
fn with_derived_key(given: &Config) -> Option<Config> {
    let known = stored_fingerprints(&given.control_plane.fs_root.join("raft")).ok()??.secretbox;
    let is_known = |config: &Config| {
        sealers(config)
            .is_ok_and(|(_, secretbox)| secretbox.key_ids().iter().any(|id| known.starts_with(id.as_str())))
    };
    let mut derived = given.clone();
    derived.keys.secretbox_master_key = given.keys.derived_secretbox_key()?;
    (is_known(&derived) && !is_known(given)).then_some(derived)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use hellojohn_raft::identity::MASTER_KEYS_FILE;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_key_file_does_not_replace_the_derived_key_of_a_disk() {
        let root = tempfile::tempdir().unwrap();
        let (file, raft) = (root.path().join("key"), root.path().join("raft"));
        fs::write(&file, "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n").unwrap();
        fs::create_dir(&raft).unwrap();
        let mut inputs = Inputs::default();
        inputs.env.insert("SIGNING_MASTER_KEY".into(), "0123456789abcdefghijklmnopqrstuv".into());
        inputs.env.insert("CONTROL_PLANE_FS_ROOT".into(), root.path().display().to_string());
        let derived = load_config(&inputs).unwrap().config;
        inputs.env.insert("SECRETBOX_MASTER_KEY_FILE".into(), file.display().to_string());
        let given = load_config(&inputs).unwrap().config;
        assert_eq!(given.keys.secretbox_master_key.expose(), b"0123456789abcdef0123456789abcdef");

        for (known, is_ignored) in [(&derived, true), (&given, false)] {
            let (signing, secretbox) = sealers(known).unwrap();
            let fingerprints =
                json!({"signing": signing.fingerprint(), "secretbox": secretbox.fingerprint()});
            let stored = json!({"format_version": 1, "fingerprints": fingerprints});
            fs::write(raft.join(MASTER_KEYS_FILE), stored.to_string()).unwrap();
            let Loaded { config, warnings, .. } = load_config(&inputs).unwrap();
            assert_eq!(config.keys.secretbox_master_key.expose(), known.keys.secretbox_master_key.expose());
            assert_eq!(warnings.iter().any(|warning| warning.key == Some(SETTING)), is_ignored);
        }
    }
}
