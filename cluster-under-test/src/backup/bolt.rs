//! Writes files of bbolt, etcd's store on the disk.
//!
//! ```text
//!   page 0, 1    meta: where the root is, how many pages there are, a checksum
//!   then         each bucket's tree: leaves in order of key, then branches, level by level
//!   last         the root: a leaf with the buckets' names, and where their trees begin
//! ```
//!
//! A page has 4096 bytes; one with a larger entry goes on over those that follow. The beginning tells of the end, so pages are first planned by
//! the lengths of what goes into them, then made one at a time, as they are asked for.

use std::ops::Range;

/// What a bucket holds, in order of key.
pub(crate) trait Entries: Send {
    /// How many there are.
    fn count(&self) -> usize;
    /// The key of one of them.
    fn key(&self, at: usize) -> Vec<u8>;
    /// How long its value is.
    fn value_length(&self, at: usize) -> usize;
    /// Appends its value.
    fn value(&self, at: usize, to: &mut Vec<u8>);
}

/// Keys and values, for buckets that have few.
impl Entries for Vec<(Vec<u8>, Vec<u8>)> {
    fn count(&self) -> usize {
        self.len()
    }

    fn key(&self, at: usize) -> Vec<u8> {
        self[at].0.clone()
    }

    fn value_length(&self, at: usize) -> usize {
        self[at].1.len()
    }

    fn value(&self, at: usize, to: &mut Vec<u8>) {
        to.extend_from_slice(&self[at].1);
    }
}

const PAGE: usize = 4096;
/// Before what a page holds: its number, what it is, how many entries it has, how many pages it goes on over.
const PAGE_HEADER: usize = 16;
/// For each entry, before the keys and values: where those are, and how long.
const ELEMENT: usize = 16;
/// How many pages a branch has below it, at most. With keys as short as etcd's they fit into one page.
const CHILDREN: usize = 100;

const BRANCH: u16 = 1;
const LEAF: u16 = 2;
const META: u16 = 4;
/// The flag of an entry that is a bucket.
const IS_BUCKET: u32 = 1;

const MAGIC: u32 = 0xed0c_daed;
const VERSION: u32 = 2;
/// In the place of the list of free pages: there is none, whoever opens the file looks for them. (As etcd's.)
const NO_FREELIST: u64 = u64::MAX;

/// A page that has another above it: its first entry, and its number.
#[derive(Clone, Copy)]
struct Child {
    first: usize,
    page: u64,
}

enum Content {
    Leaf(Range<usize>),
    Branch(Vec<Child>),
}

struct Page {
    bucket: usize,
    content: Content,
}

/// A file, as an iterator of its pages.
pub(crate) struct File {
    /// The last is the root.
    buckets: Vec<Box<dyn Entries>>,
    root: u64,
    /// How many there are in all.
    end: u64,
    pages: std::vec::IntoIter<Page>,
    /// The number of the next one.
    next: u64,
}

/// Pages that are planned, and the number after the last of them.
struct Plan {
    pages: Vec<Page>,
    end: u64,
}

impl Plan {
    /// Adds a page whose content has this length.
    fn add(&mut self, bucket: usize, first: usize, length: usize, content: Content) -> Child {
        let page = self.end;
        self.pages.push(Page { bucket, content });
        self.end += (PAGE_HEADER + length).div_ceil(PAGE) as u64;
        Child { first, page }
    }

    /// Adds the tree of a bucket; answers the page where it begins.
    fn tree(&mut self, bucket: usize, entries: &dyn Entries) -> u64 {
        let mut level = Vec::new();
        let (mut first, mut length) = (0, 0);
        for at in 0..entries.count() {
            let entry = ELEMENT + entries.key(at).len() + entries.value_length(at);
            if at > first && PAGE_HEADER + length + entry > PAGE {
                level.push(self.add(bucket, first, length, Content::Leaf(first..at)));
                (first, length) = (at, 0);
            }
            length += entry;
        }
        level.push(self.add(bucket, first, length, Content::Leaf(first..entries.count())));
        while level.len() > 1 {
            // Evenly: bbolt wants no branch with a single page below it.
            let (all, branches) = (level.len(), level.len().div_ceil(CHILDREN));
            let below =
                (0..branches).map(|i| level[i * all / branches..(i + 1) * all / branches].to_vec());
            let above = below.map(|children| {
                let length = children
                    .iter()
                    .map(|child| ELEMENT + entries.key(child.first).len())
                    .sum();
                self.add(bucket, children[0].first, length, Content::Branch(children))
            });
            level = above.collect();
        }
        level[0].page
    }
}

impl File {
    /// How long a page is.
    pub(crate) const PAGE: u64 = PAGE as u64;
    /// The length of a file with all of etcd's ten buckets and nothing in them: a page each, the root, and two before.
    pub(crate) const EMPTY: u64 = 13 * Self::PAGE;

    /// With these buckets, in order of name.
    pub(crate) fn new(buckets: Vec<(&str, Box<dyn Entries>)>) -> File {
        let mut plan = Plan {
            pages: vec![],
            end: 2,
        };
        let mut names = Vec::new();
        let mut all = Vec::new();
        for (name, entries) in buckets {
            let page = plan.tree(all.len(), &*entries);
            // Its tree, and a number that whoever writes may count up.
            names.push((
                name.as_bytes().to_vec(),
                [page, 0].map(u64::to_le_bytes).concat(),
            ));
            all.push(entries);
        }
        let root = plan.tree(all.len(), &names);
        all.push(Box::new(names));
        File {
            buckets: all,
            root,
            end: plan.end,
            pages: plan.pages.into_iter(),
            next: 0,
        }
    }

    /// Its length in bytes.
    pub(crate) fn length(&self) -> u64 {
        self.end * PAGE as u64
    }

    /// There are two, so that one is whole while the other is written. The newer one counts.
    fn meta(&self, number: u64) -> Vec<u8> {
        let mut page = header(number, META, 0);
        [MAGIC, VERSION, PAGE as u32, 0]
            .iter()
            .for_each(|n| page.extend(n.to_le_bytes()));
        // The root, a number as that of each bucket, free pages, all pages, and the transaction that wrote this.
        [self.root, 0, NO_FREELIST, self.end, number]
            .iter()
            .for_each(|n| page.extend(n.to_le_bytes()));
        let sum = fnv(&page[PAGE_HEADER..]);
        page.extend(sum.to_le_bytes());
        page
    }

    fn page(&self, number: u64, Page { bucket, content }: Page) -> Vec<u8> {
        let entries = &self.buckets[bucket];
        match content {
            Content::Leaf(range) => {
                let flags = if bucket + 1 == self.buckets.len() {
                    IS_BUCKET
                } else {
                    0
                };
                let mut page = header(number, LEAF, range.len());
                for (i, at) in range.enumerate() {
                    let (element, data) = (PAGE_HEADER + i * ELEMENT, page.len());
                    let key = entries.key(at);
                    page.extend_from_slice(&key);
                    entries.value(at, &mut page);
                    let numbers = [
                        flags,
                        (data - element) as u32,
                        key.len() as u32,
                        (page.len() - data - key.len()) as u32,
                    ];
                    page[element..element + ELEMENT]
                        .copy_from_slice(&numbers.map(u32::to_le_bytes).concat());
                }
                page
            }
            Content::Branch(children) => {
                let mut page = header(number, BRANCH, children.len());
                for (i, child) in children.iter().enumerate() {
                    let (element, data) = (PAGE_HEADER + i * ELEMENT, page.len());
                    page.extend(entries.key(child.first));
                    let numbers = [(data - element) as u32, (page.len() - data) as u32]
                        .map(u32::to_le_bytes)
                        .concat();
                    page[element..element + 8].copy_from_slice(&numbers);
                    page[element + 8..element + ELEMENT].copy_from_slice(&child.page.to_le_bytes());
                }
                page
            }
        }
    }
}

/// The pages in their order; one that goes on over others as one piece.
impl Iterator for File {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut page = match self.next {
            0 | 1 => self.meta(self.next),
            number => {
                let planned = self.pages.next()?;
                self.page(number, planned)
            }
        };
        page.resize(page.len().next_multiple_of(PAGE), 0);
        let pages = page.len() / PAGE;
        page[12..PAGE_HEADER].copy_from_slice(&(pages as u32 - 1).to_le_bytes());
        self.next += pages as u64;
        Some(page)
    }
}

/// The beginning of a page, with room for its elements.
fn header(number: u64, flags: u16, count: usize) -> Vec<u8> {
    let mut page = Vec::with_capacity(PAGE);
    page.extend(number.to_le_bytes());
    page.extend(flags.to_le_bytes());
    page.extend((count as u16).to_le_bytes());
    page.resize(PAGE_HEADER + count * ELEMENT, 0);
    page
}

/// FNV-1a, of 64 bits.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

    /// Reads files as their format is described, and counts how often each page is met.
    struct Reader {
        file: Vec<u8>,
        met: Vec<usize>,
        branches: usize,
    }

    impl Reader {
        fn number(&self, at: usize, length: usize) -> usize {
            self.file[at..at + length]
                .iter()
                .rev()
                .fold(0, |number, byte| number << 8 | usize::from(*byte))
        }

        /// Everything under a page, with the flag that it has.
        fn read(&mut self, page: usize) -> Vec<(usize, Vec<u8>, Vec<u8>)> {
            let at = page * PAGE;
            assert_eq!(self.number(at, 8), page, "a page knows its number");
            let (kind, count, more) = (
                self.number(at + 8, 2),
                self.number(at + 10, 2),
                self.number(at + 12, 4),
            );
            self.met[page..=page + more]
                .iter_mut()
                .for_each(|met| *met += 1);
            let elements = (0..count).map(|i| at + PAGE_HEADER + i * ELEMENT);
            if kind == usize::from(LEAF) {
                let entry = |element: usize| {
                    let [flag, from, key, value] =
                        [0, 4, 8, 12].map(|field| self.number(element + field, 4));
                    let from = element + from;
                    assert!(
                        from + key + value <= at + (more + 1) * PAGE,
                        "it ends within its pages"
                    );
                    (
                        flag,
                        self.file[from..from + key].to_vec(),
                        self.file[from + key..from + key + value].to_vec(),
                    )
                };
                return elements.map(entry).collect();
            }
            assert!(kind == usize::from(BRANCH) && count > 1, "{kind} {count}");
            self.branches += 1;
            let mut all = Vec::new();
            for element in elements {
                let (from, key) = (
                    element + self.number(element, 4),
                    self.number(element + 4, 4),
                );
                let below = self.read(self.number(element + 8, 8));
                assert_eq!(
                    below[0].1,
                    self.file[from..from + key],
                    "a branch has the first key of what is below"
                );
                all.extend(below);
            }
            all
        }
    }

    /// What a file of these buckets is read as, and how many branches it has.
    fn written_and_read(buckets: &[(&str, Pairs)]) -> usize {
        let file = File::new(
            buckets
                .iter()
                .map(|(name, pairs)| (*name, Box::new(pairs.clone()) as Box<dyn Entries>))
                .collect(),
        );
        let length = file.length() as usize;
        let file: Vec<u8> = file.flatten().collect();
        assert_eq!(file.len(), length);
        let mut reader = Reader {
            met: vec![0; file.len() / PAGE],
            file,
            branches: 0,
        };
        let metas = [0, PAGE].map(|at| {
            assert_eq!(
                reader.number(at + PAGE_HEADER + 56, 8) as u64,
                fnv(&reader.file[at + PAGE_HEADER..][..56])
            );
            assert_eq!(
                reader.number(at + PAGE_HEADER + 40, 8),
                length / PAGE,
                "how many pages there are"
            );
            reader.number(at + PAGE_HEADER + 16, 8)
        });
        assert_eq!(metas[0], metas[1]);
        let names = reader.read(metas[0]);
        assert_eq!(names.len(), buckets.len());
        for ((flag, name, tree), (expected, pairs)) in names.into_iter().zip(buckets) {
            assert_eq!((flag, &name[..], tree.len()), (1, expected.as_bytes(), 16));
            let root = u64::from_le_bytes(tree[..8].try_into().unwrap());
            let read: Pairs = reader
                .read(root as usize)
                .into_iter()
                .map(|(flag, key, value)| (key, [vec![0; flag], value].concat()))
                .collect();
            assert!(read == *pairs, "{expected}");
        }
        assert!(
            reader.met[2..].iter().all(|met| *met == 1),
            "every page is used, and once"
        );
        reader.branches
    }

    fn pairs(count: u64, length: impl Fn(u64) -> usize) -> Pairs {
        (0..count)
            .map(|i| (i.to_be_bytes().to_vec(), vec![i as u8; length(i)]))
            .collect()
    }

    #[test]
    fn what_is_written_can_be_read() {
        assert_eq!(written_and_read(&[]), 0);
        assert_eq!(
            written_and_read(&[("a", vec![]), ("b", pairs(1, |_| 0)), ("c", vec![])]),
            0
        );
        // At the edge of a page: with one byte more it goes on over a second one.
        let room = PAGE - PAGE_HEADER - ELEMENT - 8;
        for length in [room - 1, room, room + 1, PAGE, 3 * PAGE, 1 << 20] {
            assert_eq!(written_and_read(&[("a", pairs(1, |_| length))]), 0);
            assert_eq!(
                written_and_read(&[
                    ("a", pairs(3, |i| if i == 1 { length } else { 10 })),
                    ("b", pairs(2, |_| 1))
                ]),
                1
            );
        }
    }

    #[test]
    fn there_are_as_many_branches_as_it_takes() {
        // Two to a page.
        let large = |pages: usize| {
            written_and_read(&[
                ("a", pairs(2 * pages as u64, |_| 1900)),
                ("b", pairs(5, |_| 5)),
            ])
        };
        assert_eq!(
            [1, 2, CHILDREN, CHILDREN + 1, 2 * CHILDREN + 1].map(large),
            [0, 1, 1, 3, 4]
        );
        assert_eq!(
            written_and_read(&[("a", pairs(20_500, |_| 1900))]),
            103 + 2 + 1
        );
        assert!(written_and_read(&[("a", pairs(50_000, |i| (i % 300) as usize))]) > 10);
        // Keys so long that a branch goes on over several pages.
        let long = (100..300)
            .map(|i: u64| (format!("{i}{}", "x".repeat(2500)).into_bytes(), vec![]))
            .collect();
        assert_eq!(written_and_read(&[("a", long)]), 3);
    }

    #[test]
    fn the_checksum_is_that_of_a_real_file() {
        // Of an etcd 3.5.1, after its 17th transaction.
        let file = File {
            buckets: vec![],
            root: 4,
            end: 5,
            pages: vec![].into_iter(),
            next: 0,
        };
        assert_eq!(
            file.meta(17)[PAGE_HEADER + 56..],
            0x7613_5f7d_4173_f5f3_u64.to_le_bytes()
        );
    }
}
