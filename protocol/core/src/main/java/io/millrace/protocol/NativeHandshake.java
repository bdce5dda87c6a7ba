package io.millrace.protocol;

/** The constants of the native protocol's handshake. {@code native.proto} describes the protocol. */
public final class NativeHandshake {
    /** The first four bytes in each direction: "MLRC" in ASCII, as a big-endian integer. */
    public static final int MAGIC = 0x4d4c5243;

    /** The highest protocol version that this build supports. */
    public static final int VERSION = 1;

    /** The size limit of a handshake request or response, without the magic and the length prefix. */
    public static final int BYTES_MAX = 16 * 1024;

    private NativeHandshake() {}
}
