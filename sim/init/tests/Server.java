import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/** A durable key-value service on the JVM, which CI runs under the supervisor. */
class Server {
  static boolean syncs;

  static void sync(Path path) throws IOException {
    try (var file = FileChannel.open(path)) {
      if (syncs) file.force(true);
    }
  }

  static void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      Path key = Path.of(exchange.getRequestURI().getPath()).getFileName();
      if (exchange.getRequestMethod().equals("PUT")) {
        Path pending = Files.write(Path.of("pending"), exchange.getRequestBody().readAllBytes());
        sync(pending);
        Files.move(pending, key, StandardCopyOption.ATOMIC_MOVE);
        sync(Path.of("."));
        exchange.sendResponseHeaders(204, -1);
      } else if (Files.exists(key)) {
        exchange.sendResponseHeaders(200, Files.size(key));
        Files.copy(key, exchange.getResponseBody());
      } else {
        exchange.sendResponseHeaders(404, -1);
      }
    }
  }

  public static void main(String[] args) throws IOException {
    syncs = !List.of(args).contains("--no-sync");
    // Completes a write that a kill interrupted.
    sync(Path.of("."));
    // Without an executor, requests run one after another.
    var server = HttpServer.create(new InetSocketAddress(8080), 0);
    server.createContext("/kv/", Server::handle);
    server.start();
  }
}
