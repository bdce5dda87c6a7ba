package io.millrace.objectstore;

import java.io.IOException;

/** The store has no object with the requested key. */
public final class MissingObjectException extends IOException {
    private static final long serialVersionUID = 1;

    public MissingObjectException(String url) {
        super("the object " + url + " does not exist");
    }
}
