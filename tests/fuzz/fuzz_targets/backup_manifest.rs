//! Any manifest is read or refused. One that is read can be described, and is the same after it is written again.

#![no_main]

use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/host/backup/manifest.rs"]
#[expect(dead_code, reason = "the target only reads manifests")]
mod manifest;

use manifest::BackupManifest;

const GOOD: &[u8] = br#"{"made_at":"2027-01-15T08:00:00.000Z","release":"0.3.0","key_ids":["k"],"databases":[
{"is_global":true,"tenants":[],"schema":"public","identity":"00000000-0000-0000-0000-000000000001",
"server_version":15,"pg_dump_version":15,"users":{"acme":2,"local":1}},
{"is_global":false,"tenants":["shop"],"schema":"public"}],"missing":["wiki"],"lacks":["pictures"]}"#;

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let Ok(read) = serde_json::from_slice::<BackupManifest>(&spliced(GOOD, at, cut, bytes)) else { return };
    assert!(read.databases.iter().all(|database| database.description().starts_with(&database.label())));
    let written = serde_json::to_vec(&read).unwrap();
    assert_eq!(serde_json::from_slice::<BackupManifest>(&written).unwrap(), read);
});
