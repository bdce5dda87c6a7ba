/** The evaluation of the ACL rules in the cluster metadata. */
@NullMarked
package io.millrace.node.security.authorization;

import org.jspecify.annotations.NullMarked;
