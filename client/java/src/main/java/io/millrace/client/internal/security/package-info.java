/** TLS and credentials, for both gRPC and the native protocol. Not part of the public API. */
@NullMarked
package io.millrace.client.internal.security;

import org.jspecify.annotations.NullMarked;
