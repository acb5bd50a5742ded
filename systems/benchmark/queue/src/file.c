/* Implements file.h. */
#include "file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bug.h"

/* A line starts with eight hexadecimal digits and a space. */
enum { PREFIX = 9 };

void must(bool ok, const char *operation) {
    if (ok) return;
    fprintf(stderr, "fatal: %s: %s\n", operation, strerror(errno));
    _exit(1);
}

void corrupt(const char *name) {
    fprintf(stderr, "fatal: %s is corrupt\n", name);
    _exit(1);
}

unsigned checksum(const char *text) {
    unsigned hash = 0x811c9dc5;
    while (*text) hash = (hash ^ (unsigned char)*text++) * 0x01000193;
    return hash;
}

void add_record(struct buffer *buffer, const char *format, ...) {
    char *record;
    va_list arguments;
    va_start(arguments, format);
    int length = vasprintf(&record, format, arguments);
    va_end(arguments);
    must(length >= 0, "format");
    buffer->data = realloc(buffer->data, buffer->size + PREFIX + length + sizeof "\n");
    must(buffer->data, "allocate");
    buffer->size += sprintf(buffer->data + buffer->size, "%08x %s\n", checksum(record), record);
    free(record);
}

size_t visit_records(struct buffer buffer, void (*visit)(const char *)) {
    size_t offset = 0;
    while (offset < buffer.size) {
        char *line = buffer.data + offset, *end = memchr(line, '\n', buffer.size - offset);
        if (!end || end - line < PREFIX) break;
        *end = '\0';
        bool intact = strtoul(line, NULL, 16) == checksum(line + PREFIX);
        if (intact) visit(line + PREFIX);
        *end = '\n';
        if (!intact) break;
        offset += end - line + 1;
    }
    return offset;
}

struct buffer read_file(const char *name) {
    struct buffer buffer = {0};
    struct stat status;
    int fd = open(name, O_RDONLY);
    if (fd < 0 && errno == ENOENT) return buffer;
    must(fd >= 0 && fstat(fd, &status) == 0, name);
    buffer.data = malloc(status.st_size + 1);
    must(buffer.data, "allocate");
    while (buffer.size < (size_t)status.st_size) {
        ssize_t count = read(fd, buffer.data + buffer.size, status.st_size - buffer.size);
        must(count > 0, name);
        buffer.size += count;
    }
    close(fd);
    return buffer;
}

bool write_all(int fd, struct buffer buffer) {
    for (size_t done = 0; done < buffer.size;) {
        ssize_t count = write(fd, buffer.data + done, buffer.size - done);
        if (count < 0) return false;
        done += count;
    }
    return true;
}

void write_file(const char *name, struct buffer buffer, int flags, bool sync) {
    int fd = open(name, O_WRONLY | O_CREAT | flags, 0644);
    triggered_if(LEFTOVER_FILE_IS_FATAL, fd < 0 && errno == EEXIST);
    must(fd >= 0 && write_all(fd, buffer) && (!sync || fsync(fd) == 0), name);
    close(fd);
}

void rename_durably(const char *from, const char *to) {
    must(rename(from, to) == 0, to);
    sync_directory();
}

void sync_directory(void) {
    int fd = open(".", O_RDONLY | O_DIRECTORY);
    must(fd >= 0 && fsync(fd) == 0, "sync the directory");
    close(fd);
}
