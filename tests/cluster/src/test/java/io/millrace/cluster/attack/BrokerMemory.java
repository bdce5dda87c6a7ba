package io.millrace.cluster.attack;

import com.sun.management.ThreadMXBean;
import com.sun.tools.attach.AttachNotSupportedException;
import com.sun.tools.attach.VirtualMachine;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.Arrays;
import javax.management.MBeanServerConnection;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** The memory use of a broker process as its JVM reports it over JMX, independent of the broker's own accounting. */
final class BrokerMemory {
    /** Keeps the JMX connection on the loopback interface. */
    static final String JAVA_OPTIONS = "-Djava.rmi.server.hostname=127.0.0.1";

    private BrokerMemory() {}

    /**
     * Runs a full garbage collection and returns the heap bytes that it left. The current usage would also count the
     * allocation buffers that threads have taken since then, which can have several megabytes.
     */
    static long liveHeapBytes(long pid) {
        return measure(pid, server -> {
            ManagementFactory.getPlatformMXBean(server, MemoryMXBean.class).gc();
            return ManagementFactory.getPlatformMXBeans(server, MemoryPoolMXBean.class).stream()
                    .filter(pool -> pool.getType() == MemoryType.HEAP)
                    .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                    .sum();
        });
    }

    /** Returns the bytes that the live threads have allocated. It measures work independently of machine speed. */
    static long allocatedBytes(long pid) {
        return measure(pid, server -> {
            ThreadMXBean threads = ManagementFactory.getPlatformMXBean(server, ThreadMXBean.class);
            return Arrays.stream(threads.getThreadAllocatedBytes(threads.getAllThreadIds()))
                    .filter(bytes -> bytes > 0)
                    .sum();
        });
    }

    @FunctionalInterface
    private interface Measurement {
        long read(MBeanServerConnection server) throws IOException;
    }

    @SuppressWarnings("BanJNDI") // The address comes from a process that this test started.
    private static long measure(long pid, Measurement measurement) {
        try (JMXConnector connector = JMXConnectorFactory.connect(agentOf(pid))) {
            return measurement.read(connector.getMBeanServerConnection());
        } catch (IOException | AttachNotSupportedException e) {
            throw new AssertionError("Cannot measure the memory of process " + pid + "; it may have exited", e);
        }
    }

    private static JMXServiceURL agentOf(long pid) throws IOException, AttachNotSupportedException {
        VirtualMachine jvm = VirtualMachine.attach(Long.toString(pid));
        try {
            return new JMXServiceURL(jvm.startLocalManagementAgent());
        } finally {
            jvm.detach();
        }
    }
}
