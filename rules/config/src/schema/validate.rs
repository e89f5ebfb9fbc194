//! The keywords of JSON Schema.
//!
//! The value of a key is text, which may also be valid JSON. Each subschema of the key decides how it is read:
//!
//! - as that JSON, if a `type` in the subschema names its type;
//! - otherwise as both, so that `pattern` sees the text `22`, and `enum` and `minimum` see the number too.
//!
//! If that fails and the subschema allows a string, the value is validated again as text alone. A program gets the text, so an
//! integer must consist of digits, and only arrays and objects may have spaces around them.

use super::json::{Decimal, Json};
use super::{Budget, MAX_STEPS, Schema, format_error, subschemas};
use crate::Values;
use crate::error::{Error, shortened};
use quorate_base::mutant;
use std::collections::{BTreeMap, BTreeSet};

/// The steps that one keyword counts.
const KEYWORD_STEPS: usize = 2;
/// The steps that one violation counts, without its text.
const VIOLATION_STEPS: usize = 20;

/// A rule that a value breaks.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Violation {
    /// The key, and the place inside of its value; empty for a rule about the set of keys.
    pub path: Vec<String>,
    pub rule: String,
    pub detail: String,
    /// Tells equal rules in different subschemas apart.
    subschema: *const Json,
}

/// A value as one subschema reads it.
#[derive(Clone, Copy)]
struct Instance<'v> {
    json: &'v Json,
    /// The text of a key whose value is read as both.
    text: Option<&'v Json>,
    /// The value is a number of a key, and is written with a fraction or an exponent.
    is_float: bool,
}

impl<'v> Instance<'v> {
    fn of(json: &'v Json) -> Instance<'v> {
        Instance { json, text: None, is_float: false }
    }

    /// What `type` and the keywords for strings see.
    fn typed(self) -> &'v Json {
        self.text.unwrap_or(self.json)
    }

    fn has_type(self, names: &Json) -> bool {
        let is_integer =
            self.typed().as_number().is_some_and(Decimal::is_integer) && !self.is_float;
        let mut names = names.one_or_many().iter().filter_map(Json::as_str);
        names.any(|name| name == self.typed().kind() || (name == "integer" && is_integer))
    }
}

/// The positions of the members or items that a valid subschema has evaluated.
type Evaluated = BTreeSet<usize>;

/// The violations of the values. Fails if the validation takes too many steps.
pub fn violations(schema: &Schema, values: &Values) -> Result<Vec<Violation>, Error> {
    let texts = values.iter().map(|(key, text)| (key.clone(), Json::String(text.clone())));
    let readings = values.iter().filter_map(|(key, text)| Some((key.as_str(), as_json(text)?)));
    let (object, readings) = (Json::Object(texts.collect()), readings.collect());
    let (budget, path, found) = (Budget(MAX_STEPS), Vec::new(), Vec::new());
    let mut validation = Validation { schema, readings: &readings, budget, path, found };
    validation.apply(&schema.root, Instance::of(&object))?;
    Ok(validation.found)
}

/// The JSON value that a text stands for, unless it is a string or a program would not read it as that value.
fn as_json(text: &str) -> Option<Json> {
    Json::parse(text).ok().filter(|json| match json {
        Json::String(_) => false,
        Json::Array(_) | Json::Object(_) => true,
        Json::Number(_) | Json::Boolean(_) | Json::Null => text.trim() == text,
    })
}

/// The beginning of a list, for a message.
fn listed<T: ToString>(items: impl IntoIterator<Item = T>, separator: &str) -> String {
    let items = items.into_iter().take(20).map(|item| shortened(&item.to_string(), 100));
    items.collect::<Vec<_>>().join(separator)
}

/// Why a number or a count is outside of the bound that a keyword sets.
fn outside(keyword: &str, found: &Decimal, bound: &Json, is_exclusive: bool) -> Option<String> {
    let (bound, is_lower) =
        (bound.as_number()?, keyword.contains("min") || keyword.contains("Min"));
    let (holds, relation) = match (is_lower, is_exclusive) {
        (true, false) => (found >= bound, ">="),
        (true, true) => (found > bound, ">"),
        (false, false) => (found <= bound, "<="),
        (false, true) => (found < bound, "<"),
    };
    (!holds).then(|| format!("must be {relation}{bound}, but got {found}"))
}

fn miscounted(keyword: &str, count: usize, bound: &Json) -> Option<String> {
    outside(keyword, &Decimal::parse(&count.to_string()), bound, false)
}

struct Validation<'a> {
    schema: &'a Schema,
    /// The JSON values of the keys that have one.
    readings: &'a BTreeMap<&'a str, Json>,
    budget: Budget,
    path: Vec<String>,
    found: Vec<Violation>,
}

impl<'a> Validation<'a> {
    /// Whether the draft has a keyword, and nothing beside it hides it.
    fn is_active(&self, schema: &Json, keyword: &str) -> bool {
        let drafts = match keyword {
            "const" | "contains" | "propertyNames" => 6..=2020,
            "if" | "then" | "else" => 7..=2020,
            "dependentRequired"
            | "dependentSchemas"
            | "minContains"
            | "maxContains"
            | "unevaluatedItems"
            | "unevaluatedProperties" => 2019..=2020,
            "prefixItems" => 2020..=2020,
            "additionalItems" => 4..=2019,
            _ => 4..=2020,
        };
        let is_hidden =
            self.schema.draft < 2019 && keyword != "$ref" && schema.get("$ref").is_some();
        drafts.contains(&self.schema.draft) && !is_hidden
    }

    fn get(&self, schema: &'a Json, keyword: &str) -> Option<&'a Json> {
        schema.get(keyword).filter(|_| self.is_active(schema, keyword))
    }

    fn target(&mut self, reference: &Json) -> Result<&'a Json, Error> {
        let reference = reference.as_str().expect("the draft asks for a string");
        self.budget.spend(reference.len() / 8)?;
        Ok(self.schema.root.pointer(&reference[1..]).expect("the references were checked"))
    }

    fn report(&mut self, schema: &Json, rule: &str, detail: String) -> Result<(), Error> {
        let bytes = detail.len() + self.path.iter().map(|name| name.len() + 32).sum::<usize>();
        self.budget.spend(VIOLATION_STEPS + bytes / 4)?;
        let (path, rule) = (self.path.clone(), rule.to_owned());
        self.found.push(Violation { path, rule, detail, subschema: schema });
        Ok(())
    }

    /// Validates a value, and records its violations.
    fn apply(&mut self, schema: &'a Json, value: Instance<'_>) -> Result<Evaluated, Error> {
        self.budget.spend(KEYWORD_STEPS)?;
        if *schema == Json::Boolean(false) {
            self.report(schema, "false", "the schema allows no value".to_owned())?;
        }
        let mut evaluated = Evaluated::new();
        for (keyword, argument) in schema.members() {
            self.budget.spend(KEYWORD_STEPS)?;
            if !self.is_active(schema, keyword) {
                continue;
            }
            let detail = match self.assertion(schema, keyword, argument, value)? {
                None => self.combination(schema, keyword, argument, value, &mut evaluated)?,
                detail => detail,
            };
            detail.map_or(Ok(()), |detail| self.report(schema, keyword, detail))?;
        }
        match value.json {
            Json::Object(_) => self.members(schema, value.json, &mut evaluated)?,
            Json::Array(items) => self.items(schema, items, &mut evaluated)?,
            Json::Null | Json::Boolean(_) | Json::Number(_) | Json::String(_) => {}
        }
        // The caller merges these positions into its own.
        self.budget.spend(evaluated.len())?;
        Ok(evaluated)
    }

    /// Like [`Validation::apply`], but records nothing. `None` means that the value is invalid.
    fn test(&mut self, schema: &'a Json, value: Instance<'_>) -> Result<Option<Evaluated>, Error> {
        let before = self.found.len();
        let evaluated = self.apply(schema, value)?;
        Ok(self.found.split_off(before).is_empty().then_some(evaluated))
    }

    /// Why a value breaks a keyword that has no subschema.
    fn assertion(
        &mut self,
        schema: &Json,
        keyword: &str,
        argument: &Json,
        value: Instance<'_>,
    ) -> Result<Option<String>, Error> {
        Ok(match (keyword, value.typed(), value.json) {
            ("type", typed, _) => (!value.has_type(argument)).then(|| {
                let names = argument.one_or_many().iter().filter_map(Json::as_str);
                format!("want {}, but got {}", listed(names, " or "), typed.kind())
            }),
            ("enum" | "const", typed, json) => {
                self.budget.spend(argument.size())?;
                let all = if keyword == "enum" {
                    argument.items()
                } else {
                    std::slice::from_ref(argument)
                };
                let is_json = all.contains(json) && !mutant!(CONFIG_1020_CONDITIONS_SEE_ONLY_TEXT);
                (!is_json && !all.contains(typed))
                    .then(|| format!("value must be {}", listed(all, " or ")))
            }
            ("minLength" | "maxLength", Json::String(text), _) => {
                self.budget.spend(text.len() / 64)?;
                miscounted(keyword, text.chars().count(), argument)
            }
            ("pattern", Json::String(text), _) => {
                let matches = self.matches(argument.as_str().unwrap_or_default(), text)?;
                (!matches)
                    .then(|| format!("'{}' does not match pattern {argument}", shortened(text, 60)))
            }
            ("format", Json::String(text), _) => {
                self.budget.spend(text.len() * 8)?;
                argument.as_str().and_then(|name| format_error(name, text))
            }
            (
                "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum",
                _,
                Json::Number(number),
            ) => {
                self.budget.spend(number.digit_count() / 64)?;
                // In draft 4, the exclusive keywords are flags of the other two.
                let flag =
                    if keyword == "minimum" { "exclusiveMinimum" } else { "exclusiveMaximum" };
                let is_exclusive =
                    keyword.starts_with('e') || schema.get(flag) == Some(&Json::Boolean(true));
                outside(keyword, number, argument, is_exclusive)
            }
            ("multipleOf", _, Json::Number(number)) => {
                self.budget.spend(number.digit_count() + 16)?;
                let divisor = argument.as_number().filter(|it| !number.is_multiple_of(it));
                divisor.map(|divisor| format!("{number} is not a multiple of {divisor}"))
            }
            ("minItems" | "maxItems", _, Json::Array(items)) => {
                miscounted(keyword, items.len(), argument)
            }
            ("uniqueItems", _, Json::Array(items)) if *argument == Json::Boolean(true) => {
                self.budget.spend(value.json.size() * 8)?;
                let mut seen = BTreeSet::new();
                let repeated = items.iter().position(|item| !seen.insert(item));
                repeated.map(|at| format!("the item {at} equals an earlier one"))
            }
            ("minProperties" | "maxProperties", _, Json::Object(all)) => {
                miscounted(keyword, all.len(), argument)
            }
            ("required", _, Json::Object(_)) => self.missing(argument, value.json)?,
            _ => None,
        })
    }

    fn matches(&mut self, pattern: &str, text: &str) -> Result<bool, Error> {
        self.budget.spend(pattern.len() / 64)?;
        self.schema.patterns[pattern].is_match(text, &mut self.budget)
    }

    fn missing(&mut self, names: &Json, object: &Json) -> Result<Option<String>, Error> {
        self.budget.spend(names.size())?;
        let is_missing = |name: &&Json| name.as_str().is_some_and(|it| object.get(it).is_none());
        let missing = listed(names.items().iter().filter(is_missing), ", ");
        Ok((!missing.is_empty()).then(|| format!("missing properties {missing}")))
    }

    /// Applies a keyword whose subschemas are about the same value. Returns why the keyword itself is broken.
    fn combination(
        &mut self,
        schema: &'a Json,
        keyword: &str,
        argument: &'a Json,
        value: Instance<'_>,
        evaluated: &mut Evaluated,
    ) -> Result<Option<String>, Error> {
        let mut required = Vec::new();
        match keyword {
            "$ref" => required.push(self.target(argument)?),
            "allOf" => required.extend(argument.items()),
            "not" if self.test(argument, value)?.is_some() => {
                return Ok(Some("the schema forbids this".to_owned()));
            }
            "if" => {
                let condition = self.test(argument, value)?;
                required.extend(schema.get(if condition.is_some() { "then" } else { "else" }));
                evaluated.extend(condition.into_iter().flatten());
            }
            "anyOf" | "oneOf" => {
                let (start, mut valid) = (self.found.len(), 0);
                for branch in argument.items() {
                    let before = self.found.len();
                    let own = self.apply(branch, value)?;
                    if self.found.len() == before {
                        valid += 1;
                        evaluated.extend(own);
                    }
                }
                if valid > 0 {
                    self.found.truncate(start);
                }
                if valid > 1 && keyword == "oneOf" {
                    return Ok(Some(format!("{valid} subschemas match, and only one may")));
                }
            }
            "dependencies" | "dependentRequired" | "dependentSchemas" => {
                self.budget.spend(argument.members().count())?;
                for (name, needed) in argument.members().filter(|it| value.json.get(it.0).is_some())
                {
                    if let Some(missing) = self.missing(needed, value.json)? {
                        self.report(schema, keyword, format!("'{name}' is set: {missing}"))?;
                    }
                    required.push(needed);
                }
            }
            _ => {}
        }
        for inner in required {
            evaluated.extend(self.apply(inner, value)?);
        }
        Ok(None)
    }

    fn members(
        &mut self,
        schema: &'a Json,
        object: &Json,
        evaluated: &mut Evaluated,
    ) -> Result<(), Error> {
        let [properties, patterns, names] =
            ["properties", "patternProperties", "propertyNames"].map(|it| self.get(schema, it));
        let others = ["additionalProperties", "unevaluatedProperties"]
            .map(|it| Some((it, self.get(schema, it)?)));
        for (at, (name, value)) in object.members().enumerate() {
            self.budget.spend(1 + name.len() / 64)?;
            let mut own = Vec::from_iter(properties.and_then(|it| it.get(name)));
            for (pattern, inner) in patterns.into_iter().flat_map(Json::members) {
                own.extend(self.matches(pattern, name)?.then_some(inner));
            }
            let other = others[0].or(others[1].filter(|_| !evaluated.contains(&at)));
            match other.filter(|_| own.is_empty()) {
                Some((keyword, Json::Boolean(false))) => {
                    self.report(schema, keyword, format!("'{name}' is not allowed"))?;
                }
                other => own.extend(other.map(|(_, inner)| inner)),
            }
            for inner in own {
                evaluated.insert(at);
                self.child(inner, name.to_owned(), value)?;
            }
            if let Some(names) = names
                && self.test(names, Instance::of(&Json::String(name.to_owned())))?.is_none()
            {
                self.report(schema, "propertyNames", format!("invalid property '{name}'"))?;
            }
        }
        Ok(())
    }

    fn items(
        &mut self,
        schema: &'a Json,
        items: &[Json],
        evaluated: &mut Evaluated,
    ) -> Result<(), Error> {
        let (first, rest) = match self.get(schema, "items") {
            Some(Json::Array(first)) => (&first[..], self.get(schema, "additionalItems")),
            rest => (self.get(schema, "prefixItems").map_or(&[][..], Json::items), rest),
        };
        let [contains, last] = ["contains", "unevaluatedItems"].map(|it| self.get(schema, it));
        let mut count = 0;
        for (at, item) in items.iter().enumerate() {
            self.budget.spend(1)?;
            if let Some(wanted) = contains
                && self.test(wanted, Instance::of(item))?.is_some()
            {
                count += 1;
                evaluated.extend((self.schema.draft >= 2020).then_some(at));
            }
            if let Some(inner) =
                first.get(at).or(rest).or(last.filter(|_| !evaluated.contains(&at)))
            {
                evaluated.insert(at);
                self.child(inner, at.to_string(), item)?;
            }
        }
        if contains.is_some() && count == 0 && self.get(schema, "minContains").is_none() {
            self.report(schema, "contains", "no item matches".to_owned())?;
        }
        for keyword in ["minContains", "maxContains"] {
            let detail = contains
                .and(self.get(schema, keyword))
                .and_then(|it| miscounted(keyword, count, it));
            detail.map_or(Ok(()), |detail| self.report(schema, keyword, detail))?;
        }
        Ok(())
    }

    /// Validates a member or an item.
    fn child(&mut self, schema: &'a Json, name: String, value: &Json) -> Result<(), Error> {
        let reading = self.readings.get(name.as_str()).filter(|_| self.path.is_empty());
        self.path.push(name);
        match reading {
            Some(json) => self.key(schema, value, json)?,
            None => drop(self.apply(schema, Instance::of(value))?),
        }
        self.path.pop();
        Ok(())
    }

    /// Validates the value of a key whose text is also JSON.
    fn key(&mut self, schema: &'a Json, text: &Json, json: &Json) -> Result<(), Error> {
        let source = json.as_number().and(text.as_str()).unwrap_or_default();
        self.budget.spend(source.len() / 8)?;
        let is_float =
            source.contains(['.', 'e', 'E']) && !mutant!(CONFIG_886_ANY_JSON_NUMBER_IS_AN_INTEGER);
        let (as_json, as_text) = (Instance { json, text: None, is_float }, Instance::of(text));
        let is_named = self.names(schema, as_json, true)?;
        let before = self.found.len();
        self.apply(schema, Instance { text: (!is_named).then_some(text), ..as_json })?;
        if self.found.len() > before
            && self.names(schema, as_text, false)?
            && self.test(schema, as_text)?.is_some()
        {
            self.found.truncate(before);
        }
        Ok(())
    }

    /// Whether a schema, with the subschemas that it combines, names the type of a value, or lists a text.
    fn names(
        &mut self,
        schema: &'a Json,
        value: Instance<'_>,
        in_conditions: bool,
    ) -> Result<bool, Error> {
        for (keyword, argument) in schema.members() {
            self.budget.spend(1)?;
            let inner = match keyword {
                _ if !self.is_active(schema, keyword) => continue,
                "type" if value.has_type(argument) => return Ok(true),
                "enum" | "const"
                    if value.json.as_str().is_some()
                        && argument.one_or_many().contains(value.json) =>
                {
                    return Ok(true);
                }
                "$ref" => vec![self.target(argument)?],
                "allOf" | "anyOf" | "oneOf" | "then" | "else" => subschemas(keyword, argument),
                "not" | "if" if in_conditions => vec![argument],
                _ => continue,
            };
            for inner in inner {
                if self.names(inner, value, in_conditions)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
