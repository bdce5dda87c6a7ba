/** TCP proxies that cut or stall the connections between brokers, and those to an object store. */
@NullMarked
package io.millrace.cluster.proxy;

import org.jspecify.annotations.NullMarked;
