package io.millrace.coordinator.route.state;

/**
 * The numbers of source records by outcome. Records that do not match the filter are not counted.
 *
 * @param expired the offsets that were deleted before the route had processed them
 * @param lastRejection the reason for the latest rejected record, or empty
 */
public record RouteCounts(long routed, long filterFailures, long rejected, long expired, String lastRejection) {
    public static final RouteCounts NONE = new RouteCounts(0, 0, 0, 0, "");

    public RouteCounts plus(RouteCounts later) {
        return new RouteCounts(
                routed + later.routed,
                filterFailures + later.filterFailures,
                rejected + later.rejected,
                expired + later.expired,
                later.lastRejection.isEmpty() ? lastRejection : later.lastRejection);
    }
}
