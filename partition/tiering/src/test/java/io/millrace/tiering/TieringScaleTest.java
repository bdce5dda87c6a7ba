package io.millrace.tiering;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftCommand;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that count bytes and requests to show that nothing grows with the history. */
@Tag("slow")
class TieringScaleTest {
    private static final int OBJECTS = 1_000_000;
    private static final int SAMPLE_INTERVAL = 2_000;
    private static final long CACHE_BYTES = 64 << 20;

    private final MemoryStore store = new MemoryStore();

    @Test
    @Tag("full")
    void millionObjectsNeedASmallManifestAndFewRequests() throws IOException {
        RemotePartition partition = Fixtures.partition(new UUID(0, 0).toString(), 1, Optional.empty());
        ManifestPointer pointer = synthesize(partition);
        int manifestBytes = store.bytesOf(pointer.key()).length;
        int snapshotBytes =
                new PartitionStateMachine().withManifest(pointer).snapshot().sizeBytes();
        assertThat(manifestBytes).isLessThan(64 << 10);
        assertThat(snapshotBytes).isLessThan(256);

        // The manifest, three pages, the index and the block.
        RemoteReader reader = new RemoteReader(store, CACHE_BYTES);
        assertThat(getsToRead(reader, pointer, OBJECTS / 2)).isEqualTo(6);
        RemoteReader cold = new RemoteReader(store, CACHE_BYTES);
        store.gets.set(0);
        assertThat(cold.findTimestamp(cold.manifest(pointer.key()).objects(), OBJECTS / 2, 0, OBJECTS))
                .contains(new OffsetAndTimestamp(OBJECTS / 2, OBJECTS / 2));
        assertThat(store.gets).hasValue(6);

        for (int offset = 0; offset < OBJECTS; offset += SAMPLE_INTERVAL) {
            assertThat(getsToRead(reader, pointer, offset)).isLessThanOrEqualTo(5);
        }
        int cachedPages = 0;
        for (int offset = OBJECTS - SAMPLE_INTERVAL;
                getsToRead(reader, pointer, offset) == 0;
                offset -= SAMPLE_INTERVAL) {
            cachedPages++;
        }
        assertThat(cachedPages).as("of 500 pages, in 2 MiB").isBetween(1, 128);

        store.gets.set(0);
        ManifestPointer trimmed = new Archiver(store, new RemoteReader(store, CACHE_BYTES), Archiver.PAGE_REFS)
                .prepare(partition, Fixtures.round(pointer, OBJECTS / 2, OBJECTS + 1), Fixtures.endlessLog(1))
                .pointer();
        int trimmedBytes = store.bytesOf(trimmed.key()).length;
        assertThat(store.gets).hasValueLessThanOrEqualTo(7);
        assertThat(trimmedBytes).isLessThan(128 << 10);
        System.out.printf(
                "manifest %d B, snapshot %d B, %d cached pages; after deleting half with %s GETs: %d B%n",
                manifestBytes, snapshotBytes, cachedPages, store.gets, trimmedBytes);
    }

    /** Builds the real tree. To save memory, the store keeps only sampled objects and the pages above them. */
    private ManifestPointer synthesize(RemotePartition partition) throws IOException {
        String directory = partition.directory();
        Generation generation = new Generation(1, 1);
        var editor =
                new ManifestEditor(new RemoteReader(store, 0), new RemoteManifest(partition.topic(), 0, 0, List.of()));
        for (long offset = 0; offset < OBJECTS; offset++) {
            if (offset % SAMPLE_INTERVAL == 0) {
                DataObjectWriter writer = new DataObjectWriter(offset, 1);
                writer.fill(Fixtures.endlessLog(1), offset + 1, batch -> {});
                editor.append(writer.upload(store, directory, generation));
            } else {
                String absent = ObjectKeys.range(directory, ObjectKeys.DATA, offset, offset + 1, generation);
                editor.append(new ObjectRef(absent, 0, offset, offset + 1, offset, 16 << 20, 512, Integer.MAX_VALUE));
            }
            if (offset % Archiver.PAGE_REFS == 0) {
                editor.spill(Archiver.PAGE_REFS, store, directory, generation);
                if (offset % SAMPLE_INTERVAL >= Archiver.PAGE_REFS) {
                    store.delete(ObjectKeys.range(
                            directory, ObjectKeys.PAGES, offset + 1 - Archiver.PAGE_REFS, offset + 1, generation));
                }
            }
        }
        String key = ObjectKeys.manifest(directory, generation);
        store.objects.put(key, JsonFormat.encode(editor.build(partition.topic())));
        return new ManifestPointer(generation, 0, OBJECTS, 0, 1, 1, 0, key);
    }

    private int getsToRead(RemoteReader reader, ManifestPointer pointer, long offset) throws IOException {
        store.gets.set(0);
        assertThat(reader.read(reader.manifest(pointer.key()), offset, 1)
                        .slice()
                        .baseOffset())
                .isEqualTo(offset);
        return store.gets.get();
    }

    /** A replica saves its whole producer state several times per segment, so those files show the state's size. */
    @Test
    @Tag("full")
    void replicaForgetsAbortedTransactionsThatAreOnlyRemote() throws IOException {
        int transactions = Integer.getInteger("tiering.aborts", 400_000);
        int perEntry = 5_000;
        ByteArrayOutputStream entry = new ByteArrayOutputStream();
        for (int i = 1; i <= perEntry; i++) {
            entry.writeBytes(Fixtures.batch(7, 0, "aborted", 1, 0).toByteArray());
            entry.writeBytes(
                    new TransactionMarker(7, (short) 0, i, false).toBatch(0).toByteArray());
        }
        ActorTestKit kit = ActorTestKit.create("aborts", RaftFixtures.CONFIG);
        try (TieredGroup group = new TieredGroup(kit, store, Optional.empty(), 1 << 20, 1)) {
            group.awaitLeader();
            group.enabled = true;
            long term = group.actors.status(1).term();
            Map<String, Integer> bytesMax = new TreeMap<>();
            SimulatedStorage disk = group.disk(1).storage;
            for (long offset = 0; offset < 2L * transactions; offset += 2L * perEntry) {
                long base = offset;
                Payload batches = Fixtures.at(base, Bytes.wrap(entry.toByteArray()));
                group.actors
                        .raft(1)
                        .tell(new RaftCommand.Propose(term, WriteHandler.NO_PROPOSAL, EntryType.DATA, batches));
                group.await(() -> assertThat(group.remote(1).localStartOffset()).isGreaterThan(base - 8L * perEntry));
                synchronized (disk) {
                    disk.list()
                            .forEach(name ->
                                    bytesMax.merge(name.replaceAll("\\d", ""), disk.contentOf(name).length, Math::max));
                }
            }
            System.out.println("largest files with " + transactions + " aborted transactions: " + bytesMax);
            assertThat(bytesMax.get("producers-.snapshot"))
                    .as("32 bytes for each local one")
                    .isLessThan(2 << 20);
            assertThat(bytesMax.get(".snapshot")).as("the Raft snapshot").isLessThan(1_024);
            var oldest = TieredGroup.as(PartitionReply.Fetched.class, group.fetch(1, 0, TieredGroup.COMMITTED));
            assertThat(oldest.batches().batches())
                    .isNotEmpty()
                    .allMatch(batch -> batch.isControl() || batch.recordCount() == 0);
        } finally {
            kit.shutdownTestKit();
        }
    }
}
