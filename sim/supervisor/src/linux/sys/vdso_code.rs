//! The machine code of the vDSO's clock functions.
//!
//! Each reading advances the shared clock a little, so that time passes in a loop that only reads
//! it. When the budget of readings is spent, the function makes the real system call, which lets
//! other threads run.

use super::pages::{DATA_ADDRESS, Word};

/// The size of each function's code in bytes, including padding.
const FUNCTION_SIZE: usize = 128;

/// The resolution of the coarse clocks in nanoseconds, as in a kernel that ticks at 250 Hz.
pub(crate) const COARSE_NANOS: u64 = 4_000_000;

/// The functions' names, in the order of their code.
pub(crate) const NAMES: [&str; 3] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"];

std::arch::global_asm!(
    ".pushsection .rodata.squall_vdso, \"a\"",
    ".globl squall_vdso_code",
    ".hidden squall_vdso_code",
    "squall_vdso_code:",
    // Leaves the monotonic time in rax and the data page's address in r8, or jumps to the next `9:`.
    ".macro squall_read_clock",
    "  movabs r8, {data}",
    "  dec qword ptr [r8 + {budget}]",
    "  js 9f",
    "  mov rax, [r8 + {reading}]",
    "  add rax, [r8 + {time}]",
    "  mov [r8 + {time}], rax",
    ".endm",
    // Splits the nanoseconds in rax into seconds in rax and nanoseconds in rdx.
    ".macro squall_split_seconds",
    "  xor edx, edx",
    "  mov ecx, 1000000000",
    "  div rcx",
    ".endm",
    //
    // clock_gettime(edi: clock, rsi: timespec)
    "  mov eax, {clock_gettime}",
    "  cmp edi, 7",
    "  ja 9f",
    "  mov ecx, 0xf3", // Clocks 2 and 3 measure CPU time.
    "  bt ecx, edi",
    "  jnc 9f",
    "  squall_read_clock",
    "  mov ecx, 0x60", // Clocks 5 and 6 are coarse.
    "  bt ecx, edi",
    "  jnc 3f",
    "  xor edx, edx",
    "  mov ecx, {coarse}",
    "  div rcx",
    "  mul rcx",
    "3:",
    "  mov ecx, 0x21", // Clocks 0 and 5 are wall clocks.
    "  bt ecx, edi",
    "  jnc 2f",
    "  add rax, [r8 + {wall_offset}]",
    "2:",
    "  squall_split_seconds",
    "  mov [rsi], rax",
    "  mov [rsi + 8], rdx",
    "  xor eax, eax",
    "  ret",
    "9:",
    "  syscall",
    "  ret",
    ".org squall_vdso_code + {size}, 0xcc",
    //
    // gettimeofday(rdi: timeval, rsi: timezone)
    "  mov eax, {gettimeofday}",
    "  test rdi, rdi",
    "  jz 9f",
    "  test rsi, rsi",
    "  jnz 9f",
    "  squall_read_clock",
    "  add rax, [r8 + {wall_offset}]",
    "  squall_split_seconds",
    "  mov [rdi], rax",
    "  mov eax, edx",
    "  xor edx, edx",
    "  mov ecx, 1000",
    "  div ecx",
    "  mov [rdi + 8], rax",
    "  xor eax, eax",
    "  ret",
    "9:",
    "  syscall",
    "  ret",
    ".org squall_vdso_code + 2 * {size}, 0xcc",
    //
    // time(rdi: seconds)
    "  mov eax, {time_call}",
    "  squall_read_clock",
    "  add rax, [r8 + {wall_offset}]",
    "  squall_split_seconds",
    "  test rdi, rdi",
    "  jz 2f",
    "  mov [rdi], rax",
    "2:",
    "  ret",
    "9:",
    "  syscall",
    "  ret",
    ".org squall_vdso_code + 3 * {size}, 0xcc",
    ".popsection",
    data = const DATA_ADDRESS,
    time = const Word::Time.offset(),
    wall_offset = const Word::WallOffset.offset(),
    budget = const Word::Budget.offset(),
    reading = const Word::ReadingNanos.offset(),
    coarse = const COARSE_NANOS,
    size = const FUNCTION_SIZE,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time_call = const libc::SYS_time,
);

// SAFETY: the assembly above defines this symbol as exactly this many read-only bytes.
unsafe extern "C" {
    #[link_name = "squall_vdso_code"]
    pub(crate) safe static CODE: [[u8; FUNCTION_SIZE]; NAMES.len()];
}
