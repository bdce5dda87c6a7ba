package io.millrace.coordinator.runtime;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.google.protobuf.ByteString;
import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.format.Identity;
import io.millrace.coordinator.format.PartitionRef;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.RunAs;
import io.millrace.partition.serialization.SerialName;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;

/** Conversions between the broker's value types and the messages of {@code common.proto}. Thread-safe. */
public final class CommonMessages {
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
    private interface NamedError {}

    private static final ObjectMapper ERRORS = CBORMapper.builder()
            .addModule(new Jdk8Module())
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
            .addMixIn(ApiError.class, NamedError.class)
            .registerSubtypes(Arrays.stream(ApiError.class.getPermittedSubclasses())
                    .map(type -> new NamedType(
                            type, type.getAnnotation(SerialName.class).value()))
                    .toArray(NamedType[]::new))
            .build();

    private CommonMessages() {}

    public static PartitionRef encode(PartitionKey key) {
        return PartitionRef.newBuilder()
                .setTopicId(key.topicId())
                .setPartition(key.partition())
                .build();
    }

    public static Identity encode(RunAs runAs) {
        return Identity.newBuilder()
                .setPrincipal(runAs.owner().principal())
                .setExempt(runAs.owner().exempt())
                .setHost(runAs.host())
                .setMechanism(runAs.mechanism())
                .build();
    }

    public static Identity encode(Owner owner) {
        return encode(new RunAs(owner, "", ""));
    }

    public static EncodedError encode(ApiError error) {
        try {
            return EncodedError.newBuilder()
                    .setCbor(ByteString.copyFrom(ERRORS.writeValueAsBytes(error)))
                    .build();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static PartitionKey decode(PartitionRef partition) {
        return new PartitionKey(partition.getTopicId(), partition.getPartition());
    }

    public static RunAs decode(Identity identity) {
        return new RunAs(
                new Owner(identity.getPrincipal(), identity.getExempt()), identity.getHost(), identity.getMechanism());
    }

    /** Returns a retriable error in place of one that only a later version knows. */
    public static ApiError decode(EncodedError error) {
        try {
            return ERRORS.readValue(error.getCbor().toByteArray(), ApiError.class);
        } catch (IOException e) {
            return new ApiError.CoordinatorUnavailable("the coordinator's error is unknown to this broker's version");
        }
    }
}
