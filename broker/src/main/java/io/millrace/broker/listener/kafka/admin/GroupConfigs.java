package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingCatalog;
import io.millrace.controller.setting.TextType;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.requests.Apis;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.KafkaShareAdminApi;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** The settings of share groups as Kafka's group configs. A setting that Kafka also has is shown under Kafka's name. */
final class GroupConfigs {
    /** One more than the setting {@code max.retries}. */
    private static final String DELIVERY_LIMIT = "share.delivery.count.limit";

    /** Kafka's config is a number, so the largest one stands for unlimited retries. */
    private static final String NO_DELIVERY_LIMIT = String.valueOf(Integer.MAX_VALUE);

    /** The setting {@code lease.ms}, whose value 0 has a meaning only for SQS clients. */
    private static final String LOCK_DURATION = "share.record.lock.duration.ms";

    private static final SettingCatalog SETTINGS = KafkaShareAdminApi.SETTINGS;

    private final Apis apis;

    GroupConfigs(Apis apis) {
        this.apis = apis;
    }

    /** Returns the names of the configs. They omit {@code defaults}, so that AlterConfigs does not reset it. */
    static Stream<String> names() {
        return SETTINGS.names().stream()
                .sorted()
                .filter(setting -> !setting.equals("defaults"))
                .map(setting -> SETTINGS.named(setting).kafkaAlias().orElse(setting));
    }

    /** Returns the name of the setting that a config stands for. */
    private static String settingName(String config) {
        return SETTINGS.findByAlias(config).map(Setting::name).orElse(config);
    }

    /** Omits the settings that Kafka lacks, unless they are set. */
    CompletionStage<List<DescribeConfigsResourceResult>> describe(String group, RequestContext caller) {
        return apis.queues()
                .admin()
                .forKafka()
                .settings(group, caller)
                .thenApply(found -> names().filter(
                                name -> SETTINGS.findByAlias(name).isPresent()
                                        || found.overridden().contains(name))
                        .map(name -> config(name, found))
                        .toList());
    }

    private static DescribeConfigsResourceResult config(String name, KafkaShareAdminApi.GroupSettings settings) {
        String setting = settingName(name);
        String value = settings.values().getOrDefault(setting, "");
        return ConfigHandlers.config(
                name,
                name.equals(DELIVERY_LIMIT) ? deliveryLimitOf(value) : value,
                settings.overridden().contains(setting) ? ConfigSource.GROUP_CONFIG : ConfigSource.DEFAULT_CONFIG,
                SETTINGS.findByAlias(name).map(ConfigHandlers::typeOf).orElse(ConfigType.STRING));
    }

    CompletionStage<Void> alter(String group, ConfigChange change, boolean validateOnly, RequestContext caller) {
        Map<String, String> set = new TreeMap<>();
        change.set().forEach((name, value) -> set.put(settingName(name), settingValue(name, value.strip())));
        List<String> reset = change.reset().stream()
                .map(GroupConfigs::settingName)
                .filter(SETTINGS.names()::contains)
                .toList();
        return CompletableFuture.completedFuture(apis.queues().admin().forKafka())
                .thenCompose(admin -> admin.alter(group, set, reset, validateOnly, caller))
                .exceptionallyCompose(thrown -> KafkaErrors.isUnknownGroup(thrown)
                        ? CompletableFuture.completedFuture(null)
                        : CompletableFuture.failedFuture(asInvalidConfig(thrown)));
    }

    private static String deliveryLimitOf(String retries) {
        return retries.equals(TextType.UNLIMITED) ? NO_DELIVERY_LIMIT : String.valueOf(Integer.parseInt(retries) + 1);
    }

    private static String settingValue(String name, String value) {
        if (name.equals(LOCK_DURATION) && value.matches("0+")) {
            throw new Refusal(Errors.INVALID_CONFIG, name + " is 0, but must be at least 100.");
        } else if (!name.equals(DELIVERY_LIMIT)) {
            return value;
        } else if (value.equals(NO_DELIVERY_LIMIT) || value.equals(TextType.UNLIMITED)) {
            return TextType.UNLIMITED;
        } else if (!value.matches("[1-9][0-9]{0,5}")) {
            throw new Refusal(Errors.INVALID_CONFIG, name + " must be a whole number from 1 to 999999, or unlimited.");
        }
        return String.valueOf(Integer.parseInt(value) - 1);
    }

    static Throwable asInvalidConfig(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException failure
                        && KafkaErrors.of(failure.error()) == Errors.INVALID_REQUEST
                        && !(failure.error() instanceof RequestError.InvalidRequest invalid
                                && invalid.field().equals("group"))
                ? new Refusal(Errors.INVALID_CONFIG, KafkaErrors.message(failure.error()))
                : thrown;
    }
}
