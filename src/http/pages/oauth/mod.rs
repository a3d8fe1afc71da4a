//! The pages within a flow of OAuth: consent, the code of a device, the choice of an organization, and logout.

pub(super) mod consent;
pub(super) mod device;
pub(super) mod form_post;
pub(super) mod logout;
pub(super) mod organization_choice;
pub(super) mod site_fragment;
