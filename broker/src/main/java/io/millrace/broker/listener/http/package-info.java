/**
 * The HTTP API for monitoring and administration, a JSON codec over {@code broker.api}. {@code openapi.yaml} describes
 * it. {@code ManagementServer} owns the port and its limits, and also serves Akka Management's {@code /cluster} routes
 * and the bootstrap protocol. {@code ManagementRoutes} finds the endpoint and checks whether changes are allowed.
 *
 * <p>Responses and errors are JSON, with the same error reasons as in gRPC.
 */
@NullMarked
package io.millrace.broker.listener.http;

import org.jspecify.annotations.NullMarked;
