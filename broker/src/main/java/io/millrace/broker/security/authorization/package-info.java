/** The evaluation of the ACL rules in the cluster metadata. */
@NullMarked
package io.millrace.broker.security.authorization;

import org.jspecify.annotations.NullMarked;
