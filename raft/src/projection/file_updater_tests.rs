use std::fs;

use hellojohn_control::documents::{Patch, TenantPatch};
use hellojohn_control::{Batch, Command, Envelope, Issuer, Machine, Slug};

use super::*;

fn run(updater: &mut FileUpdater, view: &Arc<View>, scan: Option<ScanDepth>) -> RunResult {
    let summary = updater.run(view, scan, &PassProgress::default());
    assert_eq!(summary.report.trouble(), None);
    summary
}

/// A view for each title that one tenant had in turn.
fn views<const N: usize>(titles: [&str; N]) -> [Arc<View>; N] {
    views_of(&["acme".to_owned()], titles)
}

/// A view for each title that these tenants had in turn.
fn views_of<const N: usize>(slugs: &[String], titles: [&str; N]) -> [Arc<View>; N] {
    let mut machine = Machine::new(Issuer::new("https://id.example.com"));
    let mut index = 0;
    titles.map(|title| {
        let puts = slugs.iter().map(|slug| Envelope {
            at: Timestamp::default(),
            actor: "system".to_owned(),
            request_id: "r".to_owned(),
            correlation_id: None,
            ip: None,
            precondition: None,
            idempotency: None,
            command: Command::PutTenant {
                slug: Slug::parse(slug).unwrap(),
                patch: Box::new(TenantPatch { name: Patch::Set(title.to_owned()), ..TenantPatch::default() }),
                new_keys: Vec::new(),
            },
        });
        for outcome in machine.apply(&Batch::new(puts.collect())).unwrap() {
            outcome.unwrap();
        }
        index += 1;
        Arc::new(machine.view(index))
    })
}

/// A failing disk can change bytes without changing the file's metadata.
#[test]
fn bytes_that_changed_under_a_known_stamp_are_found_by_reading_all_of_them() {
    let temp = tempfile::tempdir().unwrap();
    let [view] = views(["Acme"]);
    let mut updater = FileUpdater::new(temp.path().to_owned(), Arc::new(Timestamp::default), None);
    assert_eq!(run(&mut updater, &view, None).report.written, 2);
    let path = temp.path().join("tenants/acme/tenant.yaml");
    let right = fs::read(&path).unwrap();
    fs::write(&path, right.to_ascii_uppercase()).unwrap();
    // As if the metadata had not changed.
    let root = Dir::open_configured(temp.path()).unwrap();
    let dir = root.descend("tenants/acme".as_ref()).unwrap().unwrap();
    let stamp = dir.stat("tenant.yaml".as_ref()).unwrap().unwrap().stamp;
    updater.known_files.stamps.insert("tenants/acme/tenant.yaml".into(), stamp);

    assert_eq!(run(&mut updater, &view, Some(ScanDepth::Stamps)).report.repairs, 0);
    assert_ne!(fs::read(&path).unwrap(), right);
    let summary = run(&mut updater, &view, Some(ScanDepth::Bytes));
    assert_eq!((summary.report.repairs, summary.report.quarantined), (1, 1));
    assert_eq!(fs::read(&path).unwrap(), right);
}

#[test]
fn an_index_that_could_not_be_written_is_owed_until_it_can() {
    let temp = tempfile::tempdir().unwrap();
    let [view] = views(["Acme"]);
    let mut updater = FileUpdater::new(temp.path().to_owned(), Arc::new(Timestamp::default), None);
    fs::write(temp.path().join("raft"), "in the way").unwrap();
    let summary = updater.run(&view, None, &PassProgress::default());
    assert_eq!((summary.report.errors, summary.report.written), (1, 2));
    fs::remove_file(temp.path().join("raft")).unwrap();
    run(&mut updater, &view, None);
    assert_eq!(projected_index::read(temp.path()).unwrap(), Some(1));
}

#[test]
fn a_file_that_a_cut_off_run_left_behind_is_no_damage() {
    let temp = tempfile::tempdir().unwrap();
    let [before, after] = views(["Before", "After"]);
    let mut updater = FileUpdater::new(temp.path().to_owned(), Arc::new(Timestamp::default), None);
    run(&mut updater, &before, None);
    let stopped = PassProgress::default();
    stopped.stop();
    assert_eq!(updater.run(&after, None, &stopped).projected_index, None);
    let path = temp.path().join("tenants/acme/tenant.yaml");
    assert!(fs::read_to_string(&path).unwrap().contains("Before"));
    // All bytes are read, and the state has changed in the meantime.
    let summary = run(&mut updater, &after, Some(ScanDepth::Bytes));
    assert_eq!((summary.report.written, summary.report.repairs, summary.report.quarantined), (1, 0, 0));
    assert!(fs::read_to_string(&path).unwrap().contains("After"));
}

/// Removes the unfinished file before it writes the file again.
#[test]
fn unfinished_files_of_a_crash_are_not_in_the_way_of_new_ones() {
    let temp = tempfile::tempdir().unwrap();
    let slugs: Vec<String> = (0..40).map(|n| format!("t{n}")).collect();
    let [before, after] = views_of(&slugs, ["Before", "After"]);
    let updater =
        |persisted| FileUpdater::new(temp.path().to_owned(), Arc::new(Timestamp::default), persisted);
    run(&mut updater(None), &before, None);
    for slug in &slugs {
        let dir = temp.path().join("tenants").join(slug);
        let text = fs::read(dir.join("tenant.yaml")).unwrap();
        fs::remove_file(dir.join("tenant.yaml")).unwrap();
        // Some file systems list the newest name first.
        fs::write(dir.join(".tenant.yaml.tmp"), "half").unwrap();
        fs::write(dir.join("tenant.yaml"), text).unwrap();
    }
    let summary = run(&mut updater(Some(1)), &after, None);
    assert_eq!(summary.report.written, 40);
    for slug in &slugs {
        let dir = temp.path().join("tenants").join(slug);
        assert!(fs::read_to_string(dir.join("tenant.yaml")).unwrap().contains("After"));
        assert!(!dir.join(".tenant.yaml.tmp").exists());
    }
}
