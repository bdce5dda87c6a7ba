package io.millrace.cli.mirror.state;

import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.cli.support.Text;
import io.millrace.client.admin.BackupAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.StateItem.Kind;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/** The items of one cluster, as {@code backup.proto} defines them. Only {@link #refresh} is not thread-safe. */
final class ClusterState {
    static final int CALLS_IN_FLIGHT_MAX = 64;

    private final BackupAdmin backups;

    /** The latest responses, by a request that includes the version of the item. */
    private final Map<Kind, Map<StateItem, StateItem>> cache = new EnumMap<>(Kind.class);

    ClusterState(BackupAdmin backups) {
        this.backups = backups;
    }

    static StateItem.Builder item(Kind kind) {
        return StateItem.newBuilder().setKind(kind);
    }

    /** Returns all items of a kind by name. It reads only those that have changed since the previous call. */
    Map<String, StateItem> refresh(Kind kind) {
        return refresh(List.of(kind)).getOrDefault(kind, Map.of());
    }

    Map<Kind, Map<String, StateItem>> refresh(List<Kind> kinds) {
        cache.remove(Kind.ROUTE); // A route fails without a new version.
        Map<StateItem, StateItem> items = new HashMap<>();
        List<StateItem> changed = new ArrayList<>();
        read(kinds.stream().map(kind -> item(kind).build()).toList(), (request, listing) -> listing.getVersionsMap()
                .forEach((name, version) -> {
                    StateItem key = request.toBuilder()
                            .setName(name)
                            .putVersions("", version)
                            .build();
                    Optional.ofNullable(
                                    cache.getOrDefault(key.getKind(), Map.of()).get(key))
                            .ifPresentOrElse(known -> items.put(key, known), () -> changed.add(key));
                }));
        read(changed, items::put);
        kinds.forEach(cache::remove);
        Map<Kind, Map<String, StateItem>> byName = new EnumMap<>(Kind.class);
        items.forEach((key, item) -> {
            cache.computeIfAbsent(key.getKind(), kind -> new HashMap<>()).put(key, item);
            byName.computeIfAbsent(key.getKind(), kind -> new TreeMap<>()).put(key.getName(), item);
        });
        return byName;
    }

    StateItem read(StateItem.Builder request) {
        return await(start(request.build(), false));
    }

    /** Reports each request with its response, in order. */
    void read(List<StateItem> requests, BiConsumer<StateItem, StateItem> results) {
        callAll(requests, false, (request, response) -> results.accept(request, await(response)));
    }

    /** Writes items in any order, and adds a problem for each one that is refused. */
    void write(List<StateItem> items, List<String> problems) {
        callAll(items, true, (item, response) -> {
            String kind = item.getKind().name().toLowerCase(Locale.ROOT).replace('_', ' ');
            attempt(kind + " " + item.getName(), problems, () -> await(response));
        });
    }

    /** Makes a change. A refusal becomes a problem, but an outage or the end of the session is thrown. */
    static void attempt(String what, List<String> problems, Runnable change) {
        try {
            change.run();
        } catch (MillraceException e) {
            ErrorCode code = e.errorCode();
            if (code.isRetriable()
                    || code.isOutcomeUnknown()
                    || code == ErrorCode.ROLE_CHANGED
                    || code == ErrorCode.CLOSED) {
                throw e;
            }
            problems.add(Text.printable("cannot copy " + what + ": " + e.getMessage()));
        }
    }

    static <T> List<List<T>> pages(List<T> all, int size) {
        return IntStream.iterate(0, from -> from < all.size(), from -> from + size)
                .mapToObj(from -> all.subList(from, Math.min(all.size(), from + size)))
                .toList();
    }

    private void callAll(List<StateItem> requests, boolean write, BiConsumer<StateItem, Future<Bytes>> results) {
        for (List<StateItem> page : pages(requests, CALLS_IN_FLIGHT_MAX)) {
            var responses = page.stream().map(it -> start(it, write)).toList().iterator();
            page.forEach(request -> results.accept(request, responses.next()));
        }
    }

    private Future<Bytes> start(StateItem request, boolean write) {
        return backups.copyState(Bytes.wrap(request.toByteArray()), write);
    }

    private static StateItem await(Future<Bytes> response) {
        try {
            return StateItem.parseFrom(response.get().asByteBuffer());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MillraceException(ErrorCode.INTERRUPTED, "interrupted while copying the state", Map.of());
        } catch (ExecutionException | InvalidProtocolBufferException e) {
            throw e.getCause() instanceof MillraceException failure ? failure : new IllegalStateException(e);
        }
    }
}
