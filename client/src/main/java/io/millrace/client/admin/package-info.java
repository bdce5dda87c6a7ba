/**
 * The API for managing topics, brokers and consumer groups. Start with {@code Admin}. The other types are its arguments
 * and results, which are records with public constructors.
 *
 * <p>Users, ACLs and routes are managed here too. Schemas are in the subpackage {@code schema}. For backups and
 * standby clusters, use {@code MillraceClient.call}.
 */
@NullMarked
package io.millrace.client.admin;

import org.jspecify.annotations.NullMarked;
