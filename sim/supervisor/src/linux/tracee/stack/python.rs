//! Reads the Python frames of a thread from the memory of CPython 3.8 to 3.14.

mod lines;

use super::unwind::{Code, Loaded, PythonStack, Unwinder};
use crate::{linux::tracee::code::SourceLine, program::PYTHON_HOOK_DIR};
use std::{iter::successors, sync::Arc};

/// The limits on what is read, since the memory may be corrupt.
const THREADS_MAX: usize = 10_000;
const FRAMES_MAX: usize = 200;
const BYTES_MAX: u64 = 1 << 16;

// The offsets that all versions share: an object's type and length, the contents of `bytes`, the
// flags of a string, and the next thread.
const TYPE: u64 = 8;
const LEN: u64 = 16;
const BYTES: u64 = 32;
const STRING_FLAGS: u64 = 32;
const NEXT_THREAD: u64 = 8;

/// The lowest `owner` of the frames that only mark a call from C.
const OWNED_BY_C: u8 = 3;

/// The offsets of fields in one version.
struct Layout {
    /// The first interpreter in `_PyRuntime`, and its first thread.
    heads: [u64; 2],
    thread_id: u64,
    /// The pointers that lead from a thread to its innermost frame.
    innermost: &'static [u64],
    /// A frame's caller, code and current instruction.
    frame: [u64; 3],
    owner: Option<u64>,
    /// The file, the name, the first line and the table of lines of a code object.
    code: [u64; 4],
    /// The instructions in a code object, since 3.11.
    instructions: u64,
    /// The characters of an ASCII string, and those of any other.
    characters: [u64; 2],
}

const V3_8: Layout = Layout {
    heads: [32, 8],
    thread_id: 176,
    innermost: &[24],
    frame: [24, 32, 104],
    owner: None,
    code: [104, 112, 40, 120],
    instructions: 0,
    characters: [48, 72],
};
const V3_10: Layout = Layout {
    frame: [24, 32, 96],
    ..V3_8
};
const V3_11: Layout = Layout {
    heads: [40, 16],
    thread_id: 152,
    innermost: &[56, 8],
    frame: [48, 32, 56],
    code: [112, 128, 72, 136],
    instructions: 184,
    ..V3_10
};
const V3_12: Layout = Layout {
    heads: [40, 72],
    thread_id: 136,
    innermost: &[56, 0],
    frame: [8, 0, 56],
    owner: Some(70),
    code: [112, 128, 68, 136],
    instructions: 192,
    characters: [40, 56],
};
/// From here on, `heads` are the positions in `_PyRuntime` at which it publishes those offsets.
const V3_13: Layout = Layout {
    thread_id: 152,
    innermost: &[72],
    instructions: 200,
    ..V3_12
};
const V3_14: Layout = Layout {
    owner: Some(74),
    instructions: 208,
    ..V3_13
};

impl PythonStack {
    pub(super) fn is_interpreter(&self, code: &Code) -> bool {
        matches!(code, Code::File(file, _) if Arc::ptr_eq(file, &self.interpreter))
    }

    /// Returns the number of `frames` that the innermost Python frame has called, without the
    /// interpreter's own steps towards them.
    pub(super) fn callees(&self, frames: &[Code]) -> usize {
        let evaluates = |it: &Code| {
            it.symbol()
                .is_some_and(|it| it.contains("PyEval_EvalFrame"))
        };
        let end = frames.iter().position(evaluates);
        let end = end.or_else(|| frames.iter().position(|it| self.is_interpreter(it)));
        let last = frames[..end.unwrap_or(0)]
            .iter()
            .rposition(|it| !self.is_interpreter(it));
        last.map_or(1, |it| it + 2)
    }
}

struct Interpreter<'a> {
    memory: &'a Unwinder<'a>,
    minor_version: u8,
    layout: Layout,
    runtime: u64,
    code_type: u64,
}

impl<'a> Interpreter<'a> {
    fn find(memory: &'a Unwinder<'a>, file: &Loaded) -> Option<Interpreter<'a>> {
        let symbol = |name| Some(file.module.export(name)?.wrapping_add(file.bias));
        let minor_version = match symbol("Py_Version") {
            Some(address) => (memory.word(address)? >> 16) as u8,
            None if symbol("PyIter_Send").is_some() => 10,
            // 3.9 has the same layout.
            None => symbol("PyConfig_Clear").map(|_| 8)?,
        };
        let layout = match minor_version {
            8 => V3_8,
            10 => V3_10,
            11 => V3_11,
            12 => V3_12,
            13 => V3_13,
            14 => V3_14,
            _ => return None,
        };
        Some(Interpreter {
            memory,
            minor_version,
            layout,
            runtime: symbol("_PyRuntime")?,
            code_type: symbol("PyCode_Type")?,
        })
    }

    fn field(&self, object: u64, offset: u64) -> Option<u64> {
        self.memory.word(object.checked_add(offset)?)
    }

    fn list(&self, first: Option<u64>, next: u64) -> impl Iterator<Item = u64> {
        successors(first, move |it| self.field(*it, next)).take_while(|it| *it != 0)
    }

    /// Reads the elements of a string or of `bytes`, which have `size` bytes each.
    fn contents(&self, object: u64, start: u64, size: u64) -> Option<Vec<u8>> {
        let len = self.field(object, LEN)?.min(BYTES_MAX) * size;
        let mut bytes = Vec::new();
        for at in (start..start + len).step_by(8) {
            bytes.extend(self.field(object, at)?.to_le_bytes());
        }
        bytes.truncate(len as usize);
        Some(bytes)
    }

    fn string(&self, object: u64) -> Option<String> {
        let flags = self.field(object, STRING_FLAGS)?;
        let size = Some(flags >> 2 & 7).filter(|it| matches!(it, 1 | 2 | 4))?;
        let is_ascii = flags & 64 != 0;
        let bytes = self.contents(object, self.layout.characters[usize::from(!is_ascii)], size)?;
        let number = |it: &[u8]| it.iter().rfold(0, |all, byte| all << 8 | u32::from(*byte));
        let numbers = bytes.chunks(size as usize).map(number);
        Some(numbers.filter_map(char::from_u32).collect())
    }

    fn frames(&self, pthread: u64) -> Option<Vec<SourceLine>> {
        let layout = &self.layout;
        let first =
            layout
                .heads
                .iter()
                .try_fold(self.runtime, |at, offset| match self.minor_version {
                    ..13 => self.field(at, *offset),
                    _ => self.field(at, self.field(self.runtime, *offset)?),
                });
        let mut threads = self.list(first, NEXT_THREAD).take(THREADS_MAX);
        // A thread that has not started yet may have the id of its creator, but no frames.
        let innermost = threads.find_map(|thread| {
            self.field(thread, layout.thread_id)
                .filter(|it| *it == pthread)?;
            let mut path = layout.innermost.iter();
            path.try_fold(thread, |at, offset| self.field(at, *offset))
                .filter(|it| *it != 0)
        });
        let frames = self.list(innermost, layout.frame[0]).take(FRAMES_MAX);
        Some(Vec::from_iter(frames.filter_map(|it| self.describe(it)))).filter(|it| !it.is_empty())
    }

    fn describe(&self, frame: u64) -> Option<SourceLine> {
        let layout = &self.layout;
        let [_, code, instruction] = layout.frame.map(|it| self.field(frame, it));
        // The low bits are a tag.
        let code = code? & !7;
        let owner = layout.owner.and_then(|it| self.field(frame, it));
        if self.field(code, TYPE)? != self.code_type || owner.unwrap_or(0) as u8 >= OWNED_BY_C {
            return None;
        }
        let [file, name, first_line, table] = layout.code.map(|it| self.field(code, it));
        let file = self
            .string(file?)
            .filter(|it| !it.starts_with(PYTHON_HOOK_DIR))?;
        let (table, instruction) = (self.contents(table?, BYTES, 1)?, instruction?);
        let distance = match self.minor_version {
            8 => lines::in_3_8(&table, instruction as i32),
            10 => lines::in_3_10(&table, (instruction as i32).saturating_mul(2)),
            _ => lines::in_3_11(
                &table,
                instruction.wrapping_sub(code + layout.instructions) as i32,
            ),
        };
        let libraries = ["/lib/python", "/lib64/python", "<frozen "];
        Some(SourceLine {
            function: self.string(name?),
            line: (first_line? as u32).checked_add_signed(distance),
            is_runtime: libraries.iter().any(|it| file.contains(it)),
            file: Some(file),
        })
    }
}

impl Unwinder<'_> {
    /// Returns the Python frames of the thread whose `pthread_t` is `pthread`. Unwind it first.
    pub(super) fn python_stack(&self, pthread: u64) -> Option<PythonStack> {
        let mut candidates = self.modules().filter(|it| it.name.contains("python"));
        candidates.find_map(|file| {
            Some(PythonStack {
                lines: Interpreter::find(self, file)?.frames(pthread)?,
                interpreter: file.clone(),
            })
        })
    }
}
