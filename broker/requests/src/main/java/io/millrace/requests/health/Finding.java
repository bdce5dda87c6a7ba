package io.millrace.requests.health;

/**
 * One occurrence of a problem.
 *
 * @param subject the affected partition, broker or replica
 * @param detail a human-readable description, which may differ between checks
 */
public record Finding(Problem problem, String subject, String detail) {}
