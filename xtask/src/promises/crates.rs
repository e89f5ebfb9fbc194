//! The libraries of a workspace as rustdoc describes them, and the public paths that lead to their items.
//!
//! rustdoc describes each crate by itself. A re-export from another crate names only the place of the definition, so that place
//! identifies an item in all crates.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::process::Command;

use rustdoc_types::{Attribute, Crate, GenericArg, GenericArgs, Id, Item, ItemEnum, ItemKind};
use rustdoc_types::{Type, TypeAlias, Visibility};

use super::{Result, output};

/// The crate's position in [`Crates`], and the item's id there.
pub type Key = (usize, Id);

/// The published libraries of a workspace.
pub struct Crates {
    crates: Vec<Crate>,
    /// Each item by its kind and the path of its definition.
    definitions: HashMap<(ItemKind, Vec<String>), Key>,
}

/// A public path of an item.
pub struct Export {
    /// The path. It leaves out `quorate_`, which all crates begin with.
    pub path: String,
    /// The item.
    pub key: Key,
    /// True if the path leads through `#[doc(hidden)]`. Such a path can keep a promise, but makes none.
    pub is_hidden: bool,
}

impl Crates {
    /// Runs `cargo doc` on the workspace at `root`. It follows `RUSTDOCFLAGS`, so the same run checks the documentation.
    pub fn document(root: &Path, target: Option<&Path>) -> Result<Crates> {
        let cargo = |arguments: &[&str]| {
            let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()));
            cargo.current_dir(root).args(arguments);
            cargo.envs(target.map(|target| ("CARGO_TARGET_DIR", target)));
            cargo
        };
        let mut doc = cargo(&["doc", "--quiet", "--workspace", "--no-deps"]);
        doc.env("RUSTDOC", Path::new(env!("CARGO_MANIFEST_DIR")).join("rustdoc-json"));
        if !doc.status()?.success() {
            return Err("cargo doc failed".into());
        }
        let metadata = output(&mut cargo(&["metadata", "--no-deps", "--format-version", "1"]))?;
        let metadata: serde_json::Value = serde_json::from_str(&metadata)?;
        let directory = Path::new(metadata["target_directory"].as_str().unwrap_or_default());
        let packages = metadata["packages"].as_array().into_iter().flatten();
        let published = packages.filter(|package| package["publish"] != serde_json::json!([]));
        let targets = published.filter_map(|package| package["targets"].as_array()).flatten();
        let libraries = targets.filter(|target| target["kind"][0] == "lib");
        let names = libraries.filter_map(|library| library["name"].as_str());
        let files = names.map(|name| directory.join(format!("doc/{name}.json")));
        let crates: std::result::Result<Vec<Crate>, String> = std::thread::scope(|scope| {
            let readers: Vec<_> = files.map(|file| scope.spawn(move || read(&file))).collect();
            readers.into_iter().map(|reader| reader.join().expect("it does not panic")).collect()
        });
        Ok(Crates::of(crates?))
    }

    fn of(crates: Vec<Crate>) -> Crates {
        let mut definitions = HashMap::new();
        for (at, described) in crates.iter().enumerate() {
            let own = described.paths.iter().filter(|(_, summary)| summary.crate_id == 0);
            let own = own.filter(|(id, _)| described.index.contains_key(id));
            definitions.extend(own.map(|(id, it)| ((it.kind, it.path.clone()), (at, *id))));
        }
        Crates { crates, definitions }
    }

    /// The item with a key that this type has returned, or a part of that item.
    pub fn item(&self, (at, id): Key) -> &Item {
        &self.crates[at].index[&id]
    }

    /// The items of all crates, each with the position of its crate.
    pub fn items(&self) -> impl Iterator<Item = (usize, &Item)> {
        let crates = self.crates.iter().enumerate();
        crates.flat_map(|(at, described)| described.index.values().map(move |item| (at, item)))
    }

    /// The path of the definition of an item that a crate mentions.
    pub fn defined_at(&self, (at, id): Key) -> Option<&[String]> {
        self.crates[at].paths.get(&id).map(|summary| summary.path.as_slice())
    }

    /// The definition of an item that a crate mentions, if it is in the workspace. An alias that only renames a type is that type.
    pub fn definition(&self, (at, id): Key) -> Option<Key> {
        let described = &self.crates[at];
        let key = match described.index.get(&id) {
            Some(item) if item.crate_id == 0 => (at, id),
            _ => {
                let summary = described.paths.get(&id)?;
                *self.definitions.get(&(summary.kind, summary.path.clone()))?
            }
        };
        let ItemEnum::TypeAlias(alias) = &self.item(key).inner else { return Some(key) };
        renamed(alias).and_then(|id| self.definition((key.0, id))).or(Some(key))
    }

    /// All public paths, and those that lead to items of other people's crates, with the place where these are mentioned.
    pub fn exports(&self) -> Vec<Export> {
        let mut exports = Vec::new();
        for (at, described) in self.crates.iter().enumerate() {
            let key = (at, described.root);
            let name = self.item(key).name.as_deref().unwrap_or_default();
            let path = name.trim_start_matches("quorate_").to_owned();
            self.export(Export { path, key, is_hidden: false }, &mut Vec::new(), &mut exports);
        }
        exports
    }

    /// Adds a path and all paths below it. `above` has the modules on the way, because re-exports can form a circle.
    fn export(&self, export: Export, above: &mut Vec<Key>, exports: &mut Vec<Export>) {
        if self.definition(export.key).is_some() && !above.contains(&export.key) {
            above.push(export.key);
            for ((name, _), (key, is_hidden)) in self.children(export.key, &mut Vec::new()) {
                let path = format!("{}::{name}", export.path);
                let is_hidden = is_hidden || export.is_hidden;
                self.export(Export { path, key, is_hidden }, above, exports);
            }
            above.pop();
        }
        exports.push(export);
    }

    /// The public names in a module. Types and values can have the same name, so each name comes with whether it is a value.
    fn children(&self, module: Key, globs: &mut Vec<Key>) -> BTreeMap<(String, bool), (Key, bool)> {
        let ItemEnum::Module(content) = &self.item(module).inner else { return BTreeMap::new() };
        let (mut children, mut named) = (BTreeMap::new(), BTreeMap::new());
        let items = content.items.iter().filter_map(|id| self.crates[module.0].index.get(id));
        for item in items.filter(|item| item.visibility == Visibility::Public) {
            let (name, id, is_glob) = match (&item.inner, &item.name) {
                (ItemEnum::Use(it), _) => (&it.name, it.id, it.is_glob),
                (_, Some(name)) => (name, Some(item.id), false),
                (_, None) => continue,
            };
            let Some(mention) = id.map(|id| (module.0, id)) else { continue };
            let definition = self.definition(mention);
            let target = definition.map(|key| self.item(key));
            let hidden = is_hidden(item) || target.is_some_and(is_hidden);
            if !is_glob {
                let kind = target.map(|target| target.inner.item_kind());
                let is_value = matches!(kind, Some(ItemKind::Function | ItemKind::Macro));
                let name =
                    if kind == Some(ItemKind::Macro) { format!("{name}!") } else { name.clone() };
                named.insert((name, is_value), (definition.unwrap_or(mention), hidden));
            } else if let Some(key) = definition.filter(|key| !globs.contains(key)) {
                globs.push(key);
                let inner = self.children(key, globs).into_iter();
                children.extend(inner.map(|(name, (key, it))| (name, (key, it || hidden))));
            }
        }
        children.extend(named);
        children
    }
}

fn read(file: &Path) -> std::result::Result<Crate, String> {
    let text = std::fs::read_to_string(file);
    let text = text.map_err(|error| format!("{}: {error}", file.display()))?;
    serde_json::from_str(&text).map_err(|error| {
        let way_out = "take the version of rustdoc-types that belongs to this toolchain";
        format!("{}: {error}; {way_out}", file.display())
    })
}

/// True for an item with `#[doc(hidden)]`.
pub fn is_hidden(item: &Item) -> bool {
    item.attrs.iter().any(|it| matches!(it, Attribute::Other(text) if text.contains("doc(hidden)")))
}

/// The type that an alias names, if the alias passes its parameters on unchanged.
fn renamed(alias: &TypeAlias) -> Option<Id> {
    let Type::ResolvedPath(path) = &alias.type_ else { return None };
    let arguments = match path.args.as_deref() {
        Some(GenericArgs::AngleBracketed { args, .. }) => args.as_slice(),
        _ => &[],
    };
    let arguments = arguments.iter().map(|argument| match argument {
        GenericArg::Lifetime(name) | GenericArg::Type(Type::Generic(name)) => Some(name),
        _ => None,
    });
    arguments.eq(alias.generics.params.iter().map(|it| Some(&it.name))).then_some(path.id)
}
