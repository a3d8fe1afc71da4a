use std::collections::BTreeSet;

use proptest::prelude::*;

use super::languages::places;
use super::*;

/// Most characters by the end of a name: a heading or a button has two lines on a phone, and inboxes cut subjects.
const LONGEST: [(&str, usize); 4] = [("_title", 48), ("_button", 32), ("_subject", 56), ("", 260)];

/// The console's files follow the same rules. Only this test includes them, so the crate is not rebuilt for them.
const CONSOLE_FILES: &[(&str, &str)] = &[
    ("en", include_str!("../console/texts/en.properties")),
    ("en", include_str!("../console/texts/fields/en.properties")),
    ("es", include_str!("../console/texts/es.properties")),
    ("es", include_str!("../console/texts/fields/es.properties")),
];

/// What is wrong with a file, compared with the English one.
fn faults(file: &str) -> Vec<String> {
    let set = LanguageSet::built_in(CONSOLE_FILES);
    let english = &set.languages[0].1;
    let is_text = |line: &&str| !line.is_empty() && !line.starts_with('#');
    let mut faults: Vec<_> = file
        .lines()
        .filter(is_text)
        .filter(|line| !line.contains(" = "))
        .map(|line| format!("{line}: no text"))
        .collect();
    let mut seen = BTreeSet::new();
    for (name, text) in lines(file) {
        let longest = LONGEST.iter().find(|(end, _)| name.ends_with(end)).unwrap().1;
        let fault = match english.get(name) {
            None => "unknown",
            Some(_) if !seen.insert(name) => "twice",
            Some(_) if text.trim().is_empty() => "empty",
            Some(original) if places(original) != places(text) => "other places",
            Some(original) if text.chars().count() > longest.min(original.len() * 3 / 2 + 16) => "too long",
            Some(_) => continue,
        };
        faults.push(format!("{name}: {fault}"));
    }
    faults.extend(english.keys().filter(|name| !seen.contains(*name)).map(|name| format!("{name}: missing")));
    faults
}

#[test]
fn every_language_has_every_text_and_none_is_too_long() {
    for (tag, _) in FILES {
        let files = FILES.iter().chain(CONSOLE_FILES).filter(|(own, _)| own == tag);
        assert_eq!(faults(&files.map(|(_, file)| *file).collect::<String>()), [""; 0], "{tag}");
    }
    let languages = LanguageSet::built_in(CONSOLE_FILES).languages;
    for (tag, texts) in &languages[1..FILES.len()] {
        let same = texts.iter().filter(|(name, own)| languages[0].1[*name] == **own);
        let same = same.filter(|(_, own)| !["No", "Roles", "Webhooks"].contains(own));
        assert_eq!(same.collect::<Vec<_>>(), [], "not translated into {tag}");
    }
}

#[test]
fn the_other_languages_lack_only_the_texts_for_administrators() {
    for (tag, file) in USERS_FILES {
        let mut found = faults(file);
        found.retain(|fault| {
            !["console_", "explain_", "remedy_", "claim_"].iter().any(|start| fault.starts_with(start))
        });
        assert_eq!(found, [""; 0], "{tag}");
    }
}

#[test]
fn faults_of_a_translation_are_found() {
    let found =
        faults("save = Guardar todos los cambios de una vez\nlogin_for = Para entrar\nsafe = x\nhelp=Ayuda");
    for fault in [
        "save: too long",
        "login_for: other places",
        "safe: unknown",
        "help=Ayuda: no text",
        "email: missing",
    ] {
        assert!(found.contains(&fault.to_owned()), "{fault}: {found:?}");
    }
}

#[test]
fn every_file_is_listed() {
    let directory = std::fs::read_dir(env!("CARGO_MANIFEST_DIR")).unwrap();
    let names = directory.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let tags: BTreeSet<String> =
        names.filter_map(|name| Some(name.strip_suffix(".properties")?.to_owned())).collect();
    assert_eq!(tags, Language::all().map(|language| language.tag().to_owned()).collect());
}

proptest! {
    #[test]
    fn a_value_is_filled_in_as_it_is(app in "[{}a-z]{0,12}|\\{system\\}", system in "\\PC{0,12}") {
        let filled = fill(Language::ENGLISH, "device_on", &[("app", &app), ("system", &system)]);
        prop_assert_eq!(filled, format!("{app} on {system}"));
    }
}
