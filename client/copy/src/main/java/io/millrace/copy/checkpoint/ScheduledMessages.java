package io.millrace.copy.checkpoint;

import com.google.common.collect.Lists;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The unfinished delayed and half messages of a checkpoint. A checkpoint has only their ids, in pages of bits. Each id
 * has two bits, of which one is set, depending on whether the message still waits for its producer's decision.
 *
 * <p>A <em>request</em> is a {@code StateItem} that lists up to {@value #IDS_PER_REQUEST} ids of one page. Pass it to
 * {@link #read} to get these messages, or to {@link CheckpointClient#write} to remove them from a standby.
 */
public final class ScheduledMessages {
    private static final int IDS_PER_REQUEST = 500;

    private ScheduledMessages() {}

    /** Returns requests for the messages that only the first checkpoint has. */
    public static List<StateItem> onlyIn(Checkpoint checkpoint, Checkpoint other) {
        return difference(checkpoint, other, false);
    }

    /** Like {@link #onlyIn}, but includes the half messages that are committed in only one of the two. */
    public static List<StateItem> changedIn(Checkpoint checkpoint, Checkpoint other) {
        return difference(checkpoint, other, true);
    }

    private static List<StateItem> difference(Checkpoint checkpoint, Checkpoint other, boolean comparesStatus) {
        Map<String, StateItem> otherPages = Checkpoints.itemsOf(other, StateItem.Kind.SCHEDULED);
        List<StateItem> requests = new ArrayList<>();
        Checkpoints.itemsOf(checkpoint, StateItem.Kind.SCHEDULED).forEach((name, page) -> {
            BitSet known = bitsOf(otherPages.get(name));
            BitSet added = bitsOf(page);
            added.andNot(known);
            List<Long> ids = added.stream()
                    .filter(bit -> comparesStatus || !known.get(bit ^ 1))
                    .mapToObj(bit -> numberOf(name) + bit / 2)
                    .toList();
            Lists.partition(ids, IDS_PER_REQUEST)
                    .forEach(part ->
                            requests.add(Checkpoints.keyOf(page).addAllIds(part).build()));
        });
        return requests;
    }

    /**
     * Reads the messages of a request with their records. Returns false if some have finished since the checkpoint.
     * They may have been delivered, so the checkpoint then needs {@link CheckpointClient#withLaterEnds}.
     */
    public static boolean read(CheckpointClient source, StateItem request, Consumer<StateEntry> sink) {
        int count = 0;
        for (List<Long> ids = request.getIdsList(); !ids.isEmpty(); ) {
            StateEntry entry =
                    readUnlessDeleted(source, Checkpoints.keyOf(request).addAllIds(ids));
            var found = entry.getScheduled().getMessagesList();
            if (found.isEmpty()) {
                break;
            }
            sink.accept(entry);
            count += found.size();
            long last = numberOf(found.get(found.size() - 1).getId());
            ids = ids.stream().filter(id -> id > last).toList();
        }
        return count == request.getIdsCount();
    }

    /**
     * Reads an item, and tolerates that its topic was deleted. The deletion has finished the scheduled messages of that
     * topic.
     */
    private static StateEntry readUnlessDeleted(CheckpointClient source, StateItem.Builder request) {
        try {
            return source.read(request).getEntries(0);
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_TOPIC) {
                throw e;
            }
            return StateEntry.getDefaultInstance();
        }
    }

    public static String topicOf(StateItem request) {
        return request.getName().substring(0, request.getName().indexOf(':'));
    }

    private static BitSet bitsOf(@Nullable StateItem page) {
        return page == null ? new BitSet() : BitSet.valueOf(page.getEncoded(0).asReadOnlyByteBuffer());
    }

    /** Returns the number in an id, which has the form {@code TOPIC:NUMBER}. */
    public static long numberOf(String id) {
        return Long.parseLong(id.substring(id.indexOf(':') + 1));
    }
}
