//! A protected site believes its headers. So users cannot edit an attribute that fills one.

use super::invalid;
use crate::documents::{AttributeAccess, Client, Tenant};
use crate::outcome::Reject;
use crate::state::TenantEntry;
use crate::validate::DocumentErrors;

/// The client's headers that users could choose, each with its attribute.
fn writable_headers<'a>(client: &'a Client, tenant: &Tenant) -> Vec<(&'a String, &'a String)> {
    let Some(proxy) = &client.proxy else { return Vec::new() };
    let is_writable = |name: &String| {
        tenant.settings.attributes.get(name).is_some_and(|attribute| attribute.user == AttributeAccess::Write)
    };
    proxy.attribute_headers().filter(|(_, attribute)| is_writable(attribute)).collect()
}

pub(super) fn check_header_sources(client: &Client, tenant: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    for (header, attribute) in writable_headers(client, tenant) {
        let message = format!(
            "users can change this attribute; use a new attribute that they cannot write, or set \
             settings.attributes.{attribute}.user to read and then check the stored values, which users chose"
        );
        errors.add(format!("proxy.headers.{header}"), "writable_attribute", message);
    }
    errors.into_result().map_err(invalid)
}

pub(super) fn check_writable_attributes(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    if before.tenant.settings.attributes != after.settings.attributes
        && let Some((client_id, (header, attribute))) =
            before.clients.iter().find_map(|(id, client)| Some((id, writable_headers(client, after).pop()?)))
    {
        let message = format!(
            "users could choose the header {header} of the client {client_id}; take it out of its proxy.headers first"
        );
        errors.add(format!("settings.attributes.{attribute}.user"), "attribute_in_use", message);
    }
    errors.into_result().map_err(invalid)
}
