//! The way to standard output and standard error. The macros here replace those of the standard library in the whole crate.
//!
//! Those panic when the reader has closed the pipe, as in `quorate check … | head`, and the panic replaces the exit code, which
//! for [`crate::check`] is the verdict.
//!
//! Other users write the names and values that a command prints, and a terminal obeys the control characters in them. So a
//! terminal gets those as escapes such as `\x1b`. A pipe or a file gets every byte as it is.

use std::fmt;
use std::io::{self, IsTerminal, Write};

/// The exit code when standard output cannot be written: `EX_IOERR` of BSD's sysexits, far from the commands' 1 and 2.
const OUTPUT_FAILED: i32 = 74;

macro_rules! print {
    ($($words:tt)*) => { $crate::out::write(format_args!($($words)*)) };
}

macro_rules! println {
    () => { print!("\n") };
    ($($words:tt)*) => { print!("{}\n", format_args!($($words)*)) };
}

macro_rules! eprint {
    ($($words:tt)*) => { $crate::out::write_error(format_args!($($words)*)) };
}

macro_rules! eprintln {
    ($($words:tt)*) => { eprint!("{}\n", format_args!($($words)*)) };
}

/// Whether a character controls a terminal, breaks a line or changes the direction of writing.
pub fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Text with escapes for bytes that are not UTF-8, and for control characters other than those in `kept`.
fn escaped(bytes: &[u8], kept: &[char]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for (at, character) in chunk.valid().char_indices() {
            // A line may end as on Windows.
            let meant = if chunk.valid()[at..].starts_with("\r\n") { '\n' } else { character };
            match u32::from(character) {
                _ if !is_control(character) || kept.contains(&meant) => text.push(character),
                code @ ..0x20 => text += &format!("\\x{code:02x}"),
                // JSON has these characters unescaped, and stays valid with this form.
                code => text += &format!("\\u{code:04x}"),
            }
        }
        text.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    text
}

/// Lines that a terminal shows and does not obey.
pub fn harmless(bytes: &[u8]) -> String {
    escaped(bytes, &['\n', '\t'])
}

/// A cell of a table. On a terminal it stays in its line and its column.
pub fn cell(text: &str) -> String {
    if text.contains(is_control) && io::stdout().is_terminal() {
        escaped(text.as_bytes(), &[])
    } else {
        text.to_owned()
    }
}

/// Writes and flushes. A terminal gets the bytes [`harmless`].
pub fn send(mut stream: impl Write + IsTerminal, bytes: &[u8]) -> io::Result<()> {
    match stream.is_terminal() {
        true => stream.write_all(harmless(bytes).as_bytes())?,
        false => stream.write_all(bytes)?,
    }
    stream.flush()
}

/// Writes to standard error, where a failure cannot be reported.
pub fn write_error(words: fmt::Arguments) {
    let _ = send(io::stderr().lock(), words.to_string().as_bytes());
}

/// Replaces the line of the terminal that standard error is.
pub fn replace_line(text: &str) {
    let _ = write!(io::stderr(), "\r\x1b[K{}", escaped(text.as_bytes(), &[]));
}

/// Writes to standard output. Output to a closed pipe is dropped; any other error ends the process.
pub fn write(words: fmt::Arguments) {
    match send(io::stdout().lock(), words.to_string().as_bytes())
        .map_err(|error| (error.kind(), error))
    {
        Ok(()) | Err((io::ErrorKind::BrokenPipe, _)) => {}
        Err((_, error)) => {
            eprintln!("quorate: standard output: {error}");
            std::process::exit(OUTPUT_FAILED);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_what_a_terminal_would_obey_is_escaped() {
        let plain = "größe\t\\ \"a\"\r\nb\n";
        assert_eq!(super::harmless(plain.as_bytes()), plain);
        let bytes = ["\x1b[2J\r\x07\x7f\u{9b}\u{202e}".as_bytes(), b"\x9b"].concat();
        assert_eq!(super::harmless(&bytes), r"\x1b[2J\x0d\x07\u007f\u009b\u202e\x9b");
    }
}
