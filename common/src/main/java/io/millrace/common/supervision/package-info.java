/** The exit of a broker that has lost a component which it cannot restart (docs/dev/architecture.md#supervision). */
@NullMarked
package io.millrace.common.supervision;

import org.jspecify.annotations.NullMarked;
