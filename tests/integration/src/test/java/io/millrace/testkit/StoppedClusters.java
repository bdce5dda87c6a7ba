package io.millrace.testkit;

import java.nio.file.Path;
import java.util.Map;

/** Access to the data of an embedded broker. It is in the testkit's package because this is not public API. */
public final class StoppedClusters {
    private StoppedClusters() {}

    /** Returns a single broker that is not started yet, and whose data directory does not exist. */
    public static EmbeddedCluster create(Map<String, String> overrides) {
        return EmbeddedCluster.stopped(overrides);
    }

    public static Path dataDirectory(EmbeddedCluster cluster) {
        return cluster.dataDirectory(1);
    }
}
