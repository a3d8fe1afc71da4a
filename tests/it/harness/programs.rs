//! Where programs of other projects come from: the PATH, else conda-forge, by micromamba. Each package is installed alone, so
//! that nothing is downloaded that no test needs.

use std::path::{Path, PathBuf};

use tokio::process::Command;

use super::install::{INSTALLED, install, run, skip};

/// A program and the package that has it.
pub(crate) struct Packaged {
    program: &'static str,
    package: &'static str,
}

pub(crate) const CADDY: Packaged = Packaged { program: "caddy", package: "caddy=2.11.2" };
pub(crate) const ETCD: Packaged = Packaged { program: "etcd", package: "etcd=3.4.16" };
pub(crate) const GITEA: Packaged = Packaged { program: "gitea", package: "gitea=1.25.5" };
pub(crate) const GRPCURL: Packaged = Packaged { program: "grpcurl", package: "grpcurl=1.9.3" };
pub(crate) const GO: Packaged = Packaged { program: "go", package: "go=1.26.3" };
pub(crate) const HELM: Packaged = Packaged { program: "helm", package: "kubernetes-helm=4.2.0" };
pub(crate) const KUBE_APISERVER: Packaged =
    Packaged { program: "kube-apiserver", package: "kubernetes-server=1.34.3" };
pub(crate) const MINIO: Packaged = Packaged { program: "minio", package: "minio-server=2025.01.20.14.49.07" };
pub(crate) const OAUTH2_PROXY: Packaged =
    Packaged { program: "oauth2-proxy", package: "oauth2-proxy=7.15.1" };
pub(crate) const TRAEFIK: Packaged = Packaged { program: "traefik", package: "traefik=3.7.1" };
pub(crate) const VAULT: Packaged = Packaged { program: "vault", package: "vault=2.0.1" };

impl Packaged {
    /// The directory that has the program; `None` if there is no way to get it here.
    pub(crate) async fn find(&self) -> Option<PathBuf> {
        if let Some(place) = on_path(self.program).await {
            return Some(place);
        }
        if let Err(reason) = run(Command::new("micromamba").arg("--version")).await {
            skip(self.program, &format!("it is not on the PATH, and there is no micromamba ({reason})"));
            return None;
        }
        let place = install(self.program, self.package.as_bytes(), async |place| {
            // The programs need nothing of their packages' dependencies. Everything stays below the target directory.
            let mut create = Command::new("micromamba");
            create.args(["create", "--yes", "--quiet", "--no-deps", "--no-rc", "--override-channels"]);
            create
                .args(["--channel", "conda-forge", "--root-prefix"])
                .arg(Path::new(INSTALLED).join("conda"));
            run(create.arg("--prefix").arg(place).arg(self.package)).await
        })
        .await?;
        Some(place.join("bin"))
    }
}

async fn on_path(program: &str) -> Option<PathBuf> {
    let found =
        Command::new("which").arg(program).output().await.ok().filter(|found| found.status.success())?;
    let path = String::from_utf8(found.stdout).ok()?;
    Path::new(path.trim()).parent().map(Path::to_owned)
}

/// The directory of `prometheus` and `promtool`. The package of conda-forge lacks the second.
pub(crate) async fn find_prometheus() -> Option<PathBuf> {
    let place = on_path("prometheus").await.filter(|place| place.join("promtool").exists());
    if place.is_none() {
        skip("prometheus", "it is not on the PATH with promtool; `scripts/setup all` installs both");
    }
    place
}

/// The `app.ini` of a Gitea at `http://localhost:PORT` that needs no network.
pub(crate) fn gitea_settings(port: u16) -> String {
    format!(
        "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {port}\nROOT_URL = http://localhost:{port}/\nOFFLINE_MODE = true\n\
         DISABLE_SSH = true\n[database]\nDB_TYPE = sqlite3\n[security]\nINSTALL_LOCK = true\n\
         PASSWORD_HASH_ALGO = pbkdf2_v1\n"
    )
}
