package io.millrace.raft.sim;

import java.io.IOException;

interface SimulatedProxy {
    boolean isPassive();

    boolean beforeOpen() throws IOException;

    void wakeSoon();

    void onProcessEnded();

    void afterCommand();
}
