package io.millrace.cluster.attack;

import com.sun.management.ThreadMXBean;
import com.sun.tools.attach.AttachNotSupportedException;
import com.sun.tools.attach.VirtualMachine;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.lang.management.PlatformManagedObject;
import java.util.Arrays;
import java.util.function.ToLongFunction;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** The memory use of a broker process as its JVM reports it over JMX, independent of the broker's own accounting. */
final class BrokerMemory {
    /** Keeps the JMX connection on the loopback interface. */
    static final String JAVA_OPTIONS = "-Djava.rmi.server.hostname=127.0.0.1";

    private BrokerMemory() {}

    /** Runs a full garbage collection and returns the heap bytes in use after it. */
    static long liveHeapBytes(long pid) {
        return measure(pid, MemoryMXBean.class, memory -> {
            memory.gc();
            return memory.getHeapMemoryUsage().getUsed();
        });
    }

    /** Returns the bytes that the live threads have allocated. It measures work independently of machine speed. */
    static long allocatedBytes(long pid) {
        return measure(pid, ThreadMXBean.class, threads -> Arrays.stream(
                        threads.getThreadAllocatedBytes(threads.getAllThreadIds()))
                .filter(bytes -> bytes > 0)
                .sum());
    }

    @SuppressWarnings("BanJNDI") // The address comes from a process that this test started.
    private static <B extends PlatformManagedObject> long measure(long pid, Class<B> bean, ToLongFunction<B> read) {
        try (JMXConnector connector = JMXConnectorFactory.connect(agentOf(pid))) {
            return read.applyAsLong(ManagementFactory.getPlatformMXBean(connector.getMBeanServerConnection(), bean));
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
