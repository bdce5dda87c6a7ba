/**
 * An in-process Millrace cluster for application tests. {@link io.millrace.testkit.EmbeddedCluster} runs one, three or
 * five real brokers in the test's JVM, with real sockets, files and elections.
 * {@link io.millrace.testkit.MillraceExtension} manages such a cluster for a JUnit 5 test class.
 *
 * <p>Parameters and results are never null.
 */
@NullMarked
package io.millrace.testkit;

import org.jspecify.annotations.NullMarked;
