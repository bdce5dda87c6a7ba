/**
 * The security types that brokers, clients and tools share: principals, ACL rules, quotas, SCRAM credentials and
 * certificates. All cryptography comes from the JDK and from Bouncy Castle.
 */
@NullMarked
package io.millrace.protocol.security;

import org.jspecify.annotations.NullMarked;
