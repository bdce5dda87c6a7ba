package io.millrace.embedded;

import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The class loader of embedded brokers. It sees the JDK, the jars that are nested in this module's jar, and the classes
 * of this package. The application can therefore use any version of Akka, Netty, Jackson, protobuf or SLF4J.
 *
 * <p>All brokers of a JVM share one loader, so only the first cluster pays for loading classes.
 */
final class BrokerClassLoader extends URLClassLoader {
    private static final ClassLoader APPLICATION = BrokerClassLoader.class.getClassLoader();
    private static final String SHARED_PACKAGE = BrokerClassLoader.class.getPackageName();

    /**
     * These have most of the classes of a start. They come first, because each class is searched in all jars in order.
     */
    private static final Pattern BUSIEST_JARS = Pattern.compile(
            "akka-|scala-library|millrace-|jackson-(core|databind)|logback-|netty-(common|buffer|transport)-\\d");

    private static EmbeddedBroker.@Nullable Factory factory;

    static {
        registerAsParallelCapable();
    }

    private BrokerClassLoader(List<URL> jars) {
        super("millrace-broker", jars.toArray(URL[]::new), getPlatformClassLoader());
    }

    /**
     * Returns the factory of brokers. If the application depends on {@code millrace-broker} itself, the brokers run
     * from its class path instead. They can then load its plugins, such as an assignor.
     */
    static synchronized EmbeddedBroker.Factory factory() {
        if (factory == null) {
            // Initialize the application's logging before the context class loader changes, because Log4j searches it.
            var unused = LoggerFactory.getILoggerFactory();
            boolean hasBroker = APPLICATION.getResource("io/millrace/broker/Broker.class") != null;
            try {
                ClassLoader loader = hasBroker ? APPLICATION : new BrokerClassLoader(unpackJars());
                factory = loader.loadClass(SHARED_PACKAGE + ".runtime.BrokerFactory")
                        .asSubclass(EmbeddedBroker.Factory.class)
                        .getConstructor()
                        .newInstance();
            } catch (IOException | ReflectiveOperationException e) {
                throw new IllegalStateException("cannot load the embedded broker: " + e, e);
            }
        }
        return factory;
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
        boolean isShared = name.startsWith(SHARED_PACKAGE) && name.lastIndexOf('.') == SHARED_PACKAGE.length();
        return isShared ? APPLICATION.loadClass(name) : super.findClass(name);
    }

    /** Copies the nested jars to a temporary directory, because the JDK cannot load classes from a jar in a jar. */
    private static List<URL> unpackJars() throws IOException {
        Path directory = Files.createTempDirectory("millrace-embedded-lib-");
        directory.toFile().deleteOnExit();
        List<URL> jars = new ArrayList<>();
        List<String> names = new ArrayList<>(Files.readAllLines(unpack("index.txt", directory)));
        names.sort(Comparator.comparing(name -> !BUSIEST_JARS.matcher(name).lookingAt()));
        for (String name : names) {
            jars.add(unpack(name, directory).toUri().toURL());
        }
        return jars;
    }

    private static Path unpack(String name, Path directory) throws IOException {
        try (InputStream nested = BrokerClassLoader.class.getResourceAsStream("lib/" + name)) {
            if (nested == null) {
                throw new IOException("millrace-embedded-broker lacks " + name + "; build it with 'mvn package'");
            }
            Path file = directory.resolve(name);
            file.toFile().deleteOnExit();
            Files.copy(nested, file);
            return file;
        }
    }
}
