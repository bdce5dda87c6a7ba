package io.millrace.protocol.protobuf;

import com.google.protobuf.Message;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.ListQuotasResponse;
import io.millrace.protocol.v1.QuotaListing;
import java.util.Collections;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The conversions between quotas and their protobuf messages.
 *
 * <p>An entity with a client id leaves the field {@code principal} empty.
 */
public final class QuotaConversions {
    private QuotaConversions() {}

    /** Returns the request that applies a change to the quota of an entity. */
    public static AlterQuotaRequest toRequest(QuotaEntity entity, Quota change) {
        AlterQuotaRequest.Builder request = AlterQuotaRequest.newBuilder();
        if (entity.hasClientId()) {
            request.getClientBuilder().setPrincipal(entity.principal()).setClientId(entity.clientId());
        } else {
            request.setPrincipal(entity.principal());
        }
        change.produceBytesPerSecond().ifPresent(request::setProduceBytesPerSecond);
        change.fetchBytesPerSecond().ifPresent(request::setFetchBytesPerSecond);
        change.connections().ifPresent(request::setConnections);
        change.requestPercentage().ifPresent(request::setRequestPercentage);
        change.controllerMutationRate().ifPresent(request::setControllerMutationRate);
        change.storageBytes().ifPresent(request::setStorageBytes);
        return request.build();
    }

    /** Returns the listing of a quota. */
    public static QuotaListing toListing(QuotaEntity entity, Quota quota) {
        return copy(toRequest(entity, quota), QuotaListing.newBuilder()).build();
    }

    /** Returns the quotas with and without a client id, as an unmodifiable map. */
    public static SortedMap<QuotaEntity, Quota> byEntity(ListQuotasResponse response) {
        SortedMap<QuotaEntity, Quota> quotas = new TreeMap<>();
        Stream.concat(response.getQuotasList().stream(), response.getClientQuotasList().stream())
                .forEach(listing -> quotas.put(entity(listing), limits(listing)));
        return Collections.unmodifiableSortedMap(quotas);
    }

    /** Returns the entity of a listing. */
    public static QuotaEntity entity(QuotaListing listing) {
        return entity(copy(listing, AlterQuotaRequest.newBuilder()).build());
    }

    /** Returns the entity of a request, without validating it. */
    public static QuotaEntity entity(AlterQuotaRequest request) {
        return request.hasClient()
                ? new QuotaEntity(
                        request.getClient().getPrincipal(), request.getClient().getClientId())
                : new QuotaEntity(request.getPrincipal(), "");
    }

    /** Returns the limits of a listing. */
    public static Quota limits(QuotaListing listing) {
        return limits(copy(listing, AlterQuotaRequest.newBuilder()).build());
    }

    /** Returns the limits of a request, or throws {@link IllegalArgumentException} if one is not valid. */
    public static Quota limits(AlterQuotaRequest it) {
        return new Quota(
                it.hasProduceBytesPerSecond() ? OptionalLong.of(it.getProduceBytesPerSecond()) : OptionalLong.empty(),
                it.hasFetchBytesPerSecond() ? OptionalLong.of(it.getFetchBytesPerSecond()) : OptionalLong.empty(),
                it.hasConnections() ? OptionalInt.of(it.getConnections()) : OptionalInt.empty(),
                it.hasRequestPercentage() ? OptionalDouble.of(it.getRequestPercentage()) : OptionalDouble.empty(),
                it.hasControllerMutationRate()
                        ? OptionalDouble.of(it.getControllerMutationRate())
                        : OptionalDouble.empty(),
                it.hasStorageBytes() ? OptionalLong.of(it.getStorageBytes()) : OptionalLong.empty());
    }

    /** A listing and a request have the same fields. */
    private static <B extends Message.Builder> B copy(Message from, B to) {
        from.getAllFields()
                .forEach((field, value) ->
                        to.setField(to.getDescriptorForType().findFieldByName(field.getName()), value));
        return to;
    }
}
