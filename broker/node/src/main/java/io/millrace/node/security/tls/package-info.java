/**
 * The broker's certificate and trusted authorities, for all four ports. Start with {@code BrokerTls}.
 *
 * <p>{@code TlsFiles} is the parsed content of the PEM files. {@code TlsContexts} validates it and builds the JDK's
 * contexts. {@code BoringSslContexts} has the faster ones of the client and replication ports. For both providers,
 * {@code CertificateTrust} decides which authorities may vouch for a certificate.
 */
@NullMarked
package io.millrace.node.security.tls;

import org.jspecify.annotations.NullMarked;
