package io.millrace.partition.raft;

/** When the voters that a majority can do without are sent an entry that comes alone (decision 029). What is committed is the same in each case. */
public enum Sparing {
    /** At once, as all others. */
    OFF,
    /**
     * As soon as any member has it on disk. So they are not in the way of the first majority where members share processors or a disk, and they stand in
     * for a member that is slow one write later.
     */
    BRIEFLY,
    /** Along with the next entry that does not come alone, or after {@link RaftSettings#commitNoticeMillis}: they write several at once. */
    ON
}
