package io.millrace.requests.trace;

import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.ShareBackend;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;

/**
 * What the concurrent steps of one trace share. Thread-safe.
 *
 * @param deadlineMillis the end of the call, on the gateway's clock
 * @param warnings receives what is missing from the trace
 */
record TraceContext(ShareBackend backend, RequestContext caller, long deadlineMillis, Set<String> warnings) {
    private static final int GROUPS_MAX = 200;
    private static final long STEP_MILLIS_MAX = 5_000;

    /** Throws QUOTA_EXCEEDED if the caller has used up its fetch quota. */
    static TraceContext open(ShareBackend backend, RequestContext caller) {
        backend.fetchQuota().require(caller.principal(), 0);
        return new TraceContext(backend, caller, backend.deadline(caller), new ConcurrentSkipListSet<>());
    }

    long nowMillis() {
        return backend.nowMillis().getAsLong();
    }

    /** Returns the deadline of a step that starts now. It leaves half of the remaining time for the later steps. */
    long stepDeadlineMillis() {
        long now = nowMillis();
        return now + Math.min(STEP_MILLIS_MAX, (deadlineMillis - now) / 2);
    }

    /** Charges bytes that were read to the caller's fetch quota. */
    void charge(long bytes) {
        backend.fetchQuota().charge(caller.principal(), bytes);
    }

    /**
     * Merges the replies of all coordinators into the groups that the caller may describe, ordered by name.
     *
     * @param kind "consumer" or "share"
     * @param replies empty for each coordinator that is unavailable
     */
    <T> List<T> visibleGroups(String kind, List<Optional<List<T>>> replies, Function<T, String> name) {
        long missing = replies.stream().filter(Optional::isEmpty).count();
        if (missing > 0) {
            warnings.add("Some " + kind + " groups may be missing: " + missing + " of " + replies.size()
                    + " coordinators did not respond.");
        }
        List<T> groups = replies.stream()
                .flatMap(reply -> reply.orElse(List.of()).stream())
                .filter(group -> backend.access().allows(caller, Operation.DESCRIBE, Resource.group(name.apply(group))))
                .sorted(Comparator.comparing(name))
                .toList();
        if (groups.size() > GROUPS_MAX) {
            warnings.add("Only the first " + GROUPS_MAX + " of " + groups.size() + " " + kind + " groups are shown.");
        }
        return groups.subList(0, Math.min(GROUPS_MAX, groups.size()));
    }
}
