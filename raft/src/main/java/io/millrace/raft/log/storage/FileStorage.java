package io.millrace.raft.log.storage;

import io.millrace.protocol.PlatformFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;

/** A {@code Storage} backed by a file system directory. */
public final class FileStorage implements Storage {
    private final Path directory;

    private FileStorage(Path directory) {
        this.directory = directory;
    }

    /** Opens the directory, creating it durably if it does not exist. */
    public static FileStorage in(Path directory) throws IOException {
        Path absolute = directory.toAbsolutePath();
        Path existing = absolute;
        while (!Files.isDirectory(existing) && existing.getParent() != null) {
            existing = existing.getParent();
        }
        if (!existing.equals(absolute)) {
            Files.createDirectories(absolute);
        }
        // A new directory is an entry in its parent, and can be lost in a crash unless the parent is synced.
        for (Path created = absolute;
                !created.equals(existing) && created.getParent() != null;
                created = created.getParent()) {
            PlatformFiles.fsync(created.getParent());
        }
        PlatformFiles.recover(absolute);
        return new FileStorage(absolute);
    }

    /** Durably renames a flat directory, deleting any existing directory with the target name. */
    public static void move(Path from, Path to) throws IOException {
        delete(to);
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        Path parent = to.toAbsolutePath().getParent();
        if (parent != null) {
            PlatformFiles.fsync(parent);
        }
    }

    /**
     * Deletes a flat directory if it exists. Files are deleted one by one, so a crash can leave some behind. Requires
     * no free disk space.
     */
    public static void delete(Path directory) throws IOException {
        if (Files.isDirectory(directory)) {
            try (Stream<Path> files = Files.list(directory)) {
                for (Path file : files.toList()) {
                    Files.delete(file);
                }
            }
            Files.delete(directory);
        }
    }

    @Override
    public List<String> list() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    @Override
    public StorageFile create(String name) throws IOException {
        return ChannelFile.open(
                directory.resolve(name),
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE);
    }

    @Override
    public StorageFile open(String name) throws IOException {
        return ChannelFile.open(directory.resolve(name), StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    @Override
    public void delete(String name) throws IOException {
        Files.deleteIfExists(directory.resolve(name));
    }

    @Override
    public void rename(String from, String to) throws IOException {
        PlatformFiles.replace(directory.resolve(from), directory.resolve(to));
    }

    @Override
    public void syncDirectory() throws IOException {
        PlatformFiles.fsync(directory);
    }

    @Override
    public void deleteDirectory() throws IOException {
        Files.deleteIfExists(directory);
        PlatformFiles.fsync(directory.getParent() == null ? directory : directory.getParent());
    }

    @Override
    public String toString() {
        return directory.toString();
    }
}
