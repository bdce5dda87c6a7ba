package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.security.SecurityApi;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsRequestData;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsRequestData.ScramCredentialDeletion;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsRequestData.ScramCredentialUpsertion;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsResponseData;
import io.millrace.shaded.kafka.common.message.AlterUserScramCredentialsResponseData.AlterUserScramCredentialsResult;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsRequestData.UserName;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsResponseData.CredentialInfo;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsResponseData.DescribeUserScramCredentialsResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The handlers of DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554). */
final class CredentialHandlers {
    /** The mechanisms in the order of Kafka's codes, which start at 1. */
    private static final List<ScramMechanism> MECHANISMS =
            List.of(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512);

    /** The changes of one user, which succeed or fail together. */
    private record UserChange(String user, List<ScramCredentialUpsertion> set, List<ScramCredentialDeletion> delete) {
        UserChange(String user) {
            this(user, new ArrayList<>(), new ArrayList<>());
        }
    }

    private final SecurityApi security;

    CredentialHandlers(SecurityApi security) {
        this.security = security;
    }

    CompletionStage<DescribeUserScramCredentialsResponseData> describe(
            DescribeUserScramCredentialsRequestData data, KafkaRequest request) {
        Map<String, Map<ScramMechanism, Integer>> known = security.describeCredentials(request.context());
        List<UserName> named = Objects.requireNonNullElse(data.users(), List.of());
        Set<String> duplicates = EntryRunner.duplicates(named, UserName::name);
        Stream<String> users = named.isEmpty()
                ? known.keySet().stream()
                : named.stream().map(UserName::name).distinct();
        return CompletableFuture.completedFuture(new DescribeUserScramCredentialsResponseData()
                .setErrorMessage(null)
                .setResults(users.map(user -> duplicates.contains(user)
                                ? described(user, Map.of()).setErrorCode(Errors.DUPLICATE_RESOURCE.code())
                                : described(user, known.get(user)))
                        .toList()));
    }

    private static DescribeUserScramCredentialsResult described(
            String user, @Nullable Map<ScramMechanism, Integer> iterations) {
        var result = new DescribeUserScramCredentialsResult().setUser(user).setErrorMessage(null);
        if (iterations == null) {
            return result.setErrorCode(Errors.RESOURCE_NOT_FOUND.code())
                    .setErrorMessage("The user has no credentials.");
        }
        iterations.forEach((mechanism, count) -> result.credentialInfos()
                .add(new CredentialInfo()
                        .setMechanism((byte) (MECHANISMS.indexOf(mechanism) + 1))
                        .setIterations(count)));
        return result;
    }

    CompletionStage<AlterUserScramCredentialsResponseData> alter(
            AlterUserScramCredentialsRequestData data, KafkaRequest request) {
        Map<String, UserChange> changes = new LinkedHashMap<>();
        data.deletions()
                .forEach(one -> changes.computeIfAbsent(one.name(), UserChange::new)
                        .delete()
                        .add(one));
        data.upsertions()
                .forEach(one -> changes.computeIfAbsent(one.name(), UserChange::new)
                        .set()
                        .add(one));
        return new EntryRunner(request)
                .change(changes.values(), this::apply, (change, error) -> altered(change.user(), error))
                .thenApply(results -> new AlterUserScramCredentialsResponseData().setResults(results));
    }

    private CompletionStage<Void> apply(UserChange change, RequestContext context) {
        List<ScramMechanism> delete =
                change.delete().stream().map(one -> mechanism(one.mechanism())).toList();
        List<ScramMechanism> all = Stream.concat(
                        delete.stream(), change.set().stream().map(one -> mechanism(one.mechanism())))
                .toList();
        if (new HashSet<>(all).size() < all.size()) {
            throw new Refusal(Errors.DUPLICATE_RESOURCE, "The request changes the same credential more than once.");
        }
        return security.alterCredentials(
                change.user(),
                change.set().stream().map(CredentialHandlers::credential).toList(),
                delete,
                context);
    }

    private static AlterUserScramCredentialsResult altered(String user, EntryError error) {
        var result = new AlterUserScramCredentialsResult().setUser(user);
        if (error.cause() instanceof SecurityError.UnknownUser) {
            return result.setErrorCode(Errors.RESOURCE_NOT_FOUND.code())
                    .setErrorMessage("The credential to delete does not exist.");
        }
        return result.setErrorCode(error.mapping(RequestError.InvalidRequest.class, Errors.UNACCEPTABLE_CREDENTIAL)
                        .code())
                .setErrorMessage(error.message());
    }

    private static ScramCredential credential(ScramCredentialUpsertion data) {
        try {
            return ScramCredential.fromSaltedPassword(
                    mechanism(data.mechanism()), data.saltedPassword(), data.salt(), data.iterations());
        } catch (IllegalArgumentException e) {
            throw new Refusal(Errors.UNACCEPTABLE_CREDENTIAL, String.valueOf(e.getMessage()));
        }
    }

    private static ScramMechanism mechanism(byte code) {
        if (code < 1 || code > MECHANISMS.size()) {
            throw new Refusal(
                    Errors.UNSUPPORTED_SASL_MECHANISM,
                    "The SCRAM mechanism " + code + " is unknown. Use SCRAM-SHA-256 or SCRAM-SHA-512.");
        }
        return MECHANISMS.get(code - 1);
    }
}
