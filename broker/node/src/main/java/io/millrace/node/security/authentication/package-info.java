/**
 * The verification of passwords, client certificates and OAuth 2 bearer tokens, for all listeners. The result is a
 * {@link io.millrace.node.security.Session}. Password hashes, signatures and the download of an issuer's keys run on
 * this package's own threads, never on the caller's.
 */
@NullMarked
package io.millrace.node.security.authentication;

import org.jspecify.annotations.NullMarked;
