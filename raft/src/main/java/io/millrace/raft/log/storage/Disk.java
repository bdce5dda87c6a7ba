package io.millrace.raft.log.storage;

import io.millrace.raft.routing.MemberId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** The disk shared by all replicas of a broker. Tests substitute one that fails, is slow or fills up. */
public interface Disk {
    /** The suffix of directories created by {@link #quarantine}. No replica directory has this suffix. */
    String QUARANTINE_SUFFIX = ".damaged";

    /** Returns the storage for a replica's log, which is empty for a new replica. Blocks. */
    Storage storageOf(MemberId replica) throws IOException;

    /** Moves a replica's files aside for inspection by an operator, replacing any earlier quarantined copy. Blocks. */
    void quarantine(MemberId replica) throws IOException;

    /** Deletes a replica's files and its quarantined copy, if they exist. The log must be closed. Blocks. */
    void delete(MemberId replica) throws IOException;

    /** Returns the free space level as of the last check. Thread-safe and non-blocking. */
    DiskSpace space();

    /** Returns whether the last test of the disk failed with an I/O error. Thread-safe and non-blocking. */
    default boolean isFailing() {
        return false;
    }

    /**
     * Returns a disk backed by a file system directory.
     *
     * @param directory contains one subdirectory per replica, named after its group
     */
    static Disk in(Path directory, Supplier<DiskSpace> space) {
        return in(directory, space, () -> false, storage -> storage);
    }

    /**
     * Like {@link #in(Path, Supplier)}, with a source for {@link #isFailing} and a wrapper around each replica's
     * storage.
     */
    static Disk in(Path directory, Supplier<DiskSpace> space, BooleanSupplier failing, UnaryOperator<Storage> wrapper) {
        return new Disk() {
            @Override
            public Storage storageOf(MemberId replica) throws IOException {
                return wrapper.apply(FileStorage.in(directory.resolve(replica.group())));
            }

            @Override
            public void quarantine(MemberId replica) throws IOException {
                FileStorage.move(
                        directory.resolve(replica.group()), directory.resolve(replica.group() + QUARANTINE_SUFFIX));
            }

            @Override
            public void delete(MemberId replica) throws IOException {
                if (Files.isDirectory(directory.resolve(replica.group()))) {
                    quarantine(replica); // atomic rename, so a partly deleted log is never mistaken for a complete one
                }
                FileStorage.delete(directory.resolve(replica.group() + QUARANTINE_SUFFIX));
            }

            @Override
            public DiskSpace space() {
                return space.get();
            }

            @Override
            public boolean isFailing() {
                return failing.getAsBoolean();
            }
        };
    }
}
