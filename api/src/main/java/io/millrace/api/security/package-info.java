/** The operations on users, ACL rules and quotas. */
@NullMarked
package io.millrace.api.security;

import org.jspecify.annotations.NullMarked;
