package io.millrace.coordinator.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Parser;
import com.google.protobuf.StringValue;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.errors.ApiError;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.standby.ClusterRole;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/** A minimal coordinator for tests of the runtime: a map of strings. A stored value starts with an equals sign. */
final class KeyValueCoordinator
        implements CoordinatorType<StringValue, KeyValueCoordinator.Pair, StringValue>,
                RecordCodec<KeyValueCoordinator.Pair> {
    record Pair(String key, String value) {}

    /** The first word of a command. The second is a key. */
    enum Verb {
        /** Takes any number of keys, each followed by its value. */
        PUT,
        GET,
        /** Waits for the next value of a key. */
        AWAIT,
        /** Stores {@code pending}, and waits for the next value. It must not be repeated. */
        PUT_AND_AWAIT,
        /** Stores {@code pending}. The key has an effect, also after loading, until its value changes. */
        START,
        /** Clears the state, and then throws. */
        CRASH,
        /** Changes the key, and then detects a violated invariant. */
        VIOLATE;

        StringValue of(String... words) {
            return StringValue.of(name() + " " + String.join(" ", words));
        }
    }

    record Finished(String key) implements Effect.Result {}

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
    record Attempt(Effect effect, CompletableFuture<Optional<Effect.Result>> result) {}

    final BlockingQueue<Attempt> attempts = new LinkedBlockingQueue<>();

    @Override
    public CompletionStage<Optional<Effect.Result>> perform(Effect effect) {
        Attempt attempt = new Attempt(effect, new CompletableFuture<>());
        attempts.add(attempt);
        return attempt.result();
    }

    @Override
    public String topic() {
        return "__values";
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.GROUPS;
    }

    @Override
    public RecordCodec<Pair> records() {
        return this;
    }

    @Override
    public Parser<StringValue> commands() {
        return StringValue.parser();
    }

    @Override
    public Loader<StringValue, Pair, StringValue> newLoader() {
        return new Values();
    }

    @Override
    public StringValue rejected(ApiError error) {
        return StringValue.of(error.getClass().getSimpleName());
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
            implements Loader<StringValue, Pair, StringValue>, CoordinatorStateMachine<StringValue, Pair, StringValue> {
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
        public Decision<Pair, StringValue> handle(StringValue command, long nowMillis) {
            String[] words = command.getValue().split(" ", -1);
            String key = words[1];
            return switch (Verb.valueOf(words[0])) {
                case PUT -> reply(put(Arrays.copyOfRange(words, 1, words.length)), "");
                case GET -> reply(StateChange.none(), values.getOrDefault(key, ""));
                case AWAIT -> defer(StateChange.none(), new Decision.Deferral(key, 60_000));
                case PUT_AND_AWAIT -> defer(put(key, "pending"), new Decision.Deferral(key, 60_000, false));
                case START ->
                    reply(new StateChange<>(put(key, "pending").records(), List.of(), List.of(new Finish(key))), "");
                case CRASH -> {
                    values.clear();
                    throw new IllegalStateException("a planted bug");
                }
                case VIOLATE -> {
                    StateChange<Pair, StringValue> change = put(key, "wrong");
                    InvariantViolation.check(false, key, "a planted violation");
                    yield reply(change, "");
                }
            };
        }

        @Override
        public StateChange<Pair, StringValue> effectEnded(Effect.Result result, long nowMillis) {
            return put(((Finished) result).key(), "done");
        }

        private StateChange<Pair, StringValue> put(String... words) {
            List<Pair> pairs = new ArrayList<>();
            List<StateChange.Completion<StringValue>> completions = new ArrayList<>();
            for (int i = 0; i < words.length; i += 2) {
                pairs.add(new Pair(words[i], words[i + 1]));
                completions.add(new StateChange.Completion<>(words[i], StringValue.of(words[i + 1])));
            }
            pairs.forEach(this::replay);
            return new StateChange<>(pairs, completions);
        }

        private static Decision<Pair, StringValue> reply(StateChange<Pair, StringValue> change, String value) {
            return new Decision<>(change, StringValue.of(value), Optional.empty());
        }

        private static Decision<Pair, StringValue> defer(
                StateChange<Pair, StringValue> change, Decision.Deferral deferral) {
            return new Decision<>(change, StringValue.of("fallback"), Optional.of(deferral));
        }

        @Override
        public StateChange<Pair, StringValue> metadataChanged(ClusterMetadata metadata, long nowMillis) {
            List<Effect> unfinished = values.keySet().stream()
                    .filter(key -> !resumed && "pending".equals(values.get(key)))
                    .<Effect>map(Finish::new)
                    .toList();
            resumed = true;
            long index = metadata.appliedIndex();
            List<Pair> records = index == 0
                    ? List.of()
                    : put("metadata", Long.toString(index)).records();
            return new StateChange<>(records, List.of(), unfinished);
        }

        @Override
        public boolean isAllowedIn(ClusterRole.Kind readOnlyRole, StringValue command) {
            return false;
        }

        @Override
        public Stream<String> items() {
            return values.keySet().stream();
        }

        @Override
        public Stream<String> itemsChangedBy(String key, Pair record) {
            return Stream.of(key);
        }

        /** The value of the key {@code deadline} is the next deadline. The timer removes that key, even if early. */
        @Override
        public OptionalLong nextDeadlineMillis() {
            String deadline = values.get("deadline");
            return deadline == null ? OptionalLong.empty() : OptionalLong.of(Long.parseLong(deadline));
        }

        @Override
        public StateChange<Pair, StringValue> expire(long nowMillis) {
            values.remove("deadline");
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
