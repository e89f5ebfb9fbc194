//! Writes types and signatures so that the text depends neither on the place of a definition nor on the toolchain.

use std::collections::HashMap;

use rustdoc_types::{AssocItemConstraintKind, FunctionSignature, GenericArg, GenericArgs};
use rustdoc_types::{GenericBound, GenericParamDefKind, Generics, Id, ItemEnum, Path, Term};
use rustdoc_types::{TraitBoundModifier, Type, TypeAlias, WherePredicate};

use super::crates::{Crates, Key};

/// Stands for a type of the workspace that has no public path in the release.
pub const UNNAMED: &str = "?";

/// Writes what one crate mentions.
#[derive(Clone, Copy)]
pub struct Writer<'a> {
    /// All crates.
    pub crates: &'a Crates,
    /// The one path that stands for each type and trait.
    pub names: &'a HashMap<Key, String>,
    /// The position of the crate.
    pub at: usize,
    /// What `Self` stands for.
    pub own: Option<&'a Type>,
    /// In the definition of an alias: its parameters, and what stands for them.
    pub given: &'a [(&'a str, String)],
}

/// The parts with commas between them and brackets around them, or nothing if there are none.
pub fn list(open: &str, parts: impl IntoIterator<Item = String>, close: &str) -> String {
    let parts: Vec<String> = parts.into_iter().collect();
    if parts.is_empty() { String::new() } else { format!("{open}{}{close}", parts.join(", ")) }
}

impl Writer<'_> {
    /// The name of an item. Other people move their items between private modules, so those are left out.
    pub fn name(&self, id: Id) -> String {
        if let Some(key) = self.crates.definition((self.at, id)) {
            return self.names.get(&key).map_or(UNNAMED, String::as_str).to_owned();
        }
        let Some(path @ [first, .., last]) = self.crates.defined_at((self.at, id)) else {
            return UNNAMED.to_owned();
        };
        match (first.as_str(), path[1].as_str()) {
            ("std" | "core" | "alloc", module @ ("io" | "fmt")) => format!("{module}::{last}"),
            ("std" | "core" | "alloc", _) => last.clone(),
            _ => format!("{first}::{last}"),
        }
    }

    /// A named type or trait with its arguments. An alias is replaced by its definition.
    pub fn path(&self, path: &Path) -> String {
        let key = self.crates.definition((self.at, path.id));
        let Some(((at, _), ItemEnum::TypeAlias(alias))) =
            key.map(|key| (key, &self.crates.item(key).inner))
        else {
            return self.name(path.id) + &self.arguments(path.args.as_deref());
        };
        let arguments = match path.args.as_deref() {
            Some(GenericArgs::AngleBracketed { args, .. }) => args.as_slice(),
            _ => &[],
        };
        let types = arguments.iter().filter_map(|argument| match argument {
            GenericArg::Type(it) => Some(self.type_of(it)),
            _ => None,
        });
        Writer { at, ..*self }.alias(alias, types)
    }

    /// The definition of an alias, with these types for its parameters.
    pub fn alias(&self, alias: &TypeAlias, mut types: impl Iterator<Item = String>) -> String {
        let given = alias.generics.params.iter().filter_map(|parameter| {
            let GenericParamDefKind::Type { default, .. } = &parameter.kind else { return None };
            let default = || default.as_ref().map(|it| self.type_of(it));
            Some((parameter.name.as_str(), types.next().or_else(default)?))
        });
        Writer { own: None, given: &given.collect::<Vec<_>>(), ..*self }.type_of(&alias.type_)
    }

    fn arguments(&self, arguments: Option<&GenericArgs>) -> String {
        match arguments {
            Some(GenericArgs::AngleBracketed { args, constraints }) => {
                let plain = args.iter().filter_map(|argument| match argument {
                    GenericArg::Lifetime(name) => (name != "'_").then(|| name.clone()),
                    GenericArg::Type(it) => Some(self.type_of(it)),
                    GenericArg::Const(constant) => Some(constant.expr.clone()),
                    GenericArg::Infer => Some("_".to_owned()),
                });
                let named = constraints.iter().map(|it| match &it.binding {
                    AssocItemConstraintKind::Equality(term) => {
                        format!("{} = {}", it.name, self.term(term))
                    }
                    AssocItemConstraintKind::Constraint(bounds) => {
                        format!("{}: {}", it.name, self.bounds(bounds).join(" + "))
                    }
                });
                list("<", plain.chain(named), ">")
            }
            Some(GenericArgs::Parenthesized { inputs, output }) => self.call(inputs, output),
            Some(GenericArgs::ReturnTypeNotation) => "(..)".to_owned(),
            None => String::new(),
        }
    }

    fn term(&self, term: &Term) -> String {
        match term {
            Term::Type(it) => self.type_of(it),
            Term::Constant(constant) => constant.expr.clone(),
        }
    }

    fn types<'t>(&self, types: impl IntoIterator<Item = &'t Type>) -> String {
        types.into_iter().map(|it| self.type_of(it)).collect::<Vec<_>>().join(", ")
    }

    fn call<'t>(
        &self,
        inputs: impl IntoIterator<Item = &'t Type>,
        output: &Option<Type>,
    ) -> String {
        let output = output.iter().map(|output| self.type_of(output));
        format!("({}){}", self.types(inputs), list(" -> ", output, ""))
    }

    /// The types of the parameters and of the result.
    pub fn signature(&self, signature: &FunctionSignature) -> String {
        let call = self.call(signature.inputs.iter().map(|(_, input)| input), &signature.output);
        let is_method = signature.inputs.first().is_some_and(|(name, _)| name == "self");
        if is_method { call.replacen("Self", "self", 1) } else { call }
    }

    /// A type.
    pub fn type_of(&self, it: &Type) -> String {
        let mutable = |is_mutable: &bool| if *is_mutable { "mut " } else { "" };
        match it {
            _ if self.own == Some(it) => "Self".to_owned(),
            Type::ResolvedPath(path) => {
                let (text, plain) = (self.path(path), Writer { own: None, ..*self });
                let is_own = self.own.is_some_and(|own| plain.type_of(own) == text);
                if is_own { "Self".to_owned() } else { text }
            }
            Type::DynTrait(object) => {
                let traits = object.traits.iter().map(|it| self.path(&it.trait_));
                let mut parts: Vec<String> = traits.chain(object.lifetime.clone()).collect();
                parts.sort();
                format!("dyn {}", parts.join(" + "))
            }
            Type::Generic(name) | Type::Primitive(name) => {
                let given = self.given.iter().find(|(parameter, _)| parameter == name);
                given.map_or(name, |(_, it)| it).clone()
            }
            Type::FunctionPointer(function) => format!("fn{}", self.signature(&function.sig)),
            Type::Tuple(types) => format!("({})", self.types(types)),
            Type::Slice(it) => format!("[{}]", self.type_of(it)),
            Type::Array { type_, len } => format!("[{}; {len}]", self.type_of(type_)),
            Type::Pat { type_, .. } => self.type_of(type_),
            Type::ImplTrait(bounds) => format!("impl {}", self.bounds(bounds).join(" + ")),
            Type::Infer => "_".to_owned(),
            Type::RawPointer { is_mutable, type_ } => {
                format!("*{}{}", mutable(is_mutable), self.type_of(type_))
            }
            Type::BorrowedRef { lifetime, is_mutable, type_ } => {
                let lifetime = list("", lifetime.clone().filter(|name| name != "'_"), " ");
                format!("&{lifetime}{}{}", mutable(is_mutable), self.type_of(type_))
            }
            Type::QualifiedPath { name, args, self_type, .. } => {
                format!("{}::{name}{}", self.type_of(self_type), self.arguments(args.as_deref()))
            }
        }
    }

    /// Each bound, in the order of the alphabet.
    pub fn bounds(&self, bounds: &[GenericBound]) -> Vec<String> {
        let each = bounds.iter().map(|bound| match bound {
            GenericBound::TraitBound { modifier: TraitBoundModifier::Maybe, .. } => {
                "unsized".to_owned()
            }
            GenericBound::TraitBound { trait_, .. } => self.path(trait_),
            GenericBound::Outlives(lifetime) => lifetime.clone(),
            GenericBound::Use(captured) => format!("use<{}>", captured.len()),
        });
        let mut each: Vec<String> = each.collect();
        each.sort();
        each
    }

    /// The parameters that users must name or leave to inference. Those with a default can be left out, and so can be added.
    pub fn parameters(&self, generics: &Generics) -> String {
        let each = generics.params.iter().filter(|parameter| match &parameter.kind {
            GenericParamDefKind::Lifetime { .. } => true,
            GenericParamDefKind::Type { default, is_synthetic, .. } => {
                default.is_none() && !is_synthetic
            }
            GenericParamDefKind::Const { default, .. } => default.is_none(),
        });
        list("<", each.map(|parameter| parameter.name.clone()), ">")
    }

    /// The parameters with defaults, each as `T = u64`.
    pub fn defaults(&self, generics: &Generics) -> Vec<String> {
        let each = generics.params.iter().filter_map(|parameter| match &parameter.kind {
            GenericParamDefKind::Type { default: Some(it), .. } => {
                Some((parameter, self.type_of(it)))
            }
            GenericParamDefKind::Const { default: Some(it), .. } => Some((parameter, it.clone())),
            _ => None,
        });
        each.map(|(parameter, default)| format!("{} = {default}", parameter.name)).collect()
    }

    /// What the parameters must satisfy, each as `T: Clone`, whether it stands beside the parameter or after `where`.
    pub fn conditions(&self, generics: &Generics) -> Vec<String> {
        let beside = generics.params.iter().filter_map(|parameter| match &parameter.kind {
            GenericParamDefKind::Lifetime { outlives } => {
                Some((parameter.name.clone(), outlives.clone()))
            }
            GenericParamDefKind::Type { bounds, is_synthetic: false, .. } => {
                Some((parameter.name.clone(), self.bounds(bounds)))
            }
            _ => None,
        });
        let after = generics.where_predicates.iter().map(|predicate| match predicate {
            WherePredicate::BoundPredicate { type_, bounds, .. } => {
                (self.type_of(type_), self.bounds(bounds))
            }
            WherePredicate::LifetimePredicate { lifetime, outlives } => {
                (lifetime.clone(), outlives.clone())
            }
            WherePredicate::EqPredicate { lhs, rhs } => (self.type_of(lhs), vec![self.term(rhs)]),
        });
        let mut each = Vec::new();
        for (subject, bounds) in beside.chain(after) {
            each.extend(bounds.iter().map(|bound| format!("{subject}: {bound}")));
        }
        each.sort();
        each.dedup();
        each
    }
}
