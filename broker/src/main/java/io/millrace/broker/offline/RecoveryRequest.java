package io.millrace.broker.offline;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;

/**
 * All inputs of a recovery. Survivors with equal requests derive equal plans.
 *
 * @param survivors sorted by broker id
 * @param keepsClusterId true for a {@link RestoreAcceptance}
 */
record RecoveryRequest(
        List<SurvivorReport> survivors,
        @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean keepsClusterId) {
    static final ObjectMapper JSON = new ObjectMapper();

    /**
     * Returns the request's hash, which is the new cluster id unless {@code keepsClusterId} is set. Survivors that
     * applied different requests therefore never form one cluster.
     */
    String hash() {
        return UUID.nameUUIDFromBytes(JSON.valueToTree(this).toString().getBytes(StandardCharsets.UTF_8))
                .toString();
    }

    /** Returns the code with which the operator confirms the request that has this hash. */
    static String codeOf(String hash) {
        return hash.split("-", 2)[0];
    }
}
