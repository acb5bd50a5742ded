//! Reads the table with which a function states what it does when an exception passes through it.

use addr2line::gimli::{
    DW_EH_PE_omit, DW_EH_PE_udata4, DW_EH_PE_uleb128, DwEhPe, EndianSlice, LittleEndian, Reader,
};

/// Returns whether the call at `offset` in a function catches exceptions, and does not only run
/// destructors. `table` starts with the function's part of `.gcc_except_table`.
pub(super) fn catches(table: &[u8], offset: u64) -> Option<bool> {
    let mut rest = EndianSlice::new(table, LittleEndian);
    // Compilers omit the base address of the landing pads.
    (DwEhPe(rest.read_u8().ok()?) == DW_EH_PE_omit).then_some(())?;
    if DwEhPe(rest.read_u8().ok()?) != DW_EH_PE_omit {
        rest.read_uleb128().ok()?;
    }
    let encoding = DwEhPe(rest.read_u8().ok()?);
    let len = rest.read_uleb128().ok()?;
    let mut calls = rest.split(usize::try_from(len).ok()?).ok()?;
    while !calls.is_empty() {
        let mut number = || match encoding {
            it if it == DW_EH_PE_uleb128 => calls.read_uleb128().ok(),
            it if it == DW_EH_PE_udata4 => calls.read_u32().ok().map(u64::from),
            _ => None,
        };
        let (start, len, pad) = (number()?, number()?, number()?);
        let action = calls.read_uleb128().ok()?;
        if (start..start.checked_add(len)?).contains(&offset) {
            if pad == 0 || action == 0 {
                return Some(false);
            }
            rest.skip(usize::try_from(action - 1).ok()?).ok()?;
            // Zero selects a cleanup, and a negative number a function that must not unwind.
            return Some(rest.read_sleb128().ok()? > 0);
        }
    }
    Some(false)
}

#[cfg(test)]
mod tests {
    use super::catches;

    #[test]
    fn only_a_handler_catches() {
        let calls = [[0, 4, 50, 0], [4, 4, 50, 1], [8, 4, 50, 3]].concat();
        let table = [&[0xff, 0x9b, 20, 1, 12][..], &calls, &[1, 0, 0x7f, 0]].concat();
        let found = [0, 4, 8, 12].map(|offset| catches(&table, offset));
        assert_eq!(found, [false, true, false, false].map(Some));
        assert_eq!(catches(&table[..9], 4), None);
    }
}
