package io.millrace.cluster.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The kinds of files in a data directory. {@link DamagedFilesTest} fails if a broker writes a kind that is not here.
 */
public enum FileKind {
    // Relative to the directory of a partition's replica.
    NEWEST_SEGMENT("\\d+\\.log"),
    OLDEST_SEGMENT("\\d+\\.log"),
    SEGMENT_INDEXES("\\d+\\.index"),
    SNAPSHOT("\\d+\\.snapshot"),
    PRODUCER_SNAPSHOTS("producer.*\\.snapshot"),
    WHOLE_REPLICA("[^/]+"),
    COMPACTED_LOG("compacted\\.records"),
    COMPACTED_LOG_AND_MARKER("compacted\\.(records|required)"),
    COMPACTED_LOG_MARKER("compacted\\.required"),

    // Relative to the data directory.
    NEWEST_METADATA_SEGMENT("replicas/__metadata-0~0/\\d+\\.log"),
    METADATA_SNAPSHOT("replicas/__metadata-0~0/\\d+\\.snapshot"),
    REDO_LOG("redo/.*"),
    REPLICA_TABLE("replica-table"),
    JOURNAL_LOG("journal/\\d+\\.log"),
    JOURNAL_TABLES("journal/\\d+\\.sst"),
    JOURNAL_MANIFEST("journal/MANIFEST-\\d+"),
    JOURNAL_CURRENT("journal/CURRENT"),
    BROKER_JSON("broker\\.json"),
    /** The files whose contents a starting broker does not need. */
    DISPOSABLE("lock|ballast|journal/(LOCK|LOG|LOG\\.old)|(native|snapshots)/.*|.*\\.tmp|(.*/)?segment-age-.*");

    private final Pattern path;

    FileKind(String path) {
        this.path = Pattern.compile(path);
    }

    public boolean belongsToPartition() {
        return compareTo(NEWEST_METADATA_SEGMENT) < 0;
    }

    boolean matches(Path relative) {
        return path.matcher(relative.toString()).matches();
    }

    public List<Path> filesIn(Path directory) throws IOException {
        List<Path> all;
        try (Stream<Path> files = Files.walk(directory)) {
            all = files.filter(file -> Files.isRegularFile(file) && matches(directory.relativize(file)))
                    .sorted()
                    .toList();
        }
        return switch (this) {
            case NEWEST_SEGMENT, NEWEST_METADATA_SEGMENT -> all.subList(Math.max(0, all.size() - 1), all.size());
            case OLDEST_SEGMENT -> all.subList(0, Math.min(1, all.size()));
            default -> all;
        };
    }
}
