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
            case "catches" -> new Thread(Node::survive).start();
            default -> new Thread(Node::fail, "compactor").start();
        }
    }
}
