//! The machine code of the library that the Antithesis SDKs load.
//!
//! Each edge of an instrumented program has a *slot* in the library's memory. A coverage callback
//! traps only if [`Word::CoverageFault`] is neither 0 nor the slot's value, and then stores that
//! number in the slot. Otherwise it writes no memory, so that spin loops are still recognized.
//! No function uses the stack.

use super::pages::{DATA_ADDRESS, PAGE, Word};

/// The private system calls, whose numbers Linux does not use.
pub(crate) const MESSAGE_CALL: u64 = 0x5100;
pub(crate) const RANDOM_CALL: u64 = 0x5101;
pub(crate) const MODULE_CALL: u64 = 0x5102;
/// Its arguments are the edge, the return address in the instrumented code or 0, and the slot.
pub(crate) const EDGE_CALL: u64 = 0x5103;

/// The number of slots, of 4 bytes each. Further edges share them.
const SLOTS: u64 = 1 << 21;

/// The distance from the code to the variables: the last edge that was assigned, and the slots.
pub(crate) const VARIABLES_DISTANCE: u64 = 2 * PAGE;
pub(crate) const VARIABLES_SIZE: u64 = 8 + 4 * SLOTS;

const CODE_SIZE: usize = 0x140;

/// The name of each function, and its offset in the code.
pub(crate) const FUNCTIONS: [(&str, usize); 9] = [
    ("fuzz_json_data", 0x00),
    ("fuzz_flush", 0x10),
    ("__sanitizer_cov_pcs_init", 0x10),
    ("fuzz_get_random", 0x20),
    ("init_coverage_module", 0x30),
    ("__sanitizer_cov_trace_pc_guard_init", 0x60),
    ("notify_coverage", 0xa0),
    ("__sanitizer_cov_trace_pc_guard", 0xbc),
    ("__sanitizer_cov_trace_pc_guard_internal", 0xc0),
];

std::arch::global_asm!(
    ".pushsection .rodata.squall_sdk, \"a\"",
    ".globl squall_sdk_code",
    ".hidden squall_sdk_code",
    "squall_sdk_code:",
    "2:",
    // fuzz_json_data(rdi: text, rsi: length)
    "  mov eax, {message_call}",
    "  syscall",
    "  ret",
    ".org squall_sdk_code + 0x10, 0xcc",
    "  ret",
    // fuzz_get_random()
    ".org squall_sdk_code + 0x20, 0xcc",
    "  mov eax, {random_call}",
    "  syscall",
    "  ret",
    // init_coverage_module(rdi: edges, rsi: name). The SDKs count edges from 0 or from 1.
    ".org squall_sdk_code + 0x30, 0xcc",
    "  lea rdx, [rdi + 1]",
    "  xadd [rip + 2b + {variables}], rdx",
    "  inc rdx",
    "  mov eax, {module_call}",
    "  syscall",
    "  mov rax, rdx",
    "  ret",
    // __sanitizer_cov_trace_pc_guard_init(rdi: first guard, rsi: end). It may be called repeatedly.
    ".org squall_sdk_code + 0x60, 0xcc",
    "  lea rdx, [rip + 2b + {variables}]",
    "3:",
    "  cmp rdi, rsi",
    "  jae 4f",
    "  cmp dword ptr [rdi], 0",
    "  jne 4f",
    "  inc qword ptr [rdx]",
    "  mov eax, [rdx]",
    "  stosd",
    "  jmp 3b",
    "4:",
    "  ret",
    // notify_coverage(rdi: edge)
    ".org squall_sdk_code + 0xa0, 0xcc",
    "  xor esi, esi",
    "  jmp 5f",
    // __sanitizer_cov_trace_pc_guard(rdi: guard), which continues in the next function
    ".org squall_sdk_code + 0xbc, 0xcc",
    "  mov rsi, [rsp]",
    // __sanitizer_cov_trace_pc_guard_internal(rdi: guard, rsi: return address)
    ".org squall_sdk_code + 0xc0, 0x90",
    "  mov edi, [rdi]",
    "5:",
    "  movabs rax, {fault}",
    "  mov eax, [rax]",
    "  test eax, eax",
    "  jz 6f",
    "  mov ecx, edi",
    "  and ecx, {slots} - 1",
    "  lea rdx, [rip + 2b + {variables}]",
    "  lea rdx, [rdx + 4 * rcx + 8]",
    "  cmp [rdx], eax",
    "  je 6f",
    "  mov [rdx], eax",
    "  mov eax, {edge_call}",
    "  syscall",
    "6:",
    // This requests further callbacks for the edge.
    "  mov eax, 1",
    "  ret",
    ".org squall_sdk_code + {size}, 0xcc",
    ".popsection",
    message_call = const MESSAGE_CALL,
    random_call = const RANDOM_CALL,
    module_call = const MODULE_CALL,
    edge_call = const EDGE_CALL,
    variables = const VARIABLES_DISTANCE,
    fault = const DATA_ADDRESS + Word::CoverageFault.offset(),
    slots = const SLOTS,
    size = const CODE_SIZE,
);

// SAFETY: the assembly above defines this symbol as exactly this many read-only bytes.
unsafe extern "C" {
    #[link_name = "squall_sdk_code"]
    pub(crate) safe static CODE: [u8; CODE_SIZE];
}
