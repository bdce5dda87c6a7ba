package io.millrace.benchmarks.cluster;

/**
 * One system's result for one scenario.
 *
 * @param repetition the number of the repetition, starting at 0
 */
record Measurement(int repetition, Scenario scenario, SystemUnderTest system, TaskResult result) {}
