//! Turns what a program prints into the text that a terminal would show.
//!
//! Escape sequences and control characters other than tabs are dropped. A terminal shows each text
//! that a carriage return overwrites for a while, so each is a line of its own.

use anstyle_parse::{DefaultCharAccumulator, Params, Parser, Perform};
use std::borrow::Cow;

const BACKSPACE: u8 = 8;

/// The most spaces that one movement of the cursor adds.
const COLUMNS_MAX: u16 = 200;

#[derive(Default)]
struct Screen {
    text: String,
    /// True if the next character overwrites the current line.
    has_returned: bool,
}

impl Screen {
    fn is_in_line(&self) -> bool {
        !self.text.is_empty() && !self.text.ends_with('\n')
    }
}

impl Perform for Screen {
    fn print(&mut self, character: char) {
        if std::mem::take(&mut self.has_returned) && self.is_in_line() {
            self.text.push('\n');
        }
        self.text.push(character);
    }

    fn execute(&mut self, byte: u8) {
        match byte {
            b'\t' => self.print('\t'),
            b'\n' => self.text.push('\n'),
            b'\r' => self.has_returned = true,
            BACKSPACE if self.is_in_line() => _ = self.text.pop(),
            _ => {}
        }
    }

    fn csi_dispatch(&mut self, params: &Params, _: &[u8], _: bool, action: u8) {
        let columns = params.iter().flatten().next().copied().unwrap_or_default();
        match (action, columns.clamp(1, COLUMNS_MAX)) {
            (b'G', 1) => self.has_returned = true,
            (b'G', _) => self.print(' '),
            (b'C', columns) => (0..columns).for_each(|_| self.print(' ')),
            _ => {}
        }
    }
}

/// Returns `printed` as a terminal would show it. A line that was overwritten becomes several.
pub fn as_shown(printed: &str) -> Cow<'_, str> {
    let is_control = |byte: u8| byte < b' ' && byte != b'\t' && byte != b'\n';
    if !printed.bytes().any(is_control) {
        return printed.into();
    }
    let mut screen = Screen::default();
    // An unfinished sequence must not swallow later lines.
    for line in printed.split_inclusive('\n') {
        let mut parser = Parser::<DefaultCharAccumulator>::new();
        for byte in line.trim_end_matches('\n').bytes() {
            parser.advance(&mut screen, byte);
        }
        if line.ends_with('\n') {
            screen.execute(b'\n');
        }
    }
    screen.text.into()
}

#[cfg(test)]
mod tests {
    use super::as_shown;

    #[test]
    fn only_the_text_of_a_line_remains() {
        for (printed, shown) in [
            ("a\tb é", "a\tb é"),
            ("\x1b[3mterm\x1b[0m\x1b[2m=\x1b[0m1", "term=1"),
            ("\x1b[38:2:1:2:3mé\x1b(B\x1b[m\x0f", "é"),
            ("\x1b]8;;http://a\x1b\\link\x1b]8;;\x07", "link"),
            ("done\r", "done"),
            ("a\r\nb\r\n", "a\nb\n"),
            ("\r10 %\r\x1b[K20 %\x1b[1Gready", "10 %\n20 %\nready"),
            ("a\x1b[2Cb|\x08!", "a  b!"),
            ("a\x1b]0;title\nb", "a\nb"),
        ] {
            assert_eq!(as_shown(printed), shown, "{printed:?}");
        }
    }
}
