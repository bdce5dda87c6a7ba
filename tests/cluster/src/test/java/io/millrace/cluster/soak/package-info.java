/**
 * The soak test, {@code bin/chaos --soak}: one cluster runs for hours under a steady load, and nothing may keep
 * growing. See docs/dev/soak-test.md.
 *
 * <pre>
 * Soak            runs the cluster, restarts one broker now and then, and gives the verdict
 * Tenants         creates and deletes users, and runs an application for each
 * MessageChecker  sends numbered messages through one application, and checks that they arrive
 * ProcessProbe    measures a JVM and a directory
 * Measurements    collects all series, and finds those that keep growing
 * Series          the samples of one quantity, and the rule for growth
 * SoakChart       draws the series
 * </pre>
 */
@NullMarked
package io.millrace.cluster.soak;

import org.jspecify.annotations.NullMarked;
