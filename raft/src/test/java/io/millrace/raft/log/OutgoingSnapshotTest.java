package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutgoingSnapshotTest {
    @Test
    void fileIsVerifiedOncePerTransfer(@TempDir Path directory) throws IOException {
        LogPosition position = new LogPosition(5, 1);
        try (SegmentedLog log = LogFixtures.open(FileStorage.in(directory))) {
            log.reset(new Snapshot(position, 0, LogFixtures.BOOTSTRAP, Payload.wrap(new byte[2_000])));
            assertThat(log.snapshotBytes()).isEqualTo(2_000);
            OutgoingSnapshot outgoing = new OutgoingSnapshot(log, () -> 1);
            int sizeBytes = outgoing.read(position, 0, 1_000).id().sizeBytes();
            Files.write(directory.resolve(SnapshotFile.nameOf(position)), new byte[sizeBytes]);

            // A read of the whole file would notice the damage.
            assertThat(outgoing.read(position, 1_000, 1_000).bytes().sizeBytes())
                    .isEqualTo(1_000);
            assertThat(outgoing.read(position, 2_000, 1_000).bytes().sizeBytes())
                    .isEqualTo(sizeBytes - 2_000);

            assertThatThrownBy(() -> outgoing.read(position, 0, 1_000)).isInstanceOf(LogCorruptedException.class);
        }
    }
}
