import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/**
 * Closed-loop puts for ZooKeeper, as `etcd-load load` makes them for etcd: CONNECTIONS × IN_FLIGHT writes are open at any
 * time. Prints one line of JSON with the same fields.
 *
 * Load ADDRESS CONNECTIONS IN_FLIGHT SECONDS KEYS VALUE_BYTES [PID]...
 */
final class Load {
    /** The servers need this long to compile their hot code. */
    private static final double WARM_UP_SECONDS = 12;

    private final List<ZooKeeper> connections = new ArrayList<>();
    private final byte[] value;
    private final int keys;
    private final AtomicInteger next = new AtomicInteger();
    private final AtomicInteger errors = new AtomicInteger();
    /** Waiting times in microseconds; a run has far fewer writes. */
    private final int[] micros = new int[20_000_000];
    private final AtomicInteger measured = new AtomicInteger();
    private volatile long from = Long.MAX_VALUE;
    private volatile long until = Long.MAX_VALUE;

    private Load(String address, int count, int keys, int valueBytes) throws IOException, InterruptedException {
        this.keys = keys;
        value = new byte[valueBytes];
        for (int at = 0; at < valueBytes; at++) value[at] = (byte) (at * 31);
        for (int number = 0; number < count; number++) {
            var connected = new CountDownLatch(1);
            connections.add(new ZooKeeper(address, 30_000, event -> {
                if (event.getState() == KeeperState.SyncConnected) connected.countDown();
            }));
            connected.await();
        }
    }

    private static String key(int number) {
        return "/k" + number;
    }

    /** Creates all keys, because ZooKeeper writes only to nodes that exist. */
    private void fill() throws InterruptedException {
        var room = new Semaphore(1_000);
        for (int number = 0; number < keys; number++) {
            room.acquire();
            connections.get(number % connections.size()).create(key(number), value, Ids.OPEN_ACL_UNSAFE,
                CreateMode.PERSISTENT, (code, path, context, name) -> room.release(), null);
        }
        room.acquire(1_000);
    }

    /** Sends a write, and the next one when it is answered. */
    private void put(ZooKeeper connection, CountDownLatch open) {
        long began = System.nanoTime();
        if (began >= until) {
            open.countDown();
            return;
        }
        connection.setData(key(next.getAndIncrement() % keys), value, -1, (code, path, context, stat) -> {
            long now = System.nanoTime();
            if (code != Code.OK.intValue()) errors.incrementAndGet();
            else if (began >= from && now < until) micros[measured.getAndIncrement()] = (int) ((now - began) / 1_000);
            put(connection, open);
        }, null);
    }

    /** Processor time of a process in seconds, at 100 ticks a second. */
    private static double cpuSeconds(String pid) {
        try {
            String stat = Files.readString(Path.of("/proc", pid, "stat"), StandardCharsets.UTF_8);
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
            return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / 100.0;
        } catch (IOException gone) {
            return 0;
        }
    }

    public static void main(String[] arguments) throws Exception {
        int connections = Integer.parseInt(arguments[1]);
        int inFlight = Integer.parseInt(arguments[2]);
        double seconds = Double.parseDouble(arguments[3]);
        var load = new Load(arguments[0], connections, Integer.parseInt(arguments[4]), Integer.parseInt(arguments[5]));
        var servers = Arrays.asList(arguments).subList(6, arguments.length);
        String self = String.valueOf(ProcessHandle.current().pid());
        load.fill();
        var open = new CountDownLatch(connections * inFlight);
        for (ZooKeeper connection : load.connections)
            for (int number = 0; number < inFlight; number++) load.put(connection, open);
        Thread.sleep((long) (WARM_UP_SECONDS * 1_000));
        double own = cpuSeconds(self);
        double[] before = servers.stream().mapToDouble(Load::cpuSeconds).toArray();
        load.from = System.nanoTime();
        load.until = load.from + (long) (seconds * 1e9);
        Thread.sleep((long) (seconds * 1_000));
        own = cpuSeconds(self) - own;
        var cpu = new StringBuilder();
        for (int at = 0; at < before.length; at++)
            cpu.append(at == 0 ? "" : ",").append("{\"cpu_s\":").append(cpuSeconds(servers.get(at)) - before[at]).append('}');
        open.await();
        int count = load.measured.get();
        if (count == 0) {
            System.err.println("ZooKeeper acknowledged no write in the measured time; " + load.errors + " failed");
            System.exit(1);
        }
        int[] sorted = Arrays.copyOf(load.micros, count);
        Arrays.sort(sorted);
        System.out.printf(
            "{\"ops\":%d,\"ops_per_s\":%.0f,\"p50_us\":%d,\"p99_us\":%d,\"errors\":%d,\"client_cpu_s\":%.2f,\"servers\":[%s]}%n",
            count, count / seconds, sorted[count / 2], sorted[count * 99 / 100], load.errors.get(), own, cpu);
        System.exit(0);
    }
}
