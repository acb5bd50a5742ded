// Registers, sets and counters over HTTP, in RocksDB. Every write is synced.
// Usage: server PORT. SIGUSR1 flushes, SIGUSR2 compacts, and SIGTERM closes the database.
#include <netinet/in.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/merge_operator.h>
#include <signal.h>
#include <strings.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <thread>

using namespace rocksdb;
using std::string;

static std::unique_ptr<DB> db;
// Requests share this lock, and the shutdown takes it.
static std::shared_mutex in_use;

struct StderrLogger : Logger {
  StderrLogger() : Logger(WARN_LEVEL) {}
  using Logger::Logv;
  void LogHeader(const char*, va_list) override {}
  void Logv(const char* format, va_list arguments) override {
    char line[1024];
    vsnprintf(line, sizeof line, format, arguments);
    fprintf(stderr, "%s\n", line);
  }
};

struct Sum : AssociativeMergeOperator {
  const char* Name() const override { return "Sum"; }
  bool Merge(const Slice&, const Slice* old, const Slice& value, string* sum, Logger*) const override {
    *sum = std::to_string((old ? std::stoll(old->ToString()) : 0) + std::stoll(value.ToString()));
    return true;
  }
};

// The signature of `Open` depends on the version.
template <class D>
static Status open_database(const Options& options, std::unique_ptr<D>& result) {
  if constexpr (requires { D::Open(options, "db", &result); }) {
    return D::Open(options, "db", &result);
  } else {
    D* opened = nullptr;
    Status status = D::Open(options, "db", &opened);
    result.reset(opened);
    return status;
  }
}

static Status execute(const string& method, const string& path, const string& body, string* result) {
  std::shared_lock lock(in_use);
  WriteOptions synced;
  synced.sync = true;
  if (path.starts_with("/sets/")) {
    string prefix = path + "/";
    // A member is unique without its padding.
    if (method == "POST") return db->Put(synced, prefix + body.substr(0, 32), body);
    std::unique_ptr<Iterator> it(db->NewIterator(ReadOptions()));
    for (it->Seek(prefix); it->Valid() && it->key().starts_with(prefix); it->Next()) {
      *result += it->value().ToString() + "\n";
    }
    return it->status();
  }
  if (method == "POST") return db->Merge(synced, path, "1");
  if (method == "PUT") return db->Put(synced, path, body);
  if (method == "DELETE") return db->Delete(synced, path);
  return db->Get(ReadOptions(), path, result);
}

static void serve(int connection) {
  std::unique_ptr<FILE, int (*)(FILE*)> input(fdopen(connection, "r"), fclose);
  char line[1024], method[16], path[512];
  while (fgets(line, sizeof line, input.get()) && sscanf(line, "%15s %511s", method, path) == 2) {
    string body, result;
    do {
      if (!fgets(line, sizeof line, input.get())) return;
      if (strncasecmp(line, "content-length:", 15) == 0) body.resize(atol(line + 15));
    } while (line[0] != '\r');
    if (fread(body.data(), 1, body.size(), input.get()) < body.size()) return;

    Status status = execute(method, path, body, &result);
    int code = status.ok() ? 200 : status.IsNotFound() ? 404 : 500;
    if (!status.ok()) result = status.ToString();
    string response = "HTTP/1.1 " + std::to_string(code) + " -\r\nContent-Length: " + std::to_string(result.size()) + "\r\n\r\n" + result;
    for (size_t sent = 0; sent < response.size();) {
      ssize_t count = send(connection, response.data() + sent, response.size() - sent, MSG_NOSIGNAL);
      if (count < 0) return;
      sent += count;
    }
  }
}

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  sigset_t signals;
  sigemptyset(&signals);
  for (int number : {SIGUSR1, SIGUSR2, SIGTERM, SIGINT}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::ofstream("/tmp/server.pid") << getpid() << std::endl;

  Options options;
  options.create_if_missing = true;
  options.info_log = std::make_shared<StderrLogger>();
  options.merge_operator = std::make_shared<Sum>();
  options.max_file_opening_threads = 1;
  // Small sizes, so that short runs flush and compact. Compression would remove the values' padding.
  options.compression = kNoCompression;
  options.write_buffer_size = 64 << 10;
  options.target_file_size_base = 16 << 10;
  options.max_bytes_for_level_base = 256 << 10;
  options.level0_file_num_compaction_trigger = 2;
  if (Status status = open_database(options, db); !status.ok()) {
    fprintf(stderr, "cannot open the database: %s\n", status.ToString().c_str());
    return 1;
  }

  int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(atoi(argv[1]));
  if (bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 || listen(listener, 128) != 0) {
    perror("cannot listen");
    _exit(1);
  }
  std::thread([listener] {
    for (;;) {
      if (int connection = accept(listener, nullptr, nullptr); connection >= 0) std::thread(serve, connection).detach();
    }
  }).detach();
  fputs("serving clients\n", stderr);

  for (int number; sigwait(&signals, &number) == 0 && (number == SIGUSR1 || number == SIGUSR2);) {
    Status status = number == SIGUSR1 ? db->Flush(FlushOptions()) : db->CompactRange(CompactRangeOptions(), nullptr, nullptr);
    fprintf(stderr, "%s: %s\n", number == SIGUSR1 ? "flush" : "compaction", status.ToString().c_str());
  }
  in_use.lock();
  db.reset();
  _exit(0);
}
