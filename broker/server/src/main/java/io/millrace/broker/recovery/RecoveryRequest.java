package io.millrace.broker.recovery;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;

/**
 * All inputs of a recovery. Survivors with equal requests derive equal plans.
 *
 * @param survivors sorted by broker id
 */
record RecoveryRequest(List<SurvivorReport> survivors) {
    static final ObjectMapper JSON = new ObjectMapper();

    /** Returns the new cluster's id. Survivors that applied different requests therefore never form one cluster. */
    String clusterId() {
        return UUID.nameUUIDFromBytes(JSON.valueToTree(this).toString().getBytes(StandardCharsets.UTF_8))
                .toString();
    }

    /** Returns the code with which the operator confirms the creation of a cluster. */
    static String codeOf(String clusterId) {
        return clusterId.split("-", 2)[0];
    }
}
