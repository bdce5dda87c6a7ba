package io.millrace.embedded;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.ProtectionDomain;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.jar.JarFile;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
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
    private static final int COPY_BUFFER_BYTES = 256 << 10;

    private record Source(JarFile jar, ProtectionDomain domain) {}

    /**
     * Handles with which Windows deletes the jars when the process ends. {@link File#deleteOnExit} fails there, because
     * the jars are still open, and shutdown hooks may need them. No second handle can be opened, but the JDK shares one
     * among all users of the same path.
     */
    @SuppressWarnings("ModifiedButNotUsed") // The garbage collector must not close them.
    private static final List<ZipFile> DELETED_BY_WINDOWS = new ArrayList<>();

    private static EmbeddedBroker.@Nullable Factory factory;

    static {
        registerAsParallelCapable();
    }

    /** For each package, the jar in which its first class was found. The jars stay open until the JVM ends. */
    private final Map<String, Source> sources = new ConcurrentHashMap<>();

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
            var _ = LoggerFactory.getILoggerFactory();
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

    /**
     * Looks first in the jar that had another class of the same package. The default would search the JDK and up to 200
     * jars for each of the thousands of classes of a start.
     */
    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Source source = sources.get(name.substring(0, Math.max(0, name.lastIndexOf('.'))));
        ZipEntry entry = source == null ? null : source.jar().getEntry(name.replace('.', '/') + ".class");
        if (source == null || entry == null) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            return loaded == null ? define(name, source, entry) : loaded;
        }
    }

    private Class<?> define(String name, Source source, ZipEntry entry) throws ClassNotFoundException {
        try (InputStream in = source.jar().getInputStream(entry)) {
            byte[] bytes = new byte[Math.toIntExact(entry.getSize())];
            return defineClass(name, bytes, 0, in.readNBytes(bytes, 0, bytes.length), source.domain());
        } catch (IOException e) {
            throw new ClassNotFoundException(name, e);
        }
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
        boolean isShared = name.startsWith(SHARED_PACKAGE) && name.lastIndexOf('.') == SHARED_PACKAGE.length();
        if (isShared) {
            return APPLICATION.loadClass(name);
        }
        Class<?> found = super.findClass(name);
        if (!sources.containsKey(found.getPackageName())) {
            sources.put(found.getPackageName(), sourceOf(found));
        }
        return found;
    }

    private static Source sourceOf(Class<?> type) throws ClassNotFoundException {
        ProtectionDomain domain = type.getProtectionDomain();
        try {
            File file = new File(domain.getCodeSource().getLocation().toURI());
            return new Source(new JarFile(file, false, ZipFile.OPEN_READ, JarFile.runtimeVersion()), domain);
        } catch (IOException | URISyntaxException e) {
            throw new ClassNotFoundException(type.getName(), e);
        }
    }

    /** Copies the nested jars to a temporary directory, because the JDK cannot load classes from a jar in a jar. */
    private static List<URL> unpackJars() throws IOException {
        Path directory = Files.createTempDirectory("millrace-embedded-lib-").toRealPath();
        directory.toFile().deleteOnExit();
        List<URL> jars = new ArrayList<>();
        byte[] buffer = new byte[COPY_BUFFER_BYTES];
        for (String name : Files.readAllLines(unpack("index.txt", directory, buffer))) {
            Path jar = unpack(name, directory, buffer);
            if (File.separatorChar == '\\') {
                DELETED_BY_WINDOWS.add(new ZipFile(jar.toFile(), ZipFile.OPEN_READ | ZipFile.OPEN_DELETE));
            }
            jars.add(jar.toUri().toURL());
        }
        return jars;
    }

    private static Path unpack(String name, Path directory, byte[] buffer) throws IOException {
        try (InputStream nested = BrokerClassLoader.class.getResourceAsStream("lib/" + name)) {
            if (nested == null) {
                throw new IOException("millrace-embedded-broker lacks " + name + "; build it with 'mvn package'");
            }
            Path file = directory.resolve(name);
            file.toFile().deleteOnExit();
            // Files.copy would write the 140 MB in pieces of 8 KiB.
            try (OutputStream out = Files.newOutputStream(file)) {
                for (int count = nested.read(buffer); count >= 0; count = nested.read(buffer)) {
                    out.write(buffer, 0, count);
                }
            }
            return file;
        }
    }
}
