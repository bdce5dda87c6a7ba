package io.millrace.controller;

import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The brokers that can be reached now: the Up members of the cluster that are not unreachable from this broker.
 *
 * @param members the addresses of those members, with their uid, by broker id; normally one each, but two brokers may
 *     have been given the same id
 * @param full brokers that take no records for want of room on their disks; they get replicas only if there is nobody else
 */
public record LiveBrokers(NavigableMap<Integer, NavigableSet<String>> members, NavigableSet<Integer> full) {
    public static final LiveBrokers NONE = new LiveBrokers(new TreeMap<>());

    public LiveBrokers {
        NavigableMap<Integer, NavigableSet<String>> copy = new TreeMap<>();
        for (Map.Entry<Integer, NavigableSet<String>> entry : members.entrySet()) {
            if (!entry.getValue().isEmpty()) {
                copy.put(entry.getKey(), Collections.unmodifiableNavigableSet(new TreeSet<>(entry.getValue())));
            }
        }
        members = Collections.unmodifiableNavigableMap(copy);
        full = Collections.unmodifiableNavigableSet(new TreeSet<>(full));
    }

    /** Of whose disks nothing is known. */
    public LiveBrokers(NavigableMap<Integer, NavigableSet<String>> members) {
        this(members, Collections.emptyNavigableSet());
    }

    LiveBrokers withFullDisks(NavigableSet<Integer> brokers) {
        return new LiveBrokers(members, brokers);
    }

    public NavigableSet<Integer> ids() {
        return members.navigableKeySet();
    }

    public boolean contains(int brokerId) {
        return members.containsKey(brokerId);
    }

    boolean containsMajorityOf(Collection<Integer> brokers) {
        return brokers.stream().filter(this::contains).count() > brokers.size() / 2;
    }

    /** The other live members with the id of this one. */
    SortedSet<String> othersNamed(int brokerId, String memberAddress) {
        SortedSet<String> others = new TreeSet<>(members.getOrDefault(brokerId, Collections.emptyNavigableSet()));
        others.remove(memberAddress);
        return others;
    }
}
