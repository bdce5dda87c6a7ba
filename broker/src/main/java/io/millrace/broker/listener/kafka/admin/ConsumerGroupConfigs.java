package io.millrace.broker.listener.kafka.admin;

import io.millrace.api.group.ConsumerGroupApi;
import io.millrace.api.request.RequestContext;
import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** The group configs that set the timeouts of KIP-848 members. */
final class ConsumerGroupConfigs {
    private static final Map<String, Long> MILLIS_MIN =
            Map.of(ConsumerGroupApi.SESSION_TIMEOUT, 1_000L, ConsumerGroupApi.HEARTBEAT_INTERVAL, 10L);
    private static final long MILLIS_MAX = 1_800_000;
    static final Set<String> NAMES = MILLIS_MIN.keySet();

    private ConsumerGroupConfigs() {}

    static CompletionStage<Stream<DescribeConfigsResourceResult>> describe(
            ConsumerGroupApi api, String group, RequestContext caller) {
        return api.describeTimeouts(group, caller).thenApply(all -> all.stream()
                .map(one -> ConfigHandlers.config(
                        one.name(),
                        String.valueOf(one.overrideMillis() > 0 ? one.overrideMillis() : one.defaultMillis()),
                        one.overrideMillis() > 0 ? ConfigSource.GROUP_CONFIG : ConfigSource.DEFAULT_CONFIG,
                        ConfigType.INT)));
    }

    /** Applies a change that has only {@link #NAMES}. */
    static CompletionStage<Void> alter(
            ConsumerGroupApi api, String group, ConfigChange change, boolean validateOnly, RequestContext caller) {
        Map<String, Long> millis = new TreeMap<>();
        change.reset().forEach(name -> millis.put(name, 0L));
        change.set().forEach((name, value) -> millis.put(name, parse(name, value.strip())));
        return millis.isEmpty()
                ? CompletableFuture.completedFuture(null)
                : api.alterTimeouts(group, millis, validateOnly, caller)
                        .thenAccept(done -> {})
                        .exceptionallyCompose(
                                thrown -> CompletableFuture.failedFuture(GroupConfigs.asInvalidConfig(thrown)));
    }

    private static long parse(String name, String value) {
        long millis = value.matches("[0-9]{1,9}") ? Long.parseLong(value) : -1;
        if (millis < MILLIS_MIN.getOrDefault(name, 0L) || millis > MILLIS_MAX) {
            throw new Refusal(
                    Errors.INVALID_CONFIG,
                    name + " must be a whole number from " + MILLIS_MIN.get(name) + " to " + MILLIS_MAX + ".");
        }
        return millis;
    }
}
