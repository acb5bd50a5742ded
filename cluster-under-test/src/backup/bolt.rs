//! Writes files in the format of bbolt, etcd's on-disk store.
//!
//! ```text
//!   page 0, 1    meta: the root page, the page count and a checksum
//!   then         each bucket's tree: leaves in key order, then branches, level by level
//!   last         the root: a leaf with each bucket's name and root page
//! ```
//!
//! A page has 4096 bytes, and a larger entry overflows into the following pages. The meta pages
//! refer to the end of the file, so the layout is first planned from the entries' lengths. Pages
//! are then generated on demand.

use std::ops::Range;

/// The contents of a bucket, in key order.
pub(crate) trait Entries: Send {
    /// Returns the number of entries.
    fn count(&self) -> usize;
    /// Returns the key of the entry at `index`.
    fn key(&self, index: usize) -> Vec<u8>;
    /// Returns the length of the value at `index`, in bytes.
    fn value_length(&self, index: usize) -> usize;
    /// Appends the value at `index` to `to`.
    fn value(&self, index: usize, to: &mut Vec<u8>);
}

/// Key-value pairs in memory, for small buckets.
impl Entries for Vec<(Vec<u8>, Vec<u8>)> {
    fn count(&self) -> usize {
        self.len()
    }

    fn key(&self, index: usize) -> Vec<u8> {
        self[index].0.clone()
    }

    fn value_length(&self, index: usize) -> usize {
        self[index].1.len()
    }

    fn value(&self, index: usize, to: &mut Vec<u8>) {
        to.extend_from_slice(&self[index].1);
    }
}

const PAGE: usize = 4096;
/// The size of a page header: page number, flags, entry count and overflow page count.
const PAGE_HEADER: usize = 16;
/// The size of the descriptor that gives the position and length of one entry's key and value.
const ELEMENT: usize = 16;
/// The maximum number of children of a branch page. etcd's keys are short enough for this many to
/// fit in one page.
const CHILDREN: usize = 100;

const BRANCH: u16 = 1;
const LEAF: u16 = 2;
const META: u16 = 4;
/// The flag that marks an entry as a bucket.
const IS_BUCKET: u32 = 1;

const MAGIC: u32 = 0xed0c_daed;
const VERSION: u32 = 2;
/// The value of a meta page's freelist field which means that the file stores no list of free
/// pages, as in etcd. bbolt then finds the free pages when it opens the file.
const NO_FREELIST: u64 = u64::MAX;

/// A branch's reference to a child: the index of the child's first entry, and its page number.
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

/// A bbolt database file, represented as an iterator that generates its pages.
pub(crate) struct File {
    /// The buckets, followed by the root bucket that lists them.
    buckets: Vec<Box<dyn Entries>>,
    root: u64,
    /// The total number of pages.
    end: u64,
    pages: std::vec::IntoIter<Page>,
    /// The number of the next page to generate.
    next: u64,
}

/// The pages planned so far, and the next free page number.
struct Plan {
    pages: Vec<Page>,
    end: u64,
}

impl Plan {
    /// Adds a page with `length` bytes of content to the plan, and returns a reference to that
    /// page. `first` is the index of the page's first entry.
    fn add(&mut self, bucket: usize, first: usize, length: usize, content: Content) -> Child {
        let page = self.end;
        self.pages.push(Page { bucket, content });
        self.end += (PAGE_HEADER + length).div_ceil(PAGE) as u64;
        Child { first, page }
    }

    /// Adds the leaf and branch pages of a bucket to the plan, and returns the number of the
    /// bucket's root page.
    fn tree(&mut self, bucket: usize, entries: &dyn Entries) -> u64 {
        let mut level = Vec::new();
        let (mut first, mut length) = (0, 0);
        for index in 0..entries.count() {
            let entry = ELEMENT + entries.key(index).len() + entries.value_length(index);
            if index > first && PAGE_HEADER + length + entry > PAGE {
                level.push(self.add(bucket, first, length, Content::Leaf(first..index)));
                (first, length) = (index, 0);
            }
            length += entry;
        }
        level.push(self.add(bucket, first, length, Content::Leaf(first..entries.count())));
        while level.len() > 1 {
            // Distribute the children evenly, because bbolt rejects a branch with only one child.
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
    /// The page size in bytes.
    pub(crate) const PAGE: u64 = PAGE as u64;
    /// The length in bytes of a file in which all ten of etcd's buckets are empty: one page per
    /// bucket, one root page and two meta pages.
    pub(crate) const EMPTY: u64 = 13 * Self::PAGE;

    /// Plans a file with these buckets, which must be sorted by name.
    pub(crate) fn new(buckets: Vec<(&str, Box<dyn Entries>)>) -> File {
        let mut plan = Plan {
            pages: vec![],
            end: 2,
        };
        let mut names = Vec::new();
        let mut all = Vec::new();
        for (name, entries) in buckets {
            let page = plan.tree(all.len(), &*entries);
            // A bucket's value is its root page and its sequence counter.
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

    /// Returns the length of the file in bytes.
    pub(crate) fn length(&self) -> u64 {
        self.end * PAGE as u64
    }

    /// Builds a meta page. A bbolt file has two meta pages, so that one stays intact while the
    /// other is written. bbolt reads the newer of the two.
    fn meta(&self, number: u64) -> Vec<u8> {
        let mut page = header(number, META, 0);
        [MAGIC, VERSION, PAGE as u32, 0]
            .iter()
            .for_each(|n| page.extend(n.to_le_bytes()));
        // The root page, its sequence counter, the freelist, the page count and the transaction id.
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
                for (i, index) in range.enumerate() {
                    let (element, data) = (PAGE_HEADER + i * ELEMENT, page.len());
                    let key = entries.key(index);
                    page.extend_from_slice(&key);
                    entries.value(index, &mut page);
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

/// Yields the pages in order. A page and its overflow pages form one item.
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

/// Returns a page header, followed by zeroed space for `count` entry descriptors.
fn header(number: u64, flags: u16, count: usize) -> Vec<u8> {
    let mut page = Vec::with_capacity(PAGE);
    page.extend(number.to_le_bytes());
    page.extend(flags.to_le_bytes());
    page.extend((count as u16).to_le_bytes());
    page.resize(PAGE_HEADER + count * ELEMENT, 0);
    page
}

/// Computes the 64-bit FNV-1a hash.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

    /// An independent reader of the bbolt format, which also counts how often each page is read.
    struct Reader {
        file: Vec<u8>,
        visits: Vec<usize>,
        branches: usize,
    }

    impl Reader {
        fn number(&self, offset: usize, length: usize) -> usize {
            self.file[offset..offset + length]
                .iter()
                .rev()
                .fold(0, |number, byte| number << 8 | usize::from(*byte))
        }

        /// Returns the flags, key and value of every entry under a page.
        fn read(&mut self, page: usize) -> Vec<(usize, Vec<u8>, Vec<u8>)> {
            let index = page * PAGE;
            assert_eq!(
                self.number(index, 8),
                page,
                "wrong page number in the header"
            );
            let (kind, count, more) = (
                self.number(index + 8, 2),
                self.number(index + 10, 2),
                self.number(index + 12, 4),
            );
            self.visits[page..=page + more]
                .iter_mut()
                .for_each(|visits| *visits += 1);
            let elements = (0..count).map(|i| index + PAGE_HEADER + i * ELEMENT);
            if kind == usize::from(LEAF) {
                let entry = |element: usize| {
                    let [flag, from, key, value] =
                        [0, 4, 8, 12].map(|field| self.number(element + field, 4));
                    let from = element + from;
                    assert!(
                        from + key + value <= index + (more + 1) * PAGE,
                        "an entry extends past its overflow pages"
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
                    "a branch key must equal its child's first key"
                );
                all.extend(below);
            }
            all
        }
    }

    /// Writes these buckets, checks that they read back unchanged, and returns the number of branch
    /// pages.
    fn round_trip(buckets: &[(&str, Pairs)]) -> usize {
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
            visits: vec![0; file.len() / PAGE],
            file,
            branches: 0,
        };
        let metas = [0, PAGE].map(|index| {
            assert_eq!(
                reader.number(index + PAGE_HEADER + 56, 8) as u64,
                fnv(&reader.file[index + PAGE_HEADER..][..56])
            );
            assert_eq!(
                reader.number(index + PAGE_HEADER + 40, 8),
                length / PAGE,
                "wrong page count in the meta page"
            );
            reader.number(index + PAGE_HEADER + 16, 8)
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
            reader.visits[2..].iter().all(|visits| *visits == 1),
            "every page must be used exactly once"
        );
        reader.branches
    }

    fn pairs(count: u64, length: impl Fn(u64) -> usize) -> Pairs {
        (0..count)
            .map(|i| (i.to_be_bytes().to_vec(), vec![i as u8; length(i)]))
            .collect()
    }

    #[test]
    fn buckets_round_trip() {
        assert_eq!(round_trip(&[]), 0);
        assert_eq!(
            round_trip(&[("a", vec![]), ("b", pairs(1, |_| 0)), ("c", vec![])]),
            0
        );
        // Test around the page boundary, where one more byte needs an overflow page.
        let capacity = PAGE - PAGE_HEADER - ELEMENT - 8;
        for length in [
            capacity - 1,
            capacity,
            capacity + 1,
            PAGE,
            3 * PAGE,
            1 << 20,
        ] {
            assert_eq!(round_trip(&[("a", pairs(1, |_| length))]), 0);
            assert_eq!(
                round_trip(&[
                    ("a", pairs(3, |i| if i == 1 { length } else { 10 })),
                    ("b", pairs(2, |_| 1))
                ]),
                1
            );
        }
    }

    #[test]
    fn branch_count_follows_leaf_count() {
        // Two entries fit in a page.
        let large = |pages: usize| {
            round_trip(&[
                ("a", pairs(2 * pages as u64, |_| 1900)),
                ("b", pairs(5, |_| 5)),
            ])
        };
        assert_eq!(
            [1, 2, CHILDREN, CHILDREN + 1, 2 * CHILDREN + 1].map(large),
            [0, 1, 1, 3, 4]
        );
        assert_eq!(round_trip(&[("a", pairs(20_500, |_| 1900))]), 103 + 2 + 1);
        assert!(round_trip(&[("a", pairs(50_000, |i| (i % 300) as usize))]) > 10);
        // These keys are so long that a branch overflows its page.
        let long = (100..300)
            .map(|i: u64| (format!("{i}{}", "x".repeat(2500)).into_bytes(), vec![]))
            .collect();
        assert_eq!(round_trip(&[("a", long)]), 3);
    }

    #[test]
    fn meta_checksum_matches_etcd() {
        // The expected value comes from etcd 3.5.1, after its 17th transaction.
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
