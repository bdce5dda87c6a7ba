/** The operations on users, ACL rules and quotas. */
@NullMarked
package io.millrace.requests.security;

import org.jspecify.annotations.NullMarked;
