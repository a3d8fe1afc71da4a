//! Edits a document with a form: what the visitor has changed becomes a merge patch (RFC 7396).
//!
//! The form repeats what each field showed, and the revision. If another administrator has changed the document meanwhile,
//! the form comes again with both changes, and nothing is lost.

use std::collections::BTreeMap;

use hellojohn_api::operations::tenants::{GetTenant, PutTenant};
use hellojohn_api::{ApiCall, UntypedCall};
use hellojohn_control::TenantEntry;
use hellojohn_control::documents::FieldPath;
use hellojohn_service::WriteCondition;
use serde::Serialize;
use serde_json::{Value, json};

use super::field_defaults::default_in_force;
use super::field_view::{ControlValues, FieldView, FieldViewer};
use super::fields::{DocumentFields, FormControl, FormField, value_at};
use super::form_errors::LabelledError;
use super::form_values::{PostedForm, as_shown, patch_between, patched};
use crate::frame::api::{ApiFuture, ApiProblem};
use crate::frame::finder::NameKind;
use crate::frame::visit::Visit;

/// The field that gives a source to an organization.
const ORGANIZATION: &str = "organization";

/// The form of a document. Wherever it takes paths, that of an object stands for all fields in it.
pub(crate) struct Editor<'a> {
    visit: &'a Visit,
    fields: &'static [FormField],
    posted: PostedForm,
    /// The path of the document in the saved body, with a dot at its end.
    above: String,
    sections: Vec<FormSection>,
    extras: BTreeMap<&'static str, FieldExtras>,
    fixed: Vec<(String, Value)>,
}

/// What a page adds to a field's declaration.
#[derive(Default)]
struct FieldExtras {
    is_left_out: bool,
    choices: Vec<(String, String)>,
    preset: Option<Value>,
    /// A control, and the values for which the field is shown. Blanks separate them.
    only_if: Option<String>,
}

#[derive(Debug, Clone, Serialize)]
struct FormSection {
    /// The name of a text.
    title: String,
    paths: Vec<&'static str>,
    is_folded: bool,
    is_open: bool,
    /// Whether a stored value opens the fold.
    opens_when_set: bool,
}

/// The value `form` of templates.
#[derive(Debug, Serialize)]
pub(crate) struct FormView {
    revision: u64,
    sections: Vec<FormSection>,
    fields: BTreeMap<&'static str, EditedField>,
    errors: Vec<LabelledError>,
}

impl FormView {
    pub(crate) fn section_titles(&self) -> impl Iterator<Item = &str> {
        self.sections.iter().map(|section| section.title.as_str())
    }

    /// The title of the first section with an invalid field, or with one that another administrator has changed.
    pub(crate) fn find_refused_section(&self) -> Option<&str> {
        let refused = self.sections.iter().find(|section| {
            let mut own = section.paths.iter().filter_map(|path| self.fields.get(path));
            own.any(|field| field.is_invalid || field.theirs.is_some())
        });
        refused.map(|section| section.title.as_str())
    }
}

#[derive(Debug, Serialize)]
struct EditedField {
    #[serde(flatten)]
    control: FieldView,
    /// The value that counts as no change, as JSON.
    was: String,
    /// What another administrator has stored since the form was opened.
    theirs: Option<String>,
    only_if: Option<String>,
    /// Whether the stored value differs from the default.
    is_set: bool,
    is_changed: bool,
    is_removed: bool,
    is_invalid: bool,
}

impl<'a> Editor<'a> {
    /// A form without any section.
    pub(crate) fn new(visit: &'a Visit, fields: &'static DocumentFields) -> Self {
        let mut posted = PostedForm::new(visit.calendar());
        for (name, text) in visit.posted() {
            posted.add(name, text);
        }
        // After the others, so that a secret that is typed anew wins.
        for (name, sealed) in visit.posted() {
            if let Some(name) = name.strip_prefix("kept.")
                && let Some(secret) = visit.open_from_form(name, sealed)
            {
                posted.add(name, secret.expose());
            }
        }
        Self {
            visit,
            fields: fields.as_slice(),
            posted,
            above: String::new(),
            sections: Vec::new(),
            extras: fields.iter().map(|field| (field.path.as_str(), FieldExtras::default())).collect(),
            fixed: Vec::new(),
        }
    }

    /// Says where the document lies in the body that is saved.
    pub(crate) fn at(self, path: &str) -> Self {
        Self { above: format!("{path}."), ..self }
    }

    /// Adds a card with those of these fields that no earlier section has.
    pub(crate) fn section(self, title: &str, paths: &[&str]) -> Self {
        self.add_section(title, paths, false)
    }

    /// Adds a section that stays folded until it has an error or a change.
    pub(crate) fn fold(self, title: &str, paths: &[&str]) -> Self {
        self.add_section(title, paths, true)
    }

    /// Adds a fold that is also open while one of its fields is set.
    pub(crate) fn fold_unless_set(self, title: &str, paths: &[&str]) -> Self {
        let mut editor = self.fold(title, paths);
        if let Some(section) = editor.sections.last_mut() {
            section.opens_when_set = true;
        }
        editor
    }

    /// These fields are neither shown nor written.
    pub(crate) fn without(self, paths: &[&str]) -> Self {
        self.adjust(paths, |extras| extras.is_left_out = true)
    }

    /// Shows these fields while the select or switch `control` has one of the values.
    pub(crate) fn only_if(self, paths: &[&str], control: &str, values: &[&str]) -> Self {
        self.adjust(paths, |extras| extras.only_if = Some(format!("{control} {}", values.join(" "))))
    }

    /// Offers values with their labels: as check boxes for a list, otherwise as a select.
    pub(crate) fn choices(self, path: &str, choices: impl IntoIterator<Item = (String, String)>) -> Self {
        let choices = Vec::from_iter(choices);
        self.adjust(&[path], |extras| extras.choices.clone_from(&choices))
    }

    /// Fills the field in while the document lacks it.
    pub(crate) fn preset(mut self, path: &FieldPath, value: Value) -> Self {
        if let Some(extras) = self.extras.get_mut(path.dotted().as_str()) {
            extras.preset = Some(value);
        }
        self
    }

    /// Puts a value into every patch, in place of its field.
    pub(crate) fn fixed(mut self, path: &FieldPath, value: Value) -> Self {
        self.fixed.push((path.dotted(), value));
        self.without(&[&path.dotted()])
    }

    fn add_section(mut self, title: &str, wanted: &[&str], is_folded: bool) -> Self {
        let mut paths = Vec::new();
        for path in self.expand(wanted) {
            if !paths.contains(&path) && !self.has_section_for(path) {
                paths.push(path);
            }
        }
        self.sections.push(FormSection {
            title: title.to_owned(),
            paths,
            is_folded,
            is_open: false,
            opens_when_set: false,
        });
        self
    }

    fn adjust(mut self, paths: &[&str], change: impl Fn(&mut FieldExtras)) -> Self {
        for path in self.expand(paths) {
            change(self.extras.entry(path).or_default());
        }
        self
    }

    fn expand(&self, paths: &[&str]) -> Vec<&'static str> {
        let fields = self.fields;
        // The tests open every form, so they notice a field that was renamed.
        debug_assert_eq!(paths.iter().find(|path| !fields.iter().any(|field| field.is_within(path))), None);
        let found = paths.iter().flat_map(|path| fields.iter().filter(move |field| field.is_within(path)));
        found.map(|field| field.path.as_str()).collect()
    }

    fn has_section_for(&self, path: &'static str) -> bool {
        self.sections.iter().any(|section| section.paths.contains(&path))
    }

    fn own_fields(&self) -> Vec<&'static FormField> {
        let is_own = |path: &'static str| self.has_section_for(path) && !self.extras[path].is_left_out;
        self.fields.iter().filter(|&field| is_own(field.path.as_str())).collect()
    }

    /// What the field showed and what it holds now, if the posted form has it.
    fn sent(&self, field: &FormField) -> Option<(Value, Value)> {
        let was: Value = self.posted.text(&format!("was.{}", field.path)).parse().ok()?;
        let typed = self.posted.read(field, &field.path, &was);
        Some((was, typed))
    }

    fn is_removed(&self, field: &FormField) -> bool {
        !self.posted.text(&format!("remove.{}", field.path)).is_empty()
    }

    fn change_of(&self, field: &FormField) -> Option<Value> {
        let (was, typed) = self.sent(field)?;
        patch_between(&was, &typed).or(self.is_removed(field).then_some(Value::Null))
    }

    /// What the visitor has changed.
    pub(crate) fn patch(&self) -> Value {
        let mut patch = json!({});
        for (path, value) in &self.fixed {
            put(&mut patch, path, value.clone());
        }
        for field in self.own_fields() {
            if let Some(change) = self.change_of(field) {
                put(&mut patch, &field.path, change);
            }
        }
        // A new object is enabled by default, but its switch showed "off".
        for field in self.own_fields() {
            if field.path.strip_suffix(".enabled").is_some_and(|object| value_at(&patch, object).is_object())
                && self.sent(field).is_some_and(|(_, typed)| typed == false)
            {
                put(&mut patch, &field.path, json!(false));
            }
        }
        patch
    }

    /// Whether the document is a source of an organization. Such a source maps the roles in that organization.
    fn is_of_organization(&self, document: &Value) -> bool {
        document[ORGANIZATION].is_string()
            || !self.posted.text(ORGANIZATION).is_empty()
            || self.extras.get(ORGANIZATION).is_some_and(|extras| extras.preset.is_some())
    }

    /// Refuses a group or role that the visitor has added and that is unknown. Returns the groups to create.
    pub(crate) fn check_names(&self) -> ApiFuture<'a, Vec<String>> {
        let (visit, mut added) = (self.visit, Vec::<(String, String)>::new());
        let fields = if self.is_of_organization(&Value::Null) { Vec::new() } else { self.own_fields() };
        for field in fields {
            let Some((was, typed)) = self.sent(field) else { continue };
            for &name in field.list_roles(&typed).difference(&field.list_roles(&was)) {
                added.push((format!("{}{}", self.above, field.path), name.to_owned()));
            }
        }
        Box::pin(async move {
            let names: Vec<(&str, &str)> =
                added.iter().map(|(path, name)| (path.as_str(), name.as_str())).collect();
            visit.check_names(NameKind::GroupOrRole, &names).await
        })
    }

    /// Makes the write if the document still has the revision that the form showed, and then the groups that it has chosen.
    pub(crate) fn save<O>(&self, call: ApiCall<O>) -> ApiFuture<'a> {
        self.save_untyped(call.untyped)
    }

    fn save_untyped(&self, call: UntypedCall) -> ApiFuture<'a> {
        let (visit, checked) = (self.visit, self.check_names());
        let revision = self.posted.text("revision").parse().unwrap_or(0);
        Box::pin(async move {
            let groups = checked.await?;
            let reply = visit.call(call, WriteCondition::Revision(revision)).await?;
            visit.create_groups(&groups).await?;
            Ok(reply)
        })
    }

    /// Saves a patch of the page's tenant.
    pub(crate) fn save_tenant(&self, patch: Value) -> ApiFuture<'a> {
        self.save(PutTenant::call(&self.visit.slug).patch(patch))
    }

    /// The form of the page's tenant, or of the document in it that [`Self::at`] names.
    pub(crate) async fn view_in_tenant(&self, problem: Option<&ApiProblem>) -> Result<FormView, ApiProblem> {
        let tenant = self.visit.send(GetTenant::call(&self.visit.slug)).await?;
        Ok(self.view(value_at(&tenant.body, &self.above), tenant.revision, problem))
    }

    /// The form of a document as the API shows it.
    pub(crate) fn view(
        &self,
        document: &impl Serialize,
        revision: u64,
        problem: Option<&ApiProblem>,
    ) -> FormView {
        let document = serde_json::to_value(document).unwrap_or_default();
        let tenants = self.visit.app().control_plane.plane().view();
        let entry = self.visit.tenant().ok().and_then(|slug| tenants.tenant(&slug).cloned());
        let mut errors = LabelledError::all_of(problem, self.visit.requester.language, &self.above);
        let mut fields = BTreeMap::new();
        for field in self.own_fields() {
            if !(matches!(field.control, FormControl::Remove) && field.stored(&document).is_null()) {
                fields.insert(
                    field.path.as_str(),
                    self.view_field(field, &document, entry.as_deref(), &mut errors),
                );
            }
        }
        let mut sections = self.sections.clone();
        for section in &mut sections {
            section.paths.retain(|path| fields.contains_key(path));
            let mut own = section.paths.iter().filter_map(|path| fields.get(path));
            section.is_open = own.any(|field| {
                field.is_changed
                    || field.is_invalid
                    || field.theirs.is_some()
                    || (section.opens_when_set && field.is_set)
            });
            // A link to a setting names its fold.
            section.is_open |= self.visit.value("unfold") == section.title;
        }
        sections.retain(|section| !section.paths.is_empty());
        FormView { revision, sections, fields, errors }
    }

    fn view_field(
        &self,
        field: &FormField,
        document: &Value,
        entry: Option<&TenantEntry>,
        errors: &mut [LabelledError],
    ) -> EditedField {
        let (extras, language) = (&self.extras[field.path.as_str()], self.visit.requester.language);
        let (stored, default) =
            (field.stored(document), &default_in_force(self.visit, entry, field, document));
        let preset = extras.preset.as_ref().filter(|_| stored.is_null());
        let was = if preset.is_some() { Value::Null } else { as_shown(field, stored, default) };
        let (sent, change) = (self.sent(field), self.change_of(field));
        let shown = match (&change, preset) {
            (Some(change), _) => patched(&was, change),
            (None, Some(preset)) if sent.is_none() => as_shown(field, preset, default),
            _ => was.clone(),
        };
        let mut is_invalid = false;
        for error in errors {
            is_invalid |= error.assign(language, &self.above, field, &shown);
        }
        let viewer = FieldViewer {
            visit: self.visit,
            choices: &extras.choices,
            picks_roles: !self.is_of_organization(document),
        };
        let view = |shown: &Value| viewer.view(field, &field.path, ControlValues { shown, stored, default });
        EditedField {
            control: view(&shown),
            was: was.to_string(),
            theirs: sent.filter(|(before, _)| *before != was).map(|_| view(&was).summary(language)),
            only_if: extras.only_if.clone().filter(|_| !is_invalid),
            is_set: was != as_shown(field, &Value::Null, default),
            is_changed: change.is_some(),
            is_removed: self.is_removed(field),
            is_invalid,
        }
    }
}

fn put(patch: &mut Value, path: &str, value: Value) {
    *path.split('.').fold(patch, |place, name| &mut place[name]) = value;
}
