package io.millrace.protocol.protobuf;

import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.v1.RevokedCertificate;

/** Conversions between a {@link CertificateId} and its message. */
public final class CertificateConversions {
    private CertificateConversions() {}

    /** Converts a message, and throws like {@link CertificateId#parse}. */
    public static CertificateId fromProto(RevokedCertificate message) {
        return CertificateId.parse(message.getSerialNumber(), message.getIssuer());
    }

    public static RevokedCertificate toProto(CertificateId id) {
        return RevokedCertificate.newBuilder()
                .setSerialNumber(id.serialNumber())
                .setIssuer(id.issuer())
                .build();
    }
}
