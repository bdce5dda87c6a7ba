package io.millrace.protocol.security;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.util.List;

/**
 * A private key with its certificate.
 *
 * @param chain the key's certificate, followed by the certificates of any intermediate authorities
 */
public record CertifiedKey(PrivateKey key, List<X509Certificate> chain) {
    public CertifiedKey {
        chain = List.copyOf(chain);
        if (chain.isEmpty()) {
            throw new IllegalArgumentException("A certificate chain must not be empty");
        }
    }

    /**
     * Reads two PEM files, which may be the same file. It does not check the issuer or the validity period.
     *
     * @throws IOException if a file is missing or damaged, or the key does not belong to the first certificate
     */
    public static CertifiedKey read(Path certificateFile, Path keyFile) throws IOException {
        List<X509Certificate> chain = Pem.readCertificates(certificateFile);
        CertifiedKey read = new CertifiedKey(Pem.readPrivateKey(keyFile), chain);
        if (!read.keyMatchesCertificate()) {
            throw new IOException(
                    "The private key in " + keyFile + " does not match the first certificate in " + certificateFile);
        }
        return read;
    }

    /** Creates or replaces two PEM files, each atomically. The key file has mode 0600. */
    public void write(Path certificateFile, Path keyFile) throws IOException {
        Pem.writePrivateKey(keyFile, key);
        Pem.writeCertificates(certificateFile, chain);
    }

    /** Returns the key's own certificate. */
    public X509Certificate certificate() {
        return chain.get(0);
    }

    String signatureAlgorithm() {
        return switch (key.getAlgorithm()) {
            case "EC" -> "SHA256withECDSA";
            case "RSA" -> "SHA256withRSA";
            default -> key.getAlgorithm();
        };
    }

    private boolean keyMatchesCertificate() {
        byte[] message = {1};
        try {
            Signature signer = Signature.getInstance(signatureAlgorithm());
            signer.initSign(key);
            signer.update(message);
            Signature verifier = Signature.getInstance(signatureAlgorithm());
            verifier.initVerify(certificate().getPublicKey());
            verifier.update(message);
            return verifier.verify(signer.sign());
        } catch (GeneralSecurityException e) {
            return false; // The keys have different algorithms or sizes.
        }
    }

    @Override
    public String toString() {
        return "CertifiedKey[" + certificate().getSubjectX500Principal() + "]";
    }
}
