package io.millrace.protocol.security;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.DERUTF8String;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;

/**
 * A certificate authority (CA) that issues the certificates of brokers and clients, with EC P-256 keys. The
 * certificates follow RFC 5280, so that strict verifiers accept them. It needs Bouncy Castle on the class path.
 */
public final class CertificateAuthority {
    /** How long before its creation a certificate should become valid, because the clocks of hosts differ. */
    public static final Duration CLOCK_SKEW = Duration.ofHours(1);

    /** RFC 5280 limits a common name to 64 characters. */
    private static final Pattern CLIENT_NAME = Pattern.compile("[A-Za-z0-9._@-]{1,64}");

    private static final int HOST_LENGTH_MAX = 253;
    private static final String LABEL = "[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?";
    /** The last label must not be a number, which would be a mistyped IP address. */
    private static final Pattern HOST_NAME = Pattern.compile("(\\*\\.)?(" + LABEL + "\\.)*(?![0-9]+$)" + LABEL);

    private static final SecureRandom RANDOM = new SecureRandom();

    private final CertifiedKey own;

    private CertificateAuthority(CertifiedKey own) {
        this.own = own;
    }

    /** Creates a self-signed authority that cannot have subordinate authorities. */
    public static CertificateAuthority create(String name, Duration validity) {
        Instant now = Instant.now();
        try {
            KeyPair keys = newKeyPair();
            X500Name subject = subject(name);
            X509v3CertificateBuilder builder = builder(
                            subject, subject, keys, now.minus(CLOCK_SKEW), now.plus(validity))
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
                    .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
            X509Certificate certificate = new JcaX509CertificateConverter()
                    .getCertificate(
                            builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate())));
            return new CertificateAuthority(new CertifiedKey(keys.getPrivate(), List.of(certificate)));
        } catch (GeneralSecurityException | IOException | OperatorCreationException e) {
            throw new IllegalStateException("Cannot create a certificate authority: " + e.getMessage(), e);
        }
    }

    /** Reads an authority from PEM files. The first certificate must be the one of the key. */
    public static CertificateAuthority load(Path certificateFile, Path keyFile) throws IOException {
        CertifiedKey own = CertifiedKey.read(certificateFile, keyFile);
        if (own.certificate().getBasicConstraints() < 0) {
            throw new IOException("The first certificate in " + certificateFile + " is not a CA certificate");
        }
        return new CertificateAuthority(own);
    }

    /** Returns the authority's own key and certificate. */
    public CertifiedKey certifiedKey() {
        return own;
    }

    /**
     * Issues a certificate with which a broker serves clients and connects to other brokers.
     *
     * @param hosts the DNS names and IP addresses at which clients reach the broker; at least one
     * @throws IllegalArgumentException if the id is negative or a host is invalid
     */
    public CertifiedKey issueBroker(int id, List<String> hosts, Instant notBefore, Instant notAfter) {
        if (id < 0) {
            throw new IllegalArgumentException("Invalid broker id " + id + ": it must not be negative");
        }
        if (hosts.isEmpty()) {
            throw new IllegalArgumentException("The certificate of broker " + id + " needs at least one host name");
        }
        List<GeneralName> names = new ArrayList<>();
        hosts.stream().distinct().forEach(host -> names.add(hostName(host)));
        names.add(new GeneralName(GeneralName.uniformResourceIdentifier, CertificateIdentity.BROKER_URI_PREFIX + id));
        KeyPurposeId[] purposes = {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
        return issue("Millrace broker " + id, names, purposes, notBefore, notAfter);
    }

    /**
     * Issues a certificate with which a client authenticates as {@code User:NAME}. A server cannot use it.
     *
     * @throws IllegalArgumentException if the name is invalid or reserved
     */
    public CertifiedKey issueClient(String name, Instant notBefore, Instant notAfter) {
        if (!CLIENT_NAME.matcher(name).matches() || CertificateIdentity.isReserved(name)) {
            throw new IllegalArgumentException("Invalid client name '" + name
                    + "': use 1 to 64 letters, digits and the characters . _ @ -, and not ANONYMOUS");
        }
        return issue(name, List.of(), new KeyPurposeId[] {KeyPurposeId.id_kp_clientAuth}, notBefore, notAfter);
    }

    private CertifiedKey issue(
            String commonName, List<GeneralName> names, KeyPurposeId[] purposes, Instant notBefore, Instant notAfter) {
        try {
            KeyPair keys = newKeyPair();
            X509CertificateHolder issuer = new JcaX509CertificateHolder(own.certificate());
            X509v3CertificateBuilder builder = builder(
                            issuer.getSubject(), subject(commonName), keys, notBefore, notAfter)
                    .addExtension(Extension.authorityKeyIdentifier, false, keyIdentifier(issuer))
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
                    .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                    .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
            if (!names.isEmpty()) {
                builder.addExtension(
                        Extension.subjectAlternativeName, false, new GeneralNames(names.toArray(GeneralName[]::new)));
            }
            List<X509Certificate> chain = new ArrayList<>();
            chain.add(new JcaX509CertificateConverter()
                    .getCertificate(
                            builder.build(new JcaContentSignerBuilder(own.signatureAlgorithm()).build(own.key()))));
            own.chain().stream()
                    .takeWhile(authority ->
                            !authority.getSubjectX500Principal().equals(authority.getIssuerX500Principal()))
                    .forEach(chain::add);
            return new CertifiedKey(keys.getPrivate(), chain);
        } catch (GeneralSecurityException | IOException | OperatorCreationException e) {
            throw new IllegalStateException("Cannot issue a certificate for " + commonName + ": " + e.getMessage(), e);
        }
    }

    private static X509v3CertificateBuilder builder(
            X500Name issuer, X500Name subject, KeyPair keys, Instant notBefore, Instant notAfter)
            throws GeneralSecurityException, IOException {
        if (!notAfter.isAfter(notBefore)) {
            throw new IllegalArgumentException("A certificate cannot be valid from " + notBefore + " to " + notAfter);
        }
        BigInteger serial = new BigInteger(127, RANDOM).add(BigInteger.ONE);
        return new JcaX509v3CertificateBuilder(
                        issuer, serial, Date.from(notBefore), Date.from(notAfter), subject, keys.getPublic())
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(keys.getPublic()));
    }

    private static AuthorityKeyIdentifier keyIdentifier(X509CertificateHolder issuer) throws GeneralSecurityException {
        SubjectKeyIdentifier declared = SubjectKeyIdentifier.fromExtensions(issuer.getExtensions());
        return declared != null
                ? new AuthorityKeyIdentifier(declared.getKeyIdentifier())
                : new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(issuer.getSubjectPublicKeyInfo());
    }

    /** Passes the name as an ASN.1 value, so that it is never parsed as a distinguished name. */
    private static X500Name subject(String commonName) {
        return new X500NameBuilder()
                .addRDN(BCStyle.CN, new DERUTF8String(commonName))
                .build();
    }

    private static GeneralName hostName(String host) {
        if (IPAddress.isValid(host)) {
            return new GeneralName(GeneralName.iPAddress, host);
        }
        if (host.length() > HOST_LENGTH_MAX || !HOST_NAME.matcher(host).matches()) {
            throw new IllegalArgumentException(
                    "Invalid host '" + host + "': use a DNS name or an IP address, without a port");
        }
        return new GeneralName(GeneralName.dNSName, host);
    }

    private static KeyPair newKeyPair() throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        return generator.generateKeyPair();
    }
}
