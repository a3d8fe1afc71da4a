//! The `hellojohn` binary.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// A request makes some hundred small allocations, many of which another thread frees.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    hellojohn::commands::main()
}
