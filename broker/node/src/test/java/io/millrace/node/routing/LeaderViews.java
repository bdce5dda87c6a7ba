package io.millrace.node.routing;

import io.millrace.protocol.PartitionKey;

/** A factory of leader views for the tests of other packages. */
public final class LeaderViews {
    private LeaderViews() {}

    public static LeaderView of(PartitionKey partition, Leader leader) {
        LeaderView view = new LeaderView();
        view.leaders().put(partition, leader);
        return view;
    }
}
