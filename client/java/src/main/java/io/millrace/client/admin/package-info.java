/**
 * The API for managing topics, brokers and consumer groups. Start with {@code Admin}. The other types are its arguments
 * and results, which are records with public constructors.
 */
@NullMarked
package io.millrace.client.admin;

import org.jspecify.annotations.NullMarked;
