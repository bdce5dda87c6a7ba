/**
 * The continuous copy of topics and their records, which keep their offsets (decision 058). Start with
 * {@code RecordCopier}.
 */
@NullMarked
package io.millrace.copy.log;

import org.jspecify.annotations.NullMarked;
