# An image with the broker and the CLI. See ../README.md for its use. In the root of a checkout:
#
#   mvn -B -DskipTests clean package
#   docker build -f deploy/docker/Dockerfile -t millrace:4.0.0 .

# The base image needs Java 25 or later, glibc, bash and useradd.
ARG BASE_IMAGE=docker.io/library/eclipse-temurin:25-jre

FROM $BASE_IMAGE AS unpack
ADD deploy/distribution/target/millrace-*.tar.gz /unpacked/
RUN mv /unpacked/millrace-* /opt/millrace
COPY deploy/docker/entrypoint.sh deploy/docker/dev.conf deploy/docker/testcontainers.sh /opt/millrace/docker/
RUN chmod -R a+rX /opt/millrace/docker

FROM $BASE_IMAGE
# A new named volume inherits the owner of its mount point. /tiered is for a volume that serves as the object store.
RUN useradd --uid 10001 --user-group --create-home millrace \
    && install -d -o millrace -g millrace -m 750 /data \
    && install -d -o millrace -g millrace /tiered /var/cache/millrace
COPY --from=unpack /opt/millrace /opt/millrace
# Testcontainers' KafkaContainer runs this path of the image apache/kafka.
RUN install -D /opt/millrace/docker/testcontainers.sh /etc/kafka/docker/run
# Kubernetes can verify runAsNonRoot only for a numeric user.
USER 10001
ENV PATH=/opt/millrace/bin:$PATH \
    XDG_CACHE_HOME=/var/cache
# A training run creates the AOT cache, with which a broker starts and warms up faster.
# The image may run under another user id.
RUN millrace class-archives && chmod -R a+rX /var/cache/millrace
VOLUME /data
ENV MILLRACE_DATA_DIR=/data \
    MILLRACE_LOG_FORMAT=json
# The client, HTTP, cluster and replication ports.
EXPOSE 9092 9192 2551 2651
ENTRYPOINT ["bash", "/opt/millrace/docker/entrypoint.sh"]
CMD []
