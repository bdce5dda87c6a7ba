package io.millrace.client.internal.network;

import io.grpc.MethodDescriptor;
import io.millrace.client.common.FailureReason;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.internal.network.MetadataCache.Hint;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.ProduceResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Calls that find their broker and are repeated until they succeed, cannot succeed, or their time is over. Blocks no thread:
 * each step is a callback of gRPC or of a timer.
 */
public final class Calls implements AutoCloseable {
    /** Whom to ask. */
    public sealed interface Route {
        /** Every broker knows the answer, or passes the question on. */
        enum AnyBroker implements Route {
            ANY
        }

        /** The leader of this partition; if it cannot be reached, any broker, which passes the request on. */
        record Leader(String topic, int partition) implements Route {}

        /**
         * A broker with a replica of this partition: one in the client's own rack, else one that does not lead; always the same one while it can be
         * reached; if there is none, as {@link Leader}.
         */
        record Replica(String topic, int partition) implements Route {}
    }

    /**
     * A request and what may be done with it.
     *
     * @param exchange how one attempt is made
     * @param repeatable whether it may be applied twice, so that it is repeated even if an attempt's outcome is unknown
     * @param attemptTimeout for one attempt
     * @param timeout for all attempts and the waits between them
     */
    public record Request<Q, S>(
            Exchange<Q, S> exchange,
            Q message,
            Route route,
            boolean repeatable,
            Duration attemptTimeout,
            Duration timeout) {
        /** Of a call for itself. */
        public Request(
                MethodDescriptor<Q, S> method,
                Q message,
                Route route,
                boolean repeatable,
                Duration attemptTimeout,
                Duration timeout) {
            this(
                    (connections, address, request, limit) -> connections.call(address, method, request, limit),
                    message,
                    route,
                    repeatable,
                    attemptTimeout,
                    timeout);
        }
    }

    /** How a broker is asked, once. */
    @FunctionalInterface
    public interface Exchange<Q, S> {
        /**
         * Sends the message.
         *
         * @param timeout after which the attempt fails
         * @return the answer, or a {@link MillraceException} that tells whether the message was sent
         */
        CompletableFuture<S> with(Connections connections, HostPort address, Q message, Duration timeout);
    }

    /**
     * A success.
     *
     * @param retries how many attempts failed before
     * @param mayBeTwice whether one of these may have been applied as well
     */
    public record Reply<S>(S message, int retries, boolean mayBeTwice) {}

    private static final Duration ATTEMPT_TIMEOUT_MIN = Duration.ofMillis(10);

    private final Connections connections;
    private final RetryPolicy retryPolicy;
    private final ClientSettings settings;
    private final Timers timers;
    private final RandomGenerator random;
    private final MetadataCache metadata;
    /** Of each call without a result, what fails it when the client is closed. */
    private final Map<Object, Runnable> pending = new ConcurrentHashMap<>();
    /** So that not every client reads the same replica. */
    private final int replicaTurn;

    private volatile boolean closed;

    public Calls(ClientSettings settings, Connections connections, Timers timers, RandomGenerator random) {
        this.settings = settings;
        this.connections = connections;
        this.retryPolicy = settings.retryPolicy();
        this.timers = timers;
        this.random = random;
        this.replicaTurn = random.nextInt();
        this.metadata = new MetadataCache(settings.bootstrap(), settings.metadataMaxAge(), timers, this::askAbout);
    }

    public MetadataCache metadata() {
        return metadata;
    }

    /** For what may block. When the client is closed, whoever gives it something to do does it himself. */
    public Executor executor() {
        return task -> {
            try {
                connections.executor().execute(task);
            } catch (RejectedExecutionException e) {
                task.run();
            }
        };
    }

    /** Starts the call; the future, and never this, fails with a {@link MillraceException} that speaks for all attempts. */
    public <Q, S> CompletableFuture<Reply<S>> call(Request<Q, S> request) {
        try {
            return begin(request);
        } catch (RuntimeException | Error e) { // want of memory
            return CompletableFuture.failedFuture(ClientErrors.notSent(Futures.failure(e)));
        }
    }

    private <Q, S> CompletableFuture<Reply<S>> begin(Request<Q, S> request) {
        Attempts<Q, S> attempts = new Attempts<>(request);
        pending.put(attempts, attempts::abandon);
        Futures.then(attempts.result, reply -> pending.remove(attempts), failure -> pending.remove(attempts));
        if (closed) {
            attempts.result.completeExceptionally(closed());
        } else {
            attempts.next();
        }
        return attempts.result;
    }

    /** A read of any broker, which may be repeated, in the time that every call has. */
    public <Q, S> CompletableFuture<S> read(MethodDescriptor<Q, S> method, Q message) {
        return call(new Request<>(
                        method, message, Route.AnyBroker.ANY, true, settings.attemptTimeout(), settings.timeout()))
                .thenApply(Reply::message);
    }

    /** Asks one broker, once. */
    public <Q, S> CompletableFuture<S> once(HostPort address, MethodDescriptor<Q, S> method, Q message, Duration timeout) {
        CompletableFuture<S> answer = connections.call(address, method, message, timeout);
        Object key = new Object();
        pending.put(key, () -> answer.completeExceptionally(closed()));
        Futures.then(answer, done -> pending.remove(key), failure -> pending.remove(key));
        if (closed) {
            answer.completeExceptionally(closed());
        }
        return answer;
    }

    /**
     * For who waits for as long as it takes: if no broker has ever answered, the address is probably wrong.
     *
     * @param sinceNanos when he began
     * @throws MillraceException CONNECTION_FAILED, once the time for a first contact is over
     */
    public void checkThatThereIsACluster(long sinceNanos) {
        Duration patience = settings.firstContactTimeout();
        if (timers.nanoTime() - sinceNanos >= patience.toNanos() && connections.haveAllFailed(metadata.addresses())) {
            String addresses =
                    metadata.addresses().stream().map(HostPort::toString).collect(Collectors.joining(","));
            throw new MillraceException(
                    FailureReason.CONNECTION_FAILED,
                    "no broker has ever answered at " + addresses,
                    Map.of("address", addresses));
        }
    }

    /** Fails what is under way. */
    @Override
    public void close() {
        closed = true;
        pending.values().forEach(Runnable::run);
    }

    static MillraceException closed() {
        return new MillraceException(
                FailureReason.CLOSED, "the client was closed before the call was answered", Map.of());
    }

    private CompletableFuture<GetMetadataResponse> askAbout(String topic) {
        return read(
                ClusterServiceGrpc.getGetMetadataMethod(),
                GetMetadataRequest.newBuilder().addTopics(topic).build());
    }

    /** Told by a broker that does not lead, and has passed the request on. */
    private static OptionalInt leaderIn(Object answer) {
        if (answer instanceof FetchResponse fetched && fetched.hasLeader()) {
            return OptionalInt.of(fetched.getLeader());
        }
        return answer instanceof ProduceResponse produced && produced.hasLeader()
                ? OptionalInt.of(produced.getLeader())
                : OptionalInt.empty();
    }

    /** One call from its first attempt to its result. One attempt at a time, so only what {@link #abandon} looks at needs a lock. */
    private final class Attempts<Q, S> {
        final CompletableFuture<Reply<S>> result = new CompletableFuture<>();
        private final Request<Q, S> request;
        private final long startedNanos = timers.nanoTime();
        private int failures;
        private int inARow;
        private @Nullable FailureReason lastReason;
        private boolean anyOutcomeUnknown;
        /** An attempt has begun, and nobody has said what became of it. Guarded by this object, as the next. */
        private boolean underWay;

        private boolean abandoned;
        private boolean hintFollowed;
        private @Nullable HostPort hinted;
        private @Nullable HostPort lastAsked;

        Attempts(Request<Q, S> request) {
            this.request = request;
        }

        void next() {
            if (!result.isDone() && begin()) {
                orFail(this::attempt);
            }
        }

        /** Nobody else would end the call. */
        private void orFail(Runnable step) {
            try {
                step.run();
            } catch (RuntimeException | Error e) { // want of memory
                result.completeExceptionally(Futures.failure(e));
            }
        }

        private void attempt() {
            Duration timeout = attemptTimeout();
            HostPort address = choose();
            lastAsked = address;
            Futures.then(
                    exchangeWith(address, timeout),
                    message -> orFail(() -> {
                        noteLeader(message);
                        result.complete(new Reply<>(message, failures, anyOutcomeUnknown));
                    }),
                    failure -> orFail(() -> failed(address, failure)));
        }

        private synchronized boolean begin() {
            underWay = !abandoned;
            return underWay;
        }

        private synchronized void ended(MillraceException failure) {
            underWay = false;
            anyOutcomeUnknown |= failure.isOutcomeUnknown();
        }

        /** The client is closed. */
        void abandon() {
            MillraceException closed = closed();
            boolean mayBeApplied;
            synchronized (this) {
                abandoned = true;
                mayBeApplied = underWay || anyOutcomeUnknown;
            }
            result.completeExceptionally(ClientErrors.afterAttempts(closed, String.valueOf(closed.getMessage()), mayBeApplied));
        }

        /** An address that makes no sense to gRPC is one that cannot be reached. */
        private CompletableFuture<S> exchangeWith(HostPort address, Duration timeout) {
            try {
                return request.exchange().with(connections, address, request.message(), timeout);
            } catch (IllegalArgumentException e) {
                return CompletableFuture.failedFuture(new MillraceException(
                        FailureReason.CONNECTION_FAILED,
                        "cannot connect to " + address + ": " + e.getMessage(),
                        Map.of("address", address.toString()),
                        false,
                        null,
                        e));
            }
        }

        private void noteLeader(Object answer) {
            if (request.route() instanceof Route.Leader asked) {
                leaderIn(answer).ifPresent(broker -> metadata.leads(asked.topic(), asked.partition(), broker));
            }
        }

        private HostPort choose() {
            HostPort hint = hinted;
            hinted = null;
            if (hint != null) {
                return hint;
            }
            if (request.route() instanceof Route.Leader leader) {
                Optional<HostPort> address = metadata.leaderAddress(leader.topic(), leader.partition());
                if (address.isPresent() && !connections.isAvoided(address.get())) {
                    return address.get();
                }
            }
            if (request.route() instanceof Route.Replica replica) {
                Optional<HostPort> address = replicaAddress(replica);
                if (address.isPresent()) {
                    return address.get();
                }
            }
            return connections.pick(metadata.addresses(), lastAsked);
        }

        private Optional<HostPort> replicaAddress(Route.Replica replica) {
            String topic = replica.topic();
            int partition = replica.partition();
            return oneOf(metadata.replicaAddressesIn(settings.rack(), topic, partition))
                    .or(() -> oneOf(metadata.followerAddresses(topic, partition)))
                    .or(() -> oneOf(
                            metadata.leaderAddress(topic, partition).stream().toList()));
        }

        private Optional<HostPort> oneOf(List<HostPort> addresses) {
            List<HostPort> candidates = addresses.stream()
                    .filter(address -> !connections.isAvoided(address) && !address.equals(lastAsked))
                    .toList();
            return candidates.isEmpty()
                    ? Optional.empty()
                    : Optional.of(candidates.get(Math.floorMod(replicaTurn, candidates.size())));
        }

        private void failed(HostPort address, MillraceException failure) {
            failures++;
            inARow = failure.reason() == lastReason ? inARow + 1 : 1;
            lastReason = failure.reason();
            ended(failure);
            if (request.route() instanceof Route.Leader leader) {
                followHint(address, failure);
                boolean mayLeadElsewhere = failure.isRetriable() || RetryRules.mayBeStaleMetadata(failure);
                if (mayLeadElsewhere && failure.reason() != FailureReason.OVERLOADED) {
                    metadata.partitionFailed(leader.topic(), leader.partition(), address, failure);
                }
            }
            Optional<Duration> delay = hasNoCluster(failure)
                    ? Optional.empty()
                    : RetryRules.delayBeforeRetry(retryPolicy,
                            failure, failures, inARow, hinted != null, request.repeatable(), remaining(), random);
            if (delay.isEmpty()) {
                result.completeExceptionally(ClientErrors.afterAttempts(failure, describe(failure), anyOutcomeUnknown));
            } else if (delay.get().isZero()) {
                next();
            } else {
                timers.schedule(delay.get(), this::next);
            }
        }

        /** At once, but only once in a row: two brokers that each believe in the other must not make a tight loop. */
        private void followHint(HostPort address, MillraceException failure) {
            Optional<Hint> hint = Hint.in(failure).filter(h -> !h.address().equals(address));
            if (hint.isPresent() && !hintFollowed) {
                hinted = hint.get().address();
                hintFollowed = true;
            } else {
                hintFollowed = false;
            }
        }

        /** No address has ever answered, and none was left out: more likely a wrong address than an outage worth waiting for. */
        private boolean hasNoCluster(MillraceException failure) {
            return failure.reason() == FailureReason.CONNECTION_FAILED
                    && connections.haveAllFailed(metadata.addresses())
                    && elapsed().compareTo(settings.firstContactTimeout()) >= 0;
        }

        private String describe(MillraceException failure) {
            String message = String.valueOf(failure.getMessage());
            if (failures == 1 || !failure.isRetriable()) {
                return message;
            }
            return message + " (gave up after " + failures + " attempts in "
                    + Math.max(1, elapsed().toMillis()) + " ms)";
        }

        /** A timer may be late: the attempt that was promised is made all the same, if a short one. */
        private Duration attemptTimeout() {
            Duration remaining = remaining();
            if (remaining.compareTo(ATTEMPT_TIMEOUT_MIN) < 0) {
                return ATTEMPT_TIMEOUT_MIN;
            }
            return remaining.compareTo(request.attemptTimeout()) < 0 ? remaining : request.attemptTimeout();
        }

        private Duration elapsed() {
            return Duration.ofNanos(timers.nanoTime() - startedNanos);
        }

        private Duration remaining() {
            return request.timeout().minus(elapsed());
        }
    }
}
