package io.millrace.broker.recovery;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.NavigableSet;
import java.util.UUID;

/**
 * All inputs of a recovery. Survivors with equal requests derive equal plans.
 *
 * @param survivors sorted by broker id
 * @param all whether to recover every partition that has lost its majority
 * @param partitions each is {@code TOPIC} or {@code TOPIC:PARTITION}, and is recovered even if it has a majority
 * @param offsetGap the number of offsets to skip after the surviving records
 */
record RecoveryRequest(List<SurvivorReport> survivors, boolean all, NavigableSet<String> partitions, int offsetGap) {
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
