//! Runs Python with installed packages, and checks our Python sources with ruff and mypy.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use crate::tools::{finish_within, texts};

/// How long pip, a checker or a test program may take.
const LIMIT: Duration = Duration::from_secs(300);

/// Where ruff and mypy are installed.
const CHECKERS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/python-checkers");

/// Runs Python in a folder of this workspace, with the packages in `packages`. Returns both outputs, as an error if Python fails.
pub fn run(folder: &str, packages: &str, arguments: &[&str]) -> Result<String, String> {
    let mut command = Command::new("python3");
    command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
    command.env("PYTHONPATH", packages).env("PYTHONDONTWRITEBYTECODE", "1").args(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish_within(LIMIT, command, "").ok_or(format!("{arguments:?} does not end"))?;
    let (stdout, stderr) = texts(&output);
    if output.status.success() { Ok(stdout + &stderr) } else { Err(stdout + &stderr) }
}

/// Installs the packages that a file in the folder lists.
pub fn install(folder: &str, packages: &str, list: &str) -> Result<String, String> {
    let pip = ["-m", "pip", "install", "-q", "--upgrade", "--target", packages, "-r", list];
    run(folder, packages, &pip)
}

/// Panics unless the sources in the folder pass the linter, the formatter and the type checker.
pub fn check_sources(folder: &str, packages: &str) {
    static INSTALLED: OnceLock<Result<String, String>> = OnceLock::new();
    let installed = INSTALLED.get_or_init(|| install("python", CHECKERS, "checkers.txt"));
    installed.as_ref().expect("ruff and mypy are installed");
    let (path, cache) = (format!("{CHECKERS}:{packages}"), format!("--cache-dir={packages}/cache"));
    for check in [&["ruff", "check"][..], &["ruff", "format", "--check"], &["mypy", "--strict"]] {
        let checked = run(folder, &path, &[&["-m"], check, &[&cache, "."]].concat());
        checked.unwrap_or_else(|why| panic!("{check:?}: {why}"));
    }
}
