package io.millrace.raft.transport;

import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The rules that decide which brokers are alive and how to reach them (docs/dev/membership.md#failure-detection).
 * Pure, and not thread-safe.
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
 * <p>A broker that has {@linkplain PeerHealth#isWithdrawn withdrawn} keeps its links, but they carry no route. To all
 * layers above, it is cut off from the others.
 *
 * <p>This is distance-vector routing with split horizon and a hop limit (RFC 2453, §3.4). It hides a partial network
 * partition from all layers above, as in Alfatafta et al., "Toward a Generic Fault Tolerance Technique for Partial
 * Network Partitioning" (OSDI 2020).
 *
 * <p>A broker receives heartbeats from all others, so one that changes nothing must not cause a scan of the links.
 */
final class PeerLiveness {
    static final int PEERS_MAX = 1_024;
    static final int STATE_BYTES_MAX = 512;

    /**
     * The most brokers between the two ends of a route. Three connect five brokers even if their links form a chain.
     */
    static final int RELAYS_MAX = 3;

    /** The number of links from which updates are rate-limited. With fewer, an update costs less than a timer. */
    private static final int PACED_LINKS_MIN = 8;

    private static final long NEVER = Long.MIN_VALUE / 2;

    private static final class Link {
        /** The sender on the inbound connection, or null if there is none. */
        @Nullable PeerId peer;

        /** The last heartbeat received on the current outbound connection, or null. */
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

        /** The brokers to which the peer has no working link, and since when this broker knows that. */
        Map<Integer, Long> wantedSinceMillis = new TreeMap<>();

        /** Whether that map must be rebuilt, because the peer's links or this broker's routes have changed. */
        boolean wantedIsStale = true;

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
    private PeerHealth health = PeerHealth.UNKNOWN;
    private int windowBytes;

    /** The brokers whose link worked at the last update. The instance is replaced only if that changes. */
    private Set<Integer> direct = Set.of();

    /** Whether the last update found only direct routes on working links, and no offers. */
    private boolean steady;

    private boolean needsUpdate;
    private long updatedMillis = NEVER;
    private long entriesExamined;

    PeerLiveness(PeerId self, long timeoutMillis) {
        this.self = self;
        this.timeoutMillis = timeoutMillis;
    }

    /** Records that bytes have arrived on a broker's inbound connection. */
    void onInbound(PeerId peer, long nowMillis) {
        Link link = link(peer.brokerId());
        needsUpdate |= !steady || !direct.contains(peer.brokerId()) || !peer.equals(link.peer);
        link.peer = peer;
        link.inboundMillis = nowMillis;
    }

    void onHeartbeat(int brokerId, Heartbeat heartbeat, long nowMillis) {
        Link link = link(brokerId);
        Heartbeat last = link.heartbeat;
        needsUpdate |= !steady
                || !direct.contains(brokerId)
                || last == null
                || !heartbeat.offers().isEmpty()
                || !heartbeat.state().equals(last.state())
                || heartbeat.health().isWithdrawn() != last.health().isWithdrawn();
        link.wantedIsStale |= last == null || !heartbeat.direct().equals(last.direct());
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
        link.wantedIsStale = true;
        needsUpdate = true;
        if (!link.bypassed && isFresh(link.heardMillis(), nowMillis)) {
            link.lostMillis = nowMillis;
        }
        return link;
    }

    /** Sets {@link Heartbeat#windowBytes} for the next heartbeats. */
    void setWindowBytes(int bytes) {
        windowBytes = bytes;
    }

    void setHealth(PeerHealth own) {
        needsUpdate |= own.isWithdrawn() != health.isWithdrawn();
        health = own;
    }

    /** Returns the health of the brokers whose link works, including those that have withdrawn. */
    Map<PeerId, PeerHealth> linkedPeers(long nowMillis) {
        Map<PeerId, PeerHealth> linked = new LinkedHashMap<>();
        for (Link link : links.values()) {
            if (link.peer != null && link.heartbeat != null && nowMillis - link.heardMillis() < timeoutMillis) {
                linked.put(link.peer, link.heartbeat.health());
            }
        }
        return linked;
    }

    /**
     * Returns whether the metadata group may use the link to a broker, although one of the two has withdrawn. That is
     * allowed if the cause is stale metadata, because the stale broker could otherwise never catch up.
     */
    boolean carriesMetadata(int brokerId) {
        Link link = links.get(brokerId);
        return link != null
                && link.heartbeat != null
                && (health.isWithdrawn() || link.heartbeat.health().isWithdrawn())
                && health.status() != PeerHealth.Status.WITHDRAWN
                && link.heartbeat.health().status() != PeerHealth.Status.WITHDRAWN;
    }

    /** Looks for links that have fallen silent, and forgets the links to all but the known brokers. */
    void onTick(Set<Integer> known, long nowMillis) {
        needsUpdate |= links.keySet().retainAll(known) || !steady;
        for (int brokerId : direct) {
            needsUpdate = needsUpdate || !isWorking(link(brokerId), nowMillis);
        }
    }

    /**
     * Returns whether heartbeats list this link as working. Once they do not, the other brokers offer their routes.
     * That must happen by a third of the timeout, and a silence may be noticed one tick late, so the limit is one tick
     * lower.
     */
    private boolean isWorking(Link link, long nowMillis) {
        return !link.bypassed
                && nowMillis - link.heardMillis()
                        < timeoutMillis / 3 - timeoutMillis / PeerConnections.TICKS_PER_TIMEOUT;
    }

    /**
     * Returns the time until {@link #update} is due, or empty if it would change nothing. An update examines every
     * link, so the pause between two updates grows with the links, up to 1% of the timeout at 100 links.
     */
    OptionalLong updateDelayMillis(long nowMillis) {
        long pauseMillis = links.size() < PACED_LINKS_MIN ? 0 : timeoutMillis * Math.min(links.size(), 100) / 10_000;
        return needsUpdate
                ? OptionalLong.of(Math.max(0, updatedMillis + pauseMillis - nowMillis))
                : OptionalLong.empty();
    }

    /** Returns how many links, routes and offers have been examined. Tests use this to measure work without a clock. */
    long entriesExamined() {
        return entriesExamined;
    }

    private Link link(int brokerId) {
        entriesExamined++;
        return links.computeIfAbsent(brokerId, id -> new Link());
    }

    /** Chooses the routes, and returns one for each live broker. */
    Map<Integer, PeerRoute> update(long nowMillis) {
        long epochBefore = lastEpoch;
        if (steady) { // The updates that were skipped would have found no fresher route.
            chosen.replaceAll((brokerId, route) -> new Chosen(route.candidate, route.epoch, nowMillis));
        }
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
        updateDirect(lastEpoch > epochBefore, nowMillis);
        needsUpdate = false;
        updatedMillis = nowMillis;
        return Collections.unmodifiableMap(routes);
    }

    private void updateDirect(boolean hasNewRoute, long nowMillis) {
        Set<Integer> working = new TreeSet<>();
        steady = chosen.values().stream().allMatch(route -> route.candidate.relays == 0);
        links.forEach((brokerId, link) -> {
            entriesExamined++;
            if (link.heartbeat != null && isWorking(link, nowMillis)) {
                working.add(brokerId);
                steady &= link.heartbeat.offers().isEmpty();
            } else {
                steady &= !chosen.containsKey(brokerId);
            }
        });
        if (hasNewRoute || !direct.containsAll(working)) {
            links.values().forEach(link -> link.wantedIsStale = true);
        }
        direct = working.equals(direct) ? direct : working;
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
                    || link.heartbeat.health().isWithdrawn()
                    || health.isWithdrawn()) {
                return;
            }
            entriesExamined += 1 + link.heartbeat.offers().size();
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

    /**
     * Returns whether an offered route may be used.
     *
     * <p>Suppose that broker C crashes. This broker sees C's connections close, but B has not seen that yet, and still
     * offers a route to C. Accepting it would make C look alive again, and delay the failover. An offer therefore
     * counts only if C was heard on that route clearly after this broker lost its own link.
     */
    private boolean isUsable(Heartbeat.Offer offer, int via, long heardMillis) {
        int brokerId = offer.peer().brokerId();
        Link own = links.get(brokerId);
        return brokerId != self.brokerId()
                && brokerId != via
                && offer.relays() < RELAYS_MAX
                && (own == null || heardMillis > own.lostMillis + timeoutMillis / 10);
    }

    /**
     * Chooses the route to one broker. It prefers the direct link, and otherwise keeps the current route if possible,
     * because each change of the route loses the requests in flight.
     */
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
     * Returns whether another route should replace the current one.
     *
     * <p>A direct link that was cut must work for half of the timeout before it replaces a working relay. When the
     * network returns, TCP first delivers the bytes that were sent before. The link then looks healthy, although the
     * peer may have closed the connection meanwhile.
     *
     * <p>A relay replaces a stale route only if it has been fresher for some time. When a paused broker resumes, all
     * routes to it recover almost together, and a relay may happen to be first. That is no reason to switch.
     *
     * @param overtaken whether another route has been clearly fresher for a tenth of the timeout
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

    /**
     * Returns the heartbeat for a broker, with the routes of the last {@link #update}.
     *
     * <p>A direct route is offered only if it still worked when the receiver reported its own link as broken.
     * Otherwise, when a rack falls silent, every broker would offer all of that rack's dying routes to every other
     * broker.
     */
    Heartbeat heartbeatFor(int brokerId, Payload state, long nowMillis) {
        List<Heartbeat.Offer> offers = new ArrayList<>();
        for (var wanted = wantedBy(brokerId, nowMillis).entrySet().iterator(); wanted.hasNext(); ) {
            Map.Entry<Integer, Long> since = wanted.next();
            entriesExamined++;
            Chosen route = chosen.get(since.getKey());
            long heardMillis = route == null ? NEVER : lastHeardMillis(route.candidate);
            if (route != null && (route.candidate.relays > 0 || heardMillis > since.getValue() - timeoutMillis / 6)) {
                Candidate own = route.candidate;
                offers.add(new Heartbeat.Offer(
                        own.path.peer, own.state, own.relays, route.epoch, (int) (nowMillis - heardMillis)));
            } else if (route == null || !direct.contains(since.getKey())) {
                // If the route works again later, update() marks this map as stale, which restores the entry.
                wanted.remove();
            }
        }
        return new Heartbeat(
                self.bootId(), state, direct, offers, health, PeerListener.DATA_CONNECTIONS_MAX, windowBytes);
    }

    private Map<Integer, Long> wantedBy(int brokerId, long nowMillis) {
        Link link = link(brokerId);
        if (link.wantedIsStale) {
            Set<Integer> theirs = link.heartbeat == null ? Set.of() : link.heartbeat.direct();
            Map<Integer, Long> wanted = new TreeMap<>();
            chosen.forEach((id, route) -> {
                entriesExamined++;
                if (id != brokerId && route.candidate.path.via != brokerId && !theirs.contains(id)) {
                    wanted.put(id, link.wantedSinceMillis.getOrDefault(id, nowMillis));
                }
            });
            link.wantedSinceMillis = wanted;
            link.wantedIsStale = false;
        }
        return link.wantedSinceMillis;
    }

    /**
     * Returns when a route was last heard. The time in the route itself can be too old, because a heartbeat that
     * changes nothing causes no {@link #update}. For a direct route, the link has the current time.
     */
    private long lastHeardMillis(Candidate route) {
        Link link = links.get(route.path.via);
        return route.relays == 0 && link != null && link.closures == route.path.closures
                ? Math.max(route.heardMillis, link.heardMillis())
                : route.heardMillis;
    }
}
