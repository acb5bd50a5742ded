//! Macros that derive the parser, printer, planner, schema and documentation of scenario values.
//!
//! `arguments!` takes a struct whose fields have doc comments and value types, and also generates
//! the written and the planned struct and the shrinker's support. `words!` does the same for enums.
//! Six separate lists of the same arguments would drift apart. A derive macro would need another
//! crate, and would move keys and defaults into attributes.
//!
//! The doc comments are shown to users. They become table cells, so they have no initial capital or
//! full stop.

/// Implements the planning items of [`Value`](crate::language::Value) for a type that has no random
/// choices. `Planned` is the type itself, and `plan`, `planned` and `unplanned` return a clone.
#[macro_export]
macro_rules! as_written {
    () => {
        type Planned = Self;

        fn plan(&self, _rng: &$crate::language::PlanRng) -> Self {
            self.clone()
        }

        fn planned(&self) -> Option<Self> {
            Some(self.clone())
        }

        fn unplanned(planned: &Self) -> Self {
            planned.clone()
        }
    };
}

/// Implements all of [`Value`](crate::language::Value) but `read` for a wrapper of a `String`, given
/// its description and its schema.
#[macro_export]
macro_rules! as_text {
    ($form:expr, $schema:expr) => {
        $crate::language::as_written!();

        fn write(&self) -> $crate::language::serde_yaml::Value {
            self.0.as_str().into()
        }

        fn form() -> String {
            $form.to_string()
        }

        fn schema(_vocabulary: &$crate::Vocabulary) -> $crate::language::serde_json::Value {
            $schema
        }
    };
}

/// Implements `write`, `form` and `schema` of [`Value`](crate::language::Value) for a wrapper that
/// has the syntax of the value in it.
#[macro_export]
macro_rules! syntax_of {
    ($inner:ty) => {
        fn write(&self) -> $crate::language::serde_yaml::Value {
            $crate::language::Value::write(&self.0)
        }

        fn form() -> String {
            <$inner as $crate::language::Value>::form()
        }

        fn schema(vocabulary: &$crate::Vocabulary) -> $crate::language::serde_json::Value {
            <$inner as $crate::language::Value>::schema(vocabulary)
        }
    };
}

/// Defines an enum whose variants are written as keywords, and implements
/// [`Value`](crate::language::Value) for it.
///
/// ```text
///   words! {
///       /// A direction of traffic.
///       pub enum Direction, "a direction" {
///           /// Both ways.
///           Both = "both",
///       }
///   }
/// ```
#[macro_export]
macro_rules! words {
    (
        $(#[doc = $about:literal])*
        $vis:vis enum $name:ident, $what:literal {
            $($(#[doc = $doc:literal])* $word:ident = $text:literal),* $(,)?
        }
    ) => {
        $(#[doc = $about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        $vis enum $name { $($(#[doc = $doc])* $word),* }

        impl $name {
            /// Every variant, with its keyword.
            pub const WORDS: &'static [(&'static str, $name)] = &[$(($text, $name::$word)),*];

            /// Returns the variant's keyword.
            #[allow(dead_code, reason = "some enums never need their keywords")]
            pub fn name(self) -> &'static str {
                match self {
                    $($name::$word => $text),*
                }
            }
        }

        $crate::language::word_value!($name, $what, $name::WORDS);
    };
}

/// Implements [`Value`](crate::language::Value) for an existing type, given its description and its
/// list of `(keyword, value)` pairs.
#[macro_export]
macro_rules! word_value {
    ($name:ty, $what:literal, $words:expr) => {
        impl $crate::language::Value for $name {
            $crate::language::as_written!();

            fn read(decoder: &mut $crate::Decoder, node: &$crate::yaml::Node) -> Option<Self> {
                let words = $words;
                decoder.word(node, $what, &words[..])
            }

            fn write(&self) -> $crate::language::serde_yaml::Value {
                let words = $words;
                words
                    .iter()
                    .find(|(_, value)| value == self)
                    .expect("every enum variant must have a keyword")
                    .0
                    .into()
            }

            fn form() -> String {
                let words = $words;
                $crate::language::schema::describe_choices(
                    $what,
                    words.iter().map(|(word, _)| *word),
                )
            }

            fn schema(_vocabulary: &$crate::Vocabulary) -> $crate::language::serde_json::Value {
                let words = $words;
                $crate::language::schema::words(words.iter().map(|(word, _)| *word))
            }
        }
    };
}

/// Generates the code for a single field on behalf of [`arguments!`]. Do not use it directly.
#[macro_export]
macro_rules! argument {
    (@key $name:ident) => {
        stringify!($name)
    };
    (@key $name:ident $key:literal $($current:literal)?) => {
        $key
    };
    (@some $ty:ty,) => {
        None::<$ty>
    };
    (@some $ty:ty, $default:expr) => {
        Some::<$ty>($default)
    };
    (@take () $d:ident, $fields:ident, $key:expr, $ty:ty, $default:expr) => {
        $crate::language::take::<$ty>($d, $fields, $key, $default)
    };
    (@take (flat) $d:ident, $fields:ident, $key:expr, $ty:ty, $default:expr) => {
        <$ty as $crate::language::Arguments>::take($d, $fields)
    };
    (@put () $into:ident, $key:expr, $value:expr, $ty:ty, $default:expr) => {
        $crate::language::put::<$ty>($into, $key, $value, $default)
    };
    (@put (flat) $into:ident, $key:expr, $value:expr, $ty:ty, $default:expr) => {
        $crate::language::Arguments::put($value, $into)
    };
    (@describe () $into:ident, $key:expr, $lines:expr, $ty:ty, $default:expr) => {
        $into.push($crate::language::describe::<$ty>($key, $lines, $default))
    };
    (@describe (flat) $into:ident, $key:expr, $lines:expr, $ty:ty, $default:expr) => {
        <$ty as $crate::language::Arguments>::describe($into)
    };
    (@aliases () () $key:expr, $ty:ty) => {
        None
    };
    (@aliases () ($former:literal) $key:expr, $ty:ty) => {
        Some($crate::language::Alias {
            original: $former,
            standard: $key,
        })
    };
    (@aliases (flat) () $key:expr, $ty:ty) => {
        <$ty as $crate::language::Arguments>::aliases()
    };
    (@fix () $value:expr, $rng:ident, $key:expr) => {
        $crate::language::Value::plan($value, &$rng.at($key))
    };
    (@fix (flat) $value:expr, $rng:ident, $key:expr) => {
        $crate::language::Arguments::resolve($value, $rng)
    };
    (@leaner () $value:expr, $ty:ty, $default:expr) => {
        $crate::language::without::<$ty>($value, $default)
            .into_iter()
            .collect::<Vec<$ty>>()
    };
    (@leaner (flat) $value:expr, $ty:ty, $default:expr) => {
        $crate::language::Arguments::leaner($value)
    };
    (@check () $value:expr, $check:ident) => {};
    (@check (flat) $value:expr, $check:ident) => {
        $crate::language::Arguments::check($value, $check);
    };
}

/// Defines a struct for a YAML mapping, and implements [`Arguments`](crate::language::Arguments)
/// for it. Its doc comments become the text of the reference manual and the schema.
///
/// * `NAME: TYPE = DEFAULT` declares a key. Without a default, the key is required unless its type
///   has a value for an absent key, as `Option` does.
/// * `NAME ["KEY"]` sets the key if it differs from the field's name.
/// * `NAME formerly "OLD"` also accepts the key's former name, which remains the label of its random
///   stream and its name in a `check`. See [`Alias`](crate::language::Alias).
/// * `@flat NAME` inlines the keys of another struct of arguments.
/// * `=> PLANNED` after the struct's name defines a second struct for the planned values. It is
///   required if planning changes the type of any field.
/// * `check FUNCTION` after the struct validates the arguments together.
#[macro_export]
macro_rules! arguments {
    (
        $(#[doc = $about:literal])*
        $vis:vis struct $written:ident => $planned:ident, $what:literal {
            $(
                $(#[doc = $doc:literal])*
                $(@$flat:ident)? $name:ident $([$key:literal])? $(formerly $former:literal)?
                : $ty:ty $(= $default:expr)?
            ),* $(,)?
        }
        $(check $check:expr)?
    ) => {
        $(#[doc = $about])*
        #[derive(Clone, Debug, PartialEq)]
        $vis struct $written { $($(#[doc = $doc])* pub $name: $ty),* }

        #[doc = concat!("The planned form of [`", stringify!($written), "`].")]
        #[derive(Clone, Debug, PartialEq)]
        $vis struct $planned {
            $($(#[doc = $doc])* pub $name: <$ty as $crate::language::Value>::Planned),*
        }

        $crate::language::arguments! {
            @impl $written $planned [$($about)*] $what
            { $([$($doc)*] ($($flat)?) $name ($($key)?) ($($former)?) ($ty) ($($default)?)),* }
            ($($check)?)
        }
    };
    (
        $(#[doc = $about:literal])*
        $vis:vis struct $written:ident, $what:literal {
            $(
                $(#[doc = $doc:literal])*
                $(@$flat:ident)? $name:ident $([$key:literal])? $(formerly $former:literal)?
                : $ty:ty $(= $default:expr)?
            ),* $(,)?
        }
        $(check $check:expr)?
    ) => {
        $(#[doc = $about])*
        #[derive(Clone, Debug, PartialEq)]
        $vis struct $written { $($(#[doc = $doc])* pub $name: $ty),* }

        $crate::language::arguments! {
            @impl $written $written [$($about)*] $what
            { $([$($doc)*] ($($flat)?) $name ($($key)?) ($($former)?) ($ty) ($($default)?)),* }
            ($($check)?)
        }
    };
    (
        @impl $written:ident $planned:ident [$($about:literal)*] $what:literal
        {
            $(
                [$($doc:literal)*] ($($flat:ident)?) $name:ident ($($key:literal)?)
                ($($former:literal)?) ($ty:ty) ($($default:expr)?)
            ),*
        }
        ($($check:expr)?)
    ) => {
        impl $crate::language::Arguments for $written {
            type Planned = $planned;
            const WHAT: &'static str = $what;
            const ABOUT: &'static [&'static str] = &[$($about),*];

            #[allow(unused_variables, reason = "there may be no arguments, and no check")]
            fn take(
                d: &mut $crate::Decoder,
                fields: &mut $crate::yaml::Fields<'_>,
            ) -> Option<Self> {
                for alias in <Self as $crate::language::Arguments>::aliases() {
                    fields.alias(d, alias);
                }
                $(
                    let $name = $crate::language::argument!(
                        @take ($($flat)?) d, fields,
                        $crate::language::argument!(@key $name $($former)? $($key)?), $ty,
                        $crate::language::argument!(@some $ty, $($default)?)
                    );
                )*
                let all = $written { $($name: $name?),* };
                $(
                    let check: fn(&$written, &mut $crate::language::Check<'_>) = $check;
                    check(&all, &mut $crate::language::Check::new(d, fields));
                )?
                Some(all)
            }

            #[allow(unused_variables, reason = "there may be no arguments")]
            fn put(&self, into: &mut $crate::language::serde_yaml::Mapping) {
                $(
                    $crate::language::argument!(
                        @put ($($flat)?) into,
                        $crate::language::argument!(@key $name $($key)?),
                        &self.$name, $ty,
                        $crate::language::argument!(@some $ty, $($default)?)
                    );
                )*
            }

            #[allow(unused_variables, reason = "there may be no arguments")]
            fn describe(into: &mut Vec<$crate::language::Argument>) {
                $(
                    $crate::language::argument!(
                        @describe ($($flat)?) into,
                        $crate::language::argument!(@key $name $($former)? $($key)?), &[$($doc),*], $ty,
                        $crate::language::argument!(@some $ty, $($default)?)
                    );
                )*
            }

            fn aliases() -> Vec<$crate::language::Alias> {
                ::std::iter::empty()
                    $(.chain($crate::language::argument!(
                        @aliases ($($flat)?) ($($former)?)
                        $crate::language::argument!(@key $name $($key)?), $ty
                    )))*
                    .collect()
            }

            #[allow(unused_variables, reason = "there may be no arguments")]
            fn resolve(&self, rng: &$crate::language::PlanRng) -> $planned {
                $planned {
                    $($name: $crate::language::argument!(
                        @fix ($($flat)?) &self.$name, rng,
                        $crate::language::argument!(@key $name $($former)? $($key)?)
                    )),*
                }
            }

            fn fixed(&self) -> Option<$planned> {
                Some($planned { $($name: $crate::language::Value::planned(&self.$name)?),* })
            }

            #[allow(unused_variables, reason = "there may be no arguments")]
            fn unfix(planned: &$planned) -> Self {
                $written {
                    $($name: <$ty as $crate::language::Value>::unplanned(&planned.$name)),*
                }
            }

            #[allow(unused_variables, reason = "there may be no arguments")]
            fn each(&mut self, visit: &mut $crate::language::Visit<'_>) {
                $($crate::language::Value::parts(
                    &mut self.$name,
                    $crate::language::argument!(@key $name $($former)? $($key)?),
                    visit,
                );)*
            }

            fn leaner(&self) -> Vec<Self> {
                #[allow(unused_mut, reason = "there may be no arguments")]
                let mut all: Vec<$written> = Vec::new();
                $(
                    for value in $crate::language::argument!(
                        @leaner ($($flat)?) &self.$name, $ty,
                        $crate::language::argument!(@some $ty, $($default)?)
                    ) {
                        let mut leaner = self.clone();
                        leaner.$name = value;
                        all.push(leaner);
                    }
                )*
                all
            }

            #[allow(unused_variables, reason = "there may be nothing to check")]
            fn check(&self, check: &mut $crate::language::Check<'_>) {
                $($crate::language::argument!(@check ($($flat)?) &self.$name, check);)*
                $(
                    let all: fn(&$written, &mut $crate::language::Check<'_>) = $check;
                    all(self, check);
                )?
            }
        }
    };
}

pub use crate::{argument, arguments, as_text, as_written, syntax_of, word_value, words};
