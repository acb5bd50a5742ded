//! The values with which a file states a system's [`Profile`](crate::Profile).

use super::number::Number;
use crate::{
    Decoder, Framing, Vocabulary,
    language::{Value, as_written, schema, word_value},
    yaml::{Node, is_same_word},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_effect::budget::Tolerance;

word_value!(
    Framing,
    "a framing",
    [("opaque", Framing::Opaque), ("http2", Framing::Http2)]
);

const WORDS: [(&str, Tolerance); 2] = [
    ("minority", Tolerance::Minority),
    ("all-but-one", Tolerance::AllButOne),
];

type Count = Number<0, 64>;

impl Value for Tolerance {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Some(count) = Count::read(&mut Decoder::default(), node) {
            return Some(Tolerance::Count(count.to_u32()));
        }
        decoder.scalar(node, &Self::form(), |text| {
            let (_, tolerance) = WORDS.iter().find(|(word, _)| is_same_word(word, text))?;
            Some(*tolerance)
        })
    }

    fn write(&self) -> Yaml {
        let word = WORDS.iter().find(|(_, value)| value == self);
        word.map_or(self.of(usize::MAX).into(), |(word, _)| (*word).into())
    }

    fn form() -> String {
        "`minority`, `all-but-one` or a number of nodes from 0 to 64".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [Count::schema(vocabulary), schema::words(WORDS.map(|(word, _)| word))] })
    }
}
