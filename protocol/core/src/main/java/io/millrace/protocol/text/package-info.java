/** The reading of text that users supply, such as passwords, schemas and records, and its escaping for terminals. */
@NullMarked
package io.millrace.protocol.text;

import org.jspecify.annotations.NullMarked;
