package io.millrace.raft.log.storage;

import java.io.IOException;
import java.util.List;

/**
 * The directory of one log. Tests implement this interface to inject lost writes, torn writes, bit flips and I/O
 * errors.
 *
 * <p>Implementations give only the guarantees of a POSIX file system: a crash may undo the creation or deletion of a
 * file until {@link #syncDirectory()} has returned. Implementations are thread-safe.
 */
public interface Storage {
    /** Returns the file names in no particular order. */
    List<String> list() throws IOException;

    /**
     * Creates an empty file.
     *
     * @throws java.nio.file.FileAlreadyExistsException if the file exists
     */
    StorageFile create(String name) throws IOException;

    /**
     * Opens an existing file for reading and writing. The same file may be open more than once.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    StorageFile open(String name) throws IOException;

    /** Deletes a file if it exists. Open handles can still read it. */
    void delete(String name) throws IOException;

    /** Atomically renames a file, replacing any file with the new name. Open handles keep reading their file. */
    void rename(String from, String to) throws IOException;

    /** Makes all creations, renames and deletions so far durable. */
    void syncDirectory() throws IOException;

    /** Removes the directory itself, which must be empty. */
    void deleteDirectory() throws IOException;
}
