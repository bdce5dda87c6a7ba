/** Apache Avro schemas and their binary encoding. */
@NullMarked
package io.millrace.schema.avro;

import org.jspecify.annotations.NullMarked;
