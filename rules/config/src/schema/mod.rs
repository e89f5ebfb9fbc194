//! Validation by a JSON Schema, which describes one object with all keys of an app.
//!
//! A member runs schemas that its clients wrote. So a schema loads no file and no URL, its size and its depth are limited after all
//! its references are expanded, and a validation has a limited number of steps.
//!
//! The crate `boon` checks the schema against its draft, and values against formats. The other keywords are in [`validate`], because
//! they need values that are both text and JSON, exact numbers ([`json`]) and patterns with limited work ([`pattern`]).

mod ecma;
mod json;
mod pattern;
mod validate;

use crate::error::{Error, check_limit, shortened};
use crate::{MAX_VALUE_BYTES, Values};
use boon::{Compiler, Draft, ErrorKind, SchemaIndex, Schemas, SchemeUrlLoader, ValidationError};
use json::{Json, MAX_DIVISOR_DIGITS};
use pattern::Pattern;
use quorate_base::mutant;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use validate::Violation;

/// Most levels of the expanded schema.
const MAX_DEPTH: usize = 32;
/// Most subschemas of the expanded schema.
const MAX_SUBSCHEMAS: usize = 10_000;
/// Most steps of one validation. A step takes some tens of nanoseconds.
const MAX_STEPS: usize = 10_000_000;
/// Most bytes of all compiled patterns.
const MAX_PATTERN_BYTES: usize = 4 << 20;
/// Most violations in a message.
const MAX_REPORTED: usize = 5;

const DRAFTS: [(u16, &str); 5] = [
    (4, "http://json-schema.org/draft-04/schema"),
    (6, "http://json-schema.org/draft-06/schema"),
    (7, "http://json-schema.org/draft-07/schema"),
    (2019, "https://json-schema.org/draft/2019-09/schema"),
    (2020, "https://json-schema.org/draft/2020-12/schema"),
];

const FORMATS: &str = "ipv4 ipv6 hostname idn-hostname email idn-email date time date-time duration period json-pointer \
    relative-json-pointer uuid uri iri uri-reference iri-reference uri-template";

/// The validators of the drafts by their URLs, and of the formats by their names.
static STANDARD: LazyLock<(Schemas, BTreeMap<&str, SchemaIndex>)> = LazyLock::new(|| {
    let (mut compiler, mut schemas, mut all) = (Compiler::new(), Schemas::new(), BTreeMap::new());
    // The default loader reads files. This loader knows no scheme, so it refuses every URL.
    compiler.use_loader(Box::new(SchemeUrlLoader::new()));
    for (_, url) in DRAFTS {
        all.insert(url, compiler.compile(url, &mut schemas).expect("the crate has the drafts"));
    }
    compiler.enable_format_assertions();
    for name in FORMATS.split(' ') {
        let url = format!("quorate:///{name}");
        compiler.add_resource(&url, json!({"format": name})).expect("a valid URL");
        all.insert(name, compiler.compile(&url, &mut schemas).expect("a valid schema"));
    }
    (schemas, all)
});

/// The steps that a validation may still take.
struct Budget(usize);

impl Budget {
    fn spend(&mut self, steps: usize) -> Result<(), Error> {
        let why = || {
            format!(
                "the validation needs too many steps, and the limit is {MAX_STEPS}: simplify the schema and its patterns, or shorten the values"
            )
        };
        self.0 = self.0.checked_sub(steps).ok_or_else(|| Error::Invalid(why()))?;
        Ok(())
    }
}

/// A compiled schema.
pub(crate) struct Schema {
    root: Json,
    /// The number or the year of the draft.
    draft: u16,
    patterns: BTreeMap<String, Pattern>,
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
        let root = Json::parse(text).map_err(invalid)?;
        let named = root.get("$schema").and_then(Json::as_str).unwrap_or(DRAFTS[4].1);
        let known = DRAFTS.into_iter().find(|it| Draft::from_url(it.1) == Draft::from_url(named));
        let (draft, url) = known.ok_or_else(|| {
            invalid(format!("it needs {named}, and a schema cannot load files or URLs"))
        })?;
        let mut expansion = Expansion { draft, ..Expansion::default() };
        expansion.visit(&root, &root, 0)?;
        let Expansion { patterns, targets, has_inner_id, .. } = expansion;
        if !targets.is_empty() && has_inner_id {
            return Err(invalid("a schema with \"$ref\" may have an id only at its top"));
        }
        let rounded: Value = serde_json::from_str(text).map_err(invalid)?;
        // A reference may point to a place where the draft expects no schema.
        for pointer in [""].into_iter().chain(targets) {
            let part = rounded.pointer(pointer).unwrap_or(&Value::Null);
            let error = STANDARD.0.validate(part, STANDARD.1[url]).err();
            if let Some(cause) = error.as_ref().and_then(first_cause) {
                let place = &cause.instance_location;
                return Err(invalid(format!("at \"{pointer}{place}\": {}", cause.kind)));
            }
        }
        Ok(Schema { root, draft, patterns })
    }

    /// Validates values. The error begins with `what`, and names each key with the rule that it breaks.
    ///
    /// `stored` are the values that have this schema already. A violation that they have too does not block a change of other keys.
    pub fn check(
        &self,
        values: &Values,
        stored: Option<&Values>,
        what: &str,
        is_secret: &dyn Fn(&str) -> bool,
    ) -> Result<(), Error> {
        let mut violations = validate::violations(self, values)?;
        if let Some(stored) = stored.filter(|_| !violations.is_empty()) {
            let known = BTreeSet::from_iter(validate::violations(self, stored).unwrap_or_default());
            let is_unchanged = |key: &String| stored.get(key) == values.get(key);
            violations
                .retain(|it| !(known.contains(it) && it.path.first().is_none_or(is_unchanged)));
        }
        if violations.is_empty() { Ok(()) } else { Err(report(what, &violations, is_secret)) }
    }
}

/// The innermost error of a schema. The drafts also check patterns, which `boon` would read in another syntax.
fn first_cause<'a, 's, 'v>(
    error: &'a ValidationError<'s, 'v>,
) -> Option<&'a ValidationError<'s, 'v>> {
    let mut causes = error.causes.iter().map(first_cause);
    match error.kind {
        ErrorKind::Format { want: "regex", .. } => None,
        _ if error.causes.is_empty() => Some(error),
        ErrorKind::AnyOf => causes.collect::<Option<Vec<_>>>()?.first().copied(),
        _ => causes.find_map(|cause| cause),
    }
}

/// The subschemas in the value of a keyword. Annotations, such as `default`, have none.
fn subschemas<'a>(keyword: &str, value: &'a Json) -> Vec<&'a Json> {
    match keyword {
        "properties" | "patternProperties" | "dependentSchemas" | "dependencies" | "$defs"
        | "definitions" => value.members().map(|(_, schema)| schema).collect(),
        "allOf"
        | "anyOf"
        | "oneOf"
        | "not"
        | "if"
        | "then"
        | "else"
        | "items"
        | "prefixItems"
        | "additionalItems"
        | "unevaluatedItems"
        | "contains"
        | "additionalProperties"
        | "unevaluatedProperties"
        | "propertyNames" => value.one_or_many().iter().collect(),
        _ => Vec::new(),
    }
}

/// What a schema has, once its references are replaced by their targets.
#[derive(Default)]
struct Expansion<'a> {
    draft: u16,
    subschemas: usize,
    patterns: BTreeMap<String, Pattern>,
    pattern_bytes: usize,
    /// The pointers of the references.
    targets: BTreeSet<&'a str>,
    /// An id below the top changes what the references inside it point to, which this walk does not follow.
    has_inner_id: bool,
}

impl<'a> Expansion<'a> {
    fn visit(&mut self, root: &'a Json, schema: &'a Json, depth: usize) -> Result<(), Error> {
        self.subschemas += 1;
        if depth > MAX_DEPTH || self.subschemas > MAX_SUBSCHEMAS {
            return Err(invalid(format!(
                "with its references expanded it may have {MAX_DEPTH} levels and {MAX_SUBSCHEMAS} subschemas, so it cannot be recursive"
            )));
        }
        for (keyword, value) in schema.members() {
            match (keyword, value) {
                ("$ref", Json::String(reference)) => {
                    let pointer = reference.strip_prefix('#').filter(|it| !it.contains('%'));
                    let target = pointer.and_then(|pointer| root.pointer(pointer)).ok_or_else(|| {
                        invalid(format!(
                            "{reference:?} is not a part of the schema such as \"#/$defs/port\", and a schema cannot load files or URLs"
                        ))
                    })?;
                    self.targets.extend(pointer);
                    self.visit(root, target, depth + 1)?;
                }
                ("$dynamicRef" | "$recursiveRef", _) => {
                    return Err(invalid(format!("{keyword} is not supported")));
                }
                ("$id" | "id", Json::String(id)) if (keyword == "id") == (self.draft == 4) => {
                    self.has_inner_id |= depth > 0 && !id.starts_with('#');
                }
                ("multipleOf", Json::Number(divisor)) => {
                    check_limit(
                        "the number of digits of multipleOf",
                        divisor.digit_count(),
                        MAX_DIVISOR_DIGITS,
                    )?;
                }
                ("pattern", Json::String(pattern)) => self.add(pattern)?,
                ("patternProperties", _) => value.members().try_for_each(|(it, _)| self.add(it))?,
                _ => {}
            }
            for inner in subschemas(keyword, value) {
                self.visit(root, inner, depth + 1)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, text: &str) -> Result<(), Error> {
        if !self.patterns.contains_key(text) {
            let refusal = |why| invalid(format!("the pattern {:?}: {why}", shortened(text, 200)));
            let pattern = Pattern::compile(text).map_err(refusal)?;
            self.pattern_bytes += pattern.bytes();
            self.patterns.insert(text.to_owned(), pattern);
        }
        check_limit(
            "the memory of the schema's patterns in bytes",
            self.pattern_bytes,
            MAX_PATTERN_BYTES,
        )
    }
}

/// Why a text does not have a format. An unknown format allows every text.
fn format_error(name: &str, text: &str) -> Option<String> {
    if name == "regex" {
        return Pattern::check(text).err().map(|why| format!("it is not a valid regex: {why}"));
    }
    let name = FORMATS.split(' ').find(|known| *known == name)?;
    let text = Value::from(text);
    let error = STANDARD.0.validate(&text, STANDARD.1[name]).err()?;
    error.causes.first().map(|cause| cause.kind.to_string())
}

fn report(what: &str, violations: &[Violation], is_secret: &dyn Fn(&str) -> bool) -> Error {
    let describe = |Violation { path, rule, detail, .. }: &Violation| match path.first() {
        // The detail, and the path inside of the value, may quote the secret.
        Some(key) if is_secret(key) && !mutant!(CONFIG_860_ERROR_QUOTES_SECRET) => {
            format!("the secret {key} breaks the rule \"{rule}\"")
        }
        Some(_) => format!(
            "{} breaks the rule \"{rule}\": {}",
            line(path.join("/"), 140),
            line(detail, 200)
        ),
        None => format!("the keys break the rule \"{rule}\": {}", line(detail, 200)),
    };
    let mut lines: Vec<String> = violations.iter().take(MAX_REPORTED).map(describe).collect();
    if violations.len() > MAX_REPORTED {
        lines.push(format!("and {} more", violations.len() - MAX_REPORTED));
    }
    Error::Invalid(format!("{what} do not satisfy the schema: {}", lines.join("; ")))
}
