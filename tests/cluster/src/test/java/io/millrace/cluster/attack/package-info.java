/**
 * Black-box tests that send hostile input to the ports of real broker processes. The attackers use plain sockets and
 * encode every protocol by hand, so they can send what no client library would.
 */
@org.jspecify.annotations.NullMarked
package io.millrace.cluster.attack;
