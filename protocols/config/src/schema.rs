//! Validation by a JSON Schema, which describes one object with all keys of an app.
//!
//! Values are text. If the schema wants another type for a key, and the value is valid JSON, the value is validated as
//! that JSON: `8080` is a string for `"type": "string"` and a number for `"type": "integer"`. A program gets the text, so an
//! integer must consist of digits, and only arrays and objects may have spaces around them.
//!
//! A member runs schemas that its clients wrote. So a schema loads no file and no URL, and the size and the depth of the
//! schema are limited after all its references are expanded.

use crate::error::{Error, check_limit, shortened};
use crate::{MAX_VALUE_BYTES, Values};
use boon::{CompileError, Compiler, ErrorKind, InstanceToken, SchemaIndex, Schemas};
use boon::{SchemeUrlLoader, ValidationError};
use quorate_base::mutant;
use serde_json::Value;
use std::collections::BTreeSet;

/// The base URL of the schema, which the validator requires.
const URL: &str = "quorate:///schema";
/// Most levels of JSON in the expanded schema.
const MAX_DEPTH: usize = 32;
/// Most JSON values in the expanded schema.
const MAX_NODES: usize = 10_000;
/// Most pairs of a subschema and a JSON value, each of which may produce an error.
const MAX_CHECKS: usize = 2_000_000;
/// Most bytes of all compiled patterns, of one pattern, and the least that a pattern counts.
const PATTERN_BYTES: [usize; 3] = [4 << 20, 1 << 20, 16 << 10];
/// How often values are converted. One conversion may switch on an `if`, whose `then` asks for another one.
const ROUNDS: usize = 4;
/// Most violations in a message.
const MAX_REPORTED: usize = 5;

/// A compiled schema.
pub(crate) struct Schema {
    schemas: Schemas,
    root: SchemaIndex,
    subschemas: usize,
}

/// Makes one short line of a text that may quote a user's schema or value.
fn line(text: impl std::fmt::Display, bytes: usize) -> String {
    shortened(&text.to_string(), bytes).replace(char::is_control, " ")
}

fn invalid(why: impl std::fmt::Display) -> Error {
    Error::Invalid(format!("the schema is invalid: {}", line(why, 600)))
}

impl Schema {
    pub fn compile(text: &str) -> Result<Schema, Error> {
        check_limit("the size of the schema in bytes", text.len(), MAX_VALUE_BYTES)?;
        let json: Value = serde_json::from_str(text).map_err(invalid)?;
        let mut expansion = Expansion::default();
        expansion.visit(&json, &json, 0)?;
        if expansion.has_reference && expansion.has_inner_id {
            return Err(invalid("a schema with \"$ref\" may have an id only at its top"));
        }
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        // The default loader reads files. This loader knows no scheme, so it refuses every URL.
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        compiler.enable_format_assertions();
        compiler.add_resource(URL, json).map_err(invalid)?;
        let root = compiler.compile(URL, &mut schemas).map_err(|error| match error {
            CompileError::LoadUrlError { url, .. } => {
                invalid(format!("it needs {url}, and a schema cannot load files or URLs"))
            }
            CompileError::ValidationError { src, .. } => {
                let cause = leaves(&src)[0];
                invalid(format!("at \"{}\": {}", cause.instance_location, cause.kind))
            }
            other => invalid(format!("{other:#}")),
        })?;
        Ok(Schema { schemas, root, subschemas: expansion.subschemas })
    }

    /// Validates values. The error begins with `what`, and names each key with the rule that it breaks.
    pub fn check(
        &self,
        values: &Values,
        what: &str,
        is_secret: &dyn Fn(&str) -> bool,
    ) -> Result<(), Error> {
        let mut object: Value = values.iter().map(|(key, text)| (key, text.as_str())).collect();
        let mut round = 0;
        loop {
            let checks = count(&object) * self.subschemas;
            check_limit("the number of JSON values times that of subschemas", checks, MAX_CHECKS)?;
            let converted: Vec<(String, Value)> = {
                let Err(error) = self.schemas.validate(&object, self.root) else { return Ok(()) };
                let violations = leaves(&error);
                let keys: BTreeSet<(&str, bool)> =
                    violations.iter().filter_map(|it| mistyped(it)).collect();
                let convert = |(key, takes_fractions): (&str, bool)| {
                    Some((key.to_owned(), as_json(object.get(key)?.as_str()?, takes_fractions)?))
                };
                let converted: Vec<_> = keys.into_iter().filter_map(convert).collect();
                if converted.is_empty() || round == ROUNDS {
                    return Err(report(what, &violations, is_secret));
                }
                converted
            };
            converted.into_iter().for_each(|(key, json)| object[key] = json);
            round += 1;
        }
    }
}

/// The measures of a schema whose references are replaced by their targets.
#[derive(Default)]
struct Expansion {
    nodes: usize,
    subschemas: usize,
    pattern_bytes: usize,
    has_reference: bool,
    /// An id below the top changes what the references inside it point to, which this walk does not follow.
    has_inner_id: bool,
}

impl Expansion {
    fn visit(&mut self, root: &Value, node: &Value, depth: usize) -> Result<(), Error> {
        self.nodes += 1;
        self.subschemas += usize::from(node.is_object() || node.is_boolean());
        if depth > MAX_DEPTH || self.nodes > MAX_NODES {
            return Err(invalid(format!(
                "with its references expanded it may have {MAX_DEPTH} levels and {MAX_NODES} JSON values, so it cannot be recursive"
            )));
        }
        for item in node.as_array().into_iter().flatten() {
            self.visit(root, item, depth + 1)?;
        }
        for (name, child) in node.as_object().into_iter().flatten() {
            let child = match (name.as_str(), child.as_str()) {
                ("$ref", Some(reference)) => {
                    self.has_reference = true;
                    let pointer = reference.strip_prefix('#').filter(|it| !it.contains('%'));
                    pointer.and_then(|pointer| root.pointer(pointer)).ok_or_else(|| {
                        invalid(format!(
                            "{reference:?} is not a part of the schema such as \"#/$defs/port\", and a schema cannot load files or URLs"
                        ))
                    })?
                }
                ("$dynamicRef" | "$recursiveRef", Some(_)) => {
                    return Err(invalid(format!("{name} is not supported")));
                }
                ("$id" | "id", Some(_)) if depth > 0 => {
                    self.has_inner_id = true;
                    child
                }
                ("pattern", Some(pattern)) => self.measure(pattern).map(|()| child)?,
                ("patternProperties", None) => {
                    let mut patterns = child.as_object().into_iter().flat_map(|it| it.keys());
                    patterns.try_for_each(|pattern| self.measure(pattern)).map(|()| child)?
                }
                _ => child,
            };
            self.visit(root, child, depth + 1)?;
        }
        Ok(())
    }

    /// Adds the memory of a compiled pattern. A few bytes, such as `\p{L}{200}`, can take megabytes.
    fn measure(&mut self, pattern: &str) -> Result<(), Error> {
        let [all, most, mut bytes] = PATTERN_BYTES;
        // The validator reads these classes as ASCII. So a small class stands for them here.
        let ascii = [r"\w", r"\W", r"\d", r"\D"];
        let shrink = |part: &str| {
            ascii.iter().fold(part.to_owned(), |it, class| it.replace(class, "[0-9A-Z_a-z]"))
        };
        let small = pattern.split(r"\\").map(shrink).collect::<Vec<_>>().join(r"\\");
        loop {
            match regex::RegexBuilder::new(&small).size_limit(bytes).build() {
                Ok(_) => break,
                Err(regex::Error::CompiledTooBig(_)) if bytes < most => bytes *= 4,
                Err(error) => return Err(invalid(format!("the pattern {pattern:?}: {error}"))),
            }
        }
        self.pattern_bytes += bytes;
        check_limit("the memory of the schema's patterns in bytes", self.pattern_bytes, all)
    }
}

/// The number of JSON values in a document.
fn count(json: &Value) -> usize {
    let items = json.as_array().into_iter().flatten();
    let fields = json.as_object().into_iter().flat_map(|object| object.values());
    1 + items.chain(fields).map(count).sum::<usize>()
}

/// The innermost errors that still name their key; at least one.
fn leaves<'a, 's, 'v>(error: &'a ValidationError<'s, 'v>) -> Vec<&'a ValidationError<'s, 'v>> {
    if error.causes.is_empty() || matches!(error.kind, ErrorKind::PropertyName { .. }) {
        vec![error]
    } else {
        error.causes.iter().flat_map(leaves).collect()
    }
}

/// The key that an error is about, or `None` for an error about the set of keys.
fn key_of<'a>(error: &'a ValidationError<'_, '_>) -> Option<&'a str> {
    match error.instance_location.tokens.first()? {
        InstanceToken::Prop(key) => Some(key),
        InstanceToken::Item(_) => None,
    }
}

/// The key of an error that a value of another type could avoid, and whether that value may have a fraction or an exponent.
fn mistyped<'a>(error: &'a ValidationError<'_, '_>) -> Option<(&'a str, bool)> {
    let takes_fractions = match &error.kind {
        ErrorKind::Type { want, .. } => want.contains(boon::Type::Number),
        ErrorKind::Enum { .. } | ErrorKind::Const { .. } => true,
        _ => return None,
    };
    Some((key_of(error)?, takes_fractions))
}

/// The JSON value that a text stands for, unless it is a string or a program would not read it as that value.
fn as_json(text: &str, takes_fractions: bool) -> Option<Value> {
    let json: Value = serde_json::from_str(text).ok()?;
    let is_plain = match json {
        Value::String(_) => return None,
        Value::Array(_) | Value::Object(_) => true,
        Value::Number(_) if !takes_fractions && text.contains(['.', 'e', 'E']) => false,
        Value::Number(_) | Value::Bool(_) | Value::Null => text.trim() == text,
    };
    (is_plain || mutant!(CONFIG_886_ANY_JSON_NUMBER_IS_AN_INTEGER)).then_some(json)
}

fn report(
    what: &str,
    violations: &[&ValidationError<'_, '_>],
    is_secret: &dyn Fn(&str) -> bool,
) -> Error {
    let describe = |error: &&ValidationError<'_, '_>| {
        let rule = match error.kind {
            // The validator misspells this keyword.
            ErrorKind::AdditionalProperties { .. } => "additionalProperties",
            _ => error.kind.keyword_path().map_or("false", |path| path.keyword),
        };
        let detail = line(&error.kind, 200);
        let path = error.instance_location.to_string().replace("~1", "/");
        match key_of(error) {
            // The validator's text, and the path inside of the value, may quote the secret.
            Some(key) if is_secret(key) && !mutant!(CONFIG_860_ERROR_QUOTES_SECRET) => {
                format!("the secret {key} breaks the rule \"{rule}\"")
            }
            Some(_) => {
                format!("{} breaks the rule \"{rule}\": {detail}", line(&path[1..], 140))
            }
            None => format!("the keys break the rule \"{rule}\": {detail}"),
        }
    };
    let mut lines: Vec<String> = violations.iter().take(MAX_REPORTED).map(describe).collect();
    if violations.len() > MAX_REPORTED {
        lines.push(format!("and {} more", violations.len() - MAX_REPORTED));
    }
    Error::Invalid(format!("{what} do not satisfy the schema: {}", lines.join("; ")))
}
