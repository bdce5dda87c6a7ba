package io.millrace.cli.backup;

import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.google.protobuf.Parser;
import io.millrace.cli.backup.Manifest.RestorePoint;
import io.millrace.cli.backup.Manifest.StoredFile;
import io.millrace.cli.support.CliException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Sha256;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The files of a backup. A file is fsynced and renamed before anything refers to it, and no finished file is deleted.
 * Readers therefore need no lock. Not thread-safe.
 */
final class BackupDirectory {
    private static final String HEADER = "millrace-backup 1 ";
    private static final int BUFFER_BYTES = 64 << 10;
    private static final ObjectMapper JSON =
            JsonMapper.builder().disable(MapperFeature.AUTO_DETECT_IS_GETTERS).build();

    private final Path root;

    BackupDirectory(Path root) {
        this.root = root.toAbsolutePath();
    }

    /** Creates the directory if necessary, and excludes other writers until the result is closed. */
    Closeable lock() throws IOException {
        if (!Files.isDirectory(root)) {
            Files.createDirectories(root, permissions("rwx------"));
            fsync(root.resolve(".."));
        }
        try (Stream<Path> files = Files.list(root)) {
            Set<String> harmless = Set.of("lock", "manifest.tmp", "lost+found");
            if (!hasManifest() && files.anyMatch(file -> !harmless.contains(String.valueOf(file.getFileName())))) {
                throw new CliException(root + " is not empty and has no backup manifest; use an empty directory");
            }
        }
        FileChannel channel = FileChannel.open(
                root.resolve("lock"),
                Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE),
                permissions("rw-------"));
        if (!tryLock(channel)) {
            channel.close();
            throw new CliException("another `millrace backup create` is writing to " + root + "; wait until it ends");
        }
        return channel;
    }

    private static boolean tryLock(FileChannel channel) throws IOException {
        try {
            return channel.tryLock() != null;
        } catch (OverlappingFileLockException e) {
            return false;
        }
    }

    boolean hasManifest() {
        return Files.exists(root.resolve("manifest"));
    }

    Manifest readManifest() throws IOException {
        if (!hasManifest()) {
            throw new CliException(root + " is not a backup: it has no manifest");
        }
        Path path = root.resolve("manifest");
        String[] parts = Bytes.wrap(Files.readAllBytes(path)).toUtf8().split("\n", 2);
        if (!parts[0].startsWith(HEADER)) {
            throw damaged(path, "has an unknown format, or a later version of Millrace has written it");
        } else if (parts.length < 2 || !parts[0].equals(headerOf(parts[1]))) {
            throw damaged(path, "has a wrong checksum");
        }
        return JSON.readValue(parts[1], Manifest.class);
    }

    void replaceManifest(Manifest manifest) throws IOException {
        String json = JSON.writeValueAsString(manifest) + "\n";
        try (TemporaryFile file = new TemporaryFile("manifest")) {
            Channels.newOutputStream(file.channel)
                    .write((headerOf(json) + "\n" + json).getBytes(StandardCharsets.UTF_8));
            file.moveTo(root, "manifest");
        }
    }

    private static String headerOf(String json) {
        return HEADER + HexFormat.of().formatHex(Sha256.newDigest().digest(json.getBytes(StandardCharsets.UTF_8)));
    }

    StoredFile write(RestorePoint point) throws IOException {
        try (Output file = create("point")) {
            file.stream.write(JSON.writeValueAsBytes(point));
            return file.finish();
        }
    }

    RestorePoint readPoint(StoredFile file) throws IOException {
        try (InputStream in = open(file)) {
            return JSON.readValue(in, RestorePoint.class);
        }
    }

    /** Checks a file's hash, and then passes its messages to the action one at a time. */
    <T> void read(StoredFile file, Parser<T> parser, Consumer<T> action) throws IOException {
        try (InputStream in = open(file)) {
            for (T next = parser.parseDelimitedFrom(in); next != null; next = parser.parseDelimitedFrom(in)) {
                action.accept(next);
            }
        }
    }

    /** Returns whether the file exists with the right size. */
    boolean has(StoredFile file) {
        return pathOf(file).toFile().length() == file.sizeBytes();
    }

    void verify(StoredFile file) throws IOException {
        Path path = pathOf(file);
        MessageDigest digest = Sha256.newDigest();
        if (Files.notExists(path)) {
            throw damaged(path, "is missing");
        }
        Files.copy(path, new DigestOutputStream(OutputStream.nullOutputStream(), digest));
        if (!HexFormat.of().formatHex(digest.digest()).equals(file.sha256())) {
            throw damaged(path, "has a wrong checksum");
        }
    }

    private InputStream open(StoredFile file) throws IOException {
        verify(file);
        return new BufferedInputStream(
                new GZIPInputStream(Files.newInputStream(pathOf(file)), BUFFER_BYTES), BUFFER_BYTES);
    }

    private Path pathOf(StoredFile file) {
        return root.resolve("data").resolve(file.sha256() + ".gz");
    }

    private static CliException damaged(Path path, String problem) {
        return new CliException("the backup is damaged: " + path + " " + problem + "; use another copy or backup");
    }

    /** @param kind names the temporary file, so only one file of each kind may be open */
    Output create(String kind) throws IOException {
        return new Output(new TemporaryFile(kind));
    }

    /** A compressed file in progress. It is deleted if it is closed before {@link #finish}. */
    final class Output implements Closeable {
        final OutputStream stream;
        private final TemporaryFile file;
        private final MessageDigest digest = Sha256.newDigest();
        private final FastGzip gzip;

        private Output(TemporaryFile file) throws IOException {
            this.file = file;
            this.gzip = new FastGzip(
                    new BufferedOutputStream(new DigestOutputStream(Channels.newOutputStream(file.channel), digest)));
            this.stream = new BufferedOutputStream(gzip, BUFFER_BYTES);
        }

        StoredFile finish() throws IOException {
            stream.flush();
            gzip.finish();
            gzip.flush();
            StoredFile stored = new StoredFile(HexFormat.of().formatHex(digest.digest()), file.channel.size());
            Path data = root.resolve("data");
            if (!Files.isDirectory(data)) {
                Files.createDirectory(data, permissions("rwx------"));
                fsync(root);
            }
            file.moveTo(data, stored.sha256() + ".gz");
            return stored;
        }

        @Override
        public void close() throws IOException {
            gzip.release();
            file.close();
        }
    }

    private static final class FastGzip extends GZIPOutputStream {
        FastGzip(OutputStream target) throws IOException {
            super(target, BUFFER_BYTES);
            def.setLevel(Deflater.BEST_SPEED);
        }

        void release() {
            def.end();
        }
    }

    private final class TemporaryFile implements Closeable {
        final FileChannel channel;
        private final Path path;

        TemporaryFile(String kind) throws IOException {
            path = root.resolve(kind + ".tmp");
            Files.deleteIfExists(path);
            channel = FileChannel.open(
                    path, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), permissions("rw-------"));
        }

        void moveTo(Path directory, String name) throws IOException {
            channel.force(true);
            Files.move(path, directory.resolve(name), StandardCopyOption.ATOMIC_MOVE);
            fsync(directory);
        }

        @Override
        public void close() throws IOException {
            channel.close();
            Files.deleteIfExists(path);
        }
    }

    private static void fsync(Path directory) throws IOException {
        try (FileChannel channel = FileChannel.open(directory)) {
            channel.force(true);
        }
    }

    private static FileAttribute<?> permissions(String text) {
        return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(text));
    }
}
