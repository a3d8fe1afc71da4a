//! Chooses and runs `pg_dump` and `pg_restore`. A dump goes through a pipe, so it is never on a disk in clear.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{env, fs};

use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::CommandError;
use hellojohn_crypto::backup_stream::MAX_FRAME;
use hellojohn_store::maintenance::{DumpSchema, DumpSnapshot, quoted};
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, Command};

use super::archive::{BackupReader, BackupWriter, RowCounts};
use super::failed;
use super::manifest::DumpedDatabase;
use super::part_errors::PartFailure;

/// Most bytes of a program's error output that are kept.
const MAX_ERRORS: u64 = 16 * 1024;

/// Where Debian and Red Hat keep each major version: a directory, and the start of the names in it.
const PACKAGES: [(&str, &str); 2] = [("/usr/lib/postgresql", ""), ("/usr", "pgsql-")];

/// `pg_dump` or `pg_restore` in one major version.
pub(super) struct PostgresProgram {
    name: &'static str,
    path: PathBuf,
    pub(super) version: u32,
    /// All that it gets of this process's environment, which has the master keys.
    search_paths: Vec<(String, String)>,
}

/// Whether a server takes what tools of this version write. From 17 on, they set `transaction_timeout`.
fn restores_into(tools: u32, server: u32) -> bool {
    tools < 17 || server >= 17
}

/// The oldest `pg_restore` that reads a dump with this header.
pub(super) fn oldest_reader(dump: &[u8]) -> u32 {
    match dump.strip_prefix(b"PGDMP\x01") {
        Some([16..=u8::MAX, ..]) => 17,
        Some([15, ..]) => 16,
        _ => 12,
    }
}

impl PostgresProgram {
    /// A `pg_dump` whose dump can be restored to this server.
    pub(super) async fn to_dump(
        schema: &DumpSchema,
        context: &CommandContext<'_>,
    ) -> Result<Self, CommandError> {
        Self::choose("pg_dump", schema.version, schema, context).await
    }

    /// A `pg_restore` of version `oldest` or later that can write to this server.
    pub(super) async fn to_restore(
        oldest: u32,
        schema: &DumpSchema,
        context: &CommandContext<'_>,
    ) -> Result<Self, CommandError> {
        if !restores_into(oldest, schema.version) {
            let what =
                format!("the dump needs PostgreSQL {oldest} or later, and the server has {}", schema.version);
            return Err(CommandError::usage(what)
                .remedy("use a newer server, or take the dump out with 'hellojohn backup extract'"));
        }
        Self::choose("pg_restore", oldest, schema, context).await
    }

    /// Prefers the version that is nearest to the server's.
    async fn choose(
        name: &'static str,
        oldest: u32,
        schema: &DumpSchema,
        context: &CommandContext<'_>,
    ) -> Result<Self, CommandError> {
        let variable = |name: &str| Some((name.to_owned(), context.env.get(name)?.clone()));
        let search_paths: Vec<_> = ["PATH", "LD_LIBRARY_PATH"].into_iter().filter_map(variable).collect();
        let (best, mut found) = (oldest.max(schema.version), Vec::new());
        for directory in directories(context) {
            let mut program =
                Self { name, path: directory.join(name), version: 0, search_paths: search_paths.clone() };
            let Some(version) = program.ask_version(schema).await else { continue };
            program.version = version;
            if version == best {
                return Ok(program);
            }
            if !found.iter().any(|known: &Self| known.version == version) {
                found.push(program);
            }
        }
        let versions: Vec<String> =
            found.iter().map(|one| format!("{} in {}", one.version, one.path.display())).collect();
        found.retain(|program| program.version >= oldest && restores_into(program.version, schema.version));
        found.into_iter().min_by_key(|program| program.version.abs_diff(best)).ok_or_else(|| {
            CommandError::usage(format!("{name} cannot be started in a version that fits PostgreSQL {}", schema.version))
                .because(format!("found: {}", if versions.is_empty() { "none".to_owned() } else { versions.join(", ") }))
                .remedy(format!(
                    "install postgresql-client-{best} or add it to the PATH, or set BACKUP_DATABASES=0 if you back up PostgreSQL yourself"
                ))
        })
    }

    /// Debian's wrapper chooses a version by the environment, so that is the one of the real run.
    async fn ask_version(&self, schema: &DumpSchema) -> Option<u32> {
        let output = self.command(schema).arg("--version").output().await.ok()?;
        let text = String::from_utf8_lossy(&output.stdout);
        text.split(|c: char| !c.is_ascii_digit()).find_map(|number| number.parse().ok())
    }

    /// Writes the rows of the snapshot as the next part.
    pub(super) async fn dump(
        &self,
        schema: &DumpSchema,
        mut snapshot: DumpSnapshot,
        writer: &mut BackupWriter<'_, '_>,
    ) -> Result<(), PartFailure> {
        let name = quoted(&schema.name);
        let mut options =
            vec![format!("--schema={name}"), format!("--snapshot={}", snapshot.export().await?)];
        let foreign = snapshot.foreign_relations().await?;
        options.extend(foreign.iter().map(|table| format!("--exclude-table={name}.{}", quoted(table))));
        // The count also locks the tables, so that nobody empties one before pg_dump does.
        let counts = serde_json::to_vec(&snapshot.count_rows().await?).map_err(failed)?;
        let mut child = self.start(&["--format=custom", "--lock-wait-timeout=300000"], &options, schema)?;
        let mut dump = child.stdout.take().ok_or_else(|| failed("pg_dump has no output"))?;
        let copy = async {
            let mut frame = Vec::with_capacity(MAX_FRAME);
            while (&mut dump).take(MAX_FRAME as u64).read_to_end(&mut frame).await.map_err(failed)? > 0 {
                writer.write(&frame).await?;
                frame.clear();
            }
            Ok(())
        };
        let ended = async { wait_for_success(self.name, child).await.map_err(PartFailure::Source) };
        futures::future::try_join(copy, ended).await?;
        writer.write(&counts).await?;
        Ok(writer.end_part().await?)
    }

    /// Restores the next part in one transaction, and returns the counts that it was saved with.
    pub(super) async fn restore(
        &self,
        database: &DumpedDatabase,
        schema: &DumpSchema,
        reader: &mut BackupReader<'_>,
    ) -> Result<Option<RowCounts>, CommandError> {
        let options = ["--single-transaction", "--no-owner", "--no-privileges", "--no-tablespaces"];
        // With --schema, pg_restore fills the schema and does not create it.
        let mut child = self.start(&options, &[format!("--schema={}", database.schema)], schema)?;
        let input = child.stdin.take().ok_or_else(|| failed("pg_restore has no input"))?;
        // If the program has ended early, its exit code says how.
        let ((counts, _written), ()) =
            futures::future::try_join(reader.copy_dump(database, input), wait_for_success(self.name, child))
                .await?;
        Ok(counts)
    }

    fn command(&self, schema: &DumpSchema) -> Command {
        let mut command = Command::new(&self.path);
        command.env_clear().envs(self.search_paths.clone()).envs(schema.libpq_variables());
        // libpq would offer the certificate in ~/.postgresql to a tenant's server.
        command.env("HOME", "/nonexistent");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command
    }

    fn start(&self, options: &[&str], more: &[String], schema: &DumpSchema) -> Result<Child, CommandError> {
        let mut command = self.command(schema);
        // pg_restore connects only with --dbname. The environment has the rest of the connection.
        command
            .args(["--no-password", "--dbname=application_name=hellojohn-backup"])
            .args(options)
            .args(more);
        command
            .spawn()
            .map_err(|error| CommandError::usage(format!("{} cannot be started: {error}", self.name)))
    }
}

/// Those of the `PATH`, and then those of the system's packages.
fn directories(context: &CommandContext<'_>) -> Vec<PathBuf> {
    let path = context.env.get("PATH").map_or("/usr/local/bin:/usr/bin", String::as_str);
    let mut all: Vec<PathBuf> = env::split_paths(path).collect();
    for (parent, start) in PACKAGES {
        let names = fs::read_dir(parent).into_iter().flatten().flatten().map(|entry| entry.file_name());
        all.extend(
            names
                .filter(|name| name.to_string_lossy().starts_with(start))
                .map(|name| Path::new(parent).join(name).join("bin")),
        );
    }
    all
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
    let failure = CommandError::failed(format!("{program} failed ({status})"))
        .remedy("check the rights of the database's user");
    Err(own.take(5).fold(failure, |failure, (_, line)| failure.because(line)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_by_newer_tools_needs_a_newer_server() {
        let oldest = [14, 15, 16].map(|minor| oldest_reader(&[b"PGDMP".as_slice(), &[1, minor, 0]].concat()));
        assert_eq!(oldest.map(|tools| restores_into(tools, 15)), [true, true, false]);
        assert_eq!(oldest.map(|tools| restores_into(tools, 18)), [true; 3]);
    }
}
