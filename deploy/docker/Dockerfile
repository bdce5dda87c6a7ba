# An image with the broker and the CLI. UNTESTED: the project's build machine has no container runtime.
#
#   mvn -B -DskipTests package
#   docker build -f deploy/docker/Dockerfile -t millrace:2.0.0 .
#   millrace security init secrets --brokers 1 && sudo chown -R 10001 secrets/broker-1
#   docker run --stop-timeout 60 -v millrace-1:/data -v "$PWD/secrets/broker-1:/security:ro" -p 9092:9092 \
#     -e MILLRACE_CLIENT_HOST=0.0.0.0 -e MILLRACE_CLIENT_ADVERTISED_HOST=localhost \
#     millrace:2.0.0 broker start --config /security/security.conf
#
# If you publish another port, as in -p 19092:9092, add -e MILLRACE_CLIENT_ADVERTISED_PORT=19092.
FROM eclipse-temurin:17-jre AS unpack
ADD deploy/distribution/target/millrace-*.tar.gz /unpacked/
RUN mv /unpacked/millrace-* /opt/millrace

FROM eclipse-temurin:17-jre
RUN useradd --system --uid 10001 --create-home millrace && mkdir /data && chown millrace /data
COPY --from=unpack /opt/millrace /opt/millrace
USER millrace
# A quickstart leaves class archives in the cache directory. They shorten each start of a broker by a third.
ENV XDG_CACHE_HOME=/home/millrace/.cache
RUN export XDG_STATE_HOME=/tmp/state \
    && /opt/millrace/bin/millrace quickstart --brokers 1 --fixed-heap \
    && /opt/millrace/bin/millrace quickstart stop \
    && rm -r /tmp/state
VOLUME /data
ENV MILLRACE_DATA_DIR=/data \
    MILLRACE_LOG_FORMAT=json
# The client, HTTP, cluster and replication ports.
EXPOSE 9092 9192 2551 2651
# bin/millrace replaces itself with the JVM, so the broker receives signals.
ENTRYPOINT ["/opt/millrace/bin/millrace"]
CMD ["broker", "start"]
