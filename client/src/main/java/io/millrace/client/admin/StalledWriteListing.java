package io.millrace.client.admin;

import java.time.Duration;
import java.util.List;

/**
 * The records that the brokers have failed to write on behalf of queues, the scheduler, routes and transactions.
 *
 * @param writes one entry per record, up to 200 per coordinator
 * @param unavailableCoordinators the number of coordinators that did not respond, and whose writes are missing
 */
public record StalledWriteListing(List<StalledWrite> writes, int unavailableCoordinators) {
    /**
     * A record whose write is being retried. Immutable.
     *
     * @param id the id for {@link Admin#skipStalledWrite}
     * @param kind the kind of write, such as {@code dead-letter}, {@code scheduled-message} or {@code route}
     * @param owner the share group, route or transactional id; empty for the scheduler
     * @param source the record's topic, partition and offset, or the id of a scheduled message
     * @param target where the record should go
     * @param failingFor how long the write has been failing on its current coordinator
     * @param error the error of the latest attempt
     * @param skippable whether the record can be skipped
     */
    public record StalledWrite(
            String id,
            String kind,
            String owner,
            String source,
            String target,
            Duration failingFor,
            String error,
            boolean skippable) {}
}
