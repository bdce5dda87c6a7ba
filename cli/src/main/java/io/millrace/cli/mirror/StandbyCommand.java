package io.millrace.cli.mirror;

import io.millrace.cli.standby.PeerClients;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.StandbyAdmin.Status;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Peer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.kafka.common.KafkaException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The base class of the commands that change a cluster's role. It connects to the other cluster on demand. */
abstract class StandbyCommand extends ClientCommand {
    @Option(
            names = "--from",
            paramLabel = "HOST:PORT[,...]",
            description = "Brokers of the other cluster. Default: those that this cluster has recorded.")
    private String from = "";

    @Option(
            names = "--from-config",
            paramLabel = "FILE",
            description = "Kafka client properties for the other cluster, such as "
                    + "TLS and SASL. A Millrace needs a super user.")
    private @Nullable Path config;

    @Option(
            names = "--from-cluster-id",
            paramLabel = "ID",
            description = "Refuse unless the other cluster has this id.")
    private String expectedId = "";

    @Option(names = "--dry-run", description = "Check and print what would happen, and change nothing.")
    boolean dryRun;

    private @Nullable MillraceClient peerClient;

    StandbyCommand(Console console) {
        super(console);
    }

    abstract void run(ConnectedCluster here, Status own, Switchover switchover);

    @Override
    protected final void run(MillraceClient client) {
        Status own = client.standby().describe();
        from = from.isEmpty() ? own.role().peer().address() : from;
        String process = "pid " + ProcessHandle.current().pid() + ", run " + UUID.randomUUID();
        try (var here =
                new ConnectedCluster(client, "", version -> newCopierClient(own.clusterId(), version), timeout())) {
            run(here, own, new Switchover(here, process));
        } catch (RuntimeException thrown) {
            RuntimeException e = MirrorCommand.unwrap(thrown);
            throw e instanceof KafkaException ? MirrorCommand.sourceFailure(from, e) : e;
        } finally {
            disconnect();
        }
    }

    /** Replaces the connection to the other cluster. Returns empty if that is a Kafka. */
    final Optional<ConnectedCluster> connect(Duration timeout) {
        if (from.isEmpty()) {
            throw usageError("name the other cluster with --from");
        }
        disconnect();
        try {
            peerClient = PeerClients.connect(from, config, timeout).orElse(null);
        } catch (MillraceException e) {
            // The usual advice for this error concerns --bootstrap-server.
            throw new CliException(e.getMessage() + adviceIfUnreachable());
        }
        return Optional.ofNullable(peerClient).map(client -> {
            checkClusterId(client.standby().status().clusterId());
            return new ConnectedCluster(
                    client,
                    from,
                    version -> {
                        throw new IllegalStateException("a command copies only to its own cluster");
                    },
                    timeout);
        });
    }

    String adviceIfUnreachable() {
        return "";
    }

    final ConnectedCluster connectToMillrace() {
        return connect(timeout()).orElseThrow(() -> new CliException(from + " is not a Millrace 2.1 or later"));
    }

    private void disconnect() {
        if (peerClient != null) {
            peerClient.close();
            peerClient = null;
        }
    }

    final void checkClusterId(String actual) {
        Switchover.refuseIf(
                !expectedId.isEmpty() && !expectedId.equals(actual),
                "the other cluster has the id " + actual + ", not " + expectedId);
    }

    /** Completes the options, and returns the role with which this process becomes the copier. It changes nothing. */
    final ClusterRole checkCopier(
            Switchover switchover, Status own, Optional<ConnectedCluster> primary, MirrorOptions options) {
        options.validate(this);
        options.from = from;
        options.config = config;
        options.shortTopicIds = true;
        options.skipDeleted = true; // The primary does not have these records either.
        if (primary.isPresent()
                && (options.acls
                        || options.registry != null
                        || !Stream.of(options.topics, options.groups, options.subjects)
                                .allMatch(it -> it.pattern().equals(".*")))) {
            throw usageError("a standby copies everything from a Millrace; --topics, --groups, "
                    + "--acls and the options of the registry are for a Kafka");
        }
        try (SourceCluster source = new SourceCluster(options, timeout())) {
            Peer peer = new Peer(source.clusterId(), from);
            checkClusterId(peer.clusterId());
            return switchover.checkStart(
                    own, peer, primary.map(it -> it.describe().role()).orElse(ClusterRole.INITIAL));
        }
    }

    /** Makes the primary that this cluster has replaced read-only, or throws if it cannot be reached. */
    final void demoteOldPrimary(Switchover switchover, Duration timeout) {
        Optional<ConnectedCluster> old = connect(timeout);
        old.ifPresent(switchover::demote);
        console.report(
                old.isPresent()
                        ? "the old primary is read-only\n"
                        : "the old primary is a Kafka, which stays writable; keep its clients away\n");
    }
}
