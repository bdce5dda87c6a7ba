/**
 * The verification of passwords, client certificates and OAuth 2 bearer tokens, for all listeners. The result is a
 * {@link io.millrace.broker.security.Session}. Password hashes, signatures and the download of an issuer's keys run on
 * this package's own threads, never on the caller's.
 */
@NullMarked
package io.millrace.broker.security.authentication;

import org.jspecify.annotations.NullMarked;
