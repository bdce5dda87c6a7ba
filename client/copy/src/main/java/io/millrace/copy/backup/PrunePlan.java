package io.millrace.copy.backup;

import io.millrace.copy.backup.Manifest.StoredFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The changes of one {@code backup prune}. A plan may be applied only under the lock under which it was made.
 *
 * @param points the number of restore points to delete
 * @param garbage the keys of the objects that neither a remaining point nor the next run needs
 */
public record PrunePlan(int points, Manifest remaining, Set<String> garbage) {
    /** Selects the oldest points that started before a time, except for the {@code keep} latest. */
    public static PrunePlan of(BackupDirectory directory, int keep, OptionalLong beforeMillis) throws IOException {
        Manifest manifest = directory.readManifest();
        List<StoredFile> kept = new ArrayList<>(manifest.points());
        while (kept.size() > keep
                && (beforeMillis.isEmpty()
                        || directory.readPoint(kept.get(0)).startedMillis() < beforeMillis.getAsLong())) {
            kept.remove(0);
        }
        Set<String> garbage = directory.dataKeys();
        Consumer<StoredFile> retain = file -> file.objects().forEach(object -> garbage.remove(object.key()));
        chunksOf(manifest.copied()).forEach(retain);
        for (StoredFile file : kept) {
            Manifest.RestorePoint point = directory.readPoint(file);
            Optional.ofNullable(point.schemas()).ifPresent(retain);
            Stream.concat(Stream.of(file, point.state()), chunksOf(point.topics()))
                    .forEach(retain);
        }
        int points = manifest.points().size() - kept.size();
        var remaining = new Manifest(
                manifest.clusterId(), kept, manifest.pruned() + points, manifest.copied(), manifest.unfinished());
        return new PrunePlan(points, remaining, garbage);
    }

    private static Stream<StoredFile> chunksOf(List<Manifest.SavedTopic> topics) {
        return topics.stream()
                .flatMap(topic -> topic.partitions().stream())
                .flatMap(log -> log.chunks().stream())
                .map(Manifest.Chunk::file);
    }

    /** Replaces the manifest first. A crash then leaves only unused objects, which the next plan finds. */
    public void apply(BackupDirectory directory) throws IOException {
        directory.replaceManifest(remaining);
        for (String key : garbage) {
            directory.delete(key);
        }
    }
}
