package io.millrace.controller.liveness;

import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The brokers that are currently reachable and can host replicas.
 *
 * @param members the brokers' Akka addresses, by broker id
 * @param fullDisks the brokers that reject records because their disks are full; they get new replicas only as a last
 *     resort
 * @param withoutStore the reachable brokers that have no object store, including those that are still starting
 */
public record LiveBrokers(
        NavigableMap<Integer, NavigableSet<String>> members,
        NavigableSet<Integer> fullDisks,
        NavigableSet<Integer> withoutStore) {
    public static final LiveBrokers NONE = new LiveBrokers(new TreeMap<>());

    public LiveBrokers {
        NavigableMap<Integer, NavigableSet<String>> copy = new TreeMap<>();
        for (Map.Entry<Integer, NavigableSet<String>> entry : members.entrySet()) {
            if (!entry.getValue().isEmpty()) {
                copy.put(entry.getKey(), Collections.unmodifiableNavigableSet(new TreeSet<>(entry.getValue())));
            }
        }
        members = Collections.unmodifiableNavigableMap(copy);
        fullDisks = Collections.unmodifiableNavigableSet(new TreeSet<>(fullDisks));
        withoutStore = Collections.unmodifiableNavigableSet(new TreeSet<>(withoutStore));
    }

    /** Creates an instance without information about disks and stores. */
    public LiveBrokers(NavigableMap<Integer, NavigableSet<String>> members) {
        this(members, Collections.emptyNavigableSet(), Collections.emptyNavigableSet());
    }

    public LiveBrokers withFullDisks(NavigableSet<Integer> brokers) {
        return new LiveBrokers(members, brokers, withoutStore);
    }

    public NavigableSet<Integer> ids() {
        return members.navigableKeySet();
    }

    public boolean contains(int brokerId) {
        return members.containsKey(brokerId);
    }

    public boolean containsMajorityOf(Collection<Integer> brokers) {
        return brokers.stream().filter(this::contains).count() > brokers.size() / 2;
    }

    /** Returns the other live members that have this broker id. */
    public SortedSet<String> otherMembersWithId(int brokerId, String memberAddress) {
        SortedSet<String> others = new TreeSet<>(members.getOrDefault(brokerId, Collections.emptyNavigableSet()));
        others.remove(memberAddress);
        return others;
    }
}
