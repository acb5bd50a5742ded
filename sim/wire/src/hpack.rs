//! Lists of headers, as HTTP/2 packs them (RFC 7541).

use loona_hpack::{Decoder, huffman::HuffmanDecoder};
use squall_collections::Lookup;
use std::{cell::RefCell, collections::BTreeMap, sync::Arc};

/// Headers by their names.
pub(crate) type Headers = Lookup<String, String>;

/// The lists of headers that one end sends.
#[derive(Default)]
pub(crate) struct Lists {
    decoder: Decoder<'static>,
    /// What lists say that were read since the last one which changed what others mean.
    known: BTreeMap<Vec<u8>, Arc<Headers>>,
}

impl Lists {
    /// What a list says. Most are the same again and again, and each takes long to read.
    pub(crate) fn read(&mut self, list: Vec<u8>) -> Arc<Headers> {
        if let Some(known) = self.known.get(&list) {
            return known.clone();
        }
        let written_out = written_out(&list);
        // What cannot be read is left out: later lists may be wrong then, but nothing is made up of them.
        let headers = self
            .decoder
            .decode(written_out.as_ref().map_or(&list, |(list, _)| list))
            .unwrap_or_default();
        let headers: Arc<Headers> = Arc::new(
            headers
                .iter()
                .map(|(name, value)| (text(name), text(value)))
                .collect(),
        );
        match written_out {
            Some((_, Changes(false))) => drop(self.known.insert(list, headers.clone())),
            _ => self.known.clear(),
        }
        headers
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Whether a list of headers changes what later ones mean: by something that they may refer to, or by how much of that is kept.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Changes(bool);

/// A list of headers (RFC 7541, section 6) with its texts byte by byte, where Huffman's code has made them shorter. `None`: it cannot be read.
/// (What reads the list afterwards would set up its tables for each such text, which was a fifth of a run that is traced.)
fn written_out(mut list: &[u8]) -> Option<(Vec<u8>, Changes)> {
    thread_local!(static HUFFMAN: RefCell<HuffmanDecoder> = RefCell::new(HuffmanDecoder::new()));
    const HUFFMAN_CODED: u8 = 0x80;
    let (mut plain, mut changes) = (vec![], false);
    while let Some(first) = list.first() {
        // How long the number is that comes first, and whether texts may follow.
        let (prefix, is_literal) = match first {
            0x80.. => (7, false),
            0x40.. => (6, true),
            0x20.. => (5, false),
            _ => (4, true),
        };
        changes |= (0x20..0x80).contains(first);
        let begins = list;
        let index = number(&mut list, prefix)?;
        plain.extend_from_slice(&begins[..begins.len() - list.len()]);
        // A value, and before it a name that stands nowhere yet.
        for _ in 0..if is_literal {
            1 + usize::from(index == 0)
        } else {
            0
        } {
            let coded = list.first()? & HUFFMAN_CODED != 0;
            let length = number(&mut list, 7)?;
            let (text, rest) = list.split_at_checked(length)?;
            list = rest;
            if coded {
                let text = HUFFMAN.with_borrow_mut(|code| code.decode(text)).ok()?;
                put_number(&mut plain, text.len());
                plain.extend_from_slice(&text);
            } else {
                put_number(&mut plain, length);
                plain.extend_from_slice(text);
            }
        }
    }
    Some((plain, Changes(changes)))
}

/// The length of a text that follows as it is.
fn put_number(list: &mut Vec<u8>, number: usize) {
    const MOST: usize = 127;
    list.push(number.min(MOST) as u8);
    let Some(mut rest) = number.checked_sub(MOST) else {
        return;
    };
    while rest > MOST {
        list.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    list.push(rest as u8);
}

/// A number that begins in the last bits of a byte (RFC 7541, section 5.1).
fn number(list: &mut &[u8], prefix: u32) -> Option<usize> {
    let (first, mut rest) = list.split_first()?;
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
    *list = rest;
    Some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_written_out_and_changes_seen() {
        // `:path: /a` by a name that is known, and by one that is written out; both are to be forgotten.
        let by_number = [&[0x04, 2][..], b"/a"].concat();
        let in_words = [&[0x10, 5][..], b":path", &[2], b"/a"].concat();
        for list in [&[0x82][..], &by_number, &in_words] {
            assert_eq!(written_out(list), Some((list.to_vec(), Changes(false))));
        }
        // To be remembered; a new size; an end in the middle.
        let remembered = [&[0x44, 2][..], b"/a"].concat();
        for list in [&remembered[..], &[0x3f, 1]] {
            assert_eq!(written_out(list), Some((list.to_vec(), Changes(true))));
        }
        assert_eq!(
            [
                written_out(&by_number[..3]),
                written_out(&[0xff, 0x80]),
                written_out(&[0x04])
            ],
            [None, None, None]
        );
        // The RFC's example C.4.1: `:authority: www.example.com`, with Huffman's code.
        let coded = [
            0x41, 0x8c, 0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab, 0x90, 0xf4, 0xff,
        ];
        assert_eq!(
            written_out(&coded),
            Some((
                [&[0x41, 15][..], b"www.example.com"].concat(),
                Changes(true)
            ))
        );
    }

    #[test]
    fn numbers_are_read_as_they_are_written() {
        // The RFC's own example of a long number.
        assert_eq!(number(&mut &[0x1f, 0x9a, 0x0a][..], 5), Some(1337));
        for length in [
            0, 1, 126, 127, 128, 254, 255, 256, 16_510, 16_511, 3_000_000,
        ] {
            let mut list = vec![];
            put_number(&mut list, length);
            let mut rest = &list[..];
            assert_eq!((number(&mut rest, 7), rest), (Some(length), &[][..]));
        }
    }

    #[test]
    fn a_list_is_read_once_unless_another_changed_what_it_means() {
        let mut lists = Lists::default();
        let path = |lists: &mut Lists, list: &[u8]| lists.read(list.to_vec()).get(":path").cloned();
        let forgotten = [&[0x04, 2][..], b"/a"].concat();
        for _ in 0..2 {
            assert_eq!(
                (path(&mut lists, &forgotten).as_deref(), lists.known.len()),
                (Some("/a"), 1)
            );
        }
        // Number 62 is the last that was remembered.
        for value in ["/a", "/b", "/a"] {
            path(&mut lists, &[&[0x44, 2], value.as_bytes()].concat());
            assert_eq!(path(&mut lists, &[0x80 | 62]).as_deref(), Some(value));
        }
    }
}
