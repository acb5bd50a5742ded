//! Converts any serializable value to JSON such that equal values give equal text.
//!
//! Unlike `serde_json::to_value`, the conversion accepts every map key and number, and sorts
//! collections whose iteration order is arbitrary. Serde does not distinguish a `HashSet` from a
//! `Vec`, so such collections are recognized by their type name.

use serde::{Serialize, Serializer, ser};
use serde_json::{Error, Value as Json};
use std::any::type_name;

/// Converts `value` to canonical JSON. Fails only if its `Serialize` implementation fails.
pub(crate) fn to_json<T: Serialize + ?Sized>(value: &T) -> Result<Json, Error> {
    value.serialize(Canonical {
        unordered: is_unordered(type_name::<T>()),
    })
}

fn is_unordered(type_name: &str) -> bool {
    let path = type_name.split('<').next().unwrap_or(type_name);
    ["HashSet", "DashSet", "BinaryHeap"]
        .iter()
        .any(|name| path.ends_with(name))
}

/// Wraps the content of an enum variant in an object with the variant's name.
fn tagged(variant: Option<&str>, content: Json) -> Json {
    match variant {
        Some(name) => Json::Object([(name.to_string(), content)].into_iter().collect()),
        None => content,
    }
}

struct Canonical {
    unordered: bool,
}

#[derive(Default)]
struct List {
    variant: Option<&'static str>,
    unordered: bool,
    items: Vec<Json>,
}

#[derive(Default)]
struct Object {
    variant: Option<&'static str>,
    entries: Vec<(Json, Json)>,
}

macro_rules! scalars {
    ($($method:ident($type:ty))*) => {$(
        fn $method(self, value: $type) -> Result<Json, Error> {
            Ok(value.into())
        }
    )*};
}

impl Serializer for Canonical {
    type Ok = Json;
    type Error = Error;
    type SerializeSeq = List;
    type SerializeTuple = List;
    type SerializeTupleStruct = List;
    type SerializeTupleVariant = List;
    type SerializeMap = Object;
    type SerializeStruct = Object;
    type SerializeStructVariant = Object;

    scalars! {
        serialize_bool(bool) serialize_str(&str) serialize_bytes(&[u8])
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
    }

    fn serialize_i128(self, value: i128) -> Result<Json, Error> {
        Ok(i64::try_from(value).map_or_else(|_| value.to_string().into(), Json::from))
    }

    fn serialize_u128(self, value: u128) -> Result<Json, Error> {
        Ok(u64::try_from(value).map_or_else(|_| value.to_string().into(), Json::from))
    }

    fn serialize_f32(self, value: f32) -> Result<Json, Error> {
        self.serialize_f64(value.into())
    }

    fn serialize_f64(self, value: f64) -> Result<Json, Error> {
        Ok(if value.is_finite() {
            value.into()
        } else {
            value.to_string().into()
        })
    }

    fn serialize_char(self, value: char) -> Result<Json, Error> {
        Ok(value.to_string().into())
    }

    fn serialize_none(self) -> Result<Json, Error> {
        Ok(Json::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Json, Error> {
        // `Some(None)` and `Some(())` must differ from `None`.
        to_json(value).map(|json| {
            if json.is_null() {
                tagged(Some("Some"), json)
            } else {
                json
            }
        })
    }

    fn serialize_unit(self) -> Result<Json, Error> {
        Ok(Json::Null)
    }

    fn serialize_unit_struct(self, _name: &'static str) -> Result<Json, Error> {
        Ok(Json::Null)
    }

    fn serialize_unit_variant(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
    ) -> Result<Json, Error> {
        Ok(variant.into())
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        value: &T,
    ) -> Result<Json, Error> {
        to_json(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Json, Error> {
        Ok(tagged(Some(variant), to_json(value)?))
    }

    fn serialize_seq(self, _len: Option<usize>) -> Result<List, Error> {
        Ok(List {
            unordered: self.unordered,
            ..List::default()
        })
    }

    /// Serializes a collection, and sorts it if its type is unordered. `I` is the collection's own
    /// type, even if the collection is inside an `Arc`, a `Mutex` or a transparent wrapper.
    fn collect_seq<I>(self, items: I) -> Result<Json, Error>
    where
        I: IntoIterator,
        I::Item: Serialize,
    {
        let items = items
            .into_iter()
            .map(|item| to_json(&item))
            .collect::<Result<_, _>>()?;
        ser::SerializeSeq::end(List {
            variant: None,
            unordered: self.unordered || is_unordered(type_name::<I>()),
            items,
        })
    }

    fn serialize_tuple(self, _len: usize) -> Result<List, Error> {
        Ok(List::default())
    }

    fn serialize_tuple_struct(self, _name: &'static str, _len: usize) -> Result<List, Error> {
        Ok(List::default())
    }

    fn serialize_tuple_variant(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
        _len: usize,
    ) -> Result<List, Error> {
        Ok(List {
            variant: Some(variant),
            ..List::default()
        })
    }

    fn serialize_map(self, _len: Option<usize>) -> Result<Object, Error> {
        Ok(Object::default())
    }

    fn serialize_struct(self, _name: &'static str, _len: usize) -> Result<Object, Error> {
        Ok(Object::default())
    }

    fn serialize_struct_variant(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
        _len: usize,
    ) -> Result<Object, Error> {
        Ok(Object {
            variant: Some(variant),
            ..Object::default()
        })
    }
}

macro_rules! lists {
    ($($trait:ident::$method:ident)*) => {$(
        impl ser::$trait for List {
            type Ok = Json;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), Error> {
                self.items.push(to_json(item)?);
                Ok(())
            }

            fn end(mut self) -> Result<Json, Error> {
                if self.unordered {
                    self.items.sort_by_cached_key(Json::to_string);
                }
                Ok(tagged(self.variant, self.items.into()))
            }
        }
    )*};
}

lists! {
    SerializeSeq::serialize_element SerializeTuple::serialize_element
    SerializeTupleStruct::serialize_field SerializeTupleVariant::serialize_field
}

impl ser::SerializeMap for Object {
    type Ok = Json;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.entries.push((to_json(key)?, Json::Null));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        let entry = self
            .entries
            .last_mut()
            .ok_or_else(|| <Error as ser::Error>::custom("a map value has no key"))?;
        entry.1 = to_json(value)?;
        Ok(())
    }

    /// Finishes the map. A key that is not a string is written as its JSON text. If that makes two
    /// keys equal, the map is written as a list of pairs instead.
    fn end(mut self) -> Result<Json, Error> {
        let text = |key: &Json| key.as_str().map_or_else(|| key.to_string(), str::to_string);
        self.entries.sort_by_cached_key(|(key, _)| text(key));
        if self
            .entries
            .windows(2)
            .all(|pair| text(&pair[0].0) != text(&pair[1].0))
        {
            return Ok(tagged(
                self.variant,
                self.entries
                    .into_iter()
                    .map(|(key, value)| (text(&key), value))
                    .collect(),
            ));
        }
        let items = self
            .entries
            .into_iter()
            .map(|(key, value)| Json::Array(vec![key, value]))
            .collect();
        ser::SerializeSeq::end(List {
            variant: self.variant,
            unordered: true,
            items,
        })
    }
}

macro_rules! structs {
    ($($trait:ident)*) => {$(
        impl ser::$trait for Object {
            type Ok = Json;
            type Error = Error;

            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> Result<(), Error> {
                ser::SerializeMap::serialize_entry(self, name, value)
            }

            fn end(self) -> Result<Json, Error> {
                ser::SerializeMap::end(self)
            }
        }
    )*};
}

structs!(SerializeStruct SerializeStructVariant);
