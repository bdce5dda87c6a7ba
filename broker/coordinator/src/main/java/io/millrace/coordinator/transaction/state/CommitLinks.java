package io.millrace.coordinator.transaction.state;

import io.millrace.protocol.v1.TransactionLinks;
import io.millrace.protocol.v1.TransactionLinks.Link;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The pairs of partitions and groups that a coordinator's recent commits have connected. A standby needs them to find
 * what depends on a partition that it cannot copy (docs/dev/recovery.md#stuck-partitions). They are not replicated.
 * Not thread-safe.
 */
final class CommitLinks {
    static final int LINKS_MAX = 4_096;

    /** The number of the latest commit that has used each link, in ascending order. */
    private final Map<Link, Long> latestCommits = new LinkedHashMap<>();

    /** The number of the latest commit of which a link has been evicted. */
    private long evictedCommit;

    void add(long commit, Participants participants) {
        List<String> names = Stream.concat(
                        participants.groups().stream().map(it -> "group " + it),
                        participants.partitions().stream().map(it -> it.topicId() + ":" + it.partition()))
                .toList();
        for (int i = 1; i < names.size(); i++) {
            Link link = Link.newBuilder()
                    .setFirst(names.get(0))
                    .setSecond(names.get(i))
                    .build();
            latestCommits.remove(link);
            latestCommits.put(link, commit);
            if (latestCommits.size() > LINKS_MAX) {
                var oldest = latestCommits.values().iterator();
                evictedCommit = oldest.next();
                oldest.remove();
            }
        }
    }

    /** Returns the links of all commits after the given one, or empty if some have been evicted. */
    Optional<TransactionLinks> after(long commit) {
        if (commit < evictedCommit) {
            return Optional.empty();
        }
        TransactionLinks.Builder links = TransactionLinks.newBuilder();
        latestCommits.forEach((link, latest) -> {
            if (latest > commit) {
                links.addLinks(link);
            }
        });
        return Optional.of(links.build());
    }
}
