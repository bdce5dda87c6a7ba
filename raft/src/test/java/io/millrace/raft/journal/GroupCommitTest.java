package io.millrace.raft.journal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.iq80.leveldb.WriteBatch;
import org.junit.jupiter.api.Test;

@SuppressWarnings("FutureReturnValueIgnored") // Some writes exist only to fill a batch.
class GroupCommitTest {
    /** Tasks stay queued until the test runs them. */
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();

    private final List<List<String>> flushed = new ArrayList<>();
    private List<String> group = List.of();
    private boolean diskFails;

    private final GroupCommit commits = new GroupCommit(this::flush, tasks::add);

    @SuppressWarnings("NullAway") // No batch is needed, because the changes only record that they were called.
    private void flush(Consumer<WriteBatch> content) {
        group = new ArrayList<>();
        content.accept(null);
        if (diskFails) {
            throw new IllegalStateException("simulated disk failure");
        }
        flushed.add(group);
    }

    private CompletableFuture<Void> write(String name) {
        return commits.write(batch -> group.add(name)).toCompletableFuture();
    }

    @Test
    void pendingWritesShareOneFsyncInArrivalOrder() {
        CompletableFuture<Void> first = write("a");
        CompletableFuture<Void> second = write("b");
        write("c");
        assertThat(tasks).as("one drain task for all writes").hasSize(1);
        assertThat(second).isNotDone();
        tasks.remove().run();
        assertThat(flushed).containsExactly(List.of("a", "b", "c"));
        assertThat(first).isCompleted();
        assertThat(second).isCompleted();
    }

    @Test
    void writesArrivingDuringFsyncGoIntoNextBatchOfSameTask() {
        assertThat(commits.write(batch -> {
                    group.add("a");
                    write("b");
                    write("c");
                }))
                .isNotNull();
        tasks.remove().run();
        assertThat(flushed).containsExactly(List.of("a"), List.of("b", "c"));
        assertThat(tasks).isEmpty();
        write("d");
        assertThat(tasks).as("a new drain task after the first has finished").hasSize(1);
    }

    @Test
    void failingChangeDoesNotAffectOtherWrites() {
        CompletableFuture<Void> first = write("a");
        CompletableFuture<Void> broken = commits.write(batch -> {
                    throw new IllegalStateException("the row to delete is corrupt");
                })
                .toCompletableFuture();
        CompletableFuture<Void> second = write("b");
        tasks.remove().run();
        assertThat(flushed).containsExactly(List.of("a", "b"));
        assertThat(broken).isCompletedExceptionally();
        assertThat(first).isCompleted();
        assertThat(second).isCompleted();
    }

    @Test
    void allWritesFailAfterDiskFailure() {
        diskFails = true;
        CompletableFuture<Void> failed = write("a");
        tasks.remove().run();
        assertThat(failed).isCompletedExceptionally();
        diskFails = false;
        CompletableFuture<Void> later = write("b");
        tasks.remove().run();
        assertThat(later).isCompletedExceptionally();
        assertThat(flushed).isEmpty();
    }
}
