package io.millrace.requests.share;

import static io.millrace.requests.group.GroupRequestValidator.check;

import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The search for one page of dead letters, forwards or backwards from a page token. The letters are in several
 * <i>segments</i>, which are partitions in a fixed order. One thread uses it at a time.
 *
 * <p>A log can only be read forwards, so a backward search reads windows that end where the previous one began. It
 * shrinks a window that one read does not cover.
 */
final class DeadLetterPage {
    /** Bounds the work for a page. It counts the reads and the lookups of segments. */
    private static final int STEPS_MAX = 12;

    private static final Pattern TOKEN = Pattern.compile("(b?)(?:([0-9]{1,6}):)?([0-9]{0,18})");

    /** An offset behind the end of every segment, which fits into a token. */
    private static final long END = 999_999_999_999_999_999L;

    /** The offsets of a segment that can have open letters. The end is exclusive. */
    record Bounds(long start, long end) {}

    /**
     * @param letters the open letters that match the request, in ascending order
     * @param nextOffset the offset up to which the read is complete
     */
    record Read(List<DeadLetter> letters, long nextOffset) {}

    interface Segments {
        int count();

        CompletionStage<Bounds> bounds(int segment);

        /** Reads at least one offset, and at most up to {@code until}, which is exclusive. */
        CompletionStage<Read> read(int segment, long from, long until);
    }

    /** The place directly before an offset. */
    private record Position(int segment, long offset) {
        String token(boolean backwards) {
            return (backwards ? "b" : "") + (segment == 0 ? "" : segment + ":") + offset;
        }
    }

    private record Found(int segment, DeadLetter letter) {
        Position position() {
            return new Position(segment, letter.getRecord().getOffset());
        }
    }

    private final Segments segments;
    private final int limit;
    private final boolean isFirst;
    private final boolean backwards;
    private final Position origin;

    /** In the order of the search. One more than the limit shows that another page follows. */
    private final List<Found> found = new ArrayList<>();

    private Position position;
    private long windowSize;
    private int steps;

    DeadLetterPage(Segments segments, String token, int limit) {
        Matcher parts = parse(token);
        this.segments = segments;
        this.limit = limit;
        this.isFirst = token.isEmpty();
        this.backwards = !parts.group(1).isEmpty();
        int segment = parts.group(2) == null ? 0 : Integer.parseInt(parts.group(2));
        this.origin = new Position(segment, Long.parseLong("0" + parts.group(3)));
        // The group may have lost its dead-letter queue since the token was made.
        this.position = backwards && segment >= segments.count() ? new Position(segments.count() - 1, END) : origin;
        this.windowSize = limit + 1L;
    }

    /** Throws {@code INVALID_REQUEST} if a token is malformed. */
    static Matcher parse(String token) {
        Matcher parts = TOKEN.matcher(token);
        check(parts.matches(), "page_token", "must be a next_page_token, a previous_page_token, or empty");
        return parts;
    }

    CompletionStage<ListDeadLettersResponse.Builder> search() {
        return searchSegments().thenApply(_ -> toResponse());
    }

    private boolean hasMoreSegments() {
        return position.segment() >= 0 && position.segment() < segments.count();
    }

    private boolean mayContinue() {
        return found.size() <= limit && steps < STEPS_MAX;
    }

    private CompletionStage<Void> searchSegments() {
        if (!hasMoreSegments() || !mayContinue()) {
            return CompletableFuture.completedFuture(null);
        }
        steps++;
        return segments.bounds(position.segment()).thenCompose(this::searchWithin);
    }

    private CompletionStage<Void> searchWithin(Bounds bounds) {
        int segment = position.segment();
        long offset =
                backwards ? Math.min(position.offset(), bounds.end()) : Math.max(position.offset(), bounds.start());
        if (backwards ? offset <= bounds.start() : offset >= bounds.end()) {
            position = backwards ? new Position(segment - 1, END) : new Position(segment + 1, 0);
            return searchSegments();
        } else if (!mayContinue()) {
            return CompletableFuture.completedFuture(null);
        }
        steps++;
        long from = backwards ? Math.max(bounds.start(), offset - windowSize) : offset;
        return segments.read(segment, from, backwards ? offset : bounds.end()).thenCompose(read -> {
            if (!backwards) {
                add(read.letters(), read.nextOffset());
            } else if (read.nextOffset() >= offset) {
                add(read.letters().reversed(), from);
                windowSize = Math.min(END, 4 * windowSize);
            } else {
                // The smaller window would be complete if its letters were like those of this read.
                windowSize = Math.max(1, Math.min(read.nextOffset() - from, (offset - from) / 2));
                steps -= position.equals(origin) && offset - from > 1 ? 1 : 0; // Each page must make progress.
            }
            return searchWithin(bounds);
        });
    }

    private void add(List<DeadLetter> letters, long nextOffset) {
        letters.forEach(letter -> found.add(new Found(position.segment(), letter)));
        position = new Position(position.segment(), nextOffset);
    }

    private ListDeadLettersResponse.Builder toResponse() {
        List<Found> shown = found.subList(0, Math.min(limit, found.size()));
        String onward = hasMoreSegments() ? position.token(backwards) : "";
        if (found.size() > limit) {
            onward = (backwards ? shown.getLast() : found.get(limit)).position().token(backwards);
        }
        String back = isFirst ? "" : origin.token(!backwards);
        return ListDeadLettersResponse.newBuilder()
                .addAllDeadLetters((backwards ? shown.reversed() : shown)
                        .stream().map(Found::letter).toList())
                .setNextPageToken(backwards ? back : onward)
                .setPreviousPageToken(backwards ? onward : back);
    }
}
