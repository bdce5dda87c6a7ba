package io.millrace.cluster.chaos;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.LoopDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The disks and wall clocks of the brokers in a chaos run. Each broker has one disk for data and one for its log. */
final class Machines implements AutoCloseable {
    private static final long DATA_BYTES = 8L << 30;
    private static final long FULL_FREE_BYTES = 200 << 20;

    private final Path directory;
    private final Map<Integer, LoopDisk> data = new TreeMap<>();
    private final Map<Integer, LoopDisk> logs = new TreeMap<>();

    /** Mounts the disks, before any broker starts. */
    Machines(Path directory, ProcessCluster cluster, int brokers) throws IOException {
        this.directory = directory;
        for (int id = 1; id <= brokers; id++) {
            data.put(id, new LoopDisk(cluster.dataOf(id), DATA_BYTES));
            logs.put(id, new LoopDisk(directory.resolve("log-" + id), 256 << 20));
            setClock(id, "+0");
        }
        Optional<Path> faketime = faketime();
        cluster.useWrappers(id -> Stream.concat(
                        Stream.of("env", "MILLRACE_LOG_FILE=" + directory.resolve("log-" + id + "/broker.log")),
                        faketime.stream()
                                .flatMap(library -> Stream.of(
                                        "LD_PRELOAD=" + library,
                                        "FAKETIME_TIMESTAMP_FILE=" + clockFile(id),
                                        "FAKETIME_CACHE_DURATION=1",
                                        "FAKETIME_DONT_FAKE_MONOTONIC=1",
                                        "FAKETIME_FORCE_MONOTONIC_FIX=0",
                                        "NO_FAKE_STAT=1")))
                .toList());
    }

    /** Returns the faults that this machine can inject, given loop devices. */
    static Set<Fault.Kind> availableFaults() {
        return EnumSet.range(
                Fault.Kind.DISK_HANGS, faketime().isPresent() ? Fault.Kind.CLOCK_STEP : Fault.Kind.POWER_LOSS);
    }

    private static Optional<Path> faketime() {
        return Stream.of("lib/x86_64-linux-gnu", "lib/aarch64-linux-gnu", "lib64", "lib")
                .map(lib -> Path.of("/usr", lib, "faketime/libfaketimeMT.so.1"))
                .filter(Files::exists)
                .findFirst();
    }

    /** Starts a fault on one machine. After a power loss, the caller kills the broker. */
    void begin(Fault fault, int id) throws IOException {
        switch (fault.kind()) {
            case DISK_HANGS -> data(id).hang();
            case LOG_HANGS -> log(id).hang();
            case DISK_FULL -> data(id).fillUntil(FULL_FREE_BYTES);
            case DISK_FAILS, POWER_LOSS -> data(id).fail();
            case CLOCK_STEP -> setClock(id, fault.beginMillis() % 2 == 0 ? "+3h" : "-4m");
            default -> throw new IllegalArgumentException("not a fault of a machine: " + fault);
        }
    }

    /** Ends a fault. A broker whose disk has failed must be dead. */
    void end(Fault fault, int id) throws IOException {
        switch (fault.kind()) {
            case DISK_HANGS -> data(id).resume();
            case LOG_HANGS -> log(id).resume();
            case DISK_FULL -> data(id).unfill();
            case DISK_FAILS, POWER_LOSS -> data(id).remount();
            case CLOCK_STEP -> setClock(id, "+0");
            default -> throw new IllegalArgumentException("not a fault of a machine: " + fault);
        }
    }

    private LoopDisk data(int id) {
        return Optional.ofNullable(data.get(id)).orElseThrow();
    }

    private LoopDisk log(int id) {
        return Optional.ofNullable(logs.get(id)).orElseThrow();
    }

    private Path clockFile(int id) {
        return directory.resolve("clock-" + id);
    }

    private void setClock(int id, String offset) throws IOException {
        Path next = Files.write(directory.resolve("clock.tmp"), List.of(offset));
        Files.move(next, clockFile(id), StandardCopyOption.ATOMIC_MOVE);
    }

    @Override
    public void close() {
        data.values().forEach(LoopDisk::close);
        logs.values().forEach(LoopDisk::close);
    }
}
