package io.millrace.broker.listener.kafka.admin;

import static io.millrace.protocol.security.Operation.DESCRIBE_CONFIGS;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.controller.setting.Setting;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterBrokerConfigResponse;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterTopicResponse;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.requests.Apis;
import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.clients.admin.AlterConfigOp.OpType;
import io.millrace.shaded.kafka.common.config.ConfigResource;
import io.millrace.shaded.kafka.common.message.AlterConfigsRequestData;
import io.millrace.shaded.kafka.common.message.AlterConfigsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeConfigsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeConfigsRequestData.DescribeConfigsResource;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResult;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsSynonym;
import io.millrace.shaded.kafka.common.message.IncrementalAlterConfigsRequestData;
import io.millrace.shaded.kafka.common.message.IncrementalAlterConfigsResponseData;
import io.millrace.shaded.kafka.common.message.ListConfigResourcesRequestData;
import io.millrace.shaded.kafka.common.message.ListConfigResourcesResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The handlers of DescribeConfigs, AlterConfigs and IncrementalAlterConfigs, for topics, brokers and groups. */
final class ConfigHandlers {
    private record Operation(
            String name, @Nullable OpType type, @Nullable String value) {}

    /** The changes to one resource. Unless it is incremental, it resets all other settings. */
    private record Alteration(byte type, String name, List<Operation> operations, boolean incremental) {
        String resource() {
            return type + ":" + name;
        }
    }

    private final Apis apis;
    private final LiveSettings live;
    private final BrokerConfigs brokers;
    private final GroupConfigs groups;

    ConfigHandlers(Apis apis, LiveSettings live) {
        this.apis = apis;
        this.live = live;
        this.brokers = new BrokerConfigs(live);
        this.groups = new GroupConfigs(apis);
    }

    /** Returns a config that is its own first synonym, as in Kafka. */
    static DescribeConfigsResourceResult config(
            String name, @Nullable String value, ConfigSource source, ConfigType type) {
        return config(name, new ArrayList<>(List.of(synonym(name, value, source))), type);
    }

    /** Returns a config with the value and the source of its first synonym. */
    static DescribeConfigsResourceResult config(String name, List<DescribeConfigsSynonym> synonyms, ConfigType type) {
        return new DescribeConfigsResourceResult()
                .setName(name)
                .setValue(synonyms.get(0).value())
                .setConfigSource(synonyms.get(0).source())
                .setSynonyms(synonyms)
                .setConfigType(type.id())
                .setDocumentation(null);
    }

    static ConfigType typeOf(Setting<?> setting) {
        return ConfigType.valueOf(setting.type().kind().name());
    }

    static DescribeConfigsSynonym synonym(String name, @Nullable String value, ConfigSource source) {
        return new DescribeConfigsSynonym().setName(name).setValue(value).setSource(source.id());
    }

    CompletionStage<DescribeConfigsResponseData> describe(DescribeConfigsRequestData data, KafkaRequest request) {
        // A repeated resource is described once, so that a small request cannot cause a huge response.
        List<DescribeConfigsResource> resources = EntryRunner.distinct(
                data.resources(), resource -> resource.resourceType() + ":" + resource.resourceName());
        return new EntryRunner(request)
                .run(
                        resources,
                        (resource, context) -> configsOf(resource, context)
                                .thenApply(all -> request.keep(described(resource, EntryError.NONE)
                                        .setConfigs(selected(all, resource, data)))),
                        ConfigHandlers::described)
                .thenApply(results -> new DescribeConfigsResponseData().setResults(results));
    }

    private CompletionStage<List<DescribeConfigsResourceResult>> configsOf(
            DescribeConfigsResource resource, RequestContext context) {
        return switch (ConfigResource.Type.forId(resource.resourceType())) {
            case TOPIC -> CompletableFuture.completedFuture(topicConfigs(resource.resourceName(), context));
            case BROKER -> brokerConfigs(resource.resourceName(), context);
            case GROUP ->
                groups.describe(resource.resourceName(), context)
                        .thenCombine(
                                ConsumerGroupConfigs.describe(apis.consumerGroups(), resource.resourceName(), context),
                                (share, consumer) ->
                                        Stream.concat(consumer, share.stream()).toList());
            case CLIENT_METRICS, BROKER_LOGGER -> CompletableFuture.completedFuture(List.of());
            case UNKNOWN -> throw unsupported(resource.resourceType());
        };
    }

    /** Checks the name first, because describing the broker is too expensive to repeat for every entry. */
    private CompletionStage<List<DescribeConfigsResourceResult>> brokerConfigs(String name, RequestContext context) {
        apis.access().require(context, DESCRIBE_CONFIGS, Resource.CLUSTER);
        OptionalInt broker = brokerOf(name);
        int self = live.get().brokerId();
        if (broker.orElse(self) != self) {
            throw new Refusal(
                    Errors.INVALID_REQUEST, "This is broker " + self + ". Send the request to broker " + name + ".");
        }
        return describeBroker(context)
                .thenApply(described -> broker.isEmpty()
                        ? brokers.ofScope(broker)
                        : brokers.ofBroker(described, apis.metadata().brokerCount()));
    }

    private List<DescribeConfigsResourceResult> topicConfigs(String topic, RequestContext context) {
        requireValidName(topic);
        return TopicConfigs.of(apis.admin().describeTopicSettings(topic, context), brokers);
    }

    private static void requireValidName(String topic) {
        TopicName.validationError(topic).ifPresent(problem -> {
            throw new Refusal(Errors.INVALID_TOPIC_EXCEPTION, problem);
        });
    }

    private static List<DescribeConfigsResourceResult> selected(
            List<DescribeConfigsResourceResult> all,
            DescribeConfigsResource resource,
            DescribeConfigsRequestData data) {
        Set<String> keys = new HashSet<>(Objects.requireNonNullElse(resource.configurationKeys(), List.of()));
        return all.stream()
                .filter(config -> keys.isEmpty() || keys.contains(config.name()))
                .map(config -> data.includeSynonyms() ? config : config.setSynonyms(List.of()))
                .map(config -> data.includeDocumentation() ? config : config.setDocumentation(null))
                .toList();
    }

    private static DescribeConfigsResult described(DescribeConfigsResource resource, EntryError error) {
        return new DescribeConfigsResult()
                .setResourceType(resource.resourceType())
                .setResourceName(resource.resourceName())
                .setErrorCode(error.code())
                .setErrorMessage(error.message());
    }

    /** Lists the resources that can have configs (KIP-1142). Version 0 lists only client metrics, of which there are none. */
    CompletionStage<ListConfigResourcesResponseData> list(ListConfigResourcesRequestData data, KafkaRequest request) {
        RequestContext caller = request.context();
        apis.access().require(caller, DESCRIBE_CONFIGS, Resource.CLUSTER);
        var response = new ListConfigResourcesResponseData();
        Set<ConfigResource.Type> types = EnumSet.noneOf(ConfigResource.Type.class);
        data.resourceTypes().forEach(id -> types.add(ConfigResource.Type.forId(id)));
        if (types.contains(ConfigResource.Type.UNKNOWN)) {
            return CompletableFuture.completedFuture(response.setErrorCode(Errors.UNSUPPORTED_VERSION.code()));
        } else if (types.isEmpty() && request.version() > 0) {
            types.addAll(EnumSet.allOf(ConfigResource.Type.class));
        }
        CompletionStage<Void> done = CompletableFuture.completedFuture(null);
        for (ConfigResource.Type type : types) {
            done = done.thenCompose(previous -> namesOf(type, caller))
                    .thenAccept(names -> names.forEach(name -> response.configResources()
                            .add(new ListConfigResourcesResponseData.ConfigResource()
                                    .setResourceType(type.id())
                                    .setResourceName(name))));
        }
        return done.thenApply(last -> response);
    }

    private CompletionStage<Stream<String>> namesOf(ConfigResource.Type type, RequestContext caller) {
        return switch (type) {
            case TOPIC -> CompletableFuture.completedFuture(apis.metadata().visibleTopicNames(caller).stream());
            case BROKER, BROKER_LOGGER ->
                CompletableFuture.completedFuture(apis.metadata().cluster(caller).brokers().stream()
                        .filter(MetadataApi.Node::alive)
                        .map(node -> Integer.toString(node.id())));
            case GROUP ->
                apis.consumerGroups()
                        .listConfigured(caller)
                        .thenCombine(
                                apis.queues().admin().forKafka().listConfigured(caller),
                                (consumer, share) -> Stream.concat(consumer.stream(), share.stream())
                                        .distinct());
            case CLIENT_METRICS, UNKNOWN -> CompletableFuture.completedFuture(Stream.empty());
        };
    }

    CompletionStage<AlterConfigsResponseData> alter(AlterConfigsRequestData data, KafkaRequest request) {
        List<Alteration> alterations = data.resources().stream()
                .map(resource -> new Alteration(
                        resource.resourceType(),
                        resource.resourceName(),
                        resource.configs().stream()
                                .map(one -> new Operation(one.name(), OpType.SET, one.value()))
                                .toList(),
                        false))
                .toList();
        return applyAll(
                        alterations,
                        data.validateOnly(),
                        request,
                        (alteration, error) -> new AlterConfigsResponseData.AlterConfigsResourceResponse()
                                .setResourceType(alteration.type())
                                .setResourceName(alteration.name())
                                .setErrorCode(error.code())
                                .setErrorMessage(error.message()))
                .thenApply(results -> new AlterConfigsResponseData().setResponses(results));
    }

    CompletionStage<IncrementalAlterConfigsResponseData> alterIncrementally(
            IncrementalAlterConfigsRequestData data, KafkaRequest request) {
        List<Alteration> alterations = data.resources().stream()
                .map(resource -> new Alteration(
                        resource.resourceType(),
                        resource.resourceName(),
                        resource.configs().stream()
                                .map(one -> new Operation(one.name(), OpType.forId(one.configOperation()), one.value()))
                                .toList(),
                        true))
                .toList();
        return applyAll(
                        alterations,
                        data.validateOnly(),
                        request,
                        (alteration, error) -> new IncrementalAlterConfigsResponseData.AlterConfigsResourceResponse()
                                .setResourceType(alteration.type())
                                .setResourceName(alteration.name())
                                .setErrorCode(error.code())
                                .setErrorMessage(error.message()))
                .thenApply(results -> new IncrementalAlterConfigsResponseData().setResponses(results));
    }

    private <R> CompletionStage<List<R>> applyAll(
            List<Alteration> alterations,
            boolean validateOnly,
            KafkaRequest request,
            BiFunction<Alteration, EntryError, R> result) {
        Set<String> duplicates = EntryRunner.duplicates(alterations, Alteration::resource);
        EntryRunner.Step<Alteration, Void> step = (alteration, context) -> {
            if (duplicates.contains(alteration.resource())) {
                throw new Refusal(Errors.INVALID_REQUEST, "The request lists this resource more than once.");
            }
            return switch (ConfigResource.Type.forId(alteration.type())) {
                case TOPIC -> alterTopic(alteration, validateOnly, context).thenAccept(done -> {});
                case BROKER -> alterBroker(alteration, validateOnly, context).thenAccept(done -> {});
                case GROUP -> alterAnyGroup(alteration, validateOnly, context);
                default -> throw unsupported(alteration.type());
            };
        };
        // Kafka reports an invalid broker config as an invalid request.
        return new EntryRunner(request)
                .change(
                        alterations,
                        step,
                        (alteration, error) -> result.apply(
                                alteration,
                                alteration.type() == ConfigResource.Type.BROKER.id()
                                        ? error.mapping(RequestError.InvalidRequest.class, Errors.INVALID_REQUEST)
                                                .mapping(ClusterError.UnknownBroker.class, Errors.INVALID_REQUEST)
                                        : error));
    }

    /** Consumer groups and share groups have separate coordinators. Neither changes if a value is invalid. */
    private CompletionStage<Void> alterAnyGroup(Alteration alteration, boolean validateOnly, RequestContext context) {
        String group = alteration.name();
        ConfigChange change = new ConfigChange();
        List<Operation> rest = new ArrayList<>();
        for (Operation one : alteration.operations()) {
            if (ConsumerGroupConfigs.NAMES.contains(one.name())) {
                change.add(one.name(), one.type(), one.value());
            } else {
                rest.add(one);
            }
        }
        if (!alteration.incremental()) {
            change.resetOthers(ConsumerGroupConfigs.NAMES.stream());
        } else if (rest.isEmpty() && !alteration.operations().isEmpty()) {
            return ConsumerGroupConfigs.alter(apis.consumerGroups(), group, change, validateOnly, context);
        }
        Alteration share = new Alteration(alteration.type(), group, rest, alteration.incremental());
        return ConsumerGroupConfigs.alter(apis.consumerGroups(), group, change, true, context)
                .thenCompose(valid -> alterGroup(share, validateOnly, context))
                .thenCompose(done ->
                        ConsumerGroupConfigs.alter(apis.consumerGroups(), group, change, validateOnly, context));
    }

    private CompletionStage<AlterTopicResponse> alterTopic(
            Alteration alteration, boolean validateOnly, RequestContext context) {
        if (alteration.name().isEmpty()) {
            throw new Refusal(Errors.INVALID_REQUEST, "The name of the topic is empty.");
        }
        requireValidName(alteration.name());
        ConfigChange change = new ConfigChange();
        alteration.operations().forEach(one -> change.addAllowingLists(one.name(), one.type(), one.value()));
        if (!alteration.incremental()) {
            change.resetOthers(
                    TopicSettingValue.NAMES.stream().filter(name -> !name.equals(TopicSettingValue.RESTORE_SOURCE)));
        }
        for (String name : change.set().keySet()) {
            if (!TopicSettingValue.NAMES.contains(name)) {
                throw new Refusal(Errors.INVALID_CONFIG, "Unknown topic config name: " + name);
            }
        }
        change.set().replaceAll(TopicConfigs::storable);
        // MirrorMaker deletes every config that has its default in the source cluster, including unknown ones.
        change.reset().retainAll(TopicSettingValue.NAMES);
        AlterTopicRequest request = AlterTopicRequest.newBuilder()
                .setName(alteration.name())
                .putAllSettings(change.set())
                .addAllResetSettings(change.reset())
                .setLeaderWaitMillis(0)
                .build();
        return apis.admin()
                .alterTopic(
                        request, change.values(OpType.APPEND), change.values(OpType.SUBTRACT), validateOnly, context);
    }

    private CompletionStage<AlterBrokerConfigResponse> alterBroker(
            Alteration alteration, boolean validateOnly, RequestContext context) {
        OptionalInt broker = brokerOf(alteration.name());
        ConfigChange change = new ConfigChange();
        for (Operation one : alteration.operations()) {
            String key = brokers.keyOf(one.name(), broker);
            boolean isDefault =
                    brokers.defaultKey(one.name()).filter(key::equals).isPresent();
            // A tool may write a broker's configs back unchanged, although this one exists only for all brokers.
            boolean isUnchanged = isDefault
                    && broker.isPresent()
                    && one.type() == OpType.SET
                    && brokers.synonyms(one.name()).get(0).value().equals(one.value());
            change.add(key, isUnchanged ? OpType.DELETE : one.type(), one.value());
        }
        if (!alteration.incremental()) {
            change.resetOthers(apis.clusterAdmin().overriddenSettings(broker, context).stream());
        }
        AlterBrokerConfigRequest.Builder request = AlterBrokerConfigRequest.newBuilder()
                .putAllSettings(change.set())
                .addAllResetSettings(change.reset());
        broker.ifPresent(request::setBrokerId);
        return apis.clusterAdmin().alterBrokerConfig(request.build(), validateOnly, context);
    }

    private CompletionStage<Void> alterGroup(Alteration alteration, boolean validateOnly, RequestContext context) {
        ConfigChange change = new ConfigChange();
        for (Operation one : alteration.operations()) {
            change.add(one.name(), one.type(), one.value());
        }
        if (!alteration.incremental()) {
            change.resetOthers(GroupConfigs.names());
        }
        return groups.alter(alteration.name(), change, validateOnly, context);
    }

    private CompletionStage<DescribeBrokerConfigResponse> describeBroker(RequestContext context) {
        return apis.inspection().describeBrokerConfig(DescribeBrokerConfigRequest.getDefaultInstance(), context);
    }

    /** Returns empty for the empty name, which stands for all brokers. */
    private static OptionalInt brokerOf(String name) {
        if (!name.matches("|0|[1-9][0-9]{0,8}")) {
            throw new Refusal(
                    Errors.INVALID_REQUEST,
                    "The name of a broker resource must be a broker id, or empty for all brokers.");
        }
        return name.isEmpty() ? OptionalInt.empty() : OptionalInt.of(Integer.parseInt(name));
    }

    private static Refusal unsupported(byte type) {
        return new Refusal(
                Errors.INVALID_REQUEST,
                "The resource type " + ConfigResource.Type.forId(type)
                        + " is not supported. Only topics, brokers and groups have configs.");
    }
}
