package io.millrace.cluster.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** The mistakes that operators and platforms make with whole directories. Each method returns a description. */
public final class WrongDisk {
    private WrongDisk() {}

    /** Replaces the directory of each replica with that of the next one in a random order, in half of the cases. */
    public static String mixUpLogs(Path dataDirectory, Random random) throws IOException {
        List<Path> replicas = partitionsIn(dataDirectory);
        Collections.shuffle(replicas, random);
        List<String> replaced = new ArrayList<>();
        for (int i = 0; i + 1 < replicas.size(); i += 2) {
            replace(replicas.get(i), replicas.get(i + 1));
            replaced.add(
                    replicas.get(i).getFileName() + " by " + replicas.get(i + 1).getFileName());
        }
        return "replaced " + replaced;
    }

    /** Empties the newest segment of each partition. The summaries of passive replicas still describe the old files. */
    public static String emptyLogs(Path dataDirectory) throws IOException {
        List<Path> replicas = partitionsIn(dataDirectory);
        for (Path replica : replicas) {
            FileDamage.EMPTIED.apply(FileKind.NEWEST_SEGMENT, replica, replica);
        }
        return "emptied the newest segment in " + replicas.size() + " directories";
    }

    /** Deletes the logs of all partitions, and keeps the metadata. */
    public static void deletePartitions(Path dataDirectory) throws IOException {
        for (Path replica : partitionsIn(dataDirectory)) {
            deleteContents(replica);
            Files.delete(replica);
        }
    }

    /** Puts back an older copy of the data directory: all of it, or a random half of its parts. */
    public static String restore(Path dataDirectory, Path older, Random random) throws IOException {
        if (random.nextBoolean()) {
            replace(dataDirectory, older);
            return "restored the whole directory";
        }
        List<Path> parts = new ArrayList<>(list(older.resolve("replicas")));
        Stream.of("journal", "redo", "replica-table", "broker.json")
                .map(older::resolve)
                .forEach(parts::add);
        List<Path> chosen = parts.stream()
                .filter(any -> random.nextBoolean())
                .map(older::relativize)
                .toList();
        for (Path part : chosen) {
            replace(dataDirectory.resolve(part), older.resolve(part));
        }
        return "restored " + chosen;
    }

    /** Makes a file or directory equal to another one. A directory itself stays, because it may be a mount point. */
    public static void replace(Path target, Path source) throws IOException {
        if (Files.isDirectory(target)) {
            deleteContents(target);
        }
        try (Stream<Path> files = Files.walk(source)) {
            for (Path file : files.toList()) {
                Path copy = target.resolve(source.relativize(file));
                if (Files.isDirectory(file)) {
                    Files.createDirectories(copy);
                } else if (!file.endsWith("ballast")) {
                    Files.copy(file, copy, StandardCopyOption.REPLACE_EXISTING);
                }
            }
        }
    }

    public static void deleteContents(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.skip(1).sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    private static List<Path> partitionsIn(Path dataDirectory) throws IOException {
        List<Path> partitions = new ArrayList<>();
        for (Path replica : list(dataDirectory.resolve("replicas"))) {
            if (replica.getFileName().toString().matches("(?!__metadata-).*~\\d+")
                    && !FileKind.NEWEST_SEGMENT.filesIn(replica).isEmpty()) {
                partitions.add(replica);
            }
        }
        return partitions;
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> all = Files.list(directory)) {
            return all.sorted().toList();
        }
    }
}
