//! The parts of the commands that messages suggest.

use std::path::Path;

/// The command for this program in a second shell: `quorate` if `PATH` leads to this program, else its path.
pub fn invocation() -> String {
    let Ok(own) = std::env::current_exe() else { return "quorate".to_owned() };
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found =
        std::env::split_paths(&path).map(|folder| folder.join("quorate")).find(|p| p.is_file());
    if found.and_then(|found| found.canonicalize().ok()) == own.canonicalize().ok() {
        return "quorate".to_owned();
    }
    let here = std::env::current_dir().unwrap_or_default();
    match own.strip_prefix(&here) {
        Ok(relative) => relative.display().to_string(),
        Err(_) => own.display().to_string(),
    }
}

/// The default data directory of a local cluster.
pub const DATA_DIR: &str = "./quorate-data";

/// The `--data-dir` flag that other commands need for this directory; empty for the default directory.
pub fn data_dir_flag(path: &Path) -> String {
    let is_usual = Path::new(DATA_DIR).canonicalize().is_ok_and(|usual| usual == path);
    let shown = path.display().to_string();
    match shown.contains(|c: char| !c.is_ascii_alphanumeric() && !"/._-+=:,@%".contains(c)) {
        _ if is_usual => String::new(),
        // Quoted for a shell.
        true => format!(" --data-dir '{}'", shown.replace('\'', r"'\''")),
        false => format!(" --data-dir {shown}"),
    }
}
