/**
 * The continuous copy of topics and their records, which keep their offsets
 * (docs/dev/recovery.md#imports-that-keep-offsets). Start with {@code RecordCopier}.
 */
@NullMarked
package io.millrace.copy.log;

import org.jspecify.annotations.NullMarked;
