//! Decodes HTTP/2 header blocks (HPACK, RFC 7541).

use loona_hpack::{Decoder, huffman::HuffmanDecoder};
use squall_collections::Lookup;
use std::{cell::RefCell, collections::BTreeMap, sync::Arc};

/// Header values by name.
pub(crate) type Headers = Lookup<String, String>;

/// A caching decoder for the header blocks that one end of a connection sends.
#[derive(Default)]
pub struct HeaderDecoder {
    decoder: Decoder<'static>,
    /// The blocks decoded since the dynamic table last changed.
    cache: BTreeMap<Vec<u8>, Arc<Headers>>,
}

impl HeaderDecoder {
    /// Decodes a header block. Results are cached, because decoding is slow and most blocks repeat.
    pub fn decode(&mut self, block: Vec<u8>) -> Arc<Headers> {
        if let Some(known) = self.cache.get(&block) {
            return known.clone();
        }
        let expanded = expand_huffman(&block);
        // A malformed block yields no headers. Later blocks may then decode incorrectly.
        let headers = self
            .decoder
            .decode(expanded.as_ref().map_or(&block, |(block, _)| block))
            .unwrap_or_default();
        let headers: Arc<Headers> = Arc::new(
            headers
                .iter()
                .map(|(name, value)| (text(name), text(value)))
                .collect(),
        );
        match expanded {
            Some((_, ChangesTable(false))) => drop(self.cache.insert(block, headers.clone())),
            _ => self.cache.clear(),
        }
        headers
    }

    /// Decodes a header block into its exact fields, in order.
    pub(crate) fn fields(&mut self, block: &[u8]) -> Vec<(Vec<u8>, Vec<u8>)> {
        self.cache.clear();
        let expanded = expand_huffman(block);
        self.decoder
            .decode(expanded.as_ref().map_or(block, |(block, _)| block))
            .unwrap_or_default()
    }
}

/// Encodes a header block that is valid whatever blocks precede it.
pub(crate) fn encode_stateless(fields: &[(Vec<u8>, Vec<u8>)]) -> Vec<u8> {
    const EMPTY_TABLE: u8 = 0x20;
    const NOT_INDEXED: u8 = 0;
    let mut block = vec![EMPTY_TABLE];
    for (name, value) in fields {
        block.push(NOT_INDEXED);
        for text in [name, value] {
            write_length(&mut block, text.len());
            block.extend(text);
        }
    }
    block
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Whether a header block changes the dynamic table, by adding an entry or by resizing it.
#[derive(Clone, Copy, Debug, PartialEq)]
struct ChangesTable(bool);

/// A decoder of Huffman-coded strings that remembers its results. Decoding hashes every bit, and a
/// gRPC client repeats the path in blocks whose other fields differ.
struct Huffman {
    decoder: HuffmanDecoder,
    known: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl Huffman {
    /// The number of remembered strings at which all are forgotten.
    const KNOWN_MAX: usize = 256;

    fn new() -> Huffman {
        Huffman {
            decoder: HuffmanDecoder::new(),
            known: BTreeMap::new(),
        }
    }

    fn decode(&mut self, coded: &[u8]) -> Option<Vec<u8>> {
        if let Some(text) = self.known.get(coded) {
            return Some(text.clone());
        }
        let text = self.decoder.decode(coded).ok()?;
        if self.known.len() == Huffman::KNOWN_MAX {
            self.known.clear();
        }
        self.known.insert(coded.to_vec(), text.clone());
        Some(text)
    }
}

/// Rewrites a header block (RFC 7541, section 6) without Huffman coding. Returns `None` if the
/// block is malformed.
///
/// The library's decoder rebuilds its Huffman tables for every string, which would take a fifth of
/// a traced run's time.
fn expand_huffman(mut block: &[u8]) -> Option<(Vec<u8>, ChangesTable)> {
    thread_local!(static HUFFMAN: RefCell<Huffman> = RefCell::new(Huffman::new()));
    const HUFFMAN_CODED: u8 = 0x80;
    let (mut plain, mut changes) = (vec![], false);
    while let Some(first) = block.first() {
        // The first byte determines the integer's prefix length, and whether strings follow.
        let (prefix, is_literal) = match first {
            0x80.. => (7, false),
            0x40.. => (6, true),
            0x20.. => (5, false),
            _ => (4, true),
        };
        changes |= (0x20..0x80).contains(first);
        let begins = block;
        let index = read_integer(&mut block, prefix)?;
        plain.extend_from_slice(&begins[..begins.len() - block.len()]);
        // A literal has a value, preceded by a name if the name is not indexed.
        for _ in 0..if is_literal {
            1 + usize::from(index == 0)
        } else {
            0
        } {
            let coded = block.first()? & HUFFMAN_CODED != 0;
            let length = read_integer(&mut block, 7)?;
            let (text, rest) = block.split_at_checked(length)?;
            block = rest;
            if coded {
                let text = HUFFMAN.with_borrow_mut(|code| code.decode(text))?;
                write_length(&mut plain, text.len());
                plain.extend_from_slice(&text);
            } else {
                write_length(&mut plain, length);
                plain.extend_from_slice(text);
            }
        }
    }
    Some((plain, ChangesTable(changes)))
}

/// Appends the length of a string that is not Huffman-coded.
fn write_length(block: &mut Vec<u8>, number: usize) {
    const PREFIX_MAX: usize = 127;
    block.push(number.min(PREFIX_MAX) as u8);
    let Some(mut rest) = number.checked_sub(PREFIX_MAX) else {
        return;
    };
    while rest > PREFIX_MAX {
        block.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    block.push(rest as u8);
}

/// Reads an integer that starts in the low `prefix` bits of a byte (RFC 7541, section 5.1).
fn read_integer(block: &mut &[u8], prefix: u32) -> Option<usize> {
    let (first, mut rest) = block.split_first()?;
    let most = (1 << prefix) - 1;
    let mut number = usize::from(first & most);
    let mut shift = 0;
    while number >= usize::from(most) {
        let (next, after) = rest.split_first()?;
        number = number.checked_add(usize::from(next & 0x7f).checked_shl(shift)?)?;
        (rest, shift) = (after, shift + 7);
        if next & 0x80 == 0 {
            break;
        }
    }
    *block = rest;
    Some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expands_huffman_and_detects_table_changes() {
        // `:path: /a` with an indexed name and with a literal name. Neither is added to the table.
        let indexed_name = [&[0x04, 2][..], b"/a"].concat();
        let literal_name = [&[0x10, 5][..], b":path", &[2], b"/a"].concat();
        for block in [&[0x82][..], &indexed_name, &literal_name] {
            assert_eq!(
                expand_huffman(block),
                Some((block.to_vec(), ChangesTable(false)))
            );
        }
        // Adding an entry and resizing both change the table. Truncated blocks are rejected.
        let indexed = [&[0x44, 2][..], b"/a"].concat();
        for block in [&indexed[..], &[0x3f, 1]] {
            assert_eq!(
                expand_huffman(block),
                Some((block.to_vec(), ChangesTable(true)))
            );
        }
        assert_eq!(
            [
                expand_huffman(&indexed_name[..3]),
                expand_huffman(&[0xff, 0x80]),
                expand_huffman(&[0x04])
            ],
            [None, None, None]
        );
        // Example C.4.1 of the RFC: `:authority: www.example.com`, Huffman-coded.
        let coded = [
            0x41, 0x8c, 0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab, 0x90, 0xf4, 0xff,
        ];
        assert_eq!(
            expand_huffman(&coded),
            Some((
                [&[0x41, 15][..], b"www.example.com"].concat(),
                ChangesTable(true)
            ))
        );
    }

    #[test]
    fn integers_round_trip() {
        // The RFC's example of a multi-byte integer.
        assert_eq!(read_integer(&mut &[0x1f, 0x9a, 0x0a][..], 5), Some(1337));
        for length in [
            0, 1, 126, 127, 128, 254, 255, 256, 16_510, 16_511, 3_000_000,
        ] {
            let mut block = vec![];
            write_length(&mut block, length);
            let mut rest = &block[..];
            assert_eq!((read_integer(&mut rest, 7), rest), (Some(length), &[][..]));
        }
    }

    #[test]
    fn caches_blocks_until_the_table_changes() {
        let mut lists = HeaderDecoder::default();
        let path = |lists: &mut HeaderDecoder, block: &[u8]| {
            lists.decode(block.to_vec()).get(":path").cloned()
        };
        let not_indexed = [&[0x04, 2][..], b"/a"].concat();
        for _ in 0..2 {
            assert_eq!(
                (path(&mut lists, &not_indexed).as_deref(), lists.cache.len()),
                (Some("/a"), 1)
            );
        }
        // Index 62 is the newest entry of the dynamic table.
        for value in ["/a", "/b", "/a"] {
            path(&mut lists, &[&[0x44, 2], value.as_bytes()].concat());
            assert_eq!(path(&mut lists, &[0x80 | 62]).as_deref(), Some(value));
        }
    }
}
