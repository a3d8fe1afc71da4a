//! Load for the benchmarks: writes to hellojohn, or to etcd for comparison. `--help` lists what it can do. The scripts
//! The benchmarks and `scripts/soak` run it.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use mimalloc::MiMalloc;

mod bare;
mod bench;
mod etcd;
mod fill;
mod hellojohn;
mod mail_sink;
mod mann_whitney;
mod signatures;
mod silence;
mod target;
mod timing;
mod users;

use target::Target;

/// That of the product, for whose yardsticks it would not do to have another.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Write load against a three-node cluster.
#[derive(Debug, Parser)]
struct LoadCli {
    #[command(subcommand)]
    command: LoadCommand,
}

#[derive(Debug, Subcommand)]
enum LoadCommand {
    /// Measure writes per second and their latency; prints one JSON object.
    Bench {
        #[command(flatten)]
        load: LoadOptions,
        /// Seconds to measure, after one second of warming up.
        #[arg(long, default_value_t = 10)]
        seconds: u64,
        /// Writes per second of all clients together; as many as they can without it.
        #[arg(long)]
        rate: Option<u32>,
        /// File for one line a write: when it began, in milliseconds since the epoch, and how many it took.
        #[arg(long)]
        samples: Option<PathBuf>,
    },
    /// Write tenants, and clients of each (hellojohn only); prints one JSON object.
    Fill {
        #[command(flatten)]
        load: LoadOptions,
        /// Tenants to write.
        #[arg(long)]
        tenants: u64,
        /// Clients of each tenant.
        #[arg(long, default_value_t = 10)]
        each: u64,
        /// Number that stands in every document: another one changes all of them.
        #[arg(long, default_value_t = 0)]
        round: u64,
    },
    /// Play users and administrators on the user plane (hellojohn only); prints one JSON object.
    Users(users::UserLoad),
    /// Serve copies of answers with axum and nothing else, the yardstick of answers that are ready in memory, until it is ended.
    Bare(bare::Bare),
    /// Measure what signatures cost; prints one JSON object for each algorithm.
    Signatures(signatures::Signatures),
    /// Measure how long refusals take by why they are refused (hellojohn only); prints one JSON object.
    Timing(timing::Timing),
    /// Let everybody connect to a port and answer nothing, until it is ended.
    Silence {
        /// The port, on 127.0.0.1.
        #[arg(long)]
        port: u16,
    },
}

/// What all commands need.
#[derive(Debug, Args)]
struct LoadOptions {
    /// What is written to.
    #[arg(long, value_enum)]
    target: TargetKind,
    /// Base URL of a node; once for each node.
    #[arg(long = "url", required = true)]
    urls: Vec<String>,
    /// File with a bearer token of an administrator (hellojohn only).
    #[arg(long)]
    token_file: Option<PathBuf>,
    /// Clients that write at the same time, each to a document of its own.
    #[arg(long, default_value_t = 8)]
    clients: usize,
    /// Bytes of a written value: the JSON body of a PUT, the value of a put.
    #[arg(long, default_value_t = 128)]
    value_bytes: usize,
    /// Longest wait for an answer, in milliseconds.
    #[arg(long, default_value_t = 5000)]
    timeout_ms: u64,
    /// First part of the names of the documents.
    #[arg(long, default_value = "load")]
    prefix: String,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum TargetKind {
    Hellojohn,
    Etcd,
}

impl LoadOptions {
    fn target(&self) -> Result<Target, String> {
        let timeout = Duration::from_millis(self.timeout_ms);
        match self.kind()? {
            (TargetKind::Hellojohn, Some(token)) => Target::hellojohn(self.urls.clone(), &token, timeout),
            (TargetKind::Hellojohn, None) => Err("--token-file is needed to write to hellojohn".to_owned()),
            (TargetKind::Etcd, _) => Target::etcd(self.urls.clone(), timeout),
        }
    }

    fn kind(&self) -> Result<(TargetKind, Option<String>), String> {
        let read = |path: &PathBuf| {
            std::fs::read_to_string(path).map_err(|error| format!("--token-file {}: {error}", path.display()))
        };
        Ok((self.target, self.token_file.as_ref().map(read).transpose()?))
    }

    /// Name of the document that a client writes to.
    fn key(&self, client: usize) -> String {
        format!("{}-{client}", self.prefix)
    }
}

fn main() -> ExitCode {
    let cli = LoadCli::parse();
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return failed(&format!("no runtime: {error}")),
    };
    let result = runtime.block_on(async {
        match cli.command {
            LoadCommand::Bench { load, seconds, rate, samples } => {
                let pace = bench::WriteRate { length: Duration::from_secs(seconds), rate };
                bench::run(&load, pace, samples.as_deref()).await
            }
            LoadCommand::Fill { load, tenants, each, round } => {
                fill::run(&load, fill::Size { tenants, each, round }).await
            }
            LoadCommand::Users(load) => users::run(load).await,
            LoadCommand::Bare(bare) => bare::run(bare).await,
            LoadCommand::Signatures(signatures) => signatures::run(&signatures),
            LoadCommand::Timing(timing) => timing::run(&timing).await,
            LoadCommand::Silence { port } => silence::run(port).await,
        }
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => failed(&error),
    }
}

fn failed(error: &str) -> ExitCode {
    eprintln!("load: {error}");
    ExitCode::FAILURE
}
