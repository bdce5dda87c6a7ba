package io.millrace.broker;

import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SecuritySettings;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.security.tls.BrokerTls.CertificateFile;
import io.millrace.protocol.security.CertificateId;
import io.millrace.requests.health.Finding;
import io.millrace.requests.health.Problem;
import io.millrace.requests.metrics.TlsMeters;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The health problems and metrics of the broker's TLS files. Thread-safe. */
record TlsMonitoring(BrokerSettings settings, Optional<BrokerTls> tls) {
    void register(TlsMeters meters) {
        for (CertificateFile file : CertificateFile.values()) {
            meters.registerExpiry(
                    file.name().toLowerCase(Locale.ROOT),
                    () -> tls.map(
                            source -> source.firstToExpire(file).getNotAfter().toInstant()));
        }
        meters.registerRevocations(
                () -> tls.map(source -> source.revocations().entries().size()).orElse(0));
        meters.registerReloadFailure(() -> tls.flatMap(BrokerTls::reloadFailure).isPresent());
    }

    List<Finding> findings(Instant now) {
        if (tls.isEmpty()) {
            return List.of();
        }
        SecuritySettings.Tls files = settings.security().tls().orElseThrow();
        String broker = "broker " + settings.brokerId();
        List<Finding> findings = new ArrayList<>();
        CertificateId own = tls.get().ownCertificate();
        if (tls.get().revocations().contains(own)) {
            findings.add(new Finding(
                    Problem.CERTIFICATE_REVOKED, broker, "its certificate " + own.serialNumber() + " is revoked"));
        }
        tls.get().reloadFailure().ifPresent(why -> findings.add(new Finding(Problem.TLS_RELOAD_FAILED, broker, why)));
        for (CertificateFile file : CertificateFile.values()) {
            X509Certificate certificate = tls.get().firstToExpire(file);
            Instant expiry = certificate.getNotAfter().toInstant();
            boolean isConfigured =
                    file != CertificateFile.CLIENT_CA || files.clientCa().isPresent();
            if (isConfigured && now.plus(files.expiryWarning()).isAfter(expiry)) {
                boolean expired = now.isAfter(expiry);
                // An expired authority may only be left over from a rotation.
                boolean isCritical = expired && file == CertificateFile.CERTIFICATE;
                findings.add(new Finding(
                        isCritical ? Problem.CERTIFICATE_EXPIRED : Problem.CERTIFICATE_EXPIRING,
                        "tls." + file.name().toLowerCase(Locale.ROOT).replace('_', '-') + " of " + broker,
                        certificate.getSubjectX500Principal() + (expired ? " expired at " : " expires at ") + expiry));
            }
        }
        return findings;
    }
}
