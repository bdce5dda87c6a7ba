package io.millrace.controller.metadata;

import java.util.List;
import java.util.stream.Stream;

/**
 * What the metadata group has decided about the Akka cluster (docs/dev/membership.md#akka-membership). A boot id
 * names one run of a broker.
 *
 * @param generation the number of times that the Akka cluster has been started; only the latest hosts the controller
 * @param seedBootId the first member of this generation
 * @param downedBootIds the members that were most recently downed in this generation, oldest first
 */
public record MemberDecisions(long generation, long seedBootId, List<Long> downedBootIds) {
    public static final MemberDecisions NONE = new MemberDecisions(0, 0, List.of());

    /** All replicas must agree on this limit, so it must never change. */
    private static final int DOWNED_MAX = 1_024;

    public MemberDecisions {
        downedBootIds = List.copyOf(downedBootIds);
    }

    public boolean isDowned(long bootId) {
        return downedBootIds.contains(bootId);
    }

    /**
     * Applies a command. It has no effect if it is for another generation, or if a downed member has proposed to down
     * others. Suppose that A and B cannot reach each other, and each proposes to down the other. The proposal that
     * commits first takes effect and the second is ignored, so one of the two remains a member.
     */
    public MemberDecisions apply(MetadataCommand.MemberChange change) {
        if (change.generation() != generation) {
            return this;
        } else if (change instanceof MetadataCommand.StartGeneration start) {
            return new MemberDecisions(generation + 1, start.seedBootId(), List.of());
        } else if (change instanceof MetadataCommand.DownMembers down) {
            if (isDowned(down.proposerBootId())) {
                return this;
            }
            List<Long> all = Stream.concat(downedBootIds.stream(), down.bootIds().stream())
                    .distinct()
                    .toList();
            return new MemberDecisions(
                    generation, seedBootId, all.subList(Math.max(0, all.size() - DOWNED_MAX), all.size()));
        }
        throw new IllegalStateException("Unhandled change: " + change);
    }
}
