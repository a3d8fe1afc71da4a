//! `console`: the administrators' pages, on a listener of their own.

use std::path::PathBuf;

use crate::ServerConfig;
use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::existing_directory;
use crate::value::net::{self, ListenAddr};
use crate::value::url::{self, BaseUrl};

section! {
    /// The console.
    pub struct ConsoleConfig in "console" {
        /// Where the console listens: `host:port`, or `:port` for every interface. The console uses the certificate of
        /// the public listener.
        addr: Option<ListenAddr> = Unset("no console"), env ["UI_SERVER_ADDR"], Public, net::listen_addr;
        /// The URL at which administrators reach the console: scheme, host and port. A login redirects to this URL, so
        /// set the same value on every node.
        public_url: Option<String> = Unset("that of console.addr on this machine"),
            env ["CONSOLE_PUBLIC_URL"], Public, url::origin;
        /// A directory with your own single-page application, which replaces the console. Its origin may call the API
        /// without cookies.
        dir: Option<PathBuf> = Unset("the built-in console"), env ["ADMIN_UI_DIR"], Public, existing_directory;
    }
}

impl ConsoleConfig {
    /// Checks the settings, and fills the public address in.
    pub(crate) fn complete(&mut self, server: &ServerConfig, intake: &mut SectionReader<'_>) {
        if self.addr.as_ref().is_some_and(|addr| addr.port != 0 && *addr == server.addr) {
            intake.conflict(
                &["console.addr", "server.addr"],
                "is the address of the public listener",
                "use another port",
            );
        }
        if self.dir.is_some() && self.addr.is_none() {
            intake.warn("console.dir", "is not served; set console.addr (UI_SERVER_ADDR)");
        }
        let url = match (&self.public_url, &self.addr) {
            (Some(url), _) => BaseUrl::parse(url).ok(),
            (None, Some(addr)) => BaseUrl::of_listener(addr, server.tls().is_some()).ok(),
            (None, None) => None,
        };
        if url.as_ref().is_some_and(|url| !url.is_https() && !url.is_loopback()) {
            intake.warn(
                "console.public_url",
                "administrators' sessions are sent without encryption; use https",
            );
        }
        if server.https_only && url.as_ref().is_some_and(|url| !url.is_https()) {
            intake.warn(
                "console.public_url",
                "server.https_only refuses the console at an http URL; use https",
            );
        }
        self.public_url = url.map(|url| url.as_str().to_owned());
    }
}
