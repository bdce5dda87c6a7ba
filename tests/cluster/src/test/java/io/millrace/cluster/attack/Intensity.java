package io.millrace.cluster.attack;

/**
 * The amount of work of a hostile tenant. It is counted in requests and bytes, and not in time.
 *
 * @param countMax the most elements that the search tries in an array
 * @param lengthMax the longest text or bytes that the search tries
 * @param repetitions how often each shape of a call is sent, within {@code bytesPerShape} and {@code elementsPerShape}
 * @param repeatsWhileHeapGrows whether these repetitions start again for as long as they enlarge the brokers' live heap
 * @param unreadConnections the connections for each call that never read their responses
 * @param longPolls the connections with a waiting SQS receive
 * @param sequenceFactor the factor for the repetitions of the {@link SequenceAttacks}
 * @param callsPerApplication after how many calls the {@link QuietTenant} starts a new application
 */
record Intensity(
        int countMax,
        int lengthMax,
        int repetitions,
        int bytesPerShape,
        int elementsPerShape,
        boolean repeatsWhileHeapGrows,
        int unreadConnections,
        int longPolls,
        int sequenceFactor,
        int callsPerApplication) {
    static final Intensity GATE = new Intensity(1 << 8, 1 << 20, 4, 1 << 18, 1 << 8, false, 1, 120, 1, 60);

    /** Twice its sizes exceed the limits of every request. */
    static final Intensity FULL = new Intensity(1 << 16, 1 << 22, 24, 8 << 20, 1 << 14, true, 2, 2_000, 4, 30);
}
