//! The steps that one page shows in turn. The parameter `step` of its URL names the step, so that a GET shows it again.
//!
//! A page that answers a form keeps its status. Its script puts the URL of its step into the browser's history in place of the
//! form, so that a reload and the back button send nothing twice. A page names that URL in the value `step_url`.

/// A step of a page. Anybody can put it into a link, so it proves nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PageStep {
    /// The user has seen the page. If nothing is left to do there, they have come back, and are not led on without a click.
    Shown,
    /// A code or a link is on its way.
    Sent,
    /// A new user has entered the mailed code, and fills in their profile.
    Profile,
    /// The user gives up the waiting TOTP secret.
    Anew,
    /// The page shows new recovery codes.
    Codes,
    /// The user has saved them.
    Saved,
    /// A mailed link has done its work.
    Done,
}

impl PageStep {
    /// The parameter of a page's URL.
    pub(super) const PARAMETER: &'static str = "step";

    pub(super) fn parse(name: &str) -> Option<Self> {
        [Self::Shown, Self::Sent, Self::Profile, Self::Anew, Self::Codes, Self::Saved, Self::Done]
            .into_iter()
            .find(|step| step.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Shown => "shown",
            Self::Sent => "sent",
            Self::Profile => "profile",
            Self::Anew => "anew",
            Self::Codes => "codes",
            Self::Saved => "saved",
            Self::Done => "done",
        }
    }
}
