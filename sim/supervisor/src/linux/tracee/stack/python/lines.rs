//! Decodes CPython's tables of lines. Each function takes the offset of an instruction in bytes, and
//! returns the distance of its line from the first line of the code.

/// Each pair has the distances to the start of the next line, in bytes and in lines.
pub(super) fn in_3_8(table: &[u8], offset: i32) -> i32 {
    let (mut start, mut line) = (0, 0);
    for [bytes, lines] in table.as_chunks().0 {
        start += i32::from(*bytes);
        if start > offset {
            break;
        }
        line += i32::from(*lines as i8);
    }
    line
}

/// Each pair has the length of a range, and its distance in lines from the previous one.
pub(super) fn in_3_10(table: &[u8], offset: i32) -> i32 {
    const NO_LINE: u8 = 128;
    let (mut start, mut line) = (0, 0);
    for [bytes, lines] in table.as_chunks().0 {
        if start <= offset && *lines != NO_LINE {
            line += i32::from(*lines as i8);
        }
        start += i32::from(*bytes);
    }
    line
}

/// Each entry starts with a byte that has its highest bit set, and holds its form and its length.
pub(super) fn in_3_11(table: &[u8], offset: i32) -> i32 {
    let (mut start, mut line) = (0, 0_i32);
    for entry in table.chunk_by(|_, next| *next < 128) {
        if start > offset {
            break;
        }
        line = line.wrapping_add(match entry[0] >> 3 & 15 {
            form @ 10..=12 => i32::from(form - 10),
            13 | 14 => signed_number(&entry[1..]),
            _ => 0,
        });
        start += 2 * (i32::from(entry[0] & 7) + 1);
    }
    line
}

/// Reads groups of six bits, least significant first. The lowest bit of the result is its sign.
fn signed_number(bytes: &[u8]) -> i32 {
    let groups = bytes
        .split_inclusive(|it| it & 64 == 0)
        .next()
        .unwrap_or_default();
    let number = groups
        .iter()
        .rfold(0, |all, it| all << 6 | i32::from(it & 63));
    if number & 1 == 0 {
        number >> 1
    } else {
        -(number >> 1)
    }
}
