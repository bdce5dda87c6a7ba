package io.millrace.raft.model;

/**
 * The start of a term in a log. The entries from {@code firstIndex} up to the next term start were created in
 * {@code term}.
 */
public record TermStart(long term, long firstIndex) {}
