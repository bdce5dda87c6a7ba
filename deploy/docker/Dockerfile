# An image of a broker and of the command line. UNTESTED: there was no container runtime to build it with.
#
#   mvn -B -DskipTests package
#   docker build -f deploy/docker/Dockerfile -t millrace .
#   docker run --stop-timeout 60 -v millrace-1:/data -p 9092:9092 -e MILLRACE_CLIENT_HOST=0.0.0.0 -e MILLRACE_CLIENT_ADVERTISED_HOST=localhost millrace
#
# With another outer port, such as -p 19092:9092, add -e MILLRACE_CLIENT_ADVERTISED_PORT=19092.
#
# x86-64 only: the LevelDB library has no arm64 build.
FROM eclipse-temurin:17-jre
RUN useradd --system --uid 10001 --create-home millrace && mkdir /data && chown millrace /data
COPY bin /opt/millrace/bin
COPY broker/target/millrace-broker.jar /opt/millrace/broker/target/
COPY broker/target/lib /opt/millrace/broker/target/lib
COPY client/target/millrace-client.jar /opt/millrace/client/target/
COPY client/target/lib /opt/millrace/client/target/lib
USER millrace
VOLUME /data
ENV MILLRACE_SKIP_BUILD=1 \
    MILLRACE_DATA_DIR=/data \
    MILLRACE_LOG_FORMAT=json
# Clients, HTTP, brokers.
EXPOSE 9092 9192 2551
# bin/millrace gives way to the JVM, which gets the signals.
ENTRYPOINT ["/opt/millrace/bin/millrace"]
CMD ["broker", "start"]
