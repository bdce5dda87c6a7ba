/** JSON Schema, from draft 4 to 2020-12. */
@NullMarked
package io.millrace.schema.json;

import org.jspecify.annotations.NullMarked;
