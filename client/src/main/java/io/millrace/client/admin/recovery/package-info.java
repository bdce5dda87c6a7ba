/** The APIs for disaster recovery: backups and standby clusters. */
@NullMarked
package io.millrace.client.admin.recovery;

import org.jspecify.annotations.NullMarked;
