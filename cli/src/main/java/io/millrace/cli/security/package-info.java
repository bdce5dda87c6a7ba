/** The commands that create certificates and that manage users, ACLs and quotas. */
@NullMarked
package io.millrace.cli.security;

import org.jspecify.annotations.NullMarked;
