import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.concurrent.locks.LockSupport;

/** A server whose argument selects what one of its threads does. */
public class Node {
    static void fail() {
        Integer.parseInt("x");
    }

    static void survive() {
        try {
            fail();
        } catch (RuntimeException error) {
            error.printStackTrace();
        }
    }

    /** Fails, and waits without a deadline after each line of the report. */
    static void failSlowly() {
        System.setErr(new PrintStream(new FileOutputStream(FileDescriptor.err), true) {
            @Override
            public void println(Object line) {
                super.println(line);
                Thread other = new Thread(() -> LockSupport.parkNanos(1_000_000));
                other.start();
                try {
                    other.join();
                } catch (InterruptedException error) {
                    throw new IllegalStateException(error);
                }
            }
        });
        fail();
    }

    static void idle() {
        while (true) {
            LockSupport.park();
        }
    }

    public static void main(String[] args) throws InterruptedException {
        System.out.println("ready");
        Thread.sleep(200);
        new Thread(Node::idle).start();
        switch (args[0]) {
            case "main" -> fail();
            case "waits" -> failSlowly();
            case "catches" -> new Thread(Node::survive).start();
            default -> new Thread(Node::fail, "compactor").start();
        }
    }
}
