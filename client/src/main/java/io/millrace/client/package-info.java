/**
 * The Java client for Millrace. Start with {@code MillraceClient}, which creates the clients of the packages
 * {@code producer}, {@code consumer} and {@code admin}. The package {@code serialization} converts typed keys and
 * values, and {@code common} has the errors and shared settings.
 *
 * <p>Parameters and results are never null unless they are annotated with {@code @Nullable}.
 *
 * <p>The packages below {@code internal} are not part of the API and may change in any release.
 *
 * <p>The client depends on grpc-java and protobuf, but not on Akka. Jackson is optional. Application callbacks run on
 * the client's worker threads or on the calling thread, not on an I/O thread.
 */
@NullMarked
package io.millrace.client;

import org.jspecify.annotations.NullMarked;
