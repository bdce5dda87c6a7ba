/**
 * The implementation of {@code Admin}. {@code DefaultAdmin} sends the requests, and {@code AdminResponses} converts the
 * responses. Not part of the API.
 */
@NullMarked
package io.millrace.client.internal.admin;

import org.jspecify.annotations.NullMarked;
