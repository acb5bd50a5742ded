//! The results of the `cpuid` instruction.

use crate::{linux::sys::faulting::can_intercept_cpuid, program::CpuModel};
use std::arch::x86_64::__cpuid_count;

/// The `ecx` and `edx` feature bits of leaf 1 for the portable CPU: SSE up to 4.2, POPCNT,
/// CMPXCHG16B, AES and PCLMULQDQ.
///
/// XSAVE is left out, and AVX with it. The size of its state depends on the real CPU, and the
/// instruction that reports it cannot be intercepted.
pub(super) const PORTABLE_FEATURES: [u32; 2] = [0x0298_2203, 0x078b_fbff];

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
pub(crate) fn cpuid(model: CpuModel, leaf: u32, subleaf: u32) -> [u32; 4] {
    match model {
        CpuModel::Portable => portable(leaf, subleaf),
        CpuModel::Host => host(leaf, subleaf),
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
