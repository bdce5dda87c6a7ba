/**
 * The HTTP API for monitoring and administration. It shares Akka Management's port with {@code /cluster/members}, and
 * {@code openapi.yaml} describes it. Start with {@code ManagementRoutes}, which finds the endpoint, checks whether
 * changes are allowed, and maps errors.
 *
 * <p>Responses and errors are JSON, with the same error reasons as in gRPC. Most data comes from the local metadata.
 * The status of a replica is requested from its broker with a timeout, so a broker that is down cannot block a
 * response.
 */
@NullMarked
package io.millrace.broker.listener.http;

import org.jspecify.annotations.NullMarked;
