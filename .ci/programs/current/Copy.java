import java.nio.file.Files;
import java.nio.file.Path;

/** Copies a file with the system calls that the standard library prefers. */
class Copy {
    public static void main(String[] args) throws Exception {
        Files.copy(Path.of("original/file"), Files.createDirectory(Path.of("copy")).resolve("file"));
    }
}
