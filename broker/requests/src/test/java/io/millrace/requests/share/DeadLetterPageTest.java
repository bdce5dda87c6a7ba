package io.millrace.requests.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import io.millrace.protocol.v1.Record;
import io.millrace.requests.share.DeadLetterPage.Bounds;
import io.millrace.requests.share.DeadLetterPage.Read;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class DeadLetterPageTest {
    private static final long END = 300;

    /** Segments with the offsets from 10 to {@link #END}. A letter's partition is its segment. */
    private record Log(int count, List<DeadLetter> open, int readSize) implements DeadLetterPage.Segments {
        @Override
        public CompletionStage<Bounds> bounds(int segment) {
            return CompletableFuture.completedFuture(new Bounds(10, END));
        }

        @Override
        public CompletionStage<Read> read(int segment, long from, long until) {
            long next = Math.min(until, from + readSize);
            List<DeadLetter> found = open.stream()
                    .filter(it -> it.getPartition() == segment)
                    .filter(it ->
                            it.getRecord().getOffset() >= from && it.getRecord().getOffset() < next)
                    .toList();
            return CompletableFuture.completedFuture(new Read(found, next));
        }

        ListDeadLettersResponse page(String token, int limit) {
            return new DeadLetterPage(this, token, limit)
                    .search()
                    .toCompletableFuture()
                    .join()
                    .build();
        }
    }

    private static DeadLetter letter(int segment, long offset) {
        return DeadLetter.newBuilder()
                .setPartition(segment)
                .setRecord(Record.newBuilder().setOffset(offset))
                .build();
    }

    @Test
    void pagesInBothDirectionsShowEachLetterOnce() {
        for (int seed = 0; seed < 60; seed++) {
            Random random = new Random(seed);
            int segments = 1 + random.nextInt(3);
            double density = List.of(0.01, 0.3, 1.0).get(seed % 3);
            List<DeadLetter> open = new ArrayList<>();
            for (int i = 0; i < segments; i++) {
                int segment = i;
                LongStream.range(10, END)
                        .filter(_ -> random.nextDouble() < density)
                        .forEach(offset -> open.add(letter(segment, offset)));
            }
            Log log = new Log(segments, open, List.of(1, 7, 2_000).get(random.nextInt(3)));
            int limit = 1 + random.nextInt(100);

            ListDeadLettersResponse page = log.page("", limit);
            List<DeadLetter> forwards = new ArrayList<>(page.getDeadLettersList());
            while (!page.getNextPageToken().isEmpty()) {
                page = log.page(page.getNextPageToken(), limit);
                forwards.addAll(page.getDeadLettersList());
            }
            List<DeadLetter> backwards = new ArrayList<>(page.getDeadLettersList());
            while (!page.getPreviousPageToken().isEmpty()) {
                page = log.page(page.getPreviousPageToken(), limit);
                assertThat(page.getDeadLettersCount()).isLessThanOrEqualTo(limit);
                backwards.addAll(0, page.getDeadLettersList());
            }

            assertThat(forwards).as("seed %d", seed).isEqualTo(open);
            assertThat(backwards).as("seed %d", seed).isEqualTo(open);
        }
    }

    @Test
    void emptiedLastPageLeadsBackToTheFirst() {
        List<DeadLetter> open = new ArrayList<>(List.of(letter(0, 11), letter(0, 12), letter(0, 13)));
        Log log = new Log(1, open, 2_000);
        ListDeadLettersResponse first = log.page("", 2);
        open.removeLast();

        ListDeadLettersResponse emptied = log.page(first.getNextPageToken(), 2);

        assertThat(emptied.getDeadLettersList()).isEmpty();
        assertThat(log.page(emptied.getPreviousPageToken(), 2)).isEqualTo(first);
        assertThatThrownBy(() -> log.page("1:2:3", 2)).hasMessageContaining("page_token");
    }
}
