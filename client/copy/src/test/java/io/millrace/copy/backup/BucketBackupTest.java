package io.millrace.copy.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.copy.backup.Manifest.RestorePoint;
import io.millrace.copy.backup.Manifest.StoredFile;
import io.millrace.copy.backup.MockBucket.Request;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a backup in a bucket, where a request that has timed out can take effect at any later time. */
@Tag("slow")
class BucketBackupTest {
    private final MockBucket bucket = new MockBucket();
    private final BackupDirectory directory = BackupDirectory.at(bucket.url());

    private record State(int value) {}

    BucketBackupTest() throws IOException {}

    @AfterEach
    void stop() throws IOException {
        directory.close();
        bucket.close();
    }

    @Test
    void lateWriteRemovesNoRestorePoint() throws IOException {
        create(1);
        create(2);

        for (Request request : bucket.takeRequests()) {
            bucket.applyLate(request);
            assertIntact(1, 2);
        }
    }

    @Test
    void lateLeaseBlocksNoLaterWriter() throws IOException {
        create(1);
        bucket.fail(request -> request.method().equals("PUT") && request.key().matches("locks/[\\w-]+"));
        assertThatThrownBy(() -> create(2)).hasMessageContaining("Injected");
        bucket.fail(request -> false);
        bucket.takeRequests().stream()
                .filter(request -> request.method().equals("PUT"))
                .forEach(bucket::applyLate);

        try (BackupDirectory other = BackupDirectory.at(bucket.url())) {
            assertThatCode(() -> other.lock().close()).doesNotThrowAnyException();
        }
    }

    @Test
    void lateDeletionRemovesNoFileThatWasWrittenAgain() throws IOException {
        create(1);
        create(2);
        bucket.takeRequests();
        prune();
        List<Request> pruning = bucket.takeRequests();
        create(1);

        pruning.forEach(bucket::applyLate);

        assertIntact(2, 3);
    }

    /** The failed commands and the prune have all started from the same manifest. */
    @Test
    void lateWritesOfFailedCommandsDoNotUndoAPrune() throws IOException {
        create(1);
        create(2);
        bucket.takeRequests();
        bucket.fail(request -> request.method().equals("PUT") && request.key().startsWith("manifest"));
        for (int i = 0; i < 8; i++) {
            assertThatThrownBy(() -> create(3)).hasMessageContaining("Injected");
        }
        List<Request> failed = bucket.takeRequests();
        bucket.fail(request -> false);
        prune();

        failed.forEach(bucket::applyLate);

        assertIntact(2, 2);
    }

    /** Google Cloud Storage and Cloudflare R2 accept only one write per second to a key. */
    @Test
    void noManifestIsWrittenTwice() throws IOException {
        create(1);
        create(2);
        prune();

        assertThat(bucket.takeRequests())
                .filteredOn(request -> request.method().equals("PUT"))
                .extracting(Request::key)
                .doesNotHaveDuplicates();
    }

    @Test
    void oneRequestChecksAllEarlierFiles() throws IOException {
        List<StoredFile> files = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            files.add(directory.write(new State(i)));
        }
        bucket.takeRequests();

        for (StoredFile file : files) {
            assertThat(directory.has(file)).isTrue();
            assertThat(directory.has(new StoredFile(file.sha256(), file.sizeBytes() + 1, null, 0)))
                    .isFalse();
        }

        assertThat(bucket.takeRequests()).hasSize(1);
        assertThat(directory.has(directory.write(new State(20)))).isTrue();
    }

    /** Makes the requests of {@link BackupRun}. */
    private void create(int state) throws IOException {
        Closeable lock = directory.lock();
        try (lock) {
            Manifest base = directory.findManifest().orElse(new Manifest("c", List.of(), 0, List.of(), true, 0));
            List<StoredFile> points = new ArrayList<>(base.points());
            directory.replaceManifest(new Manifest("c", points, base.pruned(), List.of(), true, base.generation()));
            points.add(directory.write(new RestorePoint(
                    base.latest(), directory.write(new State(state)), List.of(), List.of(), null, false, null)));
            directory.replaceManifest(new Manifest("c", points, base.pruned(), List.of(), false, base.generation()));
        }
    }

    private void prune() throws IOException {
        Closeable lock = directory.lock();
        try (lock) {
            PrunePlan.of(directory, 1, OptionalLong.empty()).apply(directory);
        }
    }

    private void assertIntact(int first, int last) throws IOException {
        Manifest manifest = directory.readManifest();
        assertThat(List.of(manifest.pruned() + 1, manifest.latest())).containsExactly(first, last);
        assertThat(manifest.unfinished()).isFalse();
        for (StoredFile point : manifest.points()) {
            directory.verify(directory.readPoint(point).state());
        }
    }
}
