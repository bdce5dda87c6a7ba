package io.millrace.raft.sim.mutation;

import io.millrace.testing.Checkout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * A class loader that reloads the simulated packages with patched production code. The sources are
 * patched and compiled in memory, so the shipped code needs no hooks for planting bugs.
 */
public final class MutatedSources extends ClassLoader {
    private static final List<String> RELOADED_PACKAGES = List.of(
            "io.millrace.raft.",
            "io.millrace.partition.",
            "io.millrace.errors.",
            "io.millrace.controller.",
            "io.millrace.tiering.",
            "io.millrace.node.",
            "io.millrace.copy.standby.");
    /** The module directories, from the root of the checkout. */
    private static final List<String> MODULES =
            List.of("raft", "partition", "controller", "partition/tiering", "broker/node", "client/copy");

    /** One text replacement in one source file. */
    public record Patch(String className, String original, String replacement) {
        /**
         * Applies the patch.
         *
         * @throws IllegalStateException unless the original text occurs exactly once
         */
        String applyTo(String source) {
            List<MatchResult> matches =
                    tokensOf(original).matcher(source).results().toList();
            if (matches.size() != 1) {
                throw new IllegalStateException("'" + original + "' occurs " + matches.size() + " times in " + className
                        + " instead of once; update the mutant to match the source");
            }
            MatchResult match = matches.get(0);
            return source.substring(0, match.start()) + replacement + source.substring(match.end());
        }

        /** Returns a pattern for the code that ignores white space, so that reformatting does not break a patch. */
        private static Pattern tokensOf(String code) {
            return Pattern.compile(Pattern.compile("\\w+|\\S")
                    .matcher(code)
                    .results()
                    .map(token -> Pattern.quote(token.group()))
                    .collect(Collectors.joining("\\s*")));
        }
    }

    private final Map<String, ByteArrayOutputStream> mutated;

    private MutatedSources(Map<String, ByteArrayOutputStream> mutated) {
        super(MutatedSources.class.getClassLoader());
        this.mutated = mutated;
    }

    /**
     * Patches and compiles the sources.
     *
     * @throws IllegalStateException if a patch does not apply or the result does not compile
     */
    public static MutatedSources with(List<Patch> patches) throws IOException {
        return new MutatedSources(compile(patchedSources(patches)));
    }

    /** Returns the patched source of each affected class, by class name. */
    public static Map<String, String> patchedSources(List<Patch> patches) throws IOException {
        Map<String, String> sources = new HashMap<>();
        for (Patch patch : patches) {
            String source = sources.get(patch.className());
            if (source == null) {
                source = Files.readString(sourceOf(patch.className()));
            }
            sources.put(patch.className(), patch.applyTo(source));
        }
        return sources;
    }

    private static Path sourceOf(String className) {
        return MODULES.stream()
                .map(module ->
                        Checkout.ROOT.resolve(module + "/src/main/java/" + className.replace('.', '/') + ".java"))
                .filter(Files::exists)
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("no module has the source of " + className));
    }

    private static Map<String, ByteArrayOutputStream> compile(Map<String, String> sources) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        Map<String, ByteArrayOutputStream> classes = new HashMap<>();
        StringWriter problems = new StringWriter();
        try (JavaFileManager files =
                new ForwardingJavaFileManager<>(compiler.getStandardFileManager(null, null, null)) {
                    @Override
                    public JavaFileObject getJavaFileForOutput(
                            Location location,
                            String className,
                            JavaFileObject.Kind kind,
                            javax.tools.@Nullable FileObject sibling) {
                        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                        classes.put(className, bytes);
                        return new SimpleJavaFileObject(URI.create("memory:///" + className), kind) {
                            @Override
                            public OutputStream openOutputStream() {
                                return bytes;
                            }
                        };
                    }
                }) {
            List<JavaFileObject> units = sources.entrySet().stream()
                    .map(source -> (JavaFileObject)
                            new SimpleJavaFileObject(
                                    URI.create("memory:///" + source.getKey().replace('.', '/') + ".java"),
                                    JavaFileObject.Kind.SOURCE) {
                                @Override
                                public CharSequence getCharContent(boolean ignoreEncodingErrors) {
                                    return source.getValue();
                                }
                            })
                    .toList();
            List<String> options =
                    List.of("-nowarn", "-proc:none", "-classpath", System.getProperty("java.class.path"));
            boolean compiles = compiler.getTask(problems, files, null, options, null, units)
                    .call();
            if (!compiles) {
                throw new IllegalStateException("the mutant does not compile: " + problems);
            }
        }
        return classes;
    }

    /** Loads all classes of those modules itself, so that unchanged classes link against the patched ones. */
    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (RELOADED_PACKAGES.stream().noneMatch(name::startsWith)) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            if (loaded != null) {
                return loaded;
            }
            byte[] bytes = bytesOf(name);
            return defineClass(name, bytes, 0, bytes.length);
        }
    }

    private byte[] bytesOf(String name) throws ClassNotFoundException {
        ByteArrayOutputStream changed = mutated.get(name);
        if (changed != null) {
            return changed.toByteArray();
        }
        try (InputStream bytes = getResourceAsStream(name.replace('.', '/') + ".class")) {
            if (bytes == null) {
                throw new ClassNotFoundException(name);
            }
            return bytes.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
