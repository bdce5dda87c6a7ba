package io.millrace.testing;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** An ext4 file system in an image file, mounted through a loop device. It needs Linux and root. */
public final class LoopDisk implements AutoCloseable {
    /** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, which drops everything that has not been fsynced. */
    private static final String SHUT_DOWN =
            "open(my $d, '<', $ARGV[0]) or die $!; my $flags = pack('L', 2); ioctl($d, 0x8004587d, $flags) or die $!";

    private final Path image;
    private final Path mountPoint;
    private final Thread releaseOnExit = new Thread(this::release);
    private boolean frozen;
    private boolean mounted;

    /** Creates a sparse image next to the mount point, and mounts it. */
    public LoopDisk(Path mountPoint, long sizeBytes) throws IOException {
        this.mountPoint = Files.createDirectories(mountPoint);
        this.image = mountPoint.resolveSibling(mountPoint.getFileName() + ".img");
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(sizeBytes);
        }
        run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "16384", image.toString());
        mount();
        Runtime.getRuntime().addShutdownHook(releaseOnExit);
    }

    /** Returns why this machine cannot provide such a disk, or empty if it can. */
    public static Optional<String> whyUnavailable(Path directory) {
        try (LoopDisk disk = new LoopDisk(directory.resolve("probe"), 16 << 20)) {
            disk.hang();
            disk.resume();
            disk.fail();
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("loop devices are not available: " + e.getMessage());
        }
    }

    public Path path() {
        return mountPoint;
    }

    /** Blocks every write until {@link #resume}. A process that is blocked cannot even be killed. */
    public synchronized void hang() throws IOException {
        run("fsfreeze", "--freeze", mountPoint.toString());
        frozen = true;
    }

    public synchronized void resume() throws IOException {
        if (frozen) {
            run("fsfreeze", "--unfreeze", mountPoint.toString());
            frozen = false;
        }
    }

    /** Loses all writes that were not fsynced, and fails all I/O until {@link #remount}. */
    public void fail() throws IOException {
        run("perl", "-e", SHUT_DOWN, mountPoint.toString());
    }

    /** Mounts the disk again, as after a reboot. No process may have a file open. */
    public synchronized void remount() throws IOException {
        run("umount", mountPoint.toString());
        mounted = false;
        mount();
    }

    /** Fills the disk with another file, until this many bytes are free. */
    public void fillUntil(long freeBytes) throws IOException {
        Path filler = Files.createTempFile(mountPoint, "filler", "");
        run("fallocate", "--length", "" + Math.max(1, freeBytes() - freeBytes), filler.toString());
    }

    /** Creates empty files until no more can be created. */
    public void useAllInodes() throws IOException {
        try {
            while (true) {
                Files.createTempFile(mountPoint, "filler", "");
            }
        } catch (FileSystemException e) {
            if (!String.valueOf(e.getReason()).contains("No space left")) {
                throw e;
            }
        }
    }

    /** Deletes the files of {@link #fillUntil} and {@link #useAllInodes}. */
    public void unfill() throws IOException {
        try (var fillers = Files.newDirectoryStream(mountPoint, "filler*")) {
            for (Path filler : fillers) {
                Files.delete(filler);
            }
        }
    }

    public long freeBytes() throws IOException {
        return Files.getFileStore(mountPoint).getUsableSpace();
    }

    private void mount() throws IOException {
        run("mount", "-o", "loop", image.toString(), mountPoint.toString());
        mounted = true;
    }

    private static void run(String... command) throws IOException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException(List.of(command) + " failed: " + output.strip());
        }
    }

    private synchronized void release() {
        try {
            resume();
            if (mounted) {
                run("umount", "--lazy", mountPoint.toString());
                mounted = false;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Unmounts the disk. The kernel frees the loop device when the last process has closed its files. */
    @Override
    public void close() {
        release();
        try {
            Runtime.getRuntime().removeShutdownHook(releaseOnExit);
        } catch (IllegalStateException exiting) {
            // The hook has nothing left to do.
        }
    }
}
