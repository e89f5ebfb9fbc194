//! Lists the public items of the crates: a line for each path, and one for each method.
//!
//! A type can have several paths. One of them stands for it in signatures and has its facts; the others have the fact `= PATH`. A later
//! build is listed with the paths that the release chose, so a type may move or get a new name as long as its old paths remain.

use std::collections::{BTreeSet, HashMap};

use rustdoc_types::{Attribute, Generics, Id, Impl, Item, ItemEnum, ItemKind, Struct, StructKind};
use rustdoc_types::{Trait, Type, VariantKind};

use super::crates::{Crates, Export, Key, is_hidden};
use super::listing::{CLOSED, Listing};
use super::signature::{UNNAMED, Writer, list};

/// The traits that the compiler implements by itself and that programs rely on.
const AUTOMATIC: [&str; 2] = ["Send", "Sync"];

/// The traits that a derive implements besides the wanted one. Programs cannot name them.
const INTERNAL: [&str; 2] = ["StructuralPartialEq", "TrivialClone"];

/// Lists the crates in the terms of a release. Without one, the listing is that of a new release, and leaves out what is hidden.
pub fn listing(crates: &Crates, release: Option<&Listing>) -> Listing {
    let mut exports = crates.exports();
    exports.retain(|export| release.is_some() || !export.is_hidden);
    let names = names(crates, &exports, release);
    let mut lister = Lister { listing: Listing::default(), has_hidden: release.is_some() };
    for Export { path, key, .. } in &exports {
        let writer = Writer { crates, names: &names, at: key.0, own: None, given: &[] };
        if crates.definition(*key).is_none() || names.get(key).is_some_and(|name| name != path) {
            lister.listing.add(path, [format!("= {}", writer.name(key.1))]);
        } else {
            lister.item(writer, path, crates.item(*key));
        }
    }
    for (at, item) in crates.items() {
        if let ItemEnum::Impl(block) = &item.inner
            && block.blanket_impl.is_none()
            && !block.is_negative
            && item.crate_id == 0
        {
            lister.block(Writer { crates, names: &names, at, own: None, given: &[] }, block);
        }
    }
    lister.listing
}

/// Chooses the path of each type and trait: that of the release, or for a new release the shortest one in the crate that defines it.
fn names(crates: &Crates, exports: &[Export], release: Option<&Listing>) -> HashMap<Key, String> {
    let is_type = |export: &&Export| {
        let kind = crates.definition(export.key).map(|key| crates.item(key).inner.item_kind());
        use ItemKind::{Enum, Struct, Trait, TypeAlias, Union};
        matches!(kind, Some(Struct | Enum | Union | Trait | TypeAlias))
    };
    let is_chosen = |export: &&Export| {
        let is_alias = |facts: &BTreeSet<String>| facts.iter().any(|it| it.starts_with("= "));
        release.is_none_or(|release| release.facts(&export.path).is_some_and(|it| !is_alias(it)))
    };
    let mut types: Vec<&Export> = exports.iter().filter(is_type).filter(is_chosen).collect();
    types.sort_by_cached_key(|Export { path, key, .. }| {
        let definition = crates.defined_at(*key).unwrap_or_default();
        let home = definition.first().map(|name| name.trim_start_matches("quorate_"));
        let is_at_home = home == path.split("::").next();
        let has_own_name = definition.last().map(String::as_str) == path.rsplit("::").next();
        (!is_at_home, !has_own_name, path.matches("::").count(), path.clone())
    });
    types.iter().rev().map(|export| (export.key, export.path.clone())).collect()
}

struct Lister {
    listing: Listing,
    has_hidden: bool,
}

impl Lister {
    fn item(&mut self, writer: Writer, path: &str, item: &Item) {
        let closed = (!item.attrs.contains(&Attribute::NonExhaustive)).then(|| CLOSED.to_owned());
        let facts = match &item.inner {
            ItemEnum::Struct(it) => {
                [heading(writer, "struct", &it.generics), fields(writer, it, closed)].concat()
            }
            ItemEnum::Enum(it) => {
                let variants = it.variants.iter().flat_map(|id| variant(writer, *id));
                heading(writer, "enum", &it.generics)
                    .into_iter()
                    .chain(variants)
                    .chain(closed)
                    .collect()
            }
            ItemEnum::Trait(it) => self.interface(writer, path, it),
            ItemEnum::TypeAlias(it) => {
                vec![format!("type {}", writer.alias(it, (1..).map(|at| format!("${at}"))))]
            }
            _ => member(writer, item, false),
        };
        self.listing.add(path, facts);
    }

    /// The facts of a trait. Its members get lines of their own.
    fn interface(&mut self, writer: Writer, path: &str, it: &Trait) -> Vec<String> {
        let mut facts = heading(writer, "trait", &it.generics);
        let bounds = writer.bounds(&it.bounds);
        let is_sealed = bounds.iter().any(|bound| bound.starts_with(UNNAMED));
        let bounds = bounds.iter().filter(|bound| !bound.starts_with(UNNAMED));
        facts.push(format!("extends ({})", bounds.cloned().collect::<Vec<_>>().join(", ")));
        facts.extend(it.is_dyn_compatible.then(|| "dyn".to_owned()));
        facts.extend((!is_sealed).then(|| "for everybody".to_owned()));
        for item in it.items.iter().map(|id| writer.crates.item((writer.at, *id))) {
            let name = item.name.as_deref().unwrap_or_default();
            let is_required = match &item.inner {
                ItemEnum::Function(function) => !function.has_body,
                ItemEnum::AssocConst { value, .. } => value.is_none(),
                _ => true,
            };
            facts.extend((is_required && !is_sealed).then(|| format!("!{name}")));
            if self.has_hidden || !is_hidden(item) {
                self.listing.add(&format!("{path}::{name}"), member(writer, item, true));
            }
        }
        facts
    }

    /// Adds the methods of an `impl` block, or the fact that a type implements a trait. Either can be in any crate.
    fn block(&mut self, writer: Writer, block: &Impl) {
        let key = match &block.for_ {
            Type::ResolvedPath(path) => writer.crates.definition((writer.at, path.id)),
            _ => None,
        };
        let (owner, own) =
            (key.and_then(|key| writer.names.get(&key)), writer.type_of(&block.for_));
        let items = block.items.iter().map(|id| writer.crates.item((writer.at, *id)));
        let conditions = writer.conditions(&block.generics);
        let writer = Writer { own: Some(&block.for_), ..writer };
        let arguments = owner.map_or("", |owner| &own[owner.len()..]);
        let Some(implemented) = block.trait_.as_ref().map(|path| writer.path(path)) else {
            let Some(owner) = owner else { return };
            for item in items.filter(|item| self.has_hidden || !is_hidden(item)) {
                let mut facts = member(writer, item, false);
                facts.extend(conditions.iter().map(|condition| format!("!{condition}")));
                facts.extend((!arguments.is_empty()).then(|| format!("of {arguments}")));
                let name = item.name.as_deref().unwrap_or_default();
                self.listing.add(&format!("{owner}::{name}"), facts);
            }
            return;
        };
        let types = items.filter_map(|item| match &item.inner {
            ItemEnum::AssocType { type_: Some(it), .. } => {
                Some(format!("{} = {}", item.name.as_deref()?, writer.type_of(it)))
            }
            _ => None,
        });
        let mut types: Vec<String> = types.collect();
        types.sort();
        let is_plain = block.is_synthetic || arguments.is_empty();
        let rest = list(" {", types, "}") + &list(" where ", conditions, "");
        let is_promised = match block.is_synthetic {
            true => AUTOMATIC.contains(&implemented.as_str()),
            false => !INTERNAL.contains(&implemented.as_str()),
        };
        if !is_promised || [&implemented, &own, &rest].iter().any(|text| text.contains(UNNAMED)) {
            return;
        }
        match owner {
            // The conditions of automatic traits follow private fields.
            Some(owner) if is_plain && block.is_synthetic => self.listing.add(owner, [implemented]),
            Some(owner) if is_plain => self.listing.add(owner, [implemented + &rest]),
            Some(owner) => {
                self.listing.add(owner, [format!("{implemented} for {arguments}{rest}")])
            }
            None => self.listing.add(&format!("impl {implemented} for {own}{rest}"), [""; 0]),
        }
    }
}

/// The kind of a type with its parameters.
fn heading(writer: Writer, kind: &str, generics: &Generics) -> Vec<String> {
    let mut facts = writer.defaults(generics);
    facts.extend(writer.conditions(generics).iter().map(|condition| format!("!{condition}")));
    facts.push(format!("{kind}{}", writer.parameters(generics)));
    facts
}

/// A field as `name: type`.
fn field(writer: Writer, id: Id) -> String {
    let item = writer.crates.item((writer.at, id));
    let ItemEnum::StructField(it) = &item.inner else { return String::new() };
    format!("{}: {}", item.name.as_deref().unwrap_or_default(), writer.type_of(it))
}

/// The public fields of a struct. It is closed if programs can construct it.
fn fields(writer: Writer, it: &Struct, closed: Option<String>) -> Vec<String> {
    let (ids, are_all) = match &it.kind {
        StructKind::Unit => (Vec::new(), true),
        StructKind::Tuple(ids) => (ids.iter().flatten().copied().collect(), !ids.contains(&None)),
        StructKind::Plain { fields, has_stripped_fields } => (fields.clone(), !has_stripped_fields),
    };
    let fields = ids.into_iter().map(|id| format!(".{}", field(writer, id)));
    fields.chain(closed.filter(|_| are_all)).collect()
}

/// The facts of a variant: one if it is closed, and otherwise one more for each field.
fn variant(writer: Writer, id: Id) -> Vec<String> {
    let item = writer.crates.item((writer.at, id));
    let (ItemEnum::Variant(it), Some(name)) = (&item.inner, &item.name) else { return Vec::new() };
    let ids: Vec<Id> = match &it.kind {
        VariantKind::Plain => Vec::new(),
        VariantKind::Tuple(ids) => ids.iter().flatten().copied().collect(),
        VariantKind::Struct { fields, .. } => fields.clone(),
    };
    let mut fields: Vec<String> = ids.into_iter().map(|id| field(writer, id)).collect();
    if item.attrs.contains(&Attribute::NonExhaustive) {
        let fields = fields.iter().map(|field| format!("{name}.{field}"));
        return fields.chain([format!(".{name} {{..}}")]).collect();
    }
    let fields = if matches!(it.kind, VariantKind::Tuple(_)) {
        list("(", fields.iter().filter_map(|it| Some(it.split_once(": ")?.1.to_owned())), ")")
    } else {
        fields.sort();
        list(" {", fields, "}")
    };
    let number = list(" = ", it.discriminant.as_ref().map(|it| it.value.clone()), "");
    vec![format!(".{name}{fields}{number}")]
}

/// The facts of a function, a constant or the like. A function may lose conditions, unless others implement it.
fn member(writer: Writer, item: &Item, is_of_trait: bool) -> Vec<String> {
    match &item.inner {
        ItemEnum::Function(function) => {
            let (header, generics) = (&function.header, &function.generics);
            let kind = if header.is_async { "async fn" } else { "fn" };
            let signature = writer.parameters(generics) + &writer.signature(&function.sig);
            let conditions = writer.conditions(generics);
            let mut facts = match is_of_trait {
                true => vec![format!("{kind}{signature}{}", list(" where ", conditions, ""))],
                false => {
                    let conditions = conditions.iter().map(|condition| format!("!{condition}"));
                    conditions.chain([format!("{kind}{signature}")]).collect()
                }
            };
            facts.extend(header.is_const.then(|| "const".to_owned()));
            facts.extend(header.is_unsafe.then(|| "!unsafe".to_owned()));
            facts
        }
        ItemEnum::Constant { type_, .. } | ItemEnum::AssocConst { type_, .. } => {
            vec![format!("const {}", writer.type_of(type_))]
        }
        ItemEnum::Static(it) => vec![format!("static {}", writer.type_of(&it.type_))],
        ItemEnum::AssocType { generics, bounds, .. } => {
            vec![format!(
                "type{}{}",
                writer.parameters(generics),
                list(": ", writer.bounds(bounds), "")
            )]
        }
        _ => Vec::new(),
    }
}
