package io.millrace.cli.mirror.state;

import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.StateItem.Kind;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The copy of unfinished delayed and half messages. It compares pages of ids, and transfers only the difference. */
record ScheduledCopier(ClusterState source, ClusterState target) {
    private static final int IDS_PER_REQUEST = 500;

    /** A response has about 256 KiB, or one message. */
    private static final int TRANSFERS_MAX = 16;

    /**
     * Adds the messages that the standby lacks, and replaces the half messages that have been committed.
     *
     * @return the writes that remove the standby's messages that are not in {@code wanted}
     */
    List<StateItem> addMissing(Map<String, StateItem> wanted, Predicate<String> isCopied, List<String> problems) {
        Map<String, StateItem> current = target.refresh(Kind.SCHEDULED);
        var missing = new ArrayDeque<>(difference(wanted, current, isCopied, true));
        while (!missing.isEmpty()) {
            List<StateItem> reads = new ArrayList<>();
            while (!missing.isEmpty() && reads.size() < TRANSFERS_MAX) {
                reads.add(missing.remove());
            }
            List<StateItem> writes = new ArrayList<>();
            source.read(reads, (request, response) -> {
                var found = response.getEntries(0).getScheduled().getMessagesList();
                if (!found.isEmpty()) { // The others have finished since the export.
                    writes.add(
                            request.toBuilder().clearIds().mergeFrom(response).build());
                    long last = numberOf(found.get(found.size() - 1).getId());
                    missing.addAll(requests(
                            request.getName(), request.getIdsList().stream().filter(id -> id > last)));
                }
            });
            target.write(writes, problems);
        }
        return difference(current, wanted, isCopied, false);
    }

    /** Returns requests for the ids that only the first pages have, and optionally those with another status. */
    private static List<StateItem> difference(
            Map<String, StateItem> pages, Map<String, StateItem> others, Predicate<String> isCopied, boolean byStatus) {
        List<StateItem> requests = new ArrayList<>();
        pages.forEach((name, page) -> {
            if (isCopied.test(name.substring(0, name.indexOf(':')))) {
                BitSet other = bitsOf(others.get(name));
                BitSet own = bitsOf(page);
                own.andNot(other);
                long first = numberOf(name);
                IntStream bits = own.stream().filter(bit -> byStatus || !other.get(bit ^ 1));
                requests.addAll(requests(name, bits.mapToObj(bit -> first + bit / 2)));
            }
        });
        return requests;
    }

    private static List<StateItem> requests(String page, Stream<Long> ids) {
        StateItem request = ClusterState.item(Kind.SCHEDULED).setName(page).build();
        return ClusterState.pages(ids.toList(), IDS_PER_REQUEST).stream()
                .map(part -> request.toBuilder().addAllIds(part).build())
                .toList();
    }

    private static BitSet bitsOf(@Nullable StateItem page) {
        return page == null ? new BitSet() : BitSet.valueOf(page.getEncoded(0).asReadOnlyByteBuffer());
    }

    private static long numberOf(String id) {
        return Long.parseLong(id.substring(id.indexOf(':') + 1));
    }
}
