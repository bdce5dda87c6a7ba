package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.RequestError;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateAclsResponse;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.security.SecurityApi;
import io.millrace.shaded.kafka.common.acl.AccessControlEntry;
import io.millrace.shaded.kafka.common.acl.AccessControlEntryFilter;
import io.millrace.shaded.kafka.common.acl.AclBinding;
import io.millrace.shaded.kafka.common.acl.AclBindingFilter;
import io.millrace.shaded.kafka.common.acl.AclOperation;
import io.millrace.shaded.kafka.common.acl.AclPermissionType;
import io.millrace.shaded.kafka.common.message.CreateAclsRequestData;
import io.millrace.shaded.kafka.common.message.CreateAclsRequestData.AclCreation;
import io.millrace.shaded.kafka.common.message.CreateAclsResponseData;
import io.millrace.shaded.kafka.common.message.CreateAclsResponseData.AclCreationResult;
import io.millrace.shaded.kafka.common.message.DeleteAclsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteAclsRequestData.DeleteAclsFilter;
import io.millrace.shaded.kafka.common.message.DeleteAclsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteAclsResponseData.DeleteAclsFilterResult;
import io.millrace.shaded.kafka.common.message.DescribeAclsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeAclsResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DeleteAclsResponse;
import io.millrace.shaded.kafka.common.requests.DescribeAclsResponse;
import io.millrace.shaded.kafka.common.resource.PatternType;
import io.millrace.shaded.kafka.common.resource.ResourcePattern;
import io.millrace.shaded.kafka.common.resource.ResourcePatternFilter;
import io.millrace.shaded.kafka.common.resource.ResourceType;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** The handlers of DescribeAcls, CreateAcls and DeleteAcls. Kafka's own classes decide what a filter matches. */
final class AclHandlers {
    /** The name of the cluster resource in Kafka. Ours has no name. */
    private static final String CLUSTER_NAME = "kafka-cluster";

    /** Each filter is compared with each rule. */
    private static final int FILTERS_MAX = 1_000;

    /** Bounds the response to overlapping filters. */
    private static final int REPORTED_MATCHES_MAX = 20_000;

    /** An entry of a request after its conversion, which has either a value or an error. */
    private record Parsed<T>(Optional<T> value, EntryError error) {
        static <T> Parsed<T> of(Supplier<T> parser) {
            try {
                return new Parsed<>(Optional.of(parser.get()), EntryError.NONE);
            } catch (IllegalArgumentException e) {
                return new Parsed<>(Optional.empty(), new EntryError(Errors.INVALID_REQUEST, e.getMessage(), null));
            }
        }
    }

    private final SecurityApi security;

    AclHandlers(SecurityApi security) {
        this.security = security;
    }

    CompletionStage<DescribeAclsResponseData> describe(DescribeAclsRequestData data, KafkaRequest request) {
        Parsed<AclBindingFilter> filter = Parsed.of(() -> filter(new DeleteAclsFilter()
                .setResourceTypeFilter(data.resourceTypeFilter())
                .setResourceNameFilter(data.resourceNameFilter())
                .setPatternTypeFilter(data.patternTypeFilter())
                .setPrincipalFilter(data.principalFilter())
                .setHostFilter(data.hostFilter())
                .setOperation(data.operation())
                .setPermissionType(data.permissionType())));
        return security.listAcls(ListAclsRequest.getDefaultInstance(), request.context())
                .thenApply(listed -> new DescribeAclsResponseData()
                        .setErrorCode(filter.error().code())
                        .setErrorMessage(filter.error().message())
                        .setResources(DescribeAclsResponse.aclsResources(listed.getAclsList().stream()
                                .map(AclConversions::fromProto)
                                .filter(AclHandlers::existsInKafka)
                                .map(AclHandlers::toKafka)
                                .filter(rule -> matches(filter, rule))
                                .toList())));
    }

    /** Creates the valid rules with as few metadata changes as possible. */
    CompletionStage<CreateAclsResponseData> create(CreateAclsRequestData data, KafkaRequest request) {
        List<Parsed<Acl>> rules = data.creations().stream()
                .map(one -> Parsed.of(() -> fromKafka(one)))
                .toList();
        int size = SecurityApi.ACLS_PER_REQUEST_MAX;
        List<List<Parsed<Acl>>> parts = IntStream.iterate(0, from -> from < rules.size(), from -> from + size)
                .mapToObj(from -> rules.subList(from, Math.min(rules.size(), from + size)))
                .toList();
        return new EntryRunner(request)
                .change(
                        parts,
                        this::createValid,
                        (part, outcome) -> part.stream()
                                .map(rule -> rule.value().isPresent() ? outcome : rule.error())
                                .map(error -> new AclCreationResult()
                                        .setErrorCode(error.code())
                                        .setErrorMessage(error.message()))
                                .toList())
                .thenApply(results -> new CreateAclsResponseData()
                        .setResults(results.stream().flatMap(List::stream).toList()));
    }

    private CompletionStage<CreateAclsResponse> createValid(List<Parsed<Acl>> rules, RequestContext context) {
        CreateAclsRequest.Builder creation = CreateAclsRequest.newBuilder();
        rules.forEach(rule -> rule.value().map(AclConversions::toProto).ifPresent(creation::addAcls));
        return creation.getAclsCount() == 0
                ? CompletableFuture.completedFuture(CreateAclsResponse.getDefaultInstance())
                : security.createAcls(creation.build(), context);
    }

    /** Reports each deleted rule under the filters that match it, or under the first ones if there are too many. */
    CompletionStage<DeleteAclsResponseData> delete(DeleteAclsRequestData data, KafkaRequest request) {
        if (data.filters().size() > FILTERS_MAX) {
            throw new RequestError.InvalidRequest(
                            "filters", "has " + data.filters().size() + " entries; send at most " + FILTERS_MAX)
                    .asException();
        }
        List<Parsed<AclBindingFilter>> filters =
                data.filters().stream().map(one -> Parsed.of(() -> filter(one))).toList();
        return security.deleteMatchingAcls(
                        rule -> existsInKafka(rule)
                                && matching(filters, toKafka(rule)).findAny().isPresent(),
                        request.context())
                .thenApply(deleted -> {
                    List<DeleteAclsFilterResult> results = filters.stream()
                            .map(filter -> new DeleteAclsFilterResult()
                                    .setErrorCode(filter.error().code())
                                    .setErrorMessage(filter.error().message()))
                            .toList();
                    deleted.stream()
                            .map(AclHandlers::toKafka)
                            .forEach(rule -> matching(filters, rule)
                                    .limit(Math.max(1, REPORTED_MATCHES_MAX / deleted.size()))
                                    .forEach(index -> results.get(index)
                                            .matchingAcls()
                                            .add(DeleteAclsResponse.matchingAcl(
                                                    rule, io.millrace.shaded.kafka.common.requests.ApiError.NONE))));
                    return new DeleteAclsResponseData().setFilterResults(results);
                });
    }

    private static IntStream matching(List<Parsed<AclBindingFilter>> filters, AclBinding rule) {
        return IntStream.range(0, filters.size()).filter(i -> matches(filters.get(i), rule));
    }

    private static boolean matches(Parsed<AclBindingFilter> filter, AclBinding rule) {
        return filter.value().isPresent() && filter.value().get().matches(rule);
    }

    private static AclBindingFilter filter(DeleteAclsFilter data) {
        String host = data.hostFilter();
        // An IPv6 address has many spellings, and rules store only one of them.
        String storedHost =
                host != null && host.contains(":") ? Acl.parseHost(host).getHostAddress() : host;
        AclBindingFilter filter = new AclBindingFilter(
                new ResourcePatternFilter(
                        ResourceType.fromCode(data.resourceTypeFilter()),
                        data.resourceNameFilter(),
                        PatternType.fromCode(data.patternTypeFilter())),
                new AccessControlEntryFilter(
                        data.principalFilter(),
                        storedHost,
                        AclOperation.fromCode(data.operation()),
                        AclPermissionType.fromCode(data.permissionType())));
        if (filter.isUnknown()) {
            throw new IllegalArgumentException("the filter has an unknown code: " + filter);
        }
        return filter;
    }

    private static Acl fromKafka(AclCreation rule) {
        Resource.Type type = convert(ResourceType.fromCode(rule.resourceType()), Resource.Type.class, "resource type");
        boolean isCluster = type == Resource.Type.CLUSTER;
        if (isCluster && !rule.resourceName().equals(CLUSTER_NAME)) {
            throw new IllegalArgumentException("the name of the cluster resource must be " + CLUSTER_NAME);
        }
        return new Acl(
                Principal.parse(rule.principal()),
                rule.host(),
                convert(AclOperation.fromCode(rule.operation()), Operation.class, "operation"),
                convert(AclPermissionType.fromCode(rule.permissionType()), Acl.Permission.class, "permission"),
                type,
                isCluster ? "" : rule.resourceName(),
                convert(PatternType.fromCode(rule.resourcePatternType()), Acl.PatternType.class, "pattern type"));
    }

    /** Converts by name, because our constants are a subset of Kafka's. */
    private static <T extends Enum<T>> T convert(Enum<?> value, Class<T> target, String what) {
        try {
            return Enum.valueOf(target, value.name());
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "the " + what + " " + value + " is not supported; use one of " + EnumSet.allOf(target), e);
        }
    }

    /** Kafka's clients reject an unknown resource type, and must not delete rules that they cannot list. */
    private static boolean existsInKafka(Acl rule) {
        return rule.resourceType() != Resource.Type.SUBJECT;
    }

    private static AclBinding toKafka(Acl rule) {
        return new AclBinding(
                new ResourcePattern(
                        ResourceType.valueOf(rule.resourceType().name()),
                        rule.resourceType() == Resource.Type.CLUSTER ? CLUSTER_NAME : rule.resourceName(),
                        PatternType.valueOf(rule.patternType().name())),
                new AccessControlEntry(
                        rule.principal().toString(),
                        rule.host(),
                        AclOperation.valueOf(rule.operation().name()),
                        AclPermissionType.valueOf(rule.permission().name())));
    }
}
