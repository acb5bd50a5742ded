// Like server.cc, but it never appends to a log after a failed write: it reopens the database, which starts a new log.
#include <leveldb/db.h>
#include <memory>
#include <mutex>
#include "http.h"

static leveldb::DB *db;
static std::mutex db_mutex;

static const char *message(const leveldb::Status &status) { return status.ok() ? nullptr : strdup(status.ToString().c_str()); }

static const char *open_if_closed() {
    leveldb::Options options;
    options.create_if_missing = true;
    options.write_buffer_size = 64 << 10;
    return db ? nullptr : message(leveldb::DB::Open(options, "db", &db));
}

static const char *store_write(const char *key, const char *value, size_t size) {
    std::lock_guard<std::mutex> lock(db_mutex);
    if (auto error = open_if_closed()) return error;
    leveldb::WriteOptions options;
    options.sync = true;
    auto error = message(value ? db->Put(options, key, {value, size}) : db->Delete(options, key));
    if (error) {
        delete db;
        db = nullptr;
    }
    return error;
}

static const char *store_scan(const char *prefix, FILE *out) {
    std::lock_guard<std::mutex> lock(db_mutex);
    if (auto error = open_if_closed()) return error;
    std::unique_ptr<leveldb::Iterator> row(db->NewIterator({}));
    for (row->Seek(prefix); row->Valid() && row->key().starts_with(prefix); row->Next())
        fprintf(out, "%.*s ", (int)row->value().size(), row->value().data());
    return message(row->status());
}

int main() {
    // If this fails, the first request tries again.
    open_if_closed();
    return serve();
}
