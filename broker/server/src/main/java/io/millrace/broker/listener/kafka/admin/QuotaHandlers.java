package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.node.error.RequestError;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterQuotaResponse;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.QuotaListing;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.security.SecurityApi;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasRequestData.OpData;
import io.millrace.shaded.kafka.common.message.AlterClientQuotasResponseData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasRequestData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasRequestData.ComponentData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasResponseData;
import io.millrace.shaded.kafka.common.message.DescribeClientQuotasResponseData.ValueData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.quota.ClientQuotaEntity;
import io.millrace.shaded.kafka.common.requests.DescribeClientQuotasRequest;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The handlers of DescribeClientQuotas and AlterClientQuotas. Quotas exist only for users and the default user. */
final class QuotaHandlers {
    private static final String PRODUCE_RATE = "producer_byte_rate";
    private static final String FETCH_RATE = "consumer_byte_rate";

    /** Operators such as Strimzi remove each quota that they do not set. */
    private static final Set<String> UNSUPPORTED = Set.of("request_percentage", "controller_mutation_rate");

    private final SecurityApi security;

    QuotaHandlers(SecurityApi security) {
        this.security = security;
    }

    CompletionStage<DescribeClientQuotasResponseData> describe(
            DescribeClientQuotasRequestData data, KafkaRequest request) {
        if (!EntryRunner.duplicates(data.components(), ComponentData::entityType)
                        .isEmpty()
                || !data.components().stream()
                        .map(ComponentData::entityType)
                        .allMatch(ClientQuotaEntity::isValidEntityType)) {
            throw new RequestError.InvalidRequest(
                            "components", "may name each of the entity types user, client-id and ip once")
                    .asException();
        }
        // A strict filter matches only entities that have exactly its components, and every entity has a user.
        boolean excludesUsers = data.strict() && data.components().isEmpty();
        return security.listQuotas(ListQuotasRequest.getDefaultInstance(), request.context())
                .thenApply(listed -> new DescribeClientQuotasResponseData()
                        .setErrorMessage(null)
                        .setEntries(listed.getQuotasList().stream()
                                .filter(quota -> !excludesUsers
                                        && data.components().stream().allMatch(one -> matches(one, userOf(quota))))
                                .map(QuotaHandlers::toKafka)
                                .filter(entry -> !entry.values().isEmpty())
                                .toList()));
    }

    private static boolean matches(ComponentData component, @Nullable String user) {
        return component.entityType().equals(ClientQuotaEntity.USER)
                && switch (component.matchType()) {
                    case DescribeClientQuotasRequest.MATCH_TYPE_EXACT -> user != null && user.equals(component.match());
                    case DescribeClientQuotasRequest.MATCH_TYPE_DEFAULT -> user == null;
                    case DescribeClientQuotasRequest.MATCH_TYPE_SPECIFIED -> true;
                    default -> throw new RequestError.InvalidRequest("match_type", "must be 0, 1 or 2").asException();
                };
    }

    /** Returns null for the default user. */
    private static @Nullable String userOf(QuotaListing quota) {
        Principal principal = Principal.parse(quota.getPrincipal());
        return principal.equals(Principal.ANY_USER) ? null : principal.name();
    }

    private static DescribeClientQuotasResponseData.EntryData toKafka(QuotaListing quota) {
        var entry = new DescribeClientQuotasResponseData.EntryData();
        entry.entity()
                .add(new DescribeClientQuotasResponseData.EntityData()
                        .setEntityType(ClientQuotaEntity.USER)
                        .setEntityName(userOf(quota)));
        if (quota.hasProduceBytesPerSecond()) {
            entry.values()
                    .add(new ValueData().setKey(PRODUCE_RATE).setValue((double) quota.getProduceBytesPerSecond()));
        }
        if (quota.hasFetchBytesPerSecond()) {
            entry.values().add(new ValueData().setKey(FETCH_RATE).setValue((double) quota.getFetchBytesPerSecond()));
        }
        return entry;
    }

    CompletionStage<AlterClientQuotasResponseData> alter(AlterClientQuotasRequestData data, KafkaRequest request) {
        var duplicates =
                EntryRunner.duplicates(data.entries(), entry -> entry.entity().toString());
        return new EntryRunner(request)
                .change(
                        data.entries(),
                        (entry, context) -> {
                            if (duplicates.contains(entry.entity().toString())) {
                                throw invalid("The request lists this entity more than once.");
                            }
                            return apply(fromKafka(entry), data.validateOnly(), context);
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

    private CompletionStage<AlterQuotaResponse> apply(
            AlterQuotaRequest change, boolean validateOnly, RequestContext context) {
        boolean isEmpty = !change.hasProduceBytesPerSecond() && !change.hasFetchBytesPerSecond();
        if (!validateOnly && !isEmpty) {
            return security.alterQuota(change, context);
        }
        // The API refuses an empty change, but it must still be authorized.
        security.validateQuota(
                isEmpty ? change.toBuilder().setFetchBytesPerSecond(0).build() : change, context);
        return CompletableFuture.completedFuture(AlterQuotaResponse.getDefaultInstance());
    }

    private static AlterQuotaRequest fromKafka(AlterClientQuotasRequestData.EntryData entry) {
        List<String> types =
                entry.entity().stream().map(part -> part.entityType()).toList();
        if (!types.equals(List.of(ClientQuotaEntity.USER))) {
            throw invalid("Quotas for the entity types " + types
                    + " are not supported. Set a quota for a user or the default user.");
        }
        String user = entry.entity().get(0).entityName();
        if (Principal.ANY_USER.name().equals(user)) {
            throw invalid("A quota cannot name the user *. Set it for the default user instead.");
        }
        AlterQuotaRequest.Builder change = AlterQuotaRequest.newBuilder()
                .setPrincipal((user == null ? Principal.ANY_USER : Principal.user(user)).toString());
        if (!EntryRunner.duplicates(entry.ops(), OpData::key).isEmpty()) {
            throw invalid("The request changes a quota more than once.");
        }
        for (OpData op : entry.ops()) {
            if (op.remove() && UNSUPPORTED.contains(op.key())) {
                continue;
            }
            switch (op.key()) {
                case PRODUCE_RATE -> change.setProduceBytesPerSecond(rate(op));
                case FETCH_RATE -> change.setFetchBytesPerSecond(rate(op));
                default ->
                    throw invalid("The quota " + op.key() + " is not supported. Use " + PRODUCE_RATE + " or "
                            + FETCH_RATE + ".");
            }
        }
        return change.build();
    }

    /** Returns the limit for the API, where 0 removes it. */
    private static long rate(OpData op) {
        if (op.remove()) {
            return 0;
        } else if (op.value() < 1 || op.value() > (double) Long.MAX_VALUE || op.value() % 1 != 0) {
            throw invalid(op.key() + " is " + op.value() + ", but must be a positive 64-bit integer.");
        }
        return (long) op.value();
    }

    private static Refusal invalid(String message) {
        return new Refusal(Errors.INVALID_REQUEST, message);
    }
}
