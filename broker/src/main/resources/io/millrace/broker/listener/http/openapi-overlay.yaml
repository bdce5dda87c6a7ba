# The handwritten part of /api/v1/openapi.yaml. OpenApiDocument adds the RPCs, path parameters, responses and schemas.
openapi: 3.1.0
info:
  title: Millrace HTTP management API
  version: "4.0.0"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Every broker serves this API on its HTTP port (millrace.http; by default port 9192 on the loopback address).
    The web console at / uses only this API. Applications should produce and fetch on the client port.

    With millrace.security.enabled, the port uses HTTPS, and every request except /ready and /alive needs a password, a
    token or a client certificate. Missing or invalid credentials get status 401, and a denied operation gets 403.
    Without security, any client can read everything and, unless millrace.http.read-only is on, make changes.
    docs/reference/permissions.md lists the rights that each operation needs.

    Later versions may add fields, and clients must ignore fields that they do not know. Every GET endpoint also
    supports HEAD.

    JSON conventions, shared by GET, POST and the --json output of the CLI:
    - A document is an object. Field names are lowerCamelCase. A unit is a suffix: Millis, Bytes.
    - Integers are JSON numbers, including 64-bit ones (offsets, terms, sizes, numeric ids). This differs from the
      standard Protobuf mapping, which prints them as strings. UUIDs, member ids and names are strings.
    - A broker's id is "id" in the broker's own object. Other objects refer to it as "brokerId" or by its role.
    - A leader or an offset that is not known is null.
    - The values of settings and of error data are strings. Keys of maps are setting names or broker ids.
    - The keys, values and header values of records are UTF-8 text. Other content is Base64, in a field with the suffix
      Base64, such as valueBase64. A response has only one of the two fields.

    Changes are POST requests with a JSON body and Content-Type: application/json. Requests from web pages (those with
    an Origin header) must come from this port and have an X-CSRF-Token header. Some queries are POST requests too, and
    millrace.http.read-only allows those. The API uses HTTP/1.1 and ignores requests to upgrade to HTTP/2.
servers:
  - url: http://localhost:9192
  - url: https://localhost:9192
security: [{}, {password: []}, {token: []}, {certificate: []}]
tags:
  - {name: probes, description: Probes and metrics for orchestrators and monitoring systems}
  - {name: cluster, description: "Brokers, topics, groups and transactions, as known to this broker"}
  - {name: process, description: The state of this broker's process}
  - {name: security, description: "SecurityService calls as JSON: users, ACL rules and quotas"}
  - name: changes
    description: "Administrative calls as JSON, with the same messages, validation and errors as gRPC"
paths:
  /alive:
    get:
      tags: [probes]
      operationId: alive
      summary: Check that the process is running
      description: For liveness probes. The result deliberately does not depend on the state of the cluster.
  /ready:
    get:
      tags: [probes]
      operationId: ready
      summary: Check that this broker serves clients, and that its replicas have caught up
      description: >-
        For readiness probes. Returns 503 with the status NOT_READY while the broker does not serve clients: during
        startup, while it has withdrawn, and from the start of a graceful shutdown. After a start, it returns 503 with
        the status CATCHING_UP until each of its replicas has been in sync once. It already serves clients then.
      responses:
        "503":
          description: The broker is not ready
          content: {application/json: {schema: {$ref: "#/components/schemas/ProbeEndpoints.Ready"}}}
  /metrics:
    get:
      tags: [probes]
      operationId: metrics
      summary: Get metrics in the Prometheus text format 0.0.4
      description: See docs/reference/metrics.md for the list of metrics.
      responses: {"200": {content: {text/plain: {schema: {type: string}}}}}
  /api/v1/health:
    get:
      tags: [probes]
      operationId: health
      summary: List this broker's health problems, with advice for each
      description: >-
        Reports what this broker observes directly: its disk, its replicas, the followers of the partitions that it
        leads, unreachable brokers, and partitions without a leader. Use it for operators and alerts. Do not use it as a
        liveness probe, because a restart does not fix these problems.
      responses:
        "200": {description: "There are no problems (OK), or all requests are still served (WARNING)"}
        "503":
          description: Some requests are not served (CRITICAL)
          content: {application/json: {schema: {$ref: "#/components/schemas/HealthReport"}}}
  /api/v1/login:
    post:
      tags: [security]
      operationId: login
      summary: Exchange the credentials of this request for a browser session on this broker
      description: >-
        Later requests send the cookie, and the token in the header X-CSRF-Token. The session ends after 12 hours, when
        the credentials change or expire, or when the broker restarts. A request with that header, whatever its value,
        gets no WWW-Authenticate challenge.
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false}}}}
  /api/v1/logout:
    post:
      tags: [security]
      operationId: logout
      summary: End the browser session of this request
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false}}}}
      responses: {"200": {content: {application/json: {schema: {type: object, additionalProperties: false}}}}}
  /api/v1/loggers:
    get: {tags: [process], operationId: loggers, summary: List the loggers that have an explicit level}
    post:
      tags: [process]
      operationId: changeLogger
      summary: Change a logger's level until the process exits
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/LoggerChange"}}}}
  /api/v1/threads:
    get:
      tags: [process]
      operationId: threads
      summary: Get a thread dump with stacks and locks
      description: Pauses the process for a few milliseconds.
      responses: {"200": {content: {text/plain: {schema: {type: string}}}}}
  /api/v1/openapi.yaml:
    get:
      tags: [process]
      operationId: openapi
      summary: Get this OpenAPI document
      responses: {"200": {description: OpenAPI 3.1, content: {application/yaml: {schema: {type: string}}}}}
  /api/v1/actions/decode-payloads:
    post:
      operationId: decodePayloads
      summary: Convert keys or values of one schema to JSON, for display
      description: >-
        Each result has either JSON text or a problem. The results share 131,072 characters equally, and longer JSON is
        truncated.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Payloads"}}}}
  # Additional bindings, which need operation ids of their own.
  /api/v1/configuration: {get: {tags: [process], operationId: configuration}}
  /api/v1/disk: {get: {tags: [process], operationId: disk}}
  /api/v1/topics/{topic}: {get: {operationId: topic}}
  /api/v1/scheduled/{message}/record: {get: {operationId: scheduledRecord}}
  /api/v1/actions/list-scheduled: {post: {operationId: pageScheduledMessages}}
  # RPCs that differ in HTTP.
  /api/v1/features: {get: {operationId: features}}
  /api/v1/actions/abort-transaction: {post: {operationId: abortTransaction}}
  /api/v1/actions/produce:
    post:
      summary: Append records to one partition, all or none (MessageService.Produce)
      description: The fields recordBatches and mode are available only in gRPC.
  /api/v1/actions/fetch:
    post:
      summary: Read up to 500 records or 256 KiB from one partition (MessageService.Fetch)
      description: >-
        Continue at nextOffset, which can advance even if there are no records. The fields partitions and format are
        available only in gRPC.
  /api/v1/topics/{topic}/scheduled:
    get: {description: Returns the first 100 messages and the total number. The action list-scheduled has all pages.}
  /api/v1/share-groups/{group}/messages: {get: {description: Returns at most 500 messages.}}
components:
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer, bearerFormat: JWT}
    certificate: {type: mutualTLS}
  responses:
    Error:
      description: |
        The request failed. The reason and its data are defined in protocol/src/main/proto/millrace/v1/errors.proto.
        These reasons exist only in HTTP: NOT_FOUND, METHOD_NOT_ALLOWED, CHANGES_NOT_ALLOWED, UNSUPPORTED_MEDIA_TYPE,
        HEADERS_TOO_LARGE, BODY_TOO_LARGE, BODY_TOO_SLOW, UNKNOWN_LOGGER, NOT_SUPPORTED, HOST_NOT_ALLOWED,
        ORIGIN_NOT_ALLOWED.

        - 400: The request is invalid.
        - 403: The API is read-only, the request came from a web page or names a foreign host, or it is not authorized.
        - 404: The resource does not exist.
        - 409: The request conflicts with the current state.
        - 429: The broker is overloaded or out of capacity.
        - 500: An internal error occurred.
        - 503: The service is temporarily unavailable.
        - 504: The request timed out.
  schemas:
    LoggerChange:
      type: object
      required: [logger, level]
      additionalProperties: false
      properties:
        logger: {type: string, description: "ROOT, or the name of a class or package that has a logger"}
        level:
          enum: ["OFF", ERROR, WARN, INFO, DEBUG, TRACE, INHERIT]
          description: INHERIT uses the level of the parent logger
      example: {logger: io.millrace.partition, level: DEBUG}
    Payloads:
      type: object
      required: [payloadsBase64]
      additionalProperties: false
      properties:
        schemaId: {type: integer}
        schemaGuid: {type: string, description: Selects the schema instead of schemaId}
        payloadsBase64:
          description: Keys or values without the schema id. A Protobuf payload starts with its message indexes.
          type: array
          items: {type: string, contentEncoding: base64}
          maxItems: 50
    # Additions to generated schemas.
    millrace.v1.GetIdentityResponse: {properties: {mechanism: {enum: [password, certificate, token, none]}}}
    millrace.v1.UserListing: {properties: {mechanisms: {items: {enum: [SCRAM-SHA-256, SCRAM-SHA-512]}}}}
    ProbeEndpoints.Alive: {properties: {status: {const: UP}}}
    ProbeEndpoints.Ready: {properties: {status: {enum: [READY, NOT_READY]}}}
    ErrorResponses.ErrorBody: {properties: {reason: {pattern: "^[A-Z_]+$"}, message: {minLength: 1}}}
    HealthReport.Group: {properties: {remedy: {minLength: 1}, affected: {description: The first 100 entries}}}
