package io.millrace.samples.operations;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.DescribeStandbyRequest;
import io.millrace.protocol.v1.StandbyRole;
import io.millrace.protocol.v1.StandbyServiceGrpc;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;

/** A sample that chooses the cluster to write to. Each argument has the addresses of one cluster of a pair. */
public final class FindPrimarySample {
    private FindPrimarySample() {}

    public static void main(String[] args) {
        String primary = "";
        long epoch = -1;
        // Repeat this search when a write fails with NOT_PRIMARY, or when the primary stays unreachable.
        for (String cluster : args.length > 0 ? List.of(args) : List.of(Sample.bootstrap(args))) {
            try (MillraceClient client = MillraceClient.builder()
                    .bootstrap(cluster)
                    .firstContactTimeout(Duration.ofSeconds(3))
                    .build()) {
                StandbyRole role = client.call(
                                StandbyServiceGrpc.getDescribeStandbyMethod(),
                                DescribeStandbyRequest.getDefaultInstance())
                        .getRole();
                // A primary that was cut off during a failover still accepts writes, but has the lower epoch.
                if (role.getKind() == StandbyRole.Kind.PRIMARY && role.getEpoch() > epoch) {
                    primary = cluster;
                    epoch = role.getEpoch();
                }
            } catch (MillraceException e) {
                System.out.println("Skipping " + cluster + ": " + e.getMessage());
            }
        }
        Sample.require(epoch >= 0, "a cluster accepts writes");
        System.out.println("The primary is at " + primary + ", in epoch " + epoch);
    }
}
