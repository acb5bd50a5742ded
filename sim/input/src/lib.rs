//! Reads text files in the common encodings, with any style of line ending.
//!
//! This is the input layer for histories and scenarios. It reads files, pipes and standard input,
//! decompresses gzip, removes byte order marks, decodes UTF-16 and UTF-32, and names the binary
//! formats that it cannot read. Plain UTF-8 is never copied.
//!
//! ```
//! let utf16: Vec<u8> = "\u{feff}nodes: 3\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
//! assert_eq!(squall_input::decode(utf16, 1 << 20).unwrap(), "nodes: 3\n");
//!
//! let error = squall_input::decode(b"name: caf\xe9".to_vec(), 1 << 20).unwrap_err();
//! assert_eq!(error.position(), Some((1, 10)));
//! ```

pub mod atomic;
mod binary;
pub mod bounded;
mod encoding;
mod error;
mod lines;
mod quote;
pub mod secrets;
mod source;
pub mod units;

pub use binary::Binary;
pub use encoding::{LossyText, decode, decode_lossy};
pub use error::Error;
pub use lines::{lines, normalize, normalize_owned, position};
pub use quote::{escape, excerpt, needs_escape};
pub use source::{is_stdin, read_bytes, read_text};
