//! The results of the `cpuid` instruction.

use crate::{
    linux::sys::faulting::can_intercept_cpuid,
    program::{CpuModel, Program},
};
use std::{arch::x86_64::__cpuid_count, sync::OnceLock};

/// The `ecx` and `edx` feature bits of leaf 1 for the portable CPU: SSE up to 4.2, POPCNT,
/// CMPXCHG16B, AES and PCLMULQDQ.
pub(super) const PORTABLE_FEATURES: [u32; 2] = [0x0298_2203, 0x078b_fbff];

/// The features that x86-64-v3 adds, each with its name in `/proc/cpuinfo`, its leaf, the index of
/// its register and its bit.
const LEVEL_3: [(&str, u32, usize, u32); 10] = [
    ("fma", 1, 2, 12),
    ("movbe", 1, 2, 22),
    ("xsave", 1, 2, 26),
    ("osxsave", 1, 2, 27),
    ("avx", 1, 2, 28),
    ("f16c", 1, 2, 29),
    ("bmi1", 7, 1, 3),
    ("avx2", 7, 1, 5),
    ("bmi2", 7, 1, 8),
    ("abm", 0x8000_0001, 2, 5),
];

/// The size in bytes that level 3 reports for the buffer of `xsave`. That instruction cannot be
/// intercepted, and saves the real CPU's registers, so this is enough for AVX-512 and AMX.
const XSAVE_LEN: u32 = 11_008;

/// The CPU that a program sees.
#[derive(Clone, Copy)]
pub(crate) enum Cpu {
    Level2,
    Level3,
    Host,
}

impl Cpu {
    pub(crate) fn of(program: &Program) -> Cpu {
        match (program.cpu, program.cpu_level) {
            (CpuModel::Portable, 3) => Cpu::Level3,
            (CpuModel::Portable, _) => Cpu::Level2,
            (CpuModel::Host, _) => Cpu::Host,
        }
    }
}

/// Returns four bytes of `text`, which is padded with zeros.
fn word(text: &[u8], index: usize) -> u32 {
    u32::from_le_bytes([0, 1, 2, 3].map(|i| text.get(4 * index + i).copied().unwrap_or(0)))
}

/// Describes a Westmere with one core.
fn portable(leaf: u32, subleaf: u32) -> [u32; 4] {
    let vendor = |index| word(b"GenuineIntel", index);
    match (leaf, subleaf) {
        (0, _) => [7, vendor(0), vendor(2), vendor(1)],
        (1, _) => [
            0x0002_06c1,
            0x0001_0800,
            PORTABLE_FEATURES[0],
            PORTABLE_FEATURES[1],
        ],
        // The caches are described in leaf 4: two of 32 KiB, then 4 MiB and 16 MiB.
        (2, _) => [0x0000_ff01, 0, 0, 0],
        (4, 0) => [0x121, 0x01c0_003f, 0x3f, 1],
        (4, 1) => [0x122, 0x01c0_003f, 0x3f, 1],
        (4, 2) => [0x143, 0x03c0_003f, 0xfff, 1],
        (4, 3) => [0x163, 0x03c0_003f, 0x3fff, 6],
        (0x8000_0000, _) => [0x8000_0008, 0, 0, 0],
        (0x8000_0001, _) => [0, 0, 1, 0x2810_0800],
        (0x8000_0002..=0x8000_0004, _) => {
            let first = 4 * (leaf - 0x8000_0002) as usize;
            [0, 1, 2, 3].map(|i| word(b"Squall portable CPU", first + i))
        }
        (0x8000_0008, _) => [0x3028, 0, 0, 0],
        _ => [0; 4],
    }
}

/// Describes a Haswell that is otherwise like [`portable`].
fn level_3(leaf: u32, subleaf: u32) -> [u32; 4] {
    let mut values = portable(leaf, subleaf);
    match (leaf, subleaf) {
        (0, _) => values[0] = 0xd,
        (1, _) => values[0] = 0x0003_06c3,
        (7, 1..) => return values,
        // The registers of x87, SSE and AVX, and then the size and offset of the last.
        (0xd, 0) => values = [0b111, XSAVE_LEN, XSAVE_LEN, 0],
        (0xd, 2) => values = [256, 576, 0, 0],
        _ => {}
    }
    for (_, _, register, bit) in LEVEL_3.into_iter().filter(|it| it.1 == leaf) {
        values[register] |= 1 << bit;
    }
    values
}

/// Returns why the CPU that `real` describes cannot run programs at level 3, if it cannot.
fn level_3_problem(real: impl Fn(u32, u32) -> [u32; 4]) -> Option<String> {
    let has = |leaf: u32, register: usize, bit: u32| {
        leaf <= real(leaf & 0x8000_0000, 0)[0] && real(leaf, 0)[register] >> bit & 1 == 1
    };
    let missing = LEVEL_3.into_iter().filter(|it| !has(it.1, it.2, it.3));
    let missing = Vec::from_iter(missing.map(|it| it.0)).join(", ");
    match real(0xd, 0)[1] {
        _ if !missing.is_empty() => Some(format!(
            "its CPU model is x86-64-v3, but this computer's CPU lacks {missing}. Use a newer \
             computer, let the virtual machine see the host's CPU, or choose the model `portable`"
        )),
        len if len > XSAVE_LEN => Some(format!(
            "its CPU model is x86-64-v3, which has at most {XSAVE_LEN} bytes of registers, but \
             this computer's CPU has {len}. Choose the model `host`"
        )),
        _ => None,
    }
}

/// Fails with the reason if programs cannot run at this x86-64 level here.
pub(crate) fn check_cpu_level(level: u8) -> Result<(), String> {
    static PROBLEM: OnceLock<Option<String>> = OnceLock::new();
    match level {
        2 => Ok(()),
        3 => PROBLEM
            .get_or_init(|| level_3_problem(host))
            .clone()
            .map_or(Ok(()), Err),
        _ => Err(format!("its CPU's level must be 2 or 3, not {level}")),
    }
}

/// Returns the line of `/proc/cpuinfo` in which scripts look for features, up to those of level 3.
pub(crate) fn cpu_flags(cpu: Cpu) -> String {
    const LEVEL_2: &str = "fpu tsc cx8 cmov mmx fxsr sse sse2 syscall nx rdtscp lm pni pclmulqdq \
                           ssse3 cx16 sse4_1 sse4_2 popcnt aes lahf_lm";
    let present = LEVEL_3
        .iter()
        .filter(|(_, leaf, register, bit)| cpuid(cpu, *leaf, 0)[*register] >> bit & 1 == 1);
    let further: String = present.flat_map(|it| [" ", it.0]).collect();
    format!("flags\t\t: {LEVEL_2}{further}\n")
}

/// Describes the real CPU, without the core's id and the instructions whose results vary.
fn host(leaf: u32, subleaf: u32) -> [u32; 4] {
    const RDRAND: u32 = 1 << 30;
    const RDSEED_AND_TSX: u32 = 1 << 18 | 1 << 11 | 1 << 4;
    const RDPID_AND_WAITPKG: u32 = 1 << 22 | 1 << 5;
    let real = __cpuid_count(leaf, subleaf);
    let [a, b, c, d] = [real.eax, real.ebx, real.ecx, real.edx];
    match (leaf, subleaf) {
        (1, _) => [a, b & 0x00ff_ffff, c & !RDRAND, d],
        (7, 0) => [a, b & !RDSEED_AND_TSX, c & !RDPID_AND_WAITPKG, d],
        (0xb | 0x1f | 0x8000_0026, _) => [a, b, c, 0],
        (0x1a | 0x8000_001e, _) => [0; 4],
        _ => [a, b, c, d],
    }
}

/// Returns `eax`, `ebx`, `ecx` and `edx` for a leaf and subleaf.
pub(crate) fn cpuid(cpu: Cpu, leaf: u32, subleaf: u32) -> [u32; 4] {
    match cpu {
        Cpu::Level2 => portable(leaf, subleaf),
        Cpu::Level3 => level_3(leaf, subleaf),
        Cpu::Host => host(leaf, subleaf),
    }
}

/// Returns a description of the CPU that programs see on this computer with `model`. A run repeats
/// on another computer only if the description is the same there.
pub fn cpu_profile(model: CpuModel) -> String {
    let kind = match (can_intercept_cpuid(), model) {
        (true, CpuModel::Portable) => return "portable x86-64-v2".to_string(),
        (true, CpuModel::Host) => "host",
        (false, _) => "host, not intercepted",
    };
    let brand = (0x8000_0002..=0x8000_0004).flat_map(|leaf| host(leaf, 0));
    let brand: Vec<u8> = brand
        .flat_map(u32::to_le_bytes)
        .take_while(|byte| *byte != 0)
        .collect();
    let features = [host(1, 0), host(7, 0)].map(|leaf| leaf.map(u32::to_le_bytes));
    format!(
        "{kind}: {}, features {:08x}",
        String::from_utf8_lossy(&brand).trim(),
        crc32c::crc32c(features.as_flattened().as_flattened())
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_without_level_3_is_rejected_with_what_it_lacks() {
        assert_eq!(level_3_problem(level_3), None);
        let ivy_bridge = |leaf, subleaf| match leaf {
            7 => [0; 4],
            _ => level_3(leaf, subleaf),
        };
        let problem = level_3_problem(ivy_bridge).unwrap();
        assert!(problem.contains("lacks bmi1, avx2, bmi2."), "{problem}");
        let larger = |leaf, subleaf| match leaf {
            0xd => [7, 20_000, 20_000, 0],
            _ => level_3(leaf, subleaf),
        };
        assert!(level_3_problem(larger).unwrap().contains("has 20000"));
        assert!(check_cpu_level(4).unwrap_err().contains("2 or 3"));
    }
}
