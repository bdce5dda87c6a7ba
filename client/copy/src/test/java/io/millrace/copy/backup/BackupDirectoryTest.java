package io.millrace.copy.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import io.millrace.copy.CopyException;
import io.millrace.copy.backup.Manifest.RestorePoint;
import io.millrace.copy.backup.Manifest.StoredFile;
import io.millrace.objectstore.ObjectStore;
import io.millrace.objectstore.ObjectStores;
import io.millrace.protocol.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the files of a backup, their pruning, and the leases that protect a bucket. */
class BackupDirectoryTest {
    private final ObjectStore store;
    private final BackupDirectory directory;
    private Consumer<String> beforeRequest = method -> {};
    private long nowMillis;

    BackupDirectoryTest(@TempDir Path path) {
        ObjectStore files = ObjectStores.open(path.toUri().toString());
        store = (ObjectStore) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ObjectStore.class}, (proxy, method, arguments) -> {
                    beforeRequest.accept(method.getName());
                    try {
                        return method.invoke(files, arguments);
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    }
                });
        directory = new BackupDirectory(store);
    }

    @Test
    @Tag("slow")
    void largeFileIsReadFromPartsAndFromOneObjectOfFormat1() throws IOException {
        byte[] noise = new byte[BackupDirectory.PART_BYTES + 1];
        new Random(1).nextBytes(noise);
        StoredFile split = write(noise);
        directory.replaceManifest(new Manifest("c", List.of(), 0, topicWith(split), true, 0));
        PrunePlan.of(directory, 1, OptionalLong.empty()).apply(directory);
        var joined = new ByteArrayOutputStream();
        for (StoredFile part : split.objects()) {
            joined.write(store.get(part.key(), 0, BackupDirectory.PART_BYTES));
        }
        store.put(split.key(), joined.toByteArray(), joined.size());
        String json = """
            {"clusterId":"c","points":[{"sha256":"%s","sizeBytes":%s}],"copied":[],"unfinished":false}
            """.formatted(split.sha256(), joined.size());
        byte[] manifest = Bytes.utf8("millrace-backup 1 " + RestoreJournal.hash(Bytes.utf8(json)) + "\n" + json)
                .toByteArray();
        store.forEachKey("manifests/", store::delete);
        store.put("manifest", manifest, manifest.length);

        for (StoredFile file : List.of(split, directory.readManifest().point(1))) {
            List<Boolean> matches = new ArrayList<>();
            directory.read(
                    file,
                    BytesValue.parser(),
                    it -> matches.add(Arrays.equals(it.getValue().toByteArray(), noise)));
            assertThat(matches).containsExactly(true);
            assertThat(directory.has(file)).isTrue();
        }
        store.put(split.objects().get(1).key(), noise, 1);
        assertThat(new BackupDirectory(store).has(split)).isFalse();
        assertThatThrownBy(() -> directory.verify(split)).hasMessageContaining("wrong checksum");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4})
    void interruptedPruneKeepsWhatPointsAndTheNextRunNeed(int requests) throws IOException {
        StoredFile state = write(new byte[1]);
        StoredFile kept = write(new byte[2]);
        StoredFile unfinished = write(new byte[3]);
        write(new byte[4]);
        StoredFile first = directory.write(
                new RestorePoint(1, state, topicWith(write(new byte[5])), List.of(), null, false, null));
        StoredFile second = directory.write(new RestorePoint(2, state, topicWith(kept), List.of(), null, false, null));
        directory.replaceManifest(new Manifest("c", List.of(first, second), 0, topicWith(unfinished), true, 0));
        PrunePlan plan = PrunePlan.of(directory, 1, OptionalLong.empty());
        AtomicInteger left = new AtomicInteger(requests);
        beforeRequest = method -> {
            if (left.getAndDecrement() == 0) {
                throw new IllegalStateException("crash");
            }
        };

        assertThatThrownBy(() -> plan.apply(directory)).hasMessage("crash");
        for (StoredFile point : directory.readManifest().points()) {
            directory.verify(directory
                    .readPoint(point)
                    .topics()
                    .get(0)
                    .partitions()
                    .get(0)
                    .chunks()
                    .get(0)
                    .file());
        }
        PrunePlan.of(directory, 1, OptionalLong.empty()).apply(directory);

        assertThat(directory.dataKeys()).containsOnly(state.key(), kept.key(), unfinished.key(), second.key());
        assertThat(directory.readManifest())
                .usingRecursiveComparison()
                .ignoringFields("generation")
                .isEqualTo(new Manifest("c", List.of(second), 1, topicWith(unfinished), true, 0));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void pruneDeletesNothingIfAKeptPointIsDamaged(int damaged) throws IOException {
        List<StoredFile> files = List.of(write(new byte[1]), write(new byte[2]), write(new byte[3]));
        StoredFile old = write(new byte[4]);
        StoredFile first = directory.write(new RestorePoint(1, old, topicWith(old), List.of(), null, false, null));
        StoredFile second = directory.write(
                new RestorePoint(2, files.get(0), topicWith(files.get(1)), List.of(), files.get(2), false, null));
        StoredFile third = directory.write(new RestorePoint(3, old, topicWith(old), List.of(), null, false, null));
        directory.replaceManifest(new Manifest("c", List.of(first, second, third), 0, List.of(), false, 0));
        int size = (int) files.get(damaged).sizeBytes();
        store.put(files.get(damaged).key(), new byte[size], size);

        assertThatThrownBy(() -> PrunePlan.of(directory, 2, OptionalLong.empty()))
                .hasMessageContainingAll("nothing was pruned", "restore point 2", "wrong checksum");
        assertThat(PrunePlan.of(directory, 1, OptionalLong.empty()).points()).isEqualTo(2);
    }

    @Test
    void pruneKeepsTheLastCopyOfATopicThatLaterRunsCouldNotSave() throws IOException {
        StoredFile file = write(new byte[1]);
        StoredFile first = directory.write(new RestorePoint(1, file, topicWith(file), List.of(), null, false, null));
        StoredFile second = directory.write(new RestorePoint(2, file, List.of(), List.of(), null, false, null));

        directory.replaceManifest(new Manifest("c", List.of(first, second), 0, topicWith(file), false, 0));
        assertThatThrownBy(() -> PrunePlan.of(directory, 1, OptionalLong.empty()))
                .hasMessageContainingAll("nothing was pruned", "restore point 1", "topic t");

        // A run forgets a topic that was deleted.
        directory.replaceManifest(new Manifest("c", List.of(first, second), 0, List.of(), false, 0));
        assertThat(PrunePlan.of(directory, 1, OptionalLong.empty()).points()).isOne();
    }

    /** Without that file, an earlier release refuses the backup. It would otherwise prune the files of new points. */
    @Test
    void backupOfAnEarlierReleaseIsContinuedAndLosesItsUnnumberedManifest() throws IOException {
        String json = """
            {"clusterId":"c","points":[],"pruned":3,"copied":[],"unfinished":false}
            """;
        byte[] bytes = Bytes.utf8("millrace-backup 2 " + RestoreJournal.hash(Bytes.utf8(json)) + "\n" + json)
                .toByteArray();
        store.put("manifest", bytes, bytes.length);

        directory.replaceManifest(directory.readManifest());

        assertThat(directory.readManifest()).isEqualTo(new Manifest("c", List.of(), 3, List.of(), false, 0));
        List<String> keys = new ArrayList<>();
        store.forEachKey("", keys::add);
        assertThat(keys).singleElement().asString().startsWith("manifests/");
    }

    @Test
    void newBackupOutranksTheManifestOfAnOlderOneThatItIsCopiedOver() throws IOException {
        var older = new ManifestVersions(store, newLock(), () -> 1_000);
        for (int i = 0; i < 3; i++) {
            older.write(new byte[] {'o'});
        }
        String olderKey = older.read().orElseThrow().key();
        store.delete(olderKey);
        var newer = new ManifestVersions(store, newLock(), () -> 2_000);
        newer.write(new byte[] {'n'});

        store.put(olderKey, new byte[] {'o'}, 1);

        assertThat(newer.read().orElseThrow().text()).isEqualTo("n");
    }

    @Test
    void readerFindsAManifestThatIsReplacedAfterTheListing() throws IOException {
        directory.replaceManifest(new Manifest("c", List.of(), 0, List.of(), true, 0));
        var finished = new Manifest("c", List.of(), 0, List.of(), false, 0);
        beforeRequest = method -> {
            if (method.equals("get")) {
                beforeRequest = later -> {};
                assertThatCode(() -> directory.replaceManifest(finished)).doesNotThrowAnyException();
            }
        };

        assertThat(new BackupDirectory(store).readManifest()).isEqualTo(finished);
    }

    @Test
    void leaseLastsWhileItIsRenewedAndIsNotRegainedAfterATakeover() throws IOException {
        BackupLock holder = newLock();
        holder.acquireLease();
        nowMillis += BackupLock.LEASE_MILLIS - 1;
        holder.renew();
        nowMillis += BackupLock.LEASE_MILLIS - 1;
        assertThatThrownBy(newLock()::acquireLease).hasMessageContaining("is writing to");

        nowMillis++;
        newLock().acquireLease().close();

        assertThatThrownBy(holder::renew).hasMessageContaining("has been removed");
        assertThat(lockKeys()).singleElement().asString().endsWith(".released");
    }

    @Test
    void lateLeaseDoesNotStopTheNextHolderAndNothingAccumulates() throws IOException {
        Closeable first = newLock().acquireLease();
        String late = lockKeys().getFirst();
        first.close();
        BackupLock holder = newLock();
        holder.acquireLease();
        store.put(late, new byte[0], 0);

        nowMillis += BackupLock.LEASE_MILLIS - 1;
        holder.renew();

        assertThat(lockKeys()).hasSize(2).doesNotContain(late);
        assertThatThrownBy(newLock()::acquireLease).hasMessageContaining("is writing to");
        nowMillis += BackupLock.LEASE_MILLIS - 1;
        holder.renew();
        assertThat(lockKeys()).hasSize(1);
    }

    @Test
    void abortAdmitsTheNextWriterAndStopsTheHolder() throws IOException {
        BackupLock holder = newLock();
        Closeable held = holder.acquireLease();

        holder.abort();
        newLock().acquireLease();

        assertThatThrownBy(holder::renew).hasMessageContaining("interrupted");
        held.close();
        assertThatThrownBy(newLock()::acquireLease).hasMessageContaining("is writing to");
    }

    private List<String> lockKeys() throws IOException {
        List<String> keys = new ArrayList<>();
        store.forEachKey("locks/", keys::add);
        return keys;
    }

    @Test
    void onlyOneOfTwoSimultaneousWritersGetsTheLease() {
        beforeRequest = method -> {
            if (method.equals("put")) {
                beforeRequest = later -> {};
                assertThatCode(newLock()::acquireLease).doesNotThrowAnyException();
            }
        };

        assertThatThrownBy(newLock()::acquireLease).isInstanceOf(CopyException.class);
    }

    private BackupLock newLock() {
        return new BackupLock(store, () -> nowMillis);
    }

    private StoredFile write(byte[] value) throws IOException {
        try (BackupDirectory.Output file = directory.create()) {
            BytesValue.of(ByteString.copyFrom(value)).writeDelimitedTo(file.stream);
            return file.finish();
        }
    }

    private static List<Manifest.SavedTopic> topicWith(StoredFile chunk) {
        var log = new Manifest.SavedLog(0, 1, 0, List.of(new Manifest.Chunk(chunk, 1, 0, 0)));
        return List.of(
                new Manifest.SavedTopic("t", new UUID(0, 0), 1, Map.of(), List.of(log), List.of(), Map.of(), 0, ""));
    }
}
