package io.millrace.protocol.record;

/** A failure to load the library of a compression codec. It is a fault of the environment, not of the data. */
public final class CompressionUnavailableException extends RuntimeException {
    private static final long serialVersionUID = 1;

    CompressionUnavailableException(Compression compression, Error cause) {
        super(
                "cannot load the " + compression + " library (" + cause + "). It is unpacked into java.io.tmpdir ("
                        + System.getProperty("java.io.tmpdir") + "), which must be writable and not mounted noexec."
                        + " Start Java with -Djava.io.tmpdir=DIRECTORY to use another directory."
                        + " After a NoSuchMethodError, exclude the older version that another dependency brings",
                cause);
    }
}
