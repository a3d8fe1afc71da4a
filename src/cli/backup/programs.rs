//! Runs `pg_dump` and `pg_restore`. A dump goes through a pipe, so it is never on a disk in clear.

use std::process::Stdio;

use hellojohn_crypto::backup_stream::MAX_FRAME;
use hellojohn_store::DumpSchema;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};

use super::archive::{BackupReader, BackupWriter};
use super::failed;
use crate::cli::context::CommandContext;
use crate::cli::error::CommandError;

/// Most bytes of a program's error output that are kept.
const MAX_ERRORS: u64 = 16 * 1024;

pub(super) struct PostgresPrograms {
    /// All that they get of this process's environment, which has the master keys.
    search_paths: Vec<(String, String)>,
}

impl PostgresPrograms {
    pub(super) fn new(context: &CommandContext<'_>) -> Self {
        let variable = |name: &str| Some((name.to_owned(), context.env.get(name)?.clone()));
        Self { search_paths: ["PATH", "LD_LIBRARY_PATH"].into_iter().filter_map(variable).collect() }
    }

    /// Writes the dump as the next part.
    pub(super) async fn dump(
        &self,
        schema: &DumpSchema,
        writer: &mut BackupWriter<'_, '_>,
    ) -> Result<(), CommandError> {
        // Without the quotes, the name would be a pattern.
        let only = format!("--schema=\"{}\"", schema.name.replace('"', "\"\""));
        let mut child =
            self.start("pg_dump", &["--format=custom", "--lock-wait-timeout=300000", &only], schema)?;
        let mut dump = child.stdout.take().ok_or_else(|| failed("pg_dump has no output"))?;
        let copy = async {
            let mut frame = Vec::with_capacity(MAX_FRAME);
            while (&mut dump).take(MAX_FRAME as u64).read_to_end(&mut frame).await.map_err(failed)? > 0 {
                writer.write(&frame).await?;
                frame.clear();
            }
            Ok::<(), CommandError>(())
        };
        futures::future::try_join(copy, wait_for_success("pg_dump", child)).await?;
        writer.end_part().await
    }

    /// Restores the next part in one transaction.
    pub(super) async fn restore(
        &self,
        schema: &DumpSchema,
        reader: &mut BackupReader<'_>,
    ) -> Result<(), CommandError> {
        // With --schema, pg_restore fills the schema and does not create it.
        let only = format!("--schema={}", schema.name);
        let options = ["--single-transaction", "--no-owner", "--no-privileges", "--no-tablespaces", &only];
        let mut child = self.start("pg_restore", &options, schema)?;
        let mut input = child.stdin.take().ok_or_else(|| failed("pg_restore has no input"))?;
        let copy = async move {
            while let Some(content) = reader.read().await? {
                if input.write_all(content.expose()).await.is_err() {
                    // The program has ended, and its exit code says how.
                    return reader.skip_part().await;
                }
            }
            Ok::<(), CommandError>(())
        };
        futures::future::try_join(copy, wait_for_success("pg_restore", child)).await.map(drop)
    }

    fn start(&self, program: &str, options: &[&str], schema: &DumpSchema) -> Result<Child, CommandError> {
        let mut command = Command::new(program);
        // pg_restore connects only with --dbname. The environment has the rest of the connection.
        command.args(["--no-password", "--dbname=application_name=hellojohn-backup"]).args(options);
        command.env_clear().envs(self.search_paths.clone()).envs(schema.libpq_variables());
        // libpq would offer the certificate in ~/.postgresql to a tenant's server.
        command.env("HOME", "/nonexistent");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command.spawn().map_err(|error| {
            CommandError::usage(format!("{program} cannot be started: {error}")).remedy(
                "install postgresql-client, or set BACKUP_DATABASES=0 if you back up PostgreSQL yourself",
            )
        })
    }
}

async fn wait_for_success(program: &str, mut child: Child) -> Result<(), CommandError> {
    let mut errors = Vec::new();
    if let Some(mut pipe) = child.stderr.take() {
        (&mut pipe).take(MAX_ERRORS).read_to_end(&mut errors).await.map_err(failed)?;
        tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await.map_err(failed)?;
    }
    let status = child.wait().await.map_err(failed)?;
    if status.success() {
        return Ok(());
    }
    let errors = String::from_utf8_lossy(&errors);
    // The other lines are the server's details, which can quote a row.
    let own = errors.lines().enumerate().filter(|(number, line)| *number == 0 || line.starts_with(program));
    let failure = CommandError::failed(format!("{program} failed ({status})")).remedy(format!(
        "check the rights of the database's user, and that {program} has the server's major version"
    ));
    Err(own.take(5).fold(failure, |failure, (_, line)| failure.because(line)))
}
