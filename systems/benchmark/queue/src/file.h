/* Buffers of checksummed lines, and the files that hold them. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

struct buffer {
    char *data;
    size_t size;
};

/* Ends the process unless `ok` holds. The message includes errno. */
void must(bool ok, const char *operation);
_Noreturn void corrupt(const char *name);

/* Computes the FNV-1a hash. */
unsigned checksum(const char *text);
__attribute__((format(printf, 2, 3))) void add_record(struct buffer *buffer, const char *format, ...);
/* Passes each record before the first torn one to `visit`, and returns their size in bytes. */
size_t visit_records(struct buffer buffer, void (*visit)(const char *));

/* Returns a buffer without data if the file does not exist. */
struct buffer read_file(const char *name);
bool write_all(int fd, struct buffer buffer);
void write_file(const char *name, struct buffer buffer, int flags, bool sync);
void rename_durably(const char *from, const char *to);
void sync_directory(void);
