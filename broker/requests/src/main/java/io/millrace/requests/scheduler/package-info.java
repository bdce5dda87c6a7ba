/** The operations on delayed messages and half messages: authorization, validation, quotas and responses. */
package io.millrace.requests.scheduler;
