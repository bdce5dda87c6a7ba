package io.millrace.objectstore;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketException;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.ApiCallAttemptTimeoutException;
import software.amazon.awssdk.core.exception.ApiCallTimeoutException;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkServiceException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.retries.api.RetryStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.utils.Md5Utils;
import software.amazon.awssdk.utils.StringUtils;

/**
 * A store in an S3 bucket. The first request creates the client.
 *
 * <p>An error response can repeat the request's credentials. Exceptions therefore have only its status and its code,
 * and no cause.
 */
final class S3Store implements ObjectStore {
    private static final int CONNECTIONS = 50;

    private final S3Location location;
    private final Duration attemptTimeout;
    private final Function<BooleanSupplier, RetryStrategy> retries;
    private @Nullable Client client;
    private boolean closed;
    private volatile boolean hasSucceeded;

    private record Client(S3Client s3, S3Credentials credentials) {}

    private interface PageVisitor {
        void visit(ListObjectsV2Response page) throws IOException;
    }

    /**
     * Creates a store without any I/O.
     *
     * @param attemptTimeout includes the transfer of the body. A request with its retries gets twice as long.
     * @param retries creates the strategy, from a check whether any request has succeeded yet
     */
    S3Store(S3Location location, Duration attemptTimeout, Function<BooleanSupplier, RetryStrategy> retries) {
        this.location = location;
        this.attemptTimeout = attemptTimeout;
        this.retries = retries;
    }

    /** Returns the interface, so that the JVM verifies the caller without loading this class. */
    static ObjectStore open(S3Location location, boolean isForBroker) {
        return new S3Store(location, Duration.ofMinutes(1), isForBroker ? _ -> S3Retries.brief() : S3Retries::patient);
    }

    @Override
    public String urlOf(String key) {
        return "s3://" + location.bucket() + "/" + location.prefix() + key;
    }

    @Override
    public void put(String key, byte[] bytes, int length) throws IOException {
        PutObjectRequest request = PutObjectRequest.builder()
                .bucket(location.bucket())
                .key(pathOf(key))
                .contentMD5(Md5Utils.md5AsBase64(new ByteArrayInputStream(bytes, 0, length)))
                .serverSideEncryption(location.options().get("sse"))
                .ssekmsKeyId(location.options().get("kms-key"))
                .build();
        RequestBody body = RequestBody.fromContentProvider(
                () -> new ByteArrayInputStream(bytes, 0, length), length, "application/octet-stream");
        call("s3:PutObject", key, s3 -> s3.putObject(request, body));
    }

    @Override
    public byte[] get(String key, long position, int lengthMax) throws IOException {
        return getRanges(key, position, List.of(lengthMax)).get(0);
    }

    @Override
    public List<byte[]> getRanges(String key, long position, List<Integer> lengths) throws IOException {
        long lengthMax = lengths.stream().mapToLong(length -> length).sum();
        GetObjectRequest request = GetObjectRequest.builder()
                .bucket(location.bucket())
                .key(pathOf(key))
                .range("bytes=" + position + "-" + (position + Math.max(1, lengthMax) - 1))
                .build();
        return call("s3:GetObject", key, s3 -> {
            try {
                // The timeouts cover a transformer, but would not cover a returned stream.
                return s3.getObject(request, (response, body) -> read(body, response.contentLength(), lengths));
            } catch (S3Exception e) {
                if (e.statusCode() != 416) {
                    throw e;
                }
                return Collections.nCopies(lengths.size(), new byte[0]); // The range starts after the end.
            }
        });
    }

    private static List<byte[]> read(InputStream body, long bodyBytes, List<Integer> lengths) {
        try {
            List<byte[]> ranges = new ArrayList<>();
            long left = bodyBytes;
            for (int length : lengths) {
                byte[] bytes = new byte[(int) Math.min(length, left)];
                new DataInputStream(body).readFully(bytes);
                ranges.add(bytes);
                left -= bytes.length;
            }
            return ranges;
        } catch (IOException e) {
            throw RetryableException.create("incomplete response", e);
        }
    }

    @Override
    public void delete(String key) throws IOException {
        String path = pathOf(key);
        try {
            call(
                    "s3:DeleteObject",
                    key,
                    s3 -> s3.deleteObject(it -> it.bucket(location.bucket()).key(path)));
        } catch (MissingObjectException e) {
            // Unlike S3, some compatible stores report this.
        }
    }

    @Override
    public void forEachObject(String directory, ObjectVisitor visitor) throws IOException {
        list(directory, null, page -> {
            for (S3Object object : page.contents()) {
                String key = keyOf(object.key());
                // Consoles create an empty object for each folder.
                if (!key.isEmpty() && !key.endsWith("/")) {
                    visitor.visit(key, Objects.requireNonNullElse(object.size(), 0L));
                }
            }
        });
    }

    @Override
    public List<String> directories(String directory) throws IOException {
        Set<String> found = new TreeSet<>();
        list(directory, "/", page -> page.commonPrefixes().forEach(it -> found.add(keyOf(it.prefix()))));
        return List.copyOf(found);
    }

    private void list(String directory, @Nullable String delimiter, PageVisitor visitor) throws IOException {
        ListObjectsV2Request.Builder request = ListObjectsV2Request.builder()
                .bucket(location.bucket())
                .prefix(pathOf(directory))
                .delimiter(delimiter);
        ListObjectsV2Response page;
        do {
            page = call("s3:ListBucket", directory, s3 -> s3.listObjectsV2(request.build()));
            visitor.visit(page);
            request.continuationToken(page.nextContinuationToken());
        } while (StringUtils.isNotBlank(page.nextContinuationToken()));
    }

    private String keyOf(String path) {
        return path.substring(location.prefix().length());
    }

    private String pathOf(String key) throws IOException {
        return location.prefix() + ObjectStores.confined(key);
    }

    /** @param action the permission that the request needs */
    private <T> T call(String action, String key, Function<S3Client, T> request) throws IOException {
        Function<RuntimeException, String> advice =
                _ -> "set ?region= in the URL or AWS_REGION, and check the AWS configuration";
        try {
            Client current = client();
            advice = current.credentials().advice();
            current.credentials().provider().resolveCredentials();
            advice = S3Store::adviceFor;
            T result = request.apply(current.s3());
            hasSucceeded = true;
            return result;
        } catch (NoSuchKeyException e) {
            throw new MissingObjectException(urlOf(key));
        } catch (RuntimeException e) {
            throw new IOException(action + " failed for " + urlOf(key) + ": " + describe(e) + "; " + advice.apply(e));
        }
    }

    private static String describe(RuntimeException failure) {
        if (failure instanceof AwsServiceException response) {
            return "HTTP " + response.statusCode() + " " + codeOf(response);
        } else if (failure instanceof ApiCallTimeoutException || failure instanceof ApiCallAttemptTimeoutException) {
            return "the request timed out";
        }
        Throwable cause = Objects.requireNonNullElse(failure.getCause(), failure);
        if (cause instanceof SdkServiceException response) {
            return "HTTP " + response.statusCode();
        }
        boolean hasSafeMessage = cause instanceof SocketException
                || cause instanceof UnknownHostException
                || cause instanceof SSLException;
        return hasSafeMessage
                ? String.valueOf(cause.getMessage())
                : cause.getClass().getSimpleName();
    }

    private static String codeOf(AwsServiceException response) {
        return Optional.ofNullable(response.awsErrorDetails().errorCode())
                .filter(text -> text.matches("[\\w.]{1,64}"))
                .orElse("error");
    }

    private static String adviceFor(RuntimeException failure) {
        if (!(failure instanceof S3Exception response)) {
            return failure.getCause() instanceof SSLHandshakeException
                    ? "check the endpoint, and add a private CA to the JVM's trust store (docs/security.md)"
                    : "check the endpoint and the network";
        }
        return switch (codeOf(response)) {
            case "NoSuchBucket" -> "create the bucket, or correct its name";
            case "AccessDenied" -> "allow this action in the policies of the credentials, the bucket and the KMS key";
            case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken" ->
                "check the credentials";
            case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException" ->
                "set ?region= in the URL to the bucket's region";
            case "RequestTimeTooSkewed" -> "correct this machine's clock";
            default ->
                S3Retries.isOverload(response)
                        ? "the store is overloaded or has an outage; try again later"
                        : "check the store and the options in its URL";
        };
    }

    private synchronized Client client() throws IOException {
        if (closed) {
            throw new IOException("the store " + urlOf("") + " is closed");
        } else if (client == null) {
            client = createClient();
        }
        return client;
    }

    private Client createClient() {
        boolean hasEndpoint = location.option("endpoint").isPresent()
                || System.getenv("AWS_ENDPOINT_URL_S3") != null
                || System.getenv("AWS_ENDPOINT_URL") != null;
        S3Credentials credentials = S3Credentials.fromEnvironment();
        S3ClientBuilder builder = S3Client.builder()
                .credentialsProvider(credentials.provider())
                .region(location.option("region").map(Region::of).orElseGet(() -> defaultRegion(hasEndpoint)))
                .forcePathStyle(
                        location.option("path-style").map(Boolean::valueOf).orElse(hasEndpoint))
                // Many compatible stores lack the newer checksums and chunked uploads, but verify Content-MD5.
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
                .httpClientBuilder(
                        Apache5HttpClient.builder().maxConnections(CONNECTIONS).socketTimeout(Duration.ofSeconds(15)))
                .overrideConfiguration(requests -> requests.apiCallAttemptTimeout(attemptTimeout)
                        .apiCallTimeout(attemptTimeout.multipliedBy(2))
                        .retryStrategy(retries.apply(() -> hasSucceeded)));
        location.option("endpoint").map(URI::create).ifPresent(builder::endpointOverride);
        return new Client(builder.build(), credentials);
    }

    /** A custom endpoint rarely needs a region, so it is not worth a request to EC2's metadata service. */
    private static Region defaultRegion(boolean hasEndpoint) {
        AwsRegionProviderChain chain = hasEndpoint
                ? new AwsRegionProviderChain(
                        new SystemSettingsRegionProvider(), new AwsProfileRegionProvider(), () -> Region.US_EAST_1)
                : new DefaultAwsRegionProviderChain();
        return chain.getRegion();
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (client != null) {
            client.s3().close();
            client.credentials().close();
        }
    }
}
