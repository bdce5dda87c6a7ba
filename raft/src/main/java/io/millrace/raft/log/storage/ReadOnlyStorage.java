package io.millrace.raft.log.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A view of a directory in which a log can be opened and read without any change on disk. Not thread-safe.
 *
 * <p>Opening a log runs crash recovery. Its deletions, truncations and new files (indexes and empty segments) exist
 * only in this object. Writes to existing files are discarded, because recovery only rewrites bytes with the same
 * contents, or marks the end of the log. The view therefore does not support appending entries.
 */
public final class ReadOnlyStorage implements Storage {
    private final Path directory;
    private final Map<String, FileState> files = new HashMap<>();

    private static final class FileState {
        long sizeBytes;

        /** The contents of a created file, or null for a file on disk. */
        byte @Nullable [] created;
    }

    /** Lists the directory, which must exist. Files that appear later are not visible. */
    public ReadOnlyStorage(Path directory) throws IOException {
        this.directory = directory;
        try (Stream<Path> paths = Files.list(directory)) {
            for (Path path : paths.toList()) {
                FileState file = new FileState();
                file.sizeBytes = Files.size(path);
                files.put(path.getFileName().toString(), file);
            }
        }
    }

    @Override
    public List<String> list() {
        return List.copyOf(files.keySet());
    }

    @Override
    public StorageFile create(String name) throws IOException {
        FileState file = new FileState();
        file.created = new byte[0];
        if (files.putIfAbsent(name, file) != null) {
            throw new FileAlreadyExistsException(name);
        }
        return open(name);
    }

    @Override
    public StorageFile open(String name) throws IOException {
        FileState file = files.get(name);
        if (file == null) {
            throw new NoSuchFileException(name);
        }
        return new FileView(
                file, file.created == null ? ChannelFile.open(directory.resolve(name), StandardOpenOption.READ) : null);
    }

    @Override
    public void delete(String name) {
        files.remove(name);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        throw new IOException(directory + " is open only for reading");
    }

    @Override
    public void syncDirectory() {}

    @Override
    public void deleteDirectory() throws IOException {
        throw new IOException(directory + " is open only for reading");
    }

    @Override
    public String toString() {
        return directory.toString();
    }

    private record FileView(FileState file, @Nullable StorageFile disk) implements StorageFile {
        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            int bytes = (int) Math.min(target.remaining(), file.sizeBytes - position);
            if (bytes <= 0) {
                return 0;
            } else if (disk == null) {
                target.put(Objects.requireNonNull(file.created), (int) position, bytes);
                return bytes;
            }
            int read = disk.read(target.slice(target.position(), bytes), position);
            target.position(target.position() + read);
            return read;
        }

        @Override
        public void write(ByteBuffer source, long position) {
            if (file.created != null) {
                file.sizeBytes = Math.max(file.sizeBytes, position + source.remaining());
                file.created = Arrays.copyOf(file.created, Math.toIntExact(file.sizeBytes));
                source.get(file.created, (int) position, source.remaining());
            }
            source.position(source.limit());
        }

        @Override
        public void flush() {}

        @Override
        public void truncate(long sizeBytes) {
            file.sizeBytes = Math.min(file.sizeBytes, sizeBytes);
        }

        @Override
        public long size() {
            return file.sizeBytes;
        }

        @Override
        public void close() throws IOException {
            if (disk != null) {
                disk.close();
            }
        }
    }
}
