package io.millrace.requests.inspection;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.requests.inspection.InspectionApi.LocalReplica;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalReplicaTest {
    @Test
    void replicaThatIsNotOpenHasTheSizeOfItsSegments(@TempDir Path data) throws IOException {
        ReplicaId id = new ReplicaId("orders", 7, 2, 1);
        assertThat(LocalReplica.onDisk(data, id).sizeBytes()).isZero();
        Path directory = Files.createDirectories(data.resolve("replicas").resolve(id.group()));
        Files.write(directory.resolve("1.log"), new byte[100]);
        Files.write(directory.resolve("9.log"), new byte[20]);
        Files.write(directory.resolve("1.index"), new byte[3]);
        assertThat(LocalReplica.onDisk(data, id)).isEqualTo(new LocalReplica("orders", 2, 120, 0));
    }
}
