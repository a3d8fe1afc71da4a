//! The file in which `hellojohn login` keeps its refresh token. Each URL has its own, so a token never goes to another server.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hellojohn_client::{ApiClient, CallError, TokenClient, secret_in};
use hellojohn_crypto::secret::SecretString;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

const LOCK_PAUSE: Duration = Duration::from_millis(50);
/// Together longer than another command waits for its response.
const LOCK_ATTEMPTS: u32 = 1200;

#[derive(Serialize, Deserialize)]
struct SavedLogin {
    client: TokenClient,
    refresh_token: String,
}

#[derive(Debug)]
pub(super) struct LoginFile {
    directory: PathBuf,
    path: PathBuf,
}

impl LoginFile {
    /// The file for the URL of `api`; `None` without a home directory. A dotenv file cannot move it.
    pub(super) fn of(context: &CommandContext<'_>, api: &ApiClient) -> Option<Self> {
        let named = |name: &str| context.env.get(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let state =
            named("XDG_STATE_HOME").or_else(|| named("HOME").map(|home| home.join(".local/state")))?;
        let directory = state.join("hellojohn/logins");
        let name = utf8_percent_encode(api.base().as_str(), NON_ALPHANUMERIC);
        Some(Self { path: directory.join(format!("{name}.json")), directory })
    }

    /// The same, if the user has logged in there.
    pub(super) fn find(context: &CommandContext<'_>, api: &ApiClient) -> Option<Self> {
        Self::of(context, api).filter(|file| file.path.exists())
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) async fn save(
        &self,
        client: TokenClient,
        refresh_token: &SecretString,
    ) -> Result<(), CommandError> {
        let _lock = self.lock().await.map_err(|error| self.unusable(&error))?;
        self.write(client, refresh_token).map_err(|error| self.unusable(&error))
    }

    /// Returns a new access token, and stores the next refresh token.
    pub(super) async fn refresh(&self, api: &ApiClient) -> Result<SecretString, CommandError> {
        let (_lock, login) = self.read().await.map_err(|error| self.unusable(&error))?;
        let grant = [("grant_type", "refresh_token"), ("refresh_token", login.refresh_token.as_str())];
        let tokens = match api.post_oauth(&login.client, "token", &grant).await {
            Err(CallError::Refused(refusal)) if matches!(refusal.status, 400 | 401) => {
                let ended = CommandError::new(ExitKind::NotAuthorised, "the stored login has ended");
                return Err(ended.because(refusal.detail).remedy("run 'hellojohn login' again"));
            }
            other => other?,
        };
        self.write(login.client, &secret_in(&tokens, "refresh_token")?)
            .map_err(|error| self.unusable(&error))?;
        Ok(secret_in(&tokens, "access_token")?)
    }

    /// Ends the session, and then removes the file.
    pub(super) async fn revoke(&self, api: &ApiClient) -> Result<(), CommandError> {
        let (_lock, login) = self.read().await.map_err(|error| self.unusable(&error))?;
        match api.post_oauth(&login.client, "revoke", &[("token", login.refresh_token.as_str())]).await {
            // The session has ended with its client.
            Err(CallError::Refused(refusal)) if refusal.code == "invalid_client" => {}
            Err(error) => return Err(error.into()),
            Ok(_) => {}
        }
        fs::remove_file(&self.path).map_err(|error| self.unusable(&error))
    }

    /// Two commands that used the same refresh token could end the session.
    async fn lock(&self) -> io::Result<File> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        let file = File::create(self.path.with_extension("lock"))?;
        for _ in 0..LOCK_ATTEMPTS {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(LOCK_PAUSE).await,
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
        Err(io::Error::other("another command holds its lock"))
    }

    /// The lock, and the content.
    async fn read(&self) -> io::Result<(File, SavedLogin)> {
        let lock = self.lock().await?;
        // The parser's error could quote the token.
        let login =
            serde_json::from_slice(&fs::read(&self.path)?).map_err(|_| io::Error::other("it is damaged"))?;
        Ok((lock, login))
    }

    /// Only its owner can read a temporary file.
    fn write(&self, client: TokenClient, refresh_token: &SecretString) -> io::Result<()> {
        let mut file = NamedTempFile::new_in(&self.directory)?;
        serde_json::to_writer(
            &mut file,
            &SavedLogin { client, refresh_token: refresh_token.expose().to_owned() },
        )?;
        file.persist(&self.path)?;
        Ok(())
    }

    fn unusable(&self, error: &io::Error) -> CommandError {
        CommandError::failed(format!("cannot use {}: {error}", self.path.display()))
            .remedy("make its directory writable or set XDG_STATE_HOME, and run 'hellojohn login' again")
    }
}
