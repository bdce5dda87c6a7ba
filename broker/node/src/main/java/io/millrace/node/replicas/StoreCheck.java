package io.millrace.node.replicas;

import io.millrace.objectstore.ObjectStores;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The check that a broker's object store works, and that the other brokers use the same one. For that, each broker
 * keeps an empty marker object in the store. One check may run at a time.
 */
final class StoreCheck {
    static final String DIRECTORY = "checks/";

    private static final Logger LOG = LoggerFactory.getLogger(StoreCheck.class);

    private final BrokerStore store;
    private final int brokerId;
    private Set<Integer> missingBefore = Set.of();
    private volatile Set<Integer> marked = Set.of();
    private volatile Optional<String> problem = Optional.empty();

    StoreCheck(BrokerStore store, int brokerId) {
        this.store = store;
        this.brokerId = brokerId;
    }

    /** Returns what the last check has found. Thread-safe. */
    Optional<String> problem() {
        return problem;
    }

    /**
     * Returns whether the last successful check found the markers of most registered brokers. Thread-safe.
     *
     * <p>A majority of the live brokers would not be enough. An isolated broker sees only itself as alive, so it would
     * take a directory on its own disk for the shared store.
     */
    boolean isShared(Set<Integer> registered) {
        return registered.stream().filter(marked::contains).count() > registered.size() / 2;
    }

    /**
     * Runs the check, which blocks. Returns false if it should be repeated soon.
     *
     * @param isInUse whether a topic is tiered. Until then, the operator may be adding the store to one broker after
     *     another. Afterwards, a missing directory is not created again, because it may only be unmounted.
     */
    boolean run(String clusterId, Set<Integer> registered, Set<Integer> live, boolean isInUse) {
        Optional<String> found;
        try {
            if (isInUse) {
                ObjectStores.check(store, DIRECTORY);
            } else {
                store.initialize();
            }
            readMarkers(DIRECTORY + clusterId + "/");
            found = reportMissing(!isInUse ? Set.of() : isShared(registered) ? live : registered);
        } catch (IOException e) {
            found = Optional.of(String.valueOf(e.getMessage()));
        }
        if (found.isPresent() && problem.isEmpty()) {
            LOG.warn("The check of the object store failed, and will be repeated: {}", found.get());
        } else if (found.isEmpty() && problem.isPresent()) {
            LOG.info("The object store {} works again", store.urlOf(""));
        }
        problem = found;
        return found.isEmpty() && missingBefore.isEmpty();
    }

    private void readMarkers(String directory) throws IOException {
        Set<Integer> found = new TreeSet<>();
        store.forEachKey(directory, key -> {
            String name = key.substring(directory.length());
            if (name.matches("\\d{1,10}")) {
                found.add((int) Long.parseLong(name));
            }
        });
        if (found.add(brokerId)) {
            store.put(directory + brokerId, new byte[0], 0);
        }
        marked = found;
    }

    /** A new broker may not have written its marker yet, so a marker must be missing twice in a row. */
    private Optional<String> reportMissing(Set<Integer> brokers) {
        Set<Integer> missing = new TreeSet<>(brokers);
        missing.removeAll(marked);
        List<Integer> confirmed =
                missing.stream().filter(missingBefore::contains).toList();
        missingBefore = missing;
        return confirmed.isEmpty()
                ? Optional.empty()
                : Optional.of("brokers " + confirmed + " have not written to " + store.urlOf("")
                        + ". All brokers need the same millrace.remote-storage.url, and a directory must be shared."
                        + " A broker uploads only to a store that most brokers have written to");
    }
}
