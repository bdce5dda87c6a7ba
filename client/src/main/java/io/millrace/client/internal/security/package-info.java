/** TLS and credentials. Not part of the public API. */
@NullMarked
package io.millrace.client.internal.security;

import org.jspecify.annotations.NullMarked;
