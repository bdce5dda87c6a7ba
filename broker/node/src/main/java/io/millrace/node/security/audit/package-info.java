/** The audit log, which records authentication failures, denials and administrative changes. */
@NullMarked
package io.millrace.node.security.audit;

import org.jspecify.annotations.NullMarked;
