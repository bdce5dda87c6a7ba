/** Adapters between the generated protobuf messages and the rest of the code, which does not depend on them. */
@NullMarked
package io.millrace.protocol.protobuf;

import org.jspecify.annotations.NullMarked;
