package io.millrace.broker.listener.http;

import akka.actor.typed.ActorSystem;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.ClientProtocol;
import io.millrace.broker.listener.net.http1.Http1Call;
import io.millrace.broker.listener.net.http1.Http1Handler;
import io.millrace.broker.listener.net.http1.Http1Protocol;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.HttpException;
import io.millrace.broker.listener.sqs.SqsCredentials;
import io.millrace.broker.listener.sqs.SqsEndpoint;
import io.millrace.broker.listener.sqs.SqsSignature;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.dispatch.TaskLoop;
import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiException;
import io.millrace.node.capacity.Owner;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.authentication.SignatureChallenge;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.Apis;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.metrics.SqsMeters;
import io.millrace.requests.request.RequestContext;
import io.netty.handler.codec.http.HttpMethod;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The handler of the HTTP port. It checks the host of a request, authenticates its caller, charges its memory, and
 * hands it to the request dispatcher. Only probes skip these steps, so that no load can delay them. Thread-safe.
 */
public final class ManagementServer implements Http1Handler {
    /** The paths that orchestrators probe, under names that the broker cannot know. They reveal only readiness. */
    private static final Set<List<String>> PROBES = Set.of(List.of("ready"), List.of("alive"));

    /** As on the client port. Credentials are not charged while they wait for their check. */
    private static final int CREDENTIALS_BYTES_MAX = 32 << 10;

    private static final int BODY_BYTES_MAX = 1 << 20;
    private static final Duration BODY_TIMEOUT = Duration.ofSeconds(10);

    /** An estimate of the heap that a request occupies without its head and body. */
    private static final int REQUEST_OVERHEAD_BYTES = 12 << 10;

    /** A body also exists as text and as a parsed message. */
    private static final int HEAP_BYTES_PER_BODY_BYTE = 3;

    /** A handler of complete requests. It may throw or fail. */
    interface Route extends Function<Http1Call, CompletionStage<Http1Response>> {}

    private final Route api;
    private final Route sqs;
    private final HostFilter hosts;
    private final Authenticator authenticator;
    private final BrowserSessions sessions;
    private final RequestBudget requests;
    private final Executor executor;
    private final ConsoleFiles console = new ConsoleFiles();

    ManagementServer(
            Route api,
            Route sqs,
            HostFilter hosts,
            Authenticator authenticator,
            BrowserSessions sessions,
            RequestBudget requests,
            Executor executor) {
        this.api = api;
        this.sqs = sqs;
        this.hosts = hosts;
        this.authenticator = authenticator;
        this.sessions = sessions;
        this.requests = requests;
        this.executor = executor;
    }

    /** Returns the protocol of the HTTP port. */
    public static ClientProtocol protocol(
            ActorSystem<?> system,
            BrokerSettings settings,
            Apis apis,
            Readiness readiness,
            BrowserSessions sessions,
            RequestBudget requests,
            SqsMeters sqsMeters) {
        boolean allowsChanges = settings.http().allowsChanges();
        var server = new ManagementServer(
                new ManagementRoutes(system, apis, readiness, sessions, allowsChanges)::handle,
                new SqsEndpoint(apis, allowsChanges, settings.http().disksEncrypted(), sqsMeters)::handle,
                new HostFilter(settings),
                apis.authenticator(),
                sessions,
                requests,
                ClientDispatchers.requests(system));
        return new Http1Protocol(server, BODY_TIMEOUT);
    }

    /** Checks the host first, so that a browser never prompts for a password on behalf of a foreign page. */
    @Override
    public CompletionStage<Admission> admit(Http1Request request, ClientConnection connection) {
        boolean isSqs = SqsEndpoint.matches(request);
        if (isSqs) {
            SqsEndpoint.checkHead(request);
        } else if (PROBES.contains(request.segments())) {
            return CompletableFuture.completedFuture(admitProbe(connection));
        } else if (ConsoleFiles.matches(request)) {
            return CompletableFuture.completedFuture(admitAs(Session.ANONYMOUS, false, connection));
        }
        // A browser sends an Origin with every POST. SQS clients may post to any name, such as that of a load balancer.
        boolean isPostWithoutOrigin = request.method().equals(HttpMethod.POST)
                && request.header("Origin").isEmpty();
        if (!isSqs || !isPostWithoutOrigin) {
            hosts.check(request);
        }
        Optional<Session> loggedIn = sessions.find(request);
        if (loggedIn.isPresent()) {
            return CompletableFuture.completedFuture(admitAs(loggedIn.get(), isSqs, connection));
        }
        InetSocketAddress client = connection.remoteAddress();
        SqsCredentials credentials = isSqs && authenticator.isEnabled()
                ? SqsCredentials.of(request)
                : new SqsCredentials.Http(request.header("Authorization").orElse(""));
        return switch (credentials) {
            case SqsCredentials.Signed(String accessKeyId) ->
                authenticator
                        .startSignature(accessKeyId, client)
                        .thenApply(challenge -> admitSigned(challenge, connection));
            case SqsCredentials.Password(String user, String password) ->
                authenticator
                        .authenticateSessionToken(user, password, client)
                        .thenApply(session -> admitAs(session, isSqs, connection));
            case SqsCredentials.Http(String authorization) ->
                authenticator
                        .authenticate(checkSize(authorization), connection.tlsSession(), client)
                        .thenApply(session -> admitAs(session, isSqs, connection));
        };
    }

    private static String checkSize(String authorization) {
        if (authorization.length() > CREDENTIALS_BYTES_MAX) {
            throw new HttpException(
                    431,
                    "HEADERS_TOO_LARGE",
                    "the credentials have " + authorization.length() + " bytes, but the limit is "
                            + CREDENTIALS_BYTES_MAX + "; send a token with fewer claims");
        }
        return authorization;
    }

    private Admission admitProbe(ClientConnection connection) {
        connection.usedBy(Principal.ANONYMOUS);
        RequestContext caller = connection.contextOf(Session.ANONYMOUS);
        return new Admission(
                Principal.ANONYMOUS,
                BODY_BYTES_MAX,
                (request, body) -> route(new Http1Call(request, body, caller, connection)));
    }

    private Admission admitAs(Session session, boolean isSqs, ClientConnection connection) {
        connection.usedBy(session.principal());
        RequestContext caller = connection.contextOf(session);
        String account = accountOf(session);
        return new Admission(
                session.principal(),
                isSqs ? SqsEndpoint.BODY_BYTES_MAX : BODY_BYTES_MAX,
                (request, body) -> submit(
                        request,
                        body,
                        account,
                        caller.tenant(authenticator),
                        () -> route(new Http1Call(request, body, caller, connection))));
    }

    private String accountOf(Session session) {
        if (!authenticator.isEnabled()) {
            return Owner.NONE.account();
        }
        return session.equals(Session.ANONYMOUS)
                ? RequestBudget.UNAUTHENTICATED
                : session.principal().toString();
    }

    /** A signature covers the body, so the body is read and hashed when only the access key is known to exist. */
    private Admission admitSigned(SignatureChallenge challenge, ClientConnection connection) {
        Principal claimed = challenge.claimedPrincipal();
        return new Admission(
                claimed,
                SqsEndpoint.BODY_BYTES_MAX,
                (request, body) -> submit(request, body, claimed.toString(), new Tenant(claimed.toString()), () -> {
                    Session session;
                    try {
                        session = challenge.verify(key -> SqsSignature.problemOf(request, body, key, Instant.now()));
                    } catch (ApiException e) {
                        return CompletableFuture.completedFuture(SqsEndpoint.wrongSignature(
                                request, e.error().describe().message()));
                    }
                    connection.usedBy(session.principal());
                    return route(new Http1Call(request, body, connection.contextOf(session), connection));
                }));
    }

    /** Runs a complete request on the request dispatcher. It counts until it completes, even after a disconnect. */
    private CompletionStage<Http1Response> submit(
            Http1Request request,
            byte[] body,
            String account,
            Tenant tenant,
            Supplier<CompletionStage<Http1Response>> task) {
        long bytes = REQUEST_OVERHEAD_BYTES + request.heapBytes() + (long) HEAP_BYTES_PER_BODY_BYTE * body.length;
        boolean isSmall = SqsEndpoint.isSmall(request, body);
        RequestBudget.Charge charge = charge(SqsEndpoint.mayWait(request, body), account, bytes);
        return CompletableFuture.completedFuture(task)
                .thenComposeAsync(Supplier::get, tenant.on(isSmall ? executor : leavingLoop(executor)))
                .whenComplete((response, thrown) -> charge.close());
    }

    /** Returns a view of the request dispatcher for tasks that can take too long for an event loop. */
    static Executor leavingLoop(Executor dispatcher) {
        return task -> dispatcher.execute(() -> {
            TaskLoop.leave();
            task.run();
        });
    }

    /** Long polls count as waiting fetches, so that they cannot take the memory of the console and of metrics. */
    private RequestBudget.Charge charge(boolean mayWait, String account, long bytes) {
        if (!mayWait) {
            return requests.acquire(account, bytes);
        }
        RequestBudget.Charge charge = requests.openWaiting(account);
        if (!charge.tryStart(bytes)) {
            throw charge.refusal(bytes).asException();
        }
        return charge;
    }

    private CompletionStage<Http1Response> route(Http1Call call) {
        Http1Request request = call.request();
        boolean isSqs = SqsEndpoint.matches(request);
        boolean mayChange = isSqs || !request.method().equals(HttpMethod.GET); // SQS also sends messages with GET.
        // The client may have timed out while the request was queued, and would then repeat the change.
        if (mayChange && !call.connection().isOpen()) {
            throw HttpException.malformed("the client has closed the connection; keep it open until the response");
        } else if (isSqs) {
            return sqs.apply(call);
        }
        CompletionStage<Http1Response> response = ConsoleFiles.matches(request)
                ? CompletableFuture.completedFuture(console.find(request).orElseThrow(ErrorResponses::notFound))
                : api.apply(call);
        return response.thenApply(complete -> complete.withHeaders(ConsoleFiles.SECURITY_HEADERS));
    }

    @Override
    public Http1Response errorResponse(@Nullable Http1Request request, Throwable failure) {
        return ErrorResponses.of(request, failure);
    }
}
