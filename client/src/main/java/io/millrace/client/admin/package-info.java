/**
 * The API for managing topics and consumer groups. Start with {@code Admin}. The other types are its arguments and
 * results, which are records with public constructors. Operators' calls have no types here: {@code MillraceClient.call}
 * takes and returns their protobuf messages.
 *
 * <p>Users, ACLs and routes are managed here too. Schemas are in the subpackage {@code schema}. For backups and
 * standby clusters, use {@code MillraceClient.call}.
 */
@NullMarked
package io.millrace.client.admin;

import org.jspecify.annotations.NullMarked;
