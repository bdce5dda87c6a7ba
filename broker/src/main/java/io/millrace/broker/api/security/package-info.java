/** The operations on users, ACL rules and quotas. */
@NullMarked
package io.millrace.broker.api.security;

import org.jspecify.annotations.NullMarked;
