package io.millrace.testkit;

import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit 5 extension that starts an {@link EmbeddedCluster} before the tests of a class and closes it afterwards.
 * Tests receive the cluster as a parameter:
 *
 * <pre>
 * &#64;ExtendWith(MillraceExtension.class)
 * class OrdersTest {
 *     &#64;Test
 *     void publishesAnOrder(EmbeddedCluster cluster) { … }
 * }
 * </pre>
 *
 * <p>For more than one broker or for custom settings, register it as a static field:
 *
 * <pre>
 * &#64;RegisterExtension
 * static final MillraceExtension MILLRACE = new MillraceExtension(3, Map.of("millrace.max-message-size", "64 KiB"));
 * </pre>
 *
 * <p>The extension is thread-safe, but the cluster is not.
 */
public final class MillraceExtension implements BeforeAllCallback, AfterAllCallback, ParameterResolver {
    private final int brokers;
    private final Map<String, String> settings;
    private final boolean secure;
    /**
     * The ids of the test classes that are using the cluster. Nested classes share it, as do concurrently running
     * classes that inherit the extension from one superclass.
     */
    private final Set<String> users = new HashSet<>();

    private @Nullable EmbeddedCluster cluster;

    /** Creates an extension for one broker with default settings. */
    public MillraceExtension() {
        this(1, Map.of());
    }

    /**
     * Creates an extension for a custom cluster. The arguments are validated when the cluster starts; see
     * {@link EmbeddedCluster#start(int, Map)}.
     *
     * @param brokers the number of brokers: 1, 3 or 5
     * @param settings broker settings by key
     */
    public MillraceExtension(int brokers, Map<String, String> settings) {
        this(brokers, settings, false);
    }

    private MillraceExtension(int brokers, Map<String, String> settings, boolean secure) {
        this.brokers = brokers;
        this.settings = Map.copyOf(settings);
        this.secure = secure;
    }

    /**
     * Creates an extension for a cluster with TLS, authentication and ACLs; see {@link EmbeddedCluster#startSecure}.
     *
     * @param brokers the number of brokers: 1, 3 or 5
     * @param settings broker settings by key
     * @return an extension to register as a static field
     */
    public static MillraceExtension secure(int brokers, Map<String, String> settings) {
        return new MillraceExtension(brokers, settings, true);
    }

    /**
     * Returns the cluster of the running tests.
     *
     * @return the running cluster
     * @throws NullPointerException if no test of the class is running
     */
    public synchronized EmbeddedCluster cluster() {
        return Objects.requireNonNull(
                cluster, "the embedded cluster is only available while the tests of the class are running");
    }

    @Override
    public synchronized void beforeAll(ExtensionContext context) {
        users.add(context.getUniqueId());
        if (cluster == null) {
            cluster = EmbeddedCluster.start(brokers, settings, secure);
        }
    }

    @Override
    public synchronized void afterAll(ExtensionContext context) {
        users.remove(context.getUniqueId());
        EmbeddedCluster started = cluster;
        if (users.isEmpty() && started != null) {
            cluster = null;
            started.close();
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == EmbeddedCluster.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster();
    }
}
