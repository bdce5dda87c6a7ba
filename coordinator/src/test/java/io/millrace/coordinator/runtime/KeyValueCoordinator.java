package io.millrace.coordinator.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.LongFunction;

/** A minimal coordinator for tests of the runtime: a map of strings. A stored value starts with an equals sign. */
final class KeyValueCoordinator
        implements CoordinatorType<KeyValueCoordinator.Command, KeyValueCoordinator.Pair, KeyValueCoordinator.Reply>,
                RecordCodec<KeyValueCoordinator.Pair> {
    record Pair(String key, String value) {}

    sealed interface Command {}

    record Put(List<Pair> pairs) implements Command {}

    record Get(String key) implements Command {}

    /** Waits for the next value of a key. */
    record Await(String key) implements Command {}

    /** Stores {@code pending}, and waits for the next value. It must not be repeated. */
    record PutAndAwait(String key) implements Command {}

    /** Clears the state, and then throws. */
    record Crash() implements Command {}

    /** Stores {@code pending}. The key has an effect, also after loading, until its value changes. */
    record Start(String key) implements Command {}

    record Finish(String key) implements Effect {
        @Override
        public int recordCount() {
            return 1;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            return new Description("finish", "", "topic", key, "");
        }
    }

    /** An attempt at an effect, which the test completes. */
    record Attempt(Effect effect, CompletableFuture<Optional<Command>> result) {}

    sealed interface Reply {}

    record Value(String value) implements Reply {}

    private final CoordinatorJson<Command, Reply> messages = new CoordinatorJson<>(Command.class, Reply.class);

    final BlockingQueue<Attempt> attempts = new LinkedBlockingQueue<>();

    @Override
    public CompletionStage<Optional<Command>> perform(Effect effect) {
        Attempt attempt = new Attempt(effect, new CompletableFuture<>());
        attempts.add(attempt);
        return attempt.result();
    }

    @Override
    public String topic() {
        return "__values";
    }

    @Override
    public RecordCodec<Pair> records() {
        return this;
    }

    @Override
    public CoordinatorJson<Command, Reply> messages() {
        return messages;
    }

    @Override
    public Loader<Command, Pair, Reply> newLoader() {
        return new Values();
    }

    @Override
    public Reply rejected(ApiError error) {
        return new Value(error.getClass().getSimpleName());
    }

    @Override
    public String key(Pair record) {
        return record.key();
    }

    @Override
    public Bytes encode(Pair record) {
        return Bytes.wrap(("=" + record.value()).getBytes(UTF_8));
    }

    @Override
    public Optional<Pair> decode(String key, Bytes value) throws IOException {
        String text = new String(value.unsafeArray(), value.unsafeOffset(), value.size(), UTF_8);
        return switch (text.charAt(0)) {
            case '=' -> Optional.of(new Pair(key, text.substring(1)));
            case '?' -> Optional.empty();
            default -> throw new IOException("malformed");
        };
    }

    @Override
    public Pair damaged(String key) {
        return new Pair(key, "damaged");
    }

    private static final class Values
            implements Loader<Command, Pair, Reply>, CoordinatorStateMachine<Command, Pair, Reply> {
        private final TreeMap<String, String> values = new TreeMap<>();
        private boolean resumed;

        @Override
        public void replay(Pair record) {
            values.put(record.key(), record.value());
        }

        @Override
        public Values finish(long nowMillis) {
            return this;
        }

        @Override
        public Decision<Pair, Reply> handle(Command command, long nowMillis) {
            if (command instanceof Put put) {
                put.pairs().forEach(this::replay);
                List<StateChange.Completion<Reply>> completions = put.pairs().stream()
                        .map(pair -> new StateChange.Completion<Reply>(pair.key(), new Value(pair.value())))
                        .toList();
                return new Decision<>(new StateChange<>(put.pairs(), completions), new Value(""), Optional.empty());
            } else if (command instanceof Start start) {
                Pair pending = new Pair(start.key(), "pending");
                replay(pending);
                return new Decision<>(
                        new StateChange<>(List.of(pending), List.of(), List.of(new Finish(start.key()))),
                        new Value(""),
                        Optional.empty());
            } else if (command instanceof PutAndAwait await) {
                Pair pending = new Pair(await.key(), "pending");
                replay(pending);
                return new Decision<>(
                        new StateChange<>(List.of(pending), List.of()),
                        new Value("fallback"),
                        Optional.of(new Decision.Deferral(await.key(), 60_000, false)));
            } else if (command instanceof Get get) {
                return new Decision<>(
                        StateChange.none(), new Value(values.getOrDefault(get.key(), "")), Optional.empty());
            } else if (command instanceof Await await) {
                return new Decision<>(
                        StateChange.none(),
                        new Value("fallback"),
                        Optional.of(new Decision.Deferral(await.key(), 60_000)));
            }
            values.clear();
            throw new IllegalStateException("a planted bug");
        }

        @Override
        public StateChange<Pair, Reply> metadataChanged(ClusterMetadata metadata, long nowMillis) {
            List<Effect> unfinished = values.keySet().stream()
                    .filter(key -> !resumed && "pending".equals(values.get(key)))
                    .<Effect>map(Finish::new)
                    .toList();
            resumed = true;
            return new StateChange<>(List.of(), List.of(), unfinished);
        }

        @Override
        public OptionalLong nextDeadlineMillis() {
            return OptionalLong.empty();
        }

        @Override
        public StateChange<Pair, Reply> expire(long nowMillis) {
            return StateChange.none();
        }

        @Override
        public Optional<String> keyAfter(String key) {
            return Optional.ofNullable(values.higherKey(key));
        }

        @Override
        public List<Pair> snapshot(String key) {
            return List.of(new Pair(key, values.getOrDefault(key, "")));
        }
    }
}
