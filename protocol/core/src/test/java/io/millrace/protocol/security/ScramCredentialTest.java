package io.millrace.protocol.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Base64;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.apache.kafka.common.security.scram.internals.ScramFormatter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ScramCredentialTest {
    private static final Base64.Decoder BASE64 = Base64.getDecoder();
    private static final String KEY = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

    /** Verifies the client's proof and computes the server's signature, as in section 3 of the RFC. */
    @Test
    void keysCompleteTheExchangeOfRfc7677() throws Exception {
        String salt = "W22ZaJ0SNY7soEsUEjb6gQ==";
        String nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        String exchange = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=" + salt + ",i=4096,c=biws,r=" + nonce;
        ScramCredential credential =
                ScramCredential.derive(ScramMechanism.SCRAM_SHA_256, "pencil", BASE64.decode(salt), 4_096);

        byte[] clientKey = BASE64.decode("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        byte[] clientSignature = hmac(credential.storedKey(), exchange);
        for (int i = 0; i < clientKey.length; i++) {
            clientKey[i] ^= clientSignature[i];
        }

        assertThat(MessageDigest.getInstance("SHA-256").digest(clientKey))
                .isEqualTo(BASE64.decode(credential.storedKey()));
        assertThat(hmac(credential.serverKey(), exchange))
                .isEqualTo(BASE64.decode("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
    }

    private static byte[] hmac(String key, String text) throws Exception {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(BASE64.decode(key), "HmacSHA256"));
        return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
    }

    @ParameterizedTest
    @EnumSource(ScramMechanism.class)
    void keysEqualThoseOfKafka(ScramMechanism mechanism) throws Exception {
        String password = "p\u00e4ss w\u00f6rd \ud83d\ude00";
        ScramCredential ours = ScramCredential.create(mechanism, password);
        var kafka = new ScramFormatter(org.apache.kafka.common.security.scram.internals.ScramMechanism.forMechanismName(
                mechanism.mechanismName()));
        byte[] salted = kafka.saltedPassword(password, BASE64.decode(ours.salt()), ours.iterations());

        assertThat(BASE64.decode(ours.storedKey())).isEqualTo(kafka.storedKey(kafka.clientKey(salted)));
        assertThat(BASE64.decode(ours.serverKey())).isEqualTo(kafka.serverKey(salted));
    }

    @Test
    void matchesOnlyItsPasswordAfterEncoding() {
        ScramCredential created = ScramCredential.create(ScramMechanism.SCRAM_SHA_256, "password");
        ScramCredential decoded = ScramCredential.decode(created.encode());

        assertThat(decoded).isEqualTo(created).isNotEqualTo(ScramCredential.create(created.mechanism(), "password"));
        assertThat(decoded.matches("password")).isTrue();
        assertThat(decoded.matches("Password")).isFalse();
        assertThat(decoded.matches("")).isFalse();
        assertThat(decoded.toString()).doesNotContain(created.salt(), created.storedKey(), created.serverKey());
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 7, 257})
    void passwordLengthIsBounded(int length) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> ScramCredential.createAll("x".repeat(length)))
                .withMessageContaining("8 to 256");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                KEY,
                "SCRAM-SHA-1$4096:c2FsdA==$" + KEY + ":" + KEY,
                "SCRAM-SHA-512$4096:c2FsdA==$" + KEY + ":" + KEY,
                "SCRAM-SHA-256$1:c2FsdA==$" + KEY + ":" + KEY,
                "SCRAM-SHA-256$999999999:c2FsdA==$" + KEY + ":" + KEY,
                "SCRAM-SHA-256$4096:c2F!dA==$" + KEY + ":" + KEY
            })
    void malformedCredentialIsRejectedWithoutQuotingIt(String text) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> ScramCredential.decode(text))
                .withMessageNotContaining("AAAA");
    }
}
