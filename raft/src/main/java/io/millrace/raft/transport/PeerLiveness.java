package io.millrace.raft.transport;

import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The rules that decide which brokers are alive and how to reach them (decision 060). Pure, and not thread-safe.
 *
 * <p>A link is the pair of connections between two brokers. It is heard only while both of them carry bytes, so a fault
 * in one direction breaks it for both ends.
 *
 * <pre>
 *  silence of a link     consequence
 *  1/3 of the timeout    the other brokers start to offer their routes
 *  1/2 of the timeout    a fresher route replaces the link; without one, the broker is suspected
 *  the timeout           without another route, the broker is not alive
 *  a connection closes   the same, at once
 * </pre>
 *
 * <p>A broker that has {@linkplain Vitals#isWithdrawn withdrawn} keeps its links, but they carry no route. To all
 * layers above, it is cut off from the others.
 *
 * <p>This is distance-vector routing with split horizon and a hop limit (RFC 2453, §3.4). It hides a partial network
 * partition from all layers above, as in Alfatafta et al., "Toward a Generic Fault Tolerance Technique for Partial
 * Network Partitioning" (OSDI 2020).
 */
final class PeerLiveness {
    static final int PEERS_MAX = 1_024;
    static final int STATE_BYTES_MAX = 512;

    /** The longest route connects any five brokers that are connected at all. */
    static final int RELAYS_MAX = 3;

    private static final long NEVER = Long.MIN_VALUE / 2;

    private static final class Link {
        /** The sender on the inbound connection, or null if there is none. */
        @Nullable PeerId peer;

        /** The last one on the current outbound connection. */
        @Nullable Heartbeat heartbeat;

        long inboundMillis;
        long heartbeatMillis;

        /** The number of connections that have closed. */
        long closures;

        /** When a connection of this link last closed while the link was in use. */
        long lostMillis = NEVER;

        /** Whether a relay has replaced this link. */
        boolean bypassed;

        /** When this link was last found closed or silent. */
        long brokenMillis = NEVER;

        long heardMillis() {
            return peer != null && heartbeat != null && heartbeat.bootId() == peer.bootId()
                    ? Math.min(inboundMillis, heartbeatMillis)
                    : NEVER;
        }
    }

    /** The identity of a route. Frames on one path arrive in order. */
    private record Path(PeerId peer, int via, long closures, long offerEpoch) {}

    private record Candidate(Path path, Payload state, int relays, long heardMillis) {}

    /** @param freshestMillis the last time at which no other route was clearly fresher */
    private record Chosen(Candidate candidate, long epoch, long freshestMillis) {}

    private final PeerId self;
    private final long timeoutMillis;
    private final Map<Integer, Link> links = new TreeMap<>();
    private Map<Integer, Chosen> chosen = new TreeMap<>();
    private long lastEpoch;
    private Vitals vitals = Vitals.UNKNOWN;

    PeerLiveness(PeerId self, long timeoutMillis) {
        this.self = self;
        this.timeoutMillis = timeoutMillis;
    }

    /** Records that bytes have arrived on a broker's inbound connection. */
    void onInbound(PeerId peer, long nowMillis) {
        Link link = link(peer.brokerId());
        link.peer = peer;
        link.inboundMillis = nowMillis;
    }

    void onHeartbeat(int brokerId, Heartbeat heartbeat, long nowMillis) {
        Link link = link(brokerId);
        link.heartbeat = heartbeat;
        link.heartbeatMillis = nowMillis;
    }

    void onInboundClosed(int brokerId, long nowMillis) {
        onClosed(brokerId, nowMillis).peer = null;
    }

    void onOutboundClosed(int brokerId, long nowMillis) {
        onClosed(brokerId, nowMillis).heartbeat = null;
    }

    private Link onClosed(int brokerId, long nowMillis) {
        Link link = link(brokerId);
        link.closures++;
        if (!link.bypassed && isFresh(link.heardMillis(), nowMillis)) {
            link.lostMillis = nowMillis;
        }
        return link;
    }

    void setVitals(Vitals own) {
        vitals = own;
    }

    /** Returns the vitals of the brokers whose link works, including those that have withdrawn. */
    Map<PeerId, Vitals> linkedPeers(long nowMillis) {
        Map<PeerId, Vitals> linked = new LinkedHashMap<>();
        for (Link link : links.values()) {
            if (link.peer != null && link.heartbeat != null && nowMillis - link.heardMillis() < timeoutMillis) {
                linked.put(link.peer, link.heartbeat.vitals());
            }
        }
        return linked;
    }

    /** Returns whether the link to a broker carries the metadata group, so that a stale broker can catch up. */
    boolean carriesMetadata(int brokerId) {
        Link link = links.get(brokerId);
        return link != null
                && link.heartbeat != null
                && (vitals.isWithdrawn() || link.heartbeat.vitals().isWithdrawn())
                && vitals.status() != Vitals.Status.WITHDRAWN
                && link.heartbeat.vitals().status() != Vitals.Status.WITHDRAWN;
    }

    /** Forgets the links to all other brokers. */
    void retain(Set<Integer> brokerIds) {
        links.keySet().retainAll(brokerIds);
    }

    private Link link(int brokerId) {
        return links.computeIfAbsent(brokerId, id -> new Link());
    }

    /** Chooses the routes, and returns one for each live broker. */
    Map<Integer, PeerRoute> update(long nowMillis) {
        Map<Integer, Chosen> next = new TreeMap<>();
        Map<Integer, PeerRoute> routes = new TreeMap<>();
        candidates(nowMillis).forEach((brokerId, candidates) -> {
            Chosen before = chosen.get(brokerId);
            choose(candidates, before, nowMillis)
                    .filter(any -> next.size() < PEERS_MAX)
                    .ifPresent(best -> {
                        long epoch =
                                before != null && before.candidate.path.equals(best.path) ? before.epoch : ++lastEpoch;
                        boolean overtaken = candidates.stream().anyMatch(other -> isClearlyFresher(other, best));
                        next.put(
                                brokerId,
                                new Chosen(
                                        best, epoch, before != null && overtaken ? before.freshestMillis : nowMillis));
                        boolean suspected = !isFresh(best.heardMillis, nowMillis);
                        routes.put(
                                brokerId, new PeerRoute(best.path.peer, best.state, best.path.via, epoch, suspected));
                    });
        });
        links.forEach((brokerId, link) -> {
            Chosen before = chosen.get(brokerId);
            Chosen after = next.get(brokerId);
            link.bypassed = before != null
                    && after != null
                    && after.candidate.relays > 0
                    && (link.bypassed || before.candidate.relays == 0);
            if (!isFresh(link.heardMillis(), nowMillis)) {
                link.brokenMillis = nowMillis;
            }
        });
        chosen = next;
        return Collections.unmodifiableMap(routes);
    }

    private Map<Integer, List<Candidate>> candidates(long nowMillis) {
        Map<Integer, List<Candidate>> byBroker = new TreeMap<>();
        Consumer<Candidate> add = candidate -> {
            if (nowMillis - candidate.heardMillis < timeoutMillis) {
                byBroker.computeIfAbsent(candidate.path.peer.brokerId(), id -> new ArrayList<>())
                        .add(candidate);
            }
        };
        links.forEach((via, link) -> {
            if (link.peer == null
                    || link.heartbeat == null
                    || link.heartbeat.vitals().isWithdrawn()
                    || vitals.isWithdrawn()) {
                return;
            }
            add.accept(new Candidate(
                    new Path(link.peer, via, link.closures, 0), link.heartbeat.state(), 0, link.heardMillis()));
            for (Heartbeat.Offer offer : link.heartbeat.offers()) {
                long heardMillis = Math.min(link.heardMillis(), link.heartbeatMillis - offer.silenceMillis());
                if (isUsable(offer, via, heardMillis)) {
                    Path path = new Path(offer.peer(), via, link.closures, offer.epoch());
                    add.accept(new Candidate(path, offer.state(), offer.relays() + 1, heardMillis));
                }
            }
        });
        return byBroker;
    }

    /** An offer must not revive a crashed broker just because its sender has not seen the connections close yet. */
    private boolean isUsable(Heartbeat.Offer offer, int via, long heardMillis) {
        int brokerId = offer.peer().brokerId();
        Link own = links.get(brokerId);
        return brokerId != self.brokerId()
                && brokerId != via
                && offer.relays() < RELAYS_MAX
                && (own == null || heardMillis > own.lostMillis + timeoutMillis / 10);
    }

    /** Prefers the link, and then the current route, because a change loses the requests in flight. */
    private Optional<Candidate> choose(List<Candidate> candidates, @Nullable Chosen before, long nowMillis) {
        Optional<Candidate> current = candidates.stream()
                .filter(candidate -> before != null && candidate.path.via == before.candidate.path.via)
                .findFirst();
        boolean overtaken = before != null && nowMillis - before.freshestMillis > timeoutMillis / 10;
        return candidates.stream()
                .filter(other -> isFresh(other.heardMillis, nowMillis))
                .filter(other -> current.isEmpty() || replaces(other, current.get(), overtaken, nowMillis))
                .min(Comparator.comparingInt(Candidate::relays))
                .or(() -> current);
    }

    /**
     * A repaired link must first work for a while, because it starts with old bytes, which may end with a close.
     *
     * @param overtaken whether another route has been clearly fresher for some time. All routes to a paused broker grow
     *     stale together, and they recover at almost the same time.
     */
    private boolean replaces(Candidate other, Candidate current, boolean overtaken, long nowMillis) {
        boolean stale = !isFresh(current.heardMillis, nowMillis);
        if (other.relays > 0) {
            return stale && overtaken && isClearlyFresher(other, current);
        }
        Link link = link(other.path.via);
        return stale || !link.bypassed || other.heardMillis - link.brokenMillis > timeoutMillis / 2;
    }

    private boolean isClearlyFresher(Candidate one, Candidate other) {
        return one.heardMillis > other.heardMillis + timeoutMillis / 4;
    }

    private boolean isFresh(long heardMillis, long nowMillis) {
        return nowMillis - heardMillis < timeoutMillis / 2;
    }

    /** Returns the heartbeat for a broker, with the routes of the last {@link #update}. */
    Heartbeat heartbeatFor(int brokerId, Payload state, long nowMillis) {
        Set<Integer> direct = new TreeSet<>();
        links.forEach((id, link) -> {
            if (!link.bypassed && nowMillis - link.heardMillis() < timeoutMillis / 3) {
                direct.add(id);
            }
        });
        Heartbeat theirs = link(brokerId).heartbeat;
        List<Heartbeat.Offer> offers = new ArrayList<>();
        chosen.forEach((id, route) -> {
            Candidate own = route.candidate;
            if (id != brokerId
                    && own.path.via != brokerId
                    && (theirs == null || !theirs.direct().contains(id))) {
                int silenceMillis = (int) (nowMillis - own.heardMillis);
                offers.add(new Heartbeat.Offer(own.path.peer, own.state, own.relays, route.epoch, silenceMillis));
            }
        });
        return new Heartbeat(self.bootId(), state, direct, offers, vitals, PeerListener.DATA_CONNECTIONS_MAX);
    }
}
