package io.millrace.node;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataView;
import java.util.Optional;

/** A factory for metadata views that are caught up, and that only the test updates. */
public final class CaughtUpView {
    private CaughtUpView() {}

    public static MetadataView of(ClusterMetadata metadata) {
        MetadataView view = new MetadataView();
        change(view, metadata);
        return view;
    }

    public static void change(MetadataView view, ClusterMetadata metadata) {
        view.publish(new MetadataView.State(metadata, true, Optional.empty()));
    }
}
