package io.millrace.partition.replica.api;

/**
 * The number of proposals, produce requests and records that a replica has proposed as leader since it started. The
 * ratios show how well requests are batched.
 */
public record ProposalCounters(long proposals, long requests, long records) {
    public static final ProposalCounters NONE = new ProposalCounters(0, 0, 0);

    public ProposalCounters plus(int moreRequests, long moreRecords) {
        return new ProposalCounters(proposals + 1, requests + moreRequests, records + moreRecords);
    }
}
