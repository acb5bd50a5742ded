// What language runtimes and system tools find out about their own process, and how they copy files.

#include "common.h"
#include <linux/fs.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/wait.h>

// Returns whether `vector` is the auxiliary vector on the stack, which follows the environment.
static int is_own_vector(const void *vector, long len) {
    char **end = environ;
    while (*end++) {}
    long *own = (long *)end, words = 2;
    while (own[words - 2] != AT_NULL) words += 2;
    return len >= 8 * words && memcmp(own, vector, 8 * words) == 0;
}

CASE(auxiliary_vector) {
    if (fork()) MUST(wait(NULL));
    SHOW(is_own_vector(buffer, read(open("/proc/self/auxv", O_RDONLY), buffer, PAGE)));
}

// Linux has this request since 6.4.
CASE(auxiliary_vector_by_prctl) {
    const int request = 0x41555856;
    SHOW(is_own_vector(buffer, prctl(request, buffer, PAGE, 0, 0)));
    memset(buffer, 'x', 20);
    SHOW(prctl(request, buffer, 16, 0, 0) > 16 && buffer[15] != 'x' && buffer[16] == 'x');
    SHOW(prctl(request, buffer, PAGE, 1, 0));
}

CASE(show_path) { puts((char *)getauxval(AT_EXECFN)); }

static void execute(int dir, const char *path) {
    char *words[] = {"other name", "show_path", NULL};
    if (!fork()) MUST(syscall(SYS_execveat, dir, path, words, environ, *path ? 0 : AT_EMPTY_PATH));
    MUST(wait(NULL));
}

CASE(executed_paths) {
    MUST(readlink("/proc/self/exe", buffer, PATH_MAX));
    MUST(symlink(buffer, "link"));
    int script = create("script", "#!./link show_path\n"), dir = open(".", O_RDONLY);
    MUST(fchmod(script, 0755)), close(script);
    execute(AT_FDCWD, "link");
    execute(AT_FDCWD, ".//link");
    execute(AT_FDCWD, "./script");
    execute(dir, "/proc/self/exe");
    execute(dir, "link");
    execute(dir, "script");
    execute(open("link", O_RDONLY), "");
}

static long copy_memory(long call, int pid, void *local, long local_len, void *remote, long remote_len) {
    return syscall(call, pid, &(struct iovec){local, local_len}, 1, &(struct iovec){remote, remote_len}, 1, 0);
}

#define READ(...) copy_memory(SYS_process_vm_readv, __VA_ARGS__)
#define WRITE(...) copy_memory(SYS_process_vm_writev, __VA_ARGS__)

static void *read_by_thread_id(void *unused) { return (void *)READ(gettid(), buffer, 4, "text", 4); }

CASE(own_memory) {
    char *pages = map(-1, 2 * PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS), *end = pages + PAGE;
    MUST(mprotect(end, PAGE, PROT_NONE));
    SHOW_READ(READ(getpid(), buffer, 20, "abc", 3));
    SHOW(join(spawn(read_by_thread_id, 0)));
    SHOW(READ(getpid(), buffer, 20, end - 5, 20));
    SHOW(READ(getpid(), buffer, 20, end, 20));
    SHOW(READ(getpid(), pages, 1, buffer, 1));
    SHOW(WRITE(getpid(), buffer, 1, pages, 1));
    SHOW(READ(0, buffer, 1, pages, 1));
    SHOW(READ(0, buffer, 0, pages, 1));
    SHOW(process_vm_readv(getpid(), NULL, 0, NULL, 0, 1));
    struct iovec to[] = {{buffer + 2, 2}, {buffer, 2}}, from[] = {{"a", 1}, {"bcd", 3}};
    SHOW_READ(process_vm_readv(getpid(), to, 2, from, 2, 0));
}

// A host's security settings may forbid this.
CASE(memory_of_a_child) {
    static char text[] = "old";
    int ends[2], child;
    MUST(pipe(ends));
    if (!(child = fork())) exit(read(ends[0], buffer, 1) != 1 || puts(text) < 0);
    strcpy(text, "own");
    SHOW_READ(READ(child, buffer, 3, text, 3));
    SHOW(WRITE(child, "new", 3, text, 3));
    MUST(write(ends[1], "a", 1));
    MUST(wait(NULL));
    SHOW(READ(child, buffer, 3, text, 3));
}

CASE(copying_ranges) {
    int from = create("from", "0123456789"), to = create("to", "ab"), ends[2];
    off_t start = 2, offset = 6;
    MUST(pipe(ends));
    SHOW(copy_file_range(from, NULL, to, NULL, 5, 0));
    SHOW(copy_file_range(from, &start, to, NULL, 3, 0));
    SHOW(lseek(from, 7, SEEK_SET));
    SHOW(copy_file_range(from, NULL, to, &offset, 1L << 40, 0));
    printf("%ld %ld %ld %ld\n", start, offset, lseek(from, 0, SEEK_CUR), lseek(to, 0, SEEK_CUR));
    show_file("to");
    SHOW(copy_file_range(from, &start, from, &(off_t){6}, 3, 0));
    SHOW(copy_file_range(from, &start, from, &(off_t){10}, 100, 0));
    show_file("from");
    SHOW(copy_file_range(from, NULL, to, NULL, 1, 1));
    SHOW(copy_file_range(from, NULL, ends[1], NULL, 1, 0));
    SHOW(copy_file_range(from, NULL, open("to", O_WRONLY | O_APPEND), NULL, 1, 0));
    SHOW(copy_file_range(open(".", O_RDONLY), NULL, to, NULL, 1, 0));
    SHOW(copy_file_range(-1, NULL, -1, NULL, 1, 0));
}

CASE(sending_to_a_file) {
    int from = create("from", "0123456789"), to = create("to", "ab");
    off_t start = 7;
    SHOW(sendfile(to, from, NULL, 5));
    SHOW(sendfile(to, from, &start, 1L << 30));
    SHOW(lseek(from, 1, SEEK_SET));
    SHOW(sendfile(to, from, NULL, 2));
    printf("%ld %ld %ld\n", start, lseek(from, 0, SEEK_CUR), lseek(to, 0, SEEK_CUR));
    SHOW(sendfile(to, open("/proc/self/exe", O_RDONLY), &(off_t){1}, 3));
    SHOW(sendfile(open("to", O_WRONLY | O_APPEND), from, NULL, 1));
    show_file("to");
}

// The output is that of ext4. Other file systems can share blocks.
CASE(sharing_blocks) {
    int from = create("from", "text"), to = create("to", "");
    SHOW(ioctl(to, FICLONE, from));
    SHOW(ioctl(to, FICLONERANGE, &(struct file_clone_range){.src_fd = from}));
    SHOW(ioctl(from, FIDEDUPERANGE, &(struct file_dedupe_range){.src_length = 4}));
    SHOW(ioctl(to, FICLONE, 99));
    SHOW(ioctl(open("to", O_RDONLY), FICLONE, from));
    SHOW(ioctl(to, FICLONE, open(".", O_RDONLY)));
    SHOW(ioctl(to, FICLONE, memfd_create("other", 0)));
}

CASE(cpu_level) {
    __builtin_cpu_init();
    printf("AVX2 %d, FMA %d, BMI2 %d, AVX-512 %d\n", !!__builtin_cpu_supports("avx2"), !!__builtin_cpu_supports("fma"),
           !!__builtin_cpu_supports("bmi2"), !!__builtin_cpu_supports("avx512f"));
    MUST(read(open("/proc/cpuinfo", O_RDONLY), buffer, PAGE));
    SHOW(strstr(buffer, " avx2 ") != NULL);
}
