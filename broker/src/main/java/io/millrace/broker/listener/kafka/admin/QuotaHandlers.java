package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterQuotaResponse;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.security.SecurityApi;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasRequestData.OpData;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasResponseData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasRequestData.ComponentData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasResponseData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasResponseData.EntityData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasResponseData.ValueData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.quota.ClientQuotaEntity;
import io.millrace.shaded.kafka.common.requests.DescribeClientQuotasRequest;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The handlers of DescribeClientQuotas and AlterClientQuotas (KIP-546). There are no quotas by IP address. Kafka has no
 * keys for the limits on connections and storage, so these requests neither show nor change them.
 */
final class QuotaHandlers {
    private static final String PRODUCE_RATE = "producer_byte_rate";
    private static final String FETCH_RATE = "consumer_byte_rate";
    private static final String REQUEST_PERCENTAGE = "request_percentage";
    private static final String MUTATION_RATE = "controller_mutation_rate";
    private static final List<String> KEYS = List.of(PRODUCE_RATE, FETCH_RATE, REQUEST_PERCENTAGE, MUTATION_RATE);

    /** The name of both the default user and the default client id in a {@link QuotaEntity}. Kafka uses null. */
    private static final String DEFAULT = QuotaEntity.DEFAULT_CLIENT_ID;

    /** Kafka accepts a byte rate with a fraction up to this. */
    private static final double FRACTION_MAX = 1e-6;

    private final SecurityApi security;

    QuotaHandlers(SecurityApi security) {
        this.security = security;
    }

    CompletionStage<DescribeClientQuotasResponseData> describe(
            DescribeClientQuotasRequestData data, KafkaRequest request) {
        Map<QuotaEntity, Quota> quotas = security.quotas(request.context());
        var response = new DescribeClientQuotasResponseData().setErrorMessage(null);
        try {
            validate(data.components());
            quotas.forEach((entity, quota) -> {
                var entry = toKafka(entity, quota);
                if (!entry.values().isEmpty() && matches(data, entry.entity())) {
                    response.entries().add(entry);
                }
            });
        } catch (Refusal refusal) {
            EntryError error = EntryError.of(refusal, request);
            response.setErrorCode(error.code()).setErrorMessage(error.message()).setEntries(null);
        }
        return CompletableFuture.completedFuture(response);
    }

    private static void validate(List<ComponentData> filter) {
        Set<String> types = new HashSet<>();
        for (ComponentData component : filter) {
            String type = component.entityType();
            boolean exact = component.matchType() == DescribeClientQuotasRequest.MATCH_TYPE_EXACT;
            if (type.isEmpty() || !types.add(type)) {
                throw invalid("An entity type of the filter is empty or repeated.");
            } else if (!ClientQuotaEntity.isValidEntityType(type)) {
                throw new Refusal(Errors.UNSUPPORTED_VERSION, "An entity type must be user, client-id or ip.");
            } else if (component.matchType() < 0 || component.matchType() > 2 || exact == (component.match() == null)) {
                throw invalid("The match type must be 0 with a name, or 1 or 2 without a name.");
            }
        }
        if (types.contains(ClientQuotaEntity.IP) && types.size() > 1) {
            throw invalid("A filter cannot combine ip with user or client-id.");
        }
    }

    /** A strict filter matches only entities that have no further parts. */
    private static boolean matches(DescribeClientQuotasRequestData filter, List<EntityData> entity) {
        return (!filter.strict() || entity.size() == filter.components().size())
                && filter.components().stream().allMatch(one -> entity.stream().anyMatch(part -> matches(one, part)));
    }

    private static boolean matches(ComponentData component, EntityData part) {
        return component.entityType().equals(part.entityType())
                && (component.matchType() == DescribeClientQuotasRequest.MATCH_TYPE_SPECIFIED
                        || Objects.equals(component.match(), part.entityName()));
    }

    private static DescribeClientQuotasResponseData.EntryData toKafka(QuotaEntity entity, Quota quota) {
        var entry = new DescribeClientQuotasResponseData.EntryData();
        if (!entity.principal().isEmpty()) {
            entry.entity()
                    .add(part(
                            ClientQuotaEntity.USER,
                            Principal.parse(entity.principal()).name()));
        }
        if (entity.hasClientId()) {
            entry.entity().add(part(ClientQuotaEntity.CLIENT_ID, entity.clientId()));
        }
        List<ValueData> values = entry.values();
        quota.produceBytesPerSecond().ifPresent(rate -> values.add(value(PRODUCE_RATE, (double) rate)));
        quota.fetchBytesPerSecond().ifPresent(rate -> values.add(value(FETCH_RATE, (double) rate)));
        quota.requestPercentage().ifPresent(rate -> values.add(value(REQUEST_PERCENTAGE, rate)));
        quota.controllerMutationRate().ifPresent(rate -> values.add(value(MUTATION_RATE, rate)));
        return entry;
    }

    private static EntityData part(String type, String name) {
        return new EntityData().setEntityType(type).setEntityName(name.equals(DEFAULT) ? null : name);
    }

    private static ValueData value(String key, double value) {
        return new ValueData().setKey(key).setValue(value);
    }

    CompletionStage<AlterClientQuotasResponseData> alter(AlterClientQuotasRequestData data, KafkaRequest request) {
        var duplicates = EntryRunner.duplicates(data.entries(), QuotaHandlers::entityKey);
        return new EntryRunner(request)
                .change(
                        EntryRunner.distinct(data.entries(), QuotaHandlers::entityKey),
                        (entry, context) -> {
                            if (duplicates.contains(entityKey(entry))) {
                                throw invalid("The request lists this entity more than once.");
                            }
                            return apply(entity(entry), change(entry.ops()), data.validateOnly(), context);
                        },
                        (entry, error) -> new AlterClientQuotasResponseData.EntryData()
                                .setErrorCode(error.code())
                                .setErrorMessage(error.message())
                                .setEntity(entry.entity().stream()
                                        .map(part -> new AlterClientQuotasResponseData.EntityData()
                                                .setEntityType(part.entityType())
                                                .setEntityName(part.entityName()))
                                        .toList()))
                .thenApply(results -> new AlterClientQuotasResponseData().setEntries(results));
    }

    /** The order of an entity's parts does not matter. */
    private static String entityKey(AlterClientQuotasRequestData.EntryData entry) {
        return entry.entity().stream().map(Object::toString).sorted().toList().toString();
    }

    private CompletionStage<AlterQuotaResponse> apply(
            QuotaEntity entity, AlterQuotaRequest.Builder limits, boolean validateOnly, RequestContext context) {
        AlterQuotaRequest unchanged = QuotaConversions.toRequest(entity, Quota.NONE);
        AlterQuotaRequest change = limits.mergeFrom(unchanged).build();
        boolean isEmpty = change.equals(unchanged);
        if (!validateOnly && !isEmpty) {
            return security.alterQuota(change, context);
        }
        // The API refuses an empty change, but it must still be authorized.
        security.validateQuota(
                isEmpty ? change.toBuilder().setFetchBytesPerSecond(0).build() : change, context);
        return CompletableFuture.completedFuture(AlterQuotaResponse.getDefaultInstance());
    }

    /** The API refuses an entity without parts. */
    private static QuotaEntity entity(AlterClientQuotasRequestData.EntryData entry) {
        QuotaEntity entity = new QuotaEntity("", "");
        for (var part : entry.entity()) {
            if ("".equals(part.entityName()) || DEFAULT.equals(part.entityName())) {
                throw invalid("The name of an entity cannot be empty or *. Use null for the default.");
            }
            String name = Objects.requireNonNullElse(part.entityName(), DEFAULT);
            entity = switch (part.entityType()) {
                case ClientQuotaEntity.USER ->
                    new QuotaEntity(Principal.user(name).toString(), entity.clientId());
                case ClientQuotaEntity.CLIENT_ID -> new QuotaEntity(entity.principal(), name);
                default ->
                    throw invalid(
                            "The entity type " + part.entityType() + " is not supported. Use user, client-id or both.");
            };
        }
        return entity;
    }

    private static AlterQuotaRequest.Builder change(List<OpData> ops) {
        if (!EntryRunner.duplicates(ops, OpData::key).isEmpty()) {
            throw invalid("The request changes a quota more than once.");
        }
        AlterQuotaRequest.Builder change = AlterQuotaRequest.newBuilder();
        for (OpData op : ops) {
            switch (op.key()) {
                case PRODUCE_RATE -> change.setProduceBytesPerSecond(byteRate(op));
                case FETCH_RATE -> change.setFetchBytesPerSecond(byteRate(op));
                case REQUEST_PERCENTAGE -> change.setRequestPercentage(limit(op));
                case MUTATION_RATE -> change.setControllerMutationRate(limit(op));
                default -> {
                    if (!op.remove()) { // As in Kafka, removing an unknown key is not an error.
                        throw invalid("The quota " + op.key() + " is not supported. Use one of " + KEYS + ".");
                    }
                }
            }
        }
        return change;
    }

    /** Returns the limit for the API, where 0 removes it. */
    private static double limit(OpData op) {
        if (!op.remove() && !(op.value() > 0 && Double.isFinite(op.value()))) {
            throw invalid(op.key() + " is " + op.value() + ", but must be a positive number.");
        }
        return op.remove() ? 0 : op.value();
    }

    private static long byteRate(OpData op) {
        double rate = limit(op);
        if (rate > (double) Long.MAX_VALUE || rate % 1 > FRACTION_MAX) {
            throw invalid(op.key() + " is " + rate + ", but must be a 64-bit integer.");
        }
        return op.remove() ? 0 : Math.max(1, (long) rate);
    }

    private static Refusal invalid(String message) {
        return new Refusal(Errors.INVALID_REQUEST, message);
    }
}
