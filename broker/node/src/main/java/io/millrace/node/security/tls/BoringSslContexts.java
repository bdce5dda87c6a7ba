package io.millrace.node.security.tls;

import io.millrace.common.net.EventLoops;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.TlsStores;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSslContextOption;
import io.netty.handler.ssl.OpenSslPrivateKeyMethod;
import io.netty.handler.ssl.OpenSslX509KeyManagerFactory;
import io.netty.handler.ssl.ReferenceCountedOpenSslContext;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.internal.tcnative.SSL;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * The BoringSSL contexts for one version of the TLS files. The JDK still verifies certificates and signs handshakes.
 *
 * <p>Sessions are never resumed, because Netty cannot limit the lifetime of a TLS 1.3 ticket. A context's native memory
 * is freed when this object is closed and all its engines are released. Thread-safe.
 */
final class BoringSslContexts implements AutoCloseable {
    enum Role {
        CLIENT_PORT,
        REPLICATION_SERVER,
        REPLICATION_CLIENT
    }

    /** Empty after {@link #close}. */
    private final Map<Role, ReferenceCountedOpenSslContext> contexts = new EnumMap<>(Role.class);

    /** Builds the contexts. The library must be loaded. */
    BoringSslContexts(TlsFiles files, Predicate<CertificateId> isRevoked) throws IOException, GeneralSecurityException {
        try {
            for (Role role : Role.values()) {
                contexts.put(role, build(role, files, isRevoked));
            }
        } catch (IOException | GeneralSecurityException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Returns a certificate with a key whose signatures BoringSSL does not accept, such as Ed25519 or P-521. */
    static Optional<X509Certificate> findUnsupported(TlsFiles files) {
        return Stream.of(files.identity().chain(), files.brokerAuthorities(), files.clientAuthorities())
                .flatMap(List::stream)
                .filter(certificate -> !supports(certificate.getPublicKey()))
                .findFirst();
    }

    static boolean supports(PublicKey key) {
        return key instanceof ECPublicKey ec
                ? ec.getParams().getOrder().bitLength() <= 384
                : key.getAlgorithm().equals("RSA");
    }

    private static ReferenceCountedOpenSslContext build(Role role, TlsFiles files, Predicate<CertificateId> isRevoked)
            throws IOException, GeneralSecurityException {
        var chain =
                OpenSslX509KeyManagerFactory.newKeyless(files.identity().chain().toArray(X509Certificate[]::new));
        SslContextBuilder builder = switch (role) {
            case CLIENT_PORT ->
                SslContextBuilder.forServer(chain)
                        .clientAuth(ClientAuth.OPTIONAL)
                        .applicationProtocolConfig(new ApplicationProtocolConfig(
                                ApplicationProtocolConfig.Protocol.ALPN,
                                ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                                ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                                ApplicationProtocolNames.HTTP_2));
            case REPLICATION_SERVER -> SslContextBuilder.forServer(chain).clientAuth(ClientAuth.REQUIRE);
            case REPLICATION_CLIENT ->
                SslContextBuilder.forClient().keyManager(chain).endpointIdentificationAlgorithm(null);
        };
        List<X509Certificate> clientAuthorities = role == Role.CLIENT_PORT ? files.clientAuthorities() : List.of();
        var context = (ReferenceCountedOpenSslContext) builder.sslProvider(SslProvider.OPENSSL_REFCNT)
                .trustManager(new CertificateTrust(files.brokerAuthorities(), clientAuthorities, isRevoked))
                .protocols(TlsStores.PROTOCOLS)
                .ciphers(TlsContexts.CIPHER_SUITES)
                // The key exchange runs on the event loop, so a client must not be able to choose the slow P-521.
                .option(OpenSslContextOption.GROUPS, new String[] {"x25519", "secp256r1", "secp384r1"})
                .option(OpenSslContextOption.USE_TASKS, true)
                .option(OpenSslContextOption.PRIVATE_KEY_METHOD, new HandshakeSigner(files.identity()))
                .build();
        context.sessionContext().setSessionCacheEnabled(false);
        return context;
    }

    /** Returns an engine that the caller must release, or empty after {@link #close}. A server passes no address. */
    synchronized Optional<SSLEngine> newEngine(Role role, @Nullable String host, int port) {
        return Optional.ofNullable(contexts.get(role)).map(context -> {
            var engine = (ReferenceCountedOpenSslEngine) context.newEngine(EventLoops.ALLOCATOR, host, port);
            SSL.setOptions(engine.sslPointer(), SSL.SSL_OP_NO_TICKET); // Netty enables tickets for each new engine
            return engine;
        });
    }

    @Override
    public synchronized void close() {
        contexts.values().forEach(ReferenceCountedOpenSslContext::release);
        contexts.clear();
    }

    /** A signer that runs as a handshake task. BoringSSL would sign on the event loop, for milliseconds with RSA. */
    private record HandshakeSigner(CertifiedKey identity) implements OpenSslPrivateKeyMethod {
        @Override
        public byte[] sign(SSLEngine engine, int scheme, byte[] input) throws GeneralSecurityException {
            // RFC 8446, section 4.2.3
            int bits = switch (scheme) {
                case 0x0401, 0x0403, 0x0804 -> 256;
                case 0x0501, 0x0503, 0x0805 -> 384;
                case 0x0601, 0x0603, 0x0806 -> 512;
                default -> throw new GeneralSecurityException("Unsupported TLS signature scheme " + scheme);
            };
            Signature signature;
            if (scheme >= 0x0804) {
                String hash = "SHA-" + bits;
                signature = Signature.getInstance("RSASSA-PSS");
                signature.setParameter(new PSSParameterSpec(hash, "MGF1", new MGF1ParameterSpec(hash), bits / 8, 1));
            } else {
                signature = Signature.getInstance("SHA" + bits + ((scheme & 0xff) == 1 ? "withRSA" : "withECDSA"));
            }
            signature.initSign(identity.key());
            signature.update(input);
            return signature.sign();
        }

        @Override
        public byte[] decrypt(SSLEngine engine, byte[] input) {
            throw new UnsupportedOperationException("No enabled cipher suite uses RSA key exchange");
        }
    }
}
