package io.millrace.node.storage;

import io.millrace.protocol.PlatformFiles;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionUnavailableException;
import io.millrace.raft.journal.GroupCommitJournal;
import io.netty.handler.ssl.OpenSsl;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The loader of the native libraries of LevelDB, Snappy and Zstandard. LZ4 is left out, because it falls back
 * to pure Java.
 *
 * <p>Each library unpacks itself from its jar into a file, so it needs a directory that is writable and not mounted
 * {@code noexec}. The JVM never retries a library that failed to load. The broker therefore loads all of them at
 * startup, instead of failing later on a client's request.
 */
public final class NativeLibraries {
    /** The subdirectory of the data directory. */
    static final String DIRECTORY = "native";

    /** The system properties that set where each library is unpacked. */
    private static final List<String> DIRECTORY_PROPERTIES =
            List.of("library.leveldbjni.path", "org.xerial.snappy.tempdir", "ZstdTempFolder");

    private static final String PLATFORM_ADVICE = "Check that Millrace supports this operating system and CPU";

    private static final String WINDOWS_ADVICE = "LevelDB needs an x64 Java runtime, and msvcp100.dll and msvcr100.dll."
            + " Install the Microsoft Visual C++ 2010 SP1 Redistributable (x64), which later versions do not replace";

    private static boolean loaded;

    private NativeLibraries() {}

    /**
     * Loads the libraries, once per process.
     *
     * @param preferred a directory that belongs to this broker; {@code java.io.tmpdir} is the fallback
     * @throws StartupException if a library cannot be loaded
     */
    public static synchronized void load(Path preferred) {
        if (loaded) {
            return;
        }
        try {
            Files.createDirectories(preferred);
            deleteFilesIn(preferred); // left by a process that was killed while loading
            Path temporary = Path.of(System.getProperty("java.io.tmpdir"));
            if (PlatformFiles.IS_WINDOWS) {
                loadFromSharedDirectory(temporary);
            } else if (allowsExecution(preferred)) {
                loadFrom(preferred, PLATFORM_ADVICE);
            } else if (allowsExecution(temporary)) {
                Path directory = Files.createTempDirectory(temporary, "millrace-native");
                loadFrom(directory, PLATFORM_ADVICE);
                Files.delete(directory);
            } else {
                // This succeeds if the operator has installed the libraries in java.library.path.
                loadFrom(
                        preferred,
                        "The data directory is mounted noexec, and java.io.tmpdir (" + temporary + ") is noexec or not"
                                + " writable. Add -Djava.io.tmpdir=DIRECTORY to MILLRACE_JAVA_OPTS, with a writable"
                                + " directory that allows execution");
            }
        } catch (IOException e) {
            throw new StartupException("cannot unpack the native libraries: " + e, e);
        }
        loaded = true;
    }

    /**
     * Windows cannot delete a loaded DLL, so a data directory that held one could not be deleted while this process
     * runs. All processes of the user share one directory instead, and each deletes what earlier ones have left.
     */
    private static void loadFromSharedDirectory(Path temporary) throws IOException {
        Path directory = Files.createDirectories(temporary.resolve("millrace-native"));
        Path lockFile = temporary.resolve("millrace-native.lock");
        try (FileChannel lock = FileChannel.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            var _ = lock.lock(); // Otherwise another process could delete a DLL before it is loaded.
            loadFrom(directory, WINDOWS_ADVICE);
        }
    }

    private static void loadFrom(Path directory, String advice) throws IOException {
        List<String> unset = DIRECTORY_PROPERTIES.stream()
                .filter(property -> System.getProperty(property) == null)
                .toList();
        unset.forEach(property ->
                System.setProperty(property, directory.toAbsolutePath().toString()));
        try {
            GroupCommitJournal.loadNativeLibrary();
            Compression.SNAPPY.load();
            Compression.ZSTD.load();
        } catch (LinkageError | CompressionUnavailableException e) {
            Throwable cause = e instanceof CompressionUnavailableException ? e.getCause() : e;
            throw new StartupException("cannot load a native library. " + advice + ". Cause: " + cause, e);
        } finally {
            unset.forEach(System::clearProperty);
            deleteFilesIn(directory); // a loaded library stays mapped
        }
    }

    /**
     * Loads BoringSSL, which is optional. Netty keeps the directory for all its later libraries, including those of an
     * application that embeds a broker. The data directory is therefore only the fallback here.
     *
     * @return why the library is unavailable, or empty if it is loaded
     */
    public static synchronized Optional<String> loadBoringSsl(Path dataDirectory) {
        Path mappings = Path.of("/proc/self/maps");
        try {
            if (Files.exists(mappings)
                    && Files.readString(mappings, StandardCharsets.ISO_8859_1).contains("/ld-musl-")) {
                return Optional.of("BoringSSL needs glibc, and this system has musl"); // an attempt can crash the JVM
            }
            if (!allowsExecution(Path.of(System.getProperty("java.io.tmpdir")))) {
                System.getProperties()
                        .putIfAbsent(
                                "io.netty.native.workdir",
                                dataDirectory.resolve(DIRECTORY).toString());
            }
            return Optional.ofNullable(OpenSsl.unavailabilityCause()).map(e -> "BoringSSL cannot be loaded: " + e);
        } catch (IOException | LinkageError e) {
            return Optional.of("BoringSSL cannot be loaded: " + e);
        }
    }

    /** On a {@code noexec} mount, access(2) denies execution regardless of the file's permissions. */
    private static boolean allowsExecution(Path directory) {
        try {
            Path probe = Files.createTempFile(directory, "millrace-probe", null);
            boolean allowed = probe.toFile().setExecutable(true) && Files.isExecutable(probe);
            Files.delete(probe);
            return allowed;
        } catch (IOException e) {
            return false;
        }
    }

    private static void deleteFilesIn(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                try {
                    Files.deleteIfExists(file);
                } catch (FileSystemException e) {
                    if (!PlatformFiles.IS_WINDOWS) { // There, a process may have loaded it.
                        throw e;
                    }
                }
            }
        }
    }
}
