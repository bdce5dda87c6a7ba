/**
 * What the tests of all modules share. It is not a public API: applications use {@code io.millrace.testkit}.
 *
 * <pre>
 *  Await          waits for a condition
 *  Ports          reserves ports against all other tests on the machine
 *  ClusterLayout  the ports and settings of brokers on one machine
 *  Checkout       the files of the repository
 *  Scale          the seeds and mutants that one run covers
 * </pre>
 */
@NullMarked
package io.millrace.testing;

import org.jspecify.annotations.NullMarked;
