//! Logins at a company's SAML provider.

use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_harness::saml_provider::{ENTITY_ID, SamlStandIn};
use serde_json::Value;

use crate::world::World;
use crate::world::page_browser::{PageBrowser, VisitedPage};

pub(crate) const START: &str = "/v1/auth/social/corp/start?tenant_id=acme&client_id=app";
pub(crate) const IN_FINANCE: (&str, &str) = ("groups", "Finance");

pub(crate) struct CompanyProvider(SamlStandIn);

impl CompanyProvider {
    pub(crate) fn new(world: &World) -> Self {
        Self(SamlStandIn::new(world.clock.now()).unwrap())
    }

    pub(crate) fn settings(&self) -> Value {
        self.0.settings()
    }

    /// A browser after a login of the user with this `NameID`.
    pub(crate) async fn log_in<'a>(
        &self,
        world: &'a World,
        name: &str,
        attributes: &[(&str, &str)],
    ) -> PageBrowser<'a> {
        let mut browser = world.at_console(&world.services);
        let begun = browser.open(START).await;
        self.answer(world, &mut browser, begun, name, attributes).await;
        browser
    }

    /// Answers the request that `begun` sends here. Returns the page at which that ends, or `begun` if it sends none.
    pub(crate) async fn answer(
        &self,
        world: &World,
        browser: &mut PageBrowser<'_>,
        begun: VisitedPage,
        name: &str,
        attributes: &[(&str, &str)],
    ) -> VisitedPage {
        let Some(to) = begun.answer.header("location").filter(|to| to.starts_with(ENTITY_ID)) else {
            return begun;
        };
        let form = self.0.answer(to, name, attributes, world.clock.now()).unwrap();
        let fields = form.fields.each_ref().map(|(name, value)| (*name, value.as_str()));
        let taken = browser.post(&form.url.parse().unwrap(), &[], &fields).await;
        if taken.answer.status == 303 { browser.follow(&taken).await } else { taken }
    }
}
