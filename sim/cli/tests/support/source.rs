//! The repository's Rust sources, parsed once for all tests of its structure.

use super::{files_below, root};
use proc_macro2::{TokenStream, TokenTree};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    ops::RangeInclusive,
    path::PathBuf,
    sync::LazyLock,
};
use syn::{
    spanned::Spanned,
    visit::{self, Visit},
};

/// The segments of a path such as `super::a::B`.
pub type ItemPath = Vec<String>;

/// The files in `src` directories that are not tests, keyed by their path in the repository.
pub static SOURCES: LazyLock<BTreeMap<String, Source>> = LazyLock::new(|| {
    let parse = |path: PathBuf| {
        let name = path.strip_prefix(root()).unwrap().display().to_string();
        if !name.contains("/src/") || name.contains("/tests/") || name.ends_with("tests.rs") {
            return None;
        }
        let source = Source::parse(&fs::read_to_string(path).unwrap());
        let source = source.unwrap_or_else(|e| panic!("{name}: {e}"));
        Some((name, source))
    };
    rust_files().into_iter().filter_map(parse).collect()
});

/// Returns every Rust file of the repository that is not generated.
pub fn rust_files() -> Vec<PathBuf> {
    let files = ["sim", "cluster-under-test"]
        .into_iter()
        .flat_map(|top| files_below(&root().join(top)));
    let is_written = |path: &PathBuf| {
        path.extension().is_some_and(|e| e == "rs")
            && !path.ancestors().any(|dir| dir.ends_with("proto/generated"))
    };
    files.filter(is_written).collect()
}

/// A file without its `#[cfg(test)]` items. Inline modules count as part of their file.
#[derive(Default)]
pub struct Source {
    pub text: String,
    /// The names that `use` declarations introduce.
    pub imports: BTreeMap<String, ItemPath>,
    /// The names of the functions, types, traits and constants that the file defines.
    pub items: BTreeSet<String>,
    /// The paths that the code refers to. A re-export alone does not count.
    pub paths: Vec<ItemPath>,
    /// The name and value of each string constant.
    pub strings: Vec<(String, String)>,
}

impl Source {
    pub fn parse(text: &str) -> syn::Result<Source> {
        let mut visitor = Visitor::default();
        visitor.visit_file(&syn::parse_file(text)?);
        for (line, number) in text.split_inclusive('\n').zip(1..) {
            if !visitor.test_lines.iter().any(|test| test.contains(&number)) {
                visitor.source.text.push_str(line);
            }
        }
        Ok(visitor.source)
    }

    /// Returns the text without comment lines, and therefore without doc examples.
    pub fn code(&self) -> String {
        let lines = self.text.split_inclusive('\n');
        lines.filter(|line| !is_comment(line)).collect()
    }
}

pub fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

fn is_test(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        let condition = || attribute.parse_args::<syn::Ident>();
        attribute.path().is_ident("cfg") && condition().is_ok_and(|name| name == "test")
    })
}

#[derive(Default)]
struct Visitor {
    source: Source,
    test_lines: Vec<RangeInclusive<usize>>,
    /// The number of inline modules around the current item.
    depth: usize,
}

impl Visitor {
    fn skip(&mut self, test: &impl Spanned) {
        let span = test.span();
        self.test_lines.push(span.start().line..=span.end().line);
    }

    /// Returns `path` as it would be written at the top level of the file.
    fn at_top_level(&self, path: &[String]) -> ItemPath {
        let supers = path.iter().take_while(|part| *part == "super").count();
        path[supers.min(self.depth)..].to_vec()
    }

    /// Records `path`, unless it could be a local variable.
    fn add_path(&mut self, path: &[String]) {
        if path.len() > 1 || path.iter().any(|name| name.starts_with(char::is_uppercase)) {
            self.source.paths.push(self.at_top_level(path));
        }
    }

    fn add_use(&mut self, tree: &syn::UseTree, prefix: &[String], is_reexport: bool) {
        let with = |last: &dyn ToString| [prefix, &[last.to_string()]].concat();
        let (mut path, alias) = match tree {
            syn::UseTree::Path(head) => {
                return self.add_use(&head.tree, &with(&head.ident), is_reexport);
            }
            syn::UseTree::Group(group) => {
                for tree in &group.items {
                    self.add_use(tree, prefix, is_reexport);
                }
                return;
            }
            syn::UseTree::Name(name) => (with(&name.ident), None),
            syn::UseTree::Rename(name) => (with(&name.ident), Some(name.rename.to_string())),
            syn::UseTree::Glob(_) => (with(&"*"), None),
        };
        path.pop_if(|last| last == "self");
        if !is_reexport {
            self.add_path(&path);
        }
        let name = alias.unwrap_or_else(|| path.last().unwrap().clone());
        let path = self.at_top_level(&path);
        if name != "*" && path.len() > 1 {
            self.source.imports.insert(name, path);
        }
    }

    /// Records the paths in the body of a macro, which syn does not parse.
    fn add_tokens(&mut self, tokens: TokenStream) {
        let (mut path, mut punctuation) = (Vec::new(), String::new());
        for token in tokens {
            match token {
                TokenTree::Punct(mark) => punctuation.push(mark.as_char()),
                TokenTree::Group(group) => self.add_tokens(group.stream()),
                TokenTree::Literal(_) => {}
                TokenTree::Ident(name) => {
                    if punctuation != "::" {
                        self.add_path(&std::mem::take(&mut path));
                    }
                    // `$crate::a` is a dependency of the macro's callers, so it must not resolve.
                    let sigil = if punctuation.ends_with('$') { "$" } else { "" };
                    path.push(format!("{sigil}{name}"));
                    punctuation.clear();
                }
            }
        }
        self.add_path(&path);
    }
}

impl Visit<'_> for Visitor {
    fn visit_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Const(syn::ItemConst { attrs, .. })
            | syn::Item::Fn(syn::ItemFn { attrs, .. })
            | syn::Item::Impl(syn::ItemImpl { attrs, .. })
            | syn::Item::Mod(syn::ItemMod { attrs, .. })
            | syn::Item::Struct(syn::ItemStruct { attrs, .. })
            | syn::Item::Use(syn::ItemUse { attrs, .. })
                if is_test(attrs) =>
            {
                self.skip(item)
            }
            syn::Item::Const(syn::ItemConst { ident, .. })
            | syn::Item::Enum(syn::ItemEnum { ident, .. })
            | syn::Item::Fn(syn::ItemFn {
                sig: syn::Signature { ident, .. },
                ..
            })
            | syn::Item::Static(syn::ItemStatic { ident, .. })
            | syn::Item::Struct(syn::ItemStruct { ident, .. })
            | syn::Item::Trait(syn::ItemTrait { ident, .. })
            | syn::Item::Type(syn::ItemType { ident, .. }) => {
                self.source.items.insert(ident.to_string());
                visit::visit_item(self, item);
            }
            _ => visit::visit_item(self, item),
        }
    }

    fn visit_impl_item_fn(&mut self, method: &syn::ImplItemFn) {
        if is_test(&method.attrs) {
            self.skip(method)
        } else {
            visit::visit_impl_item_fn(self, method)
        }
    }

    fn visit_item_mod(&mut self, module: &syn::ItemMod) {
        self.depth += 1;
        visit::visit_item_mod(self, module);
        self.depth -= 1;
    }

    fn visit_item_use(&mut self, item: &syn::ItemUse) {
        let is_reexport = !matches!(item.vis, syn::Visibility::Inherited);
        self.add_use(&item.tree, &[], is_reexport);
    }

    fn visit_item_const(&mut self, item: &syn::ItemConst) {
        if let syn::Expr::Lit(value) = &*item.expr
            && let syn::Lit::Str(text) = &value.lit
        {
            let name = item.ident.to_string();
            self.source.strings.push((name, text.value()));
        }
        visit::visit_item_const(self, item);
    }

    fn visit_expr_call(&mut self, call: &syn::ExprCall) {
        if let syn::Expr::Path(function) = &*call.func
            && let Some(name) = function.path.get_ident()
        {
            self.source.paths.push(vec![name.to_string()]);
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let names = path.segments.iter().map(|part| part.ident.to_string());
        self.add_path(&names.collect::<ItemPath>());
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        self.visit_path(&call.path);
        self.add_tokens(call.tokens.clone());
    }
}

#[test]
fn code_after_a_test_item_is_kept() {
    let text = "#[cfg(test)]\nfn a() {\n}\nimpl B {\n#[cfg(test)]\nfn c() {}\n// d\nfn e() {}\n}";
    let source = Source::parse(text).unwrap();
    assert_eq!(source.code(), "impl B {\nfn e() {}\n}");
}

#[test]
fn a_module_named_target_is_read() {
    let mut names = SOURCES.keys();
    assert!(names.len() > 300, "only {} files were found", names.len());
    assert!(names.any(|name| name.starts_with("sim/scenario/src/target/")));
}
