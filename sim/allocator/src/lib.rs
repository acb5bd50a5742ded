//! Makes mimalloc the global allocator of a binary that has `use squall_allocator as _;`.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
