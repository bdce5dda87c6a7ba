package io.millrace.broker;

import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The entry point of {@code java -jar millrace-broker.jar}. It finds the broker's libraries and runs {@link Main}.
 *
 * <p>The manifest cannot list the libraries. They are in {@code lib} after a build, beside this jar in a distribution,
 * and elsewhere in a Maven repository, where javac would warn about each missing one.
 */
public final class JarLauncher {
    private JarLauncher() {}

    /** Takes the arguments of {@link Main}. Exits with status 2 if the libraries are missing. */
    public static void main(String[] arguments) throws Throwable {
        URL jar = JarLauncher.class.getProtectionDomain().getCodeSource().getLocation();
        Path path = Path.of(jar.toURI());
        Path libraries = path.resolveSibling(Files.isDirectory(path.resolveSibling("lib")) ? "lib" : "");
        if (Files.notExists(libraries.resolve("millrace-node.jar"))) {
            System.err.println("millrace: the broker's libraries are not in " + libraries
                    + ". Run lib/millrace-broker.jar of a distribution, or broker/target/millrace-broker.jar"
                    + " after 'mvn package' in the root of a checkout");
            System.exit(2);
        }
        List<URL> classPath = new ArrayList<>(List.of(jar));
        try (DirectoryStream<Path> files = Files.newDirectoryStream(libraries, "*.jar")) {
            for (Path file : files) {
                classPath.add(file.toUri().toURL());
            }
        }
        var loader = new URLClassLoader(classPath.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
        Thread.currentThread().setContextClassLoader(loader);
        try {
            loader.loadClass("io.millrace.broker.Main")
                    .getMethod("main", String[].class)
                    .invoke(null, (Object) arguments);
        } catch (InvocationTargetException e) {
            throw e.getTargetException();
        }
    }
}
