package io.millrace.node.security.authentication;

import io.millrace.node.security.Session;
import java.util.concurrent.CompletionStage;

/** The server's part of one SCRAM exchange (RFC 5802). It does not reveal whether the user exists. */
public interface ScramChallenge {
    /** Returns the salt in Base64. */
    String salt();

    int iterations();

    /** Checks the client's proof. The stage fails like that of {@link Authenticator#authenticate}. */
    CompletionStage<Session> verify(byte[] authMessage, byte[] clientProof);

    /** Returns the server's proof. It allows offline guessing, so send it only after {@link #verify} has succeeded. */
    byte[] serverSignature(byte[] authMessage);
}
