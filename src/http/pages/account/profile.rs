//! `/account/profile`: name, picture, language and the tenant's attributes.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::operations::me::ProfilePatch;
use hellojohn_control::documents::Patch;
use hellojohn_service::accounts::attributes::{WritableAttributes, shown_declaration};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::pictures::picture_id;
use hellojohn_service::{FieldError, Payload};
use hellojohn_texts::{Language, text};
use minijinja::value::Serde;
use minijinja::{Value, context};
use serde_json::Map;

use super::account_page::{AccountPage, account_error};
use crate::ApiResult;
use crate::pages::frame::attribute_fields::{AttributeForm, AttributeOffer, read_attribute_patch};
use crate::pages::keep_language;
use crate::server::extract::Extracted;
use crate::server::state::AppState;

const PAGE: &str = "account_profile";
/// Field names, as in the API, with the text for an invalid value.
const FIELDS: [(&str, &str); 4] = [
    ("given_name", "name_wrong"),
    ("family_name", "name_wrong"),
    ("picture", "picture_wrong"),
    ("locale", "locale_wrong"),
];
/// Languages that applications may have beside those of our pages, by their own names.
const LANGUAGES: [(&str, &str); 7] = [
    ("ca", "Català"),
    ("eu", "Euskara"),
    ("gl", "Galego"),
    ("it", "Italiano"),
    ("nl", "Nederlands"),
    ("pl", "Polski"),
    ("pt-BR", "Português (Brasil)"),
];

pub(super) async fn show(State(state): State<AppState>, page: AccountPage) -> ApiResult<Response> {
    let writable = state.own_account.writable_attributes(page.tenant.document(), &page.login.user).await?;
    Ok(page.show(PAGE, stored_values(&state, &page, &writable))?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    mut page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let writable = state.own_account.writable_attributes(page.tenant.document(), &page.login.user).await?;
    let mut custom = read_attribute_patch(page.tenant.document(), params.iter());
    // A field that became read-only while the form was open must not block the others.
    custom.retain(|name, _| writable.allows(name));
    let field = |name| params.get(name).map_or(Patch::Clear, |text| Patch::Set(text.to_owned()));
    let patch = ProfilePatch {
        given_name: field("given_name"),
        family_name: field("family_name"),
        picture: if picture_page(&state, &page).is_some() { Patch::Keep } else { field("picture") },
        locale: field("locale"),
        custom: custom.clone(),
    };
    let edited = match page.check(&params) {
        Ok(()) => state.own_account.edit_profile(&requester, &page.principal(), patch).await,
        Err(error) => Err(error),
    };
    let error = match edited {
        Ok(user) => {
            let is_new_language = user.locale != page.login.user.locale;
            if is_new_language {
                page.request = page.request.with_new_profile(user.locale.as_deref());
            }
            page.login.user = user;
            let mut response = page.show_done(PAGE, stored_values(&state, &page, &writable), "saved")?;
            if is_new_language {
                keep_language(response.headers_mut(), None, page.request.rules.is_https());
            }
            return Ok(response);
        }
        Err(error) => error,
    };
    let (wrong, errors, told) = match error.payload() {
        Payload::Fields(fields) => {
            let wrong = |name: &str| fields.iter().any(|field| field.field == name);
            let language = page.request.language;
            let wrong = FIELDS.map(|(name, why)| if wrong(name) { text(language, why) } else { "" });
            (wrong, fields.clone(), Some((StatusCode::UNPROCESSABLE_ENTITY, "")))
        }
        _ => ([""; 4], Vec::new(), account_error(&error)),
    };
    let typed =
        values(FIELDS.map(|(name, _)| params.get(name)), wrong, picture_page(&state, &page).as_deref());
    let typed = with_attributes(typed, &page, &writable, (&custom, errors.as_slice()));
    Ok(page.show_error(PAGE, typed, error, told)?)
}

/// The link that replaces the field for a URL, once the user has uploaded a picture.
fn picture_page(state: &AppState, page: &AccountPage) -> Option<String> {
    picture_id(page.login.user.picture.as_deref()?)?;
    state.pictures.is_on().then(|| page.request.link_to("account/picture"))
}

fn with_attributes(
    values: Value,
    page: &AccountPage,
    writable: &WritableAttributes,
    refused: (&Map<String, serde_json::Value>, &[FieldError]),
) -> Value {
    let tenant = page.tenant.document();
    let offer = |name: &str| match shown_declaration(tenant, name) {
        None => AttributeOffer::LeftOut,
        Some(_) if writable.allows(name) => AttributeOffer::ToUser,
        Some(_) => AttributeOffer::ReadOnly,
    };
    let form = AttributeForm::new(tenant, offer, &page.login.user.custom, refused, page.request.language);
    let attributes = context! { attributes => Serde(form) };
    context! { ..values, ..attributes }
}

fn stored_values(state: &AppState, page: &AccountPage, writable: &WritableAttributes) -> Value {
    let user = &page.login.user;
    let fields = [&user.given_name, &user.family_name, &user.picture, &user.locale];
    let stored = values(fields.map(Option::as_deref), [""; 4], picture_page(state, page).as_deref());
    with_attributes(stored, page, writable, (&Map::new(), &[]))
}

fn values(
    [given_name, family_name, picture, locale]: [Option<&str>; 4],
    wrong: [&str; 4],
    picture_page: Option<&str>,
) -> Value {
    let own = Language::all().map(|language| (language.tag(), text(language, "own_name")));
    let others = LANGUAGES.into_iter().filter(|(tag, _)| Language::all().all(|own| own.tag() != *tag));
    let mut offered: Vec<_> = own.chain(others).collect();
    // A language that is not in the list stays selected.
    offered.extend(locale.filter(|tag| offered.iter().all(|(known, _)| known != tag)).map(|tag| (tag, tag)));
    let option = |(tag, name): (&str, &str)| context! { tag, name, is_own => Language::parse(tag).is_some() };
    let offered: Vec<Value> = offered.into_iter().map(option).collect();
    let [wrong_given, wrong_family, wrong_picture, wrong_locale] = wrong;
    context! {
        given_name => given_name.unwrap_or_default(),
        family_name => family_name.unwrap_or_default(),
        picture => picture.unwrap_or_default(),
        locale => locale.unwrap_or_default(),
        offered,
        picture_page,
        wrong => context! {
            given_name => wrong_given,
            family_name => wrong_family,
            picture => wrong_picture,
            locale => wrong_locale,
        },
    }
}
