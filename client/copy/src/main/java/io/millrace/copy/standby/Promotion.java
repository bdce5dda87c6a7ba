package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;
import static io.millrace.copy.standby.StandbyMessages.roleOf;

import io.millrace.client.common.MillraceException;
import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** The commands {@code standby promote}, which is a planned switch, and {@code standby resume}, which undoes one. */
public record Promotion(ClusterPair pair, boolean dryRun) {
    static final String IS_PRIMARY = "this cluster is the primary; point the clients at it";

    /** @param ignoresProblems whether to switch even if state other than records cannot be copied */
    public void run(boolean ignoresProblems) {
        ClusterRole role = roleOf(pair.own);
        CopyListener listener = pair.listener;
        boolean isDone = role.acceptsWrites() && role.epoch() > 0;
        if (isDone || role.kind() == Kind.PROMOTING) {
            pair.checkPeerId(role.peer().clusterId());
            refuseIf(
                    role.offsetGap() > 0,
                    "this cluster has left its primary in a failover, which can lose records; see 'millrace"
                            + " standby failover'");
            if (!isDone && !dryRun) {
                pair.switchover.becomePrimary(role, 0, Switchover.Cut.KEEP_ALL);
            }
            listener.onResult(
                    isDone ? "this cluster is already the primary" : dryRun ? "would finish the switch" : IS_PRIMARY);
            return;
        }
        Switchover.requireKind(role, Kind.STANDBY);
        Optional<ConnectedCluster> primary =
                pair.connect(pair.options.timeout(), ". If the primary is lost, use 'millrace standby failover'");
        ClusterRole held = pair.checkCopier(pair.own, primary);
        if (dryRun) {
            pair.own.getProgress().getProblemsList().forEach(listener::onWarning);
            listener.onResult("would copy the rest from " + held.peer()
                    + (primary.isPresent() ? ", make it read-only," : ",") + " and make this cluster the primary");
            return;
        }
        if (primary.filter(it -> roleOf(it.describe()).kind() == Kind.DEMOTED).isPresent()) {
            listener.onWarning("both clusters are read-only until this command succeeds, or 'millrace standby resume'"
                    + " runs on the old primary");
        }
        Consumer<List<String>> check = problems -> {
            problems.stream().distinct().forEach(listener::onWarning);
            refuseIf(
                    !problems.isEmpty() && !ignoresProblems,
                    "the copy is incomplete; fix the problems above, or use --ignore-problems");
        };
        try (var lease = new CopierLease(
                        new StandbyClient(pair.here.client()), held, new CopyProgress(primary.isPresent()), listener);
                var session = pair.openSession(lease, primary, /* isPromoting= */ true)) {
            listener.onResult("catching up with " + held.peer());
            check.accept(session.catchUp());
            if (primary.isPresent()) {
                switchFrom(primary.get(), held, () -> check.accept(session.drain()));
            } else {
                check.accept(session.drainIdle());
                pair.switchover.becomePrimary(held, 0, Switchover.Cut.KEEP_ALL);
            }
        }
        listener.onResult(IS_PRIMARY);
        primary.ifPresent(
                old -> listener.onResult("to make the old primary its standby, run 'millrace standby failback' there"));
    }

    private void switchFrom(ConnectedCluster primary, ClusterRole held, Runnable drain) {
        pair.listener.onResult("making the primary read-only");
        try {
            pair.switchover.promote(held, primary, drain);
        } catch (RuntimeException e) {
            String outcome = "the switch was undone, and the old primary accepts writes";
            try {
                new Switchover(primary, pair.switchover.process()).resume(Optional.of(pair.here), false);
            } catch (CopyException | MillraceException failed) {
                outcome = "both clusters may be read-only; repeat this command, or run 'millrace standby"
                        + " resume' on the old primary";
            }
            pair.listener.onWarning(outcome);
            throw e;
        }
    }

    /**
     * Makes this demoted primary writable again. With {@code force}, it does not check that the other one is a standby.
     */
    public void undo(boolean force) {
        ClusterRole role = roleOf(pair.own);
        Switchover.requireKind(role, Kind.DEMOTED, Kind.PRIMARY);
        if (!role.acceptsWrites()) {
            pair.checkPeerId(role.peer().clusterId());
            pair.switchover.resume(force ? Optional.empty() : Optional.of(pair.connectToMillrace()), dryRun);
        }
        pair.listener.onResult(dryRun ? "this cluster would accept writes" : "this cluster accepts writes");
    }
}
