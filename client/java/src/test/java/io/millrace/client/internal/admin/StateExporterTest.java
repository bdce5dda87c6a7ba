package io.millrace.client.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.ExportShareGroupRequest;
import io.millrace.protocol.v1.ExportShareGroupResponse;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StateExporterTest {
    private int snapshots;

    @Test
    void pagesOfALostSnapshotAreDiscarded() {
        assertThat(StateExporter.readShareGroup("g", request -> respond(request, "2")))
                .extracting(it -> it.getSnapshotId() + "/" + it.getPageEnd())
                .containsExactly("2/1", "2/2", "2/3");
    }

    @Test
    void exportFailsIfEverySnapshotIsLost() {
        assertThatThrownBy(() -> StateExporter.readShareGroup("g", request -> respond(request, "none")))
                .hasMessageContaining("expired");
    }

    private ExportShareGroupResponse respond(ExportShareGroupRequest request, String lastingId) {
        if (request.getAfter() == 2 && !request.getSnapshotId().equals(lastingId)) {
            throw new MillraceException(ErrorCode.INVALID_REQUEST, "expired", Map.of());
        }
        snapshots += request.getSnapshotId().isEmpty() ? 1 : 0;
        return ExportShareGroupResponse.newBuilder()
                .setSnapshotId("" + snapshots)
                .setPageEnd(request.getAfter() + 1)
                .setGroupEnd(3)
                .build();
    }
}
