//! Finds long lines of Markdown and of comments, and wraps them.
//!
//! Tables, headings and code may be longer. So may the files that no change has touched since [`SINCE`].

use super::Finding;
use super::tree::{Tree, git, lines};
use std::error::Error;
use std::path::Path;

/// Most characters of a line.
const WIDTH: usize = 120;

/// The last commit without this check.
const SINCE: &str = "52ce70c1";

/// Checks the files that differ from [`SINCE`]. With `wraps`, it rewrites them instead.
pub fn check(root: &Path, tree: &Tree, wraps: bool) -> Result<Vec<Finding>, Box<dyn Error>> {
    let mut touched = git(root, &["diff", "-z", "--name-only", SINCE])?;
    touched.extend(git(root, &["ls-files", "-z", "--others", "--exclude-standard"])?);
    let mut findings = Vec::new();
    for path in touched.iter().filter(|path| !path.contains("/gen/")) {
        let Some(text) = tree.text(path) else { continue };
        let wrapped = wrap(text, path.ends_with(".md"));
        let Some(((line, _), _)) = lines(text).zip(wrapped.lines()).find(|(a, b)| a.1 != *b) else {
            continue;
        };
        if wraps {
            std::fs::write(root.join(path), wrapped)?;
        } else {
            let text = format!("more than {WIDTH} characters: run `cargo xtask tidy --wrap`");
            findings.push(Finding::new(path, line, text));
        }
    }
    Ok(findings)
}

/// Splits a line of prose into its indentation with the marks of a comment, and its text.
fn split(line: &str, is_markdown: bool) -> Option<(&str, &str)> {
    let mut text = line.trim_start();
    if !is_markdown {
        text = text.strip_prefix("//")?.trim_start_matches(['/', '!']).trim_start();
    }
    Some(line.split_at(line.len() - text.len()))
}

/// The length of the mark of a list item at the start of a text, with its space.
fn bullet(text: &str) -> Option<usize> {
    let word = text.split(' ').next()?;
    let is_number = word.strip_suffix(['.', ')']).is_some_and(|it| it.parse::<u16>().is_ok());
    (is_number || ["-", "*", "+"].contains(&word)).then_some(word.len() + 1)
}

/// True for a text that belongs to no paragraph.
fn stands_alone(text: &str) -> bool {
    let is_definition = text.starts_with('[') && text.contains("]: ");
    text.is_empty()
        || text.starts_with(['|', '#', '>', '<'])
        || text.starts_with("```")
        || is_definition
}

/// The parts between which a line may end. Code and links stay whole, and no part looks like the start of another
/// block.
fn words(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        let is_open = |it: &str| it.matches('`').count() % 2 == 1 || it.rfind('[') > it.rfind(']');
        match words.last_mut() {
            Some(last) if is_open(last) || stands_alone(word) || bullet(word).is_some() => {
                *last += &format!(" {word}");
            }
            _ => words.push(word.to_owned()),
        }
    }
    words
}

/// Fills each paragraph anew from its first long line on.
pub fn wrap(text: &str, is_markdown: bool) -> String {
    let (mut lines, mut wrapped, mut is_code) = (text.lines().peekable(), String::new(), false);
    while let Some(line) = lines.next() {
        let (margin, first) = split(line, is_markdown).unwrap_or_default();
        is_code ^= first.starts_with("```");
        if is_code || stands_alone(first) || line.chars().count() <= WIDTH || words(first).len() < 2
        {
            wrapped += &format!("{line}\n");
            continue;
        }
        let indent = format!("{margin}{}", " ".repeat(bullet(first).unwrap_or(0)));
        let continues = |(margin, text): &(&str, &str)| {
            *margin == indent && !stands_alone(text) && bullet(text).is_none()
        };
        let mut paragraph = first.to_owned();
        while let Some((_, text)) =
            lines.peek().and_then(|line| split(line, is_markdown)).filter(continues)
        {
            paragraph += &format!(" {text}");
            lines.next();
        }
        let mut words = words(&paragraph).into_iter();
        let mut line = format!("{margin}{}", words.next().unwrap_or_default());
        for word in words {
            if line.chars().count() + 1 + word.chars().count() > WIDTH {
                wrapped += &format!("{line}\n");
                line = format!("{indent}{word}");
            } else {
                line += &format!(" {word}");
            }
        }
        wrapped += &format!("{line}\n");
    }
    wrapped
}

#[cfg(test)]
mod tests {
    use super::wrap;

    #[test]
    fn paragraphs_are_wrapped_and_other_blocks_stay() {
        let long = "word ".repeat(22);
        let item = format!("    /// - {long}`a b` - c\n    ///   d\n    /// - e\n");
        let expected = format!("    /// - {}\n    ///   `a b` - c d\n    /// - e\n", long.trim());
        assert_eq!(wrap(&item, false), expected);
        assert_eq!(wrap(&expected, false), expected);
        let others = format!("| {long}{long}|\n```\n{long}{long}\n```\n{}\n", "x".repeat(130));
        assert_eq!(wrap(&others, true), others);
        let code = format!("let text = \"{long}{long}\";\n");
        assert_eq!(wrap(&code, false), code);
    }
}
