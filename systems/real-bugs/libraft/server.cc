// Registers and sets over HTTP, on libraft with its libuv backend. Reads go through the log.
// Usage: server ID IP,IP,...
// Status 421 means that a request had no effect, and 500 that its outcome is unknown.
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include <uv.h>
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

namespace {

constexpr int kClientPort = 8080;
constexpr char kPeerPort[] = ":9000";

struct raft node;
std::map<std::string, std::string> data;

void check(int status, const char *step, const char *detail = "") {
  if (status == 0) return;
  fprintf(stderr, "fatal: %s: error %d: %s\n", step, status, detail);
  exit(1);
}

// The library requires a length that is a multiple of 8, so zeros follow the text.
raft_buffer to_buffer(const std::string &text) {
  size_t length = (text.size() / 8 + 1) * 8;
  void *base = raft_calloc(1, length);
  check(base == nullptr, "allocate");
  memcpy(base, text.data(), text.size());
  return {base, length};
}

std::string to_text(const raft_buffer *buffer) {
  auto *base = static_cast<const char *>(buffer->base);
  return {base, strnlen(base, buffer->len)};
}

// A command is "METHOD KEY VALUE". Its result is the key's value after it.
int apply_command(raft_fsm *, const raft_buffer *buffer, void **result) {
  std::string method, key, value;
  std::istringstream(to_text(buffer)) >> method >> key >> value;
  std::string &stored = data[key];
  if (method == "PUT") stored = value;
  if (method == "POST") stored += value + " ";
  *result = method == "GET" ? &stored : nullptr;
  return 0;
}

int take_snapshot(raft_fsm *, raft_buffer *buffers[], unsigned *count) {
  std::string text;
  for (const auto &[key, value] : data) text += key + "\n" + value + "\n";
  *buffers = static_cast<raft_buffer *>(raft_malloc(sizeof(raft_buffer)));
  check(*buffers == nullptr, "allocate");
  **buffers = to_buffer(text);
  *count = 1;
  puts("taking a snapshot");
  return 0;
}

int restore_snapshot(raft_fsm *, raft_buffer *buffer) {
  data.clear();
  std::istringstream lines(to_text(buffer));
  for (std::string key; getline(lines, key);) getline(lines, data[key]);
  raft_free(buffer->base);
  puts(raft_state(&node) == RAFT_UNAVAILABLE ? "loaded a snapshot" : "installed a snapshot");
  return 0;
}

// A client has at most one request in progress. The connection is freed once it is closed and has none.
struct Connection {
  uv_tcp_t socket;
  struct raft_apply request;
  std::string input;
  bool is_waiting, is_closed;

  uv_stream_t *stream() { return reinterpret_cast<uv_stream_t *>(&socket); }
  uv_handle_t *handle() { return reinterpret_cast<uv_handle_t *>(&socket); }
};

void respond(Connection *connection, int status, const std::string &body) {
  if (uv_is_closing(connection->handle())) return;
  struct Response {
    uv_write_t write;
    std::string text;
  };
  auto *response = new Response{};
  response->text = "HTTP/1.1 " + std::to_string(status) + " -\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  response->write.data = response;
  uv_buf_t buffer = uv_buf_init(response->text.data(), response->text.size());
  auto on_written = [](uv_write_t *write, int) { delete static_cast<Response *>(write->data); };
  if (uv_write(&response->write, connection->stream(), &buffer, 1, on_written) != 0) delete response;
}

void respond_with_error(Connection *connection, int status) {
  printf("request failed: %s\n", raft_strerror(status));
  respond(connection, 500, raft_strerror(status));
}

void on_applied(struct raft_apply *request, int status, void *result) {
  auto *connection = static_cast<Connection *>(request->data);
  connection->is_waiting = false;
  if (status != 0) {
    respond_with_error(connection, status);
  } else {
    respond(connection, 200, result ? *static_cast<std::string *>(result) : "");
  }
  if (connection->is_closed) delete connection;
}

void serve(Connection *connection) {
  std::string &input = connection->input;
  size_t end = input.find("\r\n\r\n");
  if (connection->is_waiting || end == std::string::npos) return;
  std::string head = input.substr(0, end), method, key;
  const char *header = strcasestr(head.c_str(), "\ncontent-length:");
  size_t length = header ? strtoul(strchr(header, ':') + 1, nullptr, 10) : 0;
  if (input.size() - end - 4 < length) return;
  std::istringstream(head) >> method >> key;
  std::string command = method + " " + key + " " + input.substr(end + 4, length);
  input.erase(0, end + 4 + length);

  if (raft_state(&node) != RAFT_LEADER) return respond(connection, 421, "not the leader");
  raft_buffer buffer = to_buffer(command);
  connection->request = {};
  connection->request.data = connection;
  connection->is_waiting = true;
  if (int status = raft_apply(&node, &connection->request, &buffer, 1, on_applied)) {
    connection->is_waiting = false;
    respond_with_error(connection, status);
  }
}

void close_connection(Connection *connection) {
  uv_close(connection->handle(), [](uv_handle_t *handle) {
    auto *closed = static_cast<Connection *>(handle->data);
    closed->is_closed = true;
    if (!closed->is_waiting) delete closed;
  });
}

void on_connection(uv_stream_t *listener, int status) {
  if (status != 0) return;
  auto *connection = new Connection{};
  uv_tcp_init(listener->loop, &connection->socket);
  connection->socket.data = connection;
  if (uv_accept(listener, connection->stream()) != 0) return close_connection(connection);
  uv_tcp_nodelay(&connection->socket, 1);
  auto allocate = [](uv_handle_t *, size_t, uv_buf_t *buffer) {
    static char space[65536];
    *buffer = uv_buf_init(space, sizeof space);
  };
  uv_read_start(connection->stream(), allocate, [](uv_stream_t *stream, ssize_t length, const uv_buf_t *buffer) {
    auto *reader = static_cast<Connection *>(stream->data);
    if (length < 0) return close_connection(reader);
    reader->input.append(buffer->base, length);
    serve(reader);
  });
}

// Older releases have no callback for a change of role, so this runs before each wait of the loop.
void log_role(uv_prepare_t *) {
  static int last_state = RAFT_UNAVAILABLE;
  static raft_term last_term = 0;
  int state = raft_state(&node);
  check(state == RAFT_UNAVAILABLE, "the library has shut down", raft_errmsg(&node));
  if (state == last_state && node.current_term == last_term) return;
  last_state = state;
  last_term = node.current_term;
  const char *role = state == RAFT_LEADER ? "leader" : state == RAFT_CANDIDATE ? "candidate" : "follower";
  printf("now %s in term %llu, last index %llu, commit index %llu\n", role, last_term, raft_last_index(&node), node.commit_index);
}

#if MINOR_VERSION == 15
// The library's trace has no levels, so this leaves out the routine messages by their text.
void log_trace(raft_tracer *, const char *, int, const char *message) {
  for (const char *word : {"shutdown", "truncate (", "sending snapshot", "conf_index"}) {
    if (strstr(message, word)) return void(printf("raft: %s\n", message));
  }
  if (strstr(message, ": status ") && !strstr(message, ": status 0")) printf("raft: %s\n", message);
}
#endif

}  // namespace

int main(int argc, char **argv) {
  check(argc != 3, "usage", "server ID IP,IP,...");
  signal(SIGPIPE, SIG_IGN);
  setvbuf(stdout, nullptr, _IOLBF, 0);
  raft_id id = strtoul(argv[1], nullptr, 10);
  std::vector<std::string> ips;
  std::istringstream list(argv[2]);
  for (std::string ip; getline(list, ip, ',');) ips.push_back(ip);
  const std::string &own_ip = ips.at(id - 1);

  // Version 0.9 draws its election timeouts from a generator that the application must seed.
  srand(std::random_device()());
  uv_loop_t *loop = uv_default_loop();
  static raft_uv_transport transport;
  static raft_io io;
  static raft_fsm fsm;
#if MINOR_VERSION > 15
  transport.version = 1;
#endif
  check(raft_uv_tcp_init(&transport, loop), "create the transport");
  check(raft_uv_init(&io, loop, "raft", &transport), "open the directory", io.errmsg);
  raft_uv_set_segment_size(&io, 256 * 1024);
  raft_uv_set_connect_retry_delay(&io, 100);
  fsm.version = 1;
  fsm.apply = apply_command;
  fsm.snapshot = take_snapshot;
  fsm.restore = restore_snapshot;
  check(raft_init(&node, &io, &fsm, id, (own_ip + kPeerPort).c_str()), "initialize", node.errmsg);
#if MINOR_VERSION == 15
  static raft_tracer tracer = {nullptr, true, log_trace};
  node.tracer = &tracer;
#endif
#if MINOR_VERSION > 15
  // The default requires more preallocated space than the small segments have.
  raft_set_capacity_threshold(&node, 128);
#endif
  raft_set_election_timeout(&node, 500);
  raft_set_heartbeat_timeout(&node, 100);
  raft_set_pre_vote(&node, true);
  raft_set_snapshot_threshold(&node, 100);
  raft_set_snapshot_trailing(&node, 50);

  raft_configuration members;
  raft_configuration_init(&members);
  for (size_t i = 0; i < ips.size(); i++) {
    check(raft_configuration_add(&members, i + 1, (ips[i] + kPeerPort).c_str(), RAFT_VOTER), "add a member");
  }
  int status = raft_bootstrap(&node, &members);
  check(status == RAFT_CANTBOOTSTRAP ? 0 : status, "bootstrap", node.errmsg);
  raft_configuration_close(&members);
  check(raft_start(&node), "start", node.errmsg);

  uv_prepare_t watcher;
  uv_prepare_init(loop, &watcher);
  uv_prepare_start(&watcher, log_role);
  uv_tcp_t listener;
  sockaddr_in address;
  uv_tcp_init(loop, &listener);
  check(uv_ip4_addr(own_ip.c_str(), kClientPort, &address), "parse the address");
  check(uv_tcp_bind(&listener, reinterpret_cast<sockaddr *>(&address), 0), "bind");
  check(uv_listen(reinterpret_cast<uv_stream_t *>(&listener), 128, on_connection), "listen");
  return uv_run(loop, UV_RUN_DEFAULT);
}
