package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.api.Apis;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.api.share.ShareAdminApi;
import io.millrace.broker.error.ApiException;
import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The settings of share groups as Kafka's group configs. A setting that Kafka also has is shown under Kafka's name. */
final class GroupConfigs {
    private static final String ISOLATION_LEVEL = "share.isolation.level";
    private static final Map<String, String> KAFKA_NAMES =
            Map.of("auto.offset.reset", "share.auto.offset.reset", "lease.ms", "share.record.lock.duration.ms");

    private final Apis apis;

    GroupConfigs(Apis apis) {
        this.apis = apis;
    }

    /** Returns the name of the setting that a config stands for. */
    static String settingName(String config) {
        return KAFKA_NAMES.entrySet().stream()
                .filter(names -> names.getValue().equals(config))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(config);
    }

    /** Returns no configs if there is no such share group, because tools also ask for those of consumer groups. */
    CompletionStage<List<DescribeConfigsResourceResult>> describe(String group, RequestContext caller) {
        return apis.queues()
                .admin()
                .describeShareGroup(
                        DescribeShareGroupRequest.newBuilder().setGroup(group).build(), caller)
                .thenApply(found -> found.getSettingsMap().entrySet().stream()
                        .map(setting -> config(setting.getKey(), setting.getValue()))
                        .toList())
                .exceptionallyCompose(thrown -> KafkaErrors.isUnknownGroup(thrown)
                        ? CompletableFuture.completedFuture(List.of())
                        : CompletableFuture.failedFuture(thrown));
    }

    private static DescribeConfigsResourceResult config(String setting, String value) {
        boolean isDefault = value.equals(ShareAdminApi.DEFAULT_SETTINGS.get(setting));
        return ConfigHandlers.config(
                KAFKA_NAMES.getOrDefault(setting, setting),
                value,
                isDefault ? ConfigSource.DEFAULT_CONFIG : ConfigSource.GROUP_CONFIG,
                ConfigType.STRING);
    }

    /** Applies a change whose names come from {@link #settingName}. */
    CompletionStage<Void> alter(String group, ConfigChange change, RequestContext caller) {
        if (!change.set().getOrDefault(ISOLATION_LEVEL, "read_committed").equals("read_committed")) {
            throw new Refusal(Errors.INVALID_CONFIG, ISOLATION_LEVEL + " must be read_committed.");
        }
        AlterShareGroupRequest request = AlterShareGroupRequest.newBuilder()
                .setGroup(group)
                .putAllSettings(change.set())
                .removeSettings(ISOLATION_LEVEL)
                .addAllReset(change.reset().stream()
                        .filter(name -> !name.equals(ISOLATION_LEVEL))
                        .toList())
                .build();
        return CompletableFuture.completedFuture(apis.queues().admin())
                .thenCompose(admin -> admin.alterShareGroup(request, caller))
                .thenAccept(done -> {})
                .exceptionallyCompose(thrown -> CompletableFuture.failedFuture(asInvalidConfig(thrown)));
    }

    private static Throwable asInvalidConfig(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException failure
                        && KafkaErrors.of(failure.error()) == Errors.INVALID_REQUEST
                ? new Refusal(Errors.INVALID_CONFIG, KafkaErrors.message(failure.error()))
                : thrown;
    }
}
