package io.millrace.partition.hosting;

import java.util.OptionalInt;
import java.util.Set;

/** The Akka Cluster role {@code broker-<id>}, which maps a cluster member to its broker id. */
public final class BrokerRole {
    private static final String PREFIX = "broker-";

    private BrokerRole() {}

    public static String of(int brokerId) {
        return PREFIX + brokerId;
    }

    /** Returns the broker id encoded in these roles, or empty if there is none. */
    public static OptionalInt brokerIn(Set<String> roles) {
        for (String role : roles) {
            if (role.matches(PREFIX + "[0-9]{1,9}")) {
                return OptionalInt.of(Integer.parseInt(role.substring(PREFIX.length())));
            }
        }
        return OptionalInt.empty();
    }
}
