openapi: 3.1.0
info:
  title: Millrace HTTP management API
  version: "1.0.0"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Every broker serves this API on its HTTP port (millrace.http; by default port 9192 on the loopback address).
    The web console at / uses only this API. Applications should produce and fetch on the client port.

    With millrace.security.enabled, the port uses HTTPS, and every request except /ready and /alive needs a password, a
    token or a client certificate. Missing or invalid credentials get status 401, and a denied operation gets 403.
    Without security, any client can read everything and, unless millrace.http.read-only is on, make changes.

    Later versions may add fields, and clients must ignore fields that they do not know. Every GET endpoint also
    supports HEAD.

    JSON conventions, shared by GET, POST and the --json output of the CLI:
    - A document is an object. Field names are lowerCamelCase. A unit is a suffix: Millis, Bytes.
    - Integers are JSON numbers, including 64-bit ones (offsets, terms, sizes, numeric ids). This differs from the
      standard Protobuf mapping, which prints them as strings. UUIDs, member ids and names are strings.
    - A broker's id is "id" in the broker's own object. Other objects refer to it as "brokerId" or by its role.
    - A leader or an offset that is not known is null.
    - The values of settings and of error data are strings. Keys of maps are setting names or broker ids.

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
      responses:
        "200": {$ref: "#/components/responses/Alive"}
  /ready:
    get:
      tags: [probes]
      operationId: ready
      summary: Check that this broker is ready to serve clients
      description: >-
        For readiness probes. Returns 503 during startup, while the broker has no cluster metadata, and from the start
        of a graceful shutdown.
      responses:
        "200": {$ref: "#/components/responses/Ready"}
        "503": {$ref: "#/components/responses/Ready"}
  /metrics:
    get:
      tags: [probes]
      operationId: metrics
      summary: Get metrics in the Prometheus text format 0.0.4
      description: See docs/reference/metrics.md for the list of metrics.
      responses:
        "200":
          description: All metrics
          content:
            text/plain:
              schema: {type: string}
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
        "200":
          description: There are no problems (OK), or all requests are still served (WARNING)
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Some requests are not served (CRITICAL)
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
  /api/v1/status:
    get:
      tags: [cluster]
      operationId: status
      summary: Get the health, traffic and consumer lag of each broker that responds within two seconds
      responses:
        "200":
          description: The brokers, ordered by id
          content:
            application/json:
              schema:
                type: object
                required: [brokers]
                additionalProperties: false
                properties:
                  brokers: {type: array, items: {$ref: "#/components/schemas/BrokerStatus"}}
        default: {$ref: "#/components/responses/Error"}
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
      responses:
        "200":
          description: The token, and a Set-Cookie header
          content:
            application/json:
              schema:
                type: object
                required: [csrfToken]
                additionalProperties: false
                properties:
                  csrfToken: {type: string}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/logout:
    post:
      tags: [security]
      operationId: logout
      summary: End the browser session of this request
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/produce:
    post:
      tags: [changes]
      operationId: produce
      summary: Append records to one partition, all or none (MessageService.Produce)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, records]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer, description: By default chosen by the key of the first record}
                records:
                  type: object
                  additionalProperties: false
                  properties:
                    records: {type: array, items: {$ref: "#/components/schemas/NewRecord"}}
            example: {topic: orders, records: {records: [{value: aGVsbG8=}]}}
      responses:
        "200":
          description: The position of each record
          content:
            application/json:
              schema:
                type: object
                required: [partition, offsets]
                additionalProperties: false
                properties:
                  partition: {type: integer}
                  offsets: {type: array, items: {type: integer}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/fetch:
    post:
      tags: [cluster]
      operationId: fetch
      summary: Read up to 500 records or 256 KiB from one partition (MessageService.Fetch)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer}
                offset: {type: integer}
                maxBytes: {type: integer, description: A first record that is larger is still returned}
                maxWaitMillis: {type: integer}
                isolation: {enum: [READ_COMMITTED, READ_UNCOMMITTED]}
                filter: {type: string, description: A CEL expression}
            example: {topic: orders, partition: 0, offset: 0}
      responses:
        "200":
          description: The records. Continue at nextOffset, which can advance even if there are none
          content:
            application/json:
              schema:
                type: object
                required: [records, nextOffset, logStartOffset, highWatermark]
                additionalProperties: false
                properties:
                  records: {type: array, items: {$ref: "#/components/schemas/Record"}}
                  nextOffset: {type: integer}
                  logStartOffset: {type: integer}
                  highWatermark: {type: integer}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/list-offsets:
    post:
      tags: [cluster]
      operationId: listOffsets
      summary: Get a partition's offset range, and the offset for a time (MessageService.ListOffsets)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer}
                timestampMillis: {type: integer}
      responses:
        "200":
          description: The offsets
          content:
            application/json:
              schema:
                type: object
                required: [earliest, latest, offsetAtTimestamp, timestampMillis, lastStableOffset]
                additionalProperties: false
                properties:
                  earliest: {type: integer}
                  latest: {type: integer}
                  offsetAtTimestamp: {$ref: "#/components/schemas/MaybeCount"}
                  timestampMillis: {$ref: "#/components/schemas/MaybeCount"}
                  lastStableOffset: {type: integer}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/describe-topic:
    post:
      tags: [cluster]
      operationId: describeTopic
      summary: Get the offsets, size and in-sync replicas of a topic's partitions (AdminService.DescribeTopic)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
      responses:
        "200":
          description: The topic
          content:
            application/json:
              schema:
                type: object
                required: [topic, partitions]
                additionalProperties: false
                properties:
                  topic: {$ref: "#/components/schemas/CreatedTopic"}
                  partitions:
                    type: array
                    items:
                      type: object
                      required: [partition, logStartOffset, highWatermark, sizeBytes, inSyncReplicas]
                      additionalProperties: false
                      properties:
                        partition: {type: integer}
                        logStartOffset: {$ref: "#/components/schemas/MaybeCount"}
                        highWatermark: {$ref: "#/components/schemas/MaybeCount"}
                        sizeBytes: {$ref: "#/components/schemas/MaybeCount"}
                        inSyncReplicas: {type: array, items: {$ref: "#/components/schemas/Broker"}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/brokers:
    get:
      tags: [cluster]
      operationId: brokers
      summary: List the brokers and whether this broker can reach them
      responses:
        "200":
          description: The brokers
          content: {application/json: {schema: {$ref: "#/components/schemas/Brokers"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/features:
    get:
      tags: [cluster]
      operationId: features
      summary: Get the feature level and the levels that each broker supports (AdminService.DescribeFeatures)
      responses:
        "200":
          description: The levels
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [featureLevel, brokers]
                properties:
                  featureLevel: {type: integer}
                  brokers:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [brokerId, levelMin, levelMax]
                      properties:
                        brokerId: {type: integer}
                        levelMin: {type: integer}
                        levelMax: {type: integer}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/voters:
    get:
      tags: [cluster]
      operationId: voters
      summary: List the metadata voters and any change in progress (AdminService.ListVoters)
      responses:
        "200":
          description: The voters
          content: {application/json: {schema: {$ref: "#/components/schemas/Voters"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/controller:
    get:
      tags: [cluster]
      operationId: controller
      summary: Get the controller's location, the reassignments in progress and its recent decisions
      responses:
        "200":
          description: The controller
          content: {application/json: {schema: {$ref: "#/components/schemas/Controller"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/metadata:
    get:
      tags: [cluster]
      operationId: metadata
      summary: Get the current state of the metadata Raft group from each of its replicas
      description: >-
        A replica that does not respond within two seconds is null. Brokers that are not metadata voters are learners.
      responses:
        "200":
          description: The group
          content: {application/json: {schema: {$ref: "#/components/schemas/MetadataPage"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/disk:
    get:
      tags: [process]
      operationId: disk
      summary: Get the free space on the disk of this broker's data directory
      responses:
        "200":
          description: The disk
          content: {application/json: {schema: {$ref: "#/components/schemas/Disk"}}}
  /api/v1/topics:
    get:
      tags: [cluster]
      operationId: topics
      summary: List all topics, including internal topics
      responses:
        "200":
          description: The topics
          content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}:
    get:
      tags: [cluster]
      operationId: topic
      summary: Get a topic
      parameters: [{$ref: "#/components/parameters/topic"}]
      responses:
        "200":
          description: The topic
          content: {application/json: {schema: {$ref: "#/components/schemas/Topic"}}}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}/disk:
    get:
      tags: [cluster]
      operationId: topicDisk
      summary: Get a topic's current disk usage from its replicas
      parameters: [{$ref: "#/components/parameters/topic"}]
      responses:
        "200":
          description: The size of the topic's logs in bytes, excluding indexes and preallocated space
          content: {application/json: {schema: {$ref: "#/components/schemas/TopicDisk"}}}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}/partitions/{partition}:
    get:
      tags: [cluster]
      operationId: partition
      summary: Get the current state of a partition from each of its replicas
      description: A replica that does not respond within two seconds is null.
      parameters:
        - {$ref: "#/components/parameters/topic"}
        - {name: partition, in: path, required: true, schema: {type: integer, minimum: 0}}
      responses:
        "200":
          description: The partition
          content: {application/json: {schema: {$ref: "#/components/schemas/PartitionPage"}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/groups:
    get:
      tags: [cluster]
      operationId: groups
      summary: List all consumer groups
      responses:
        "200":
          description: The groups
          content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/groups/{group}:
    get:
      tags: [cluster]
      operationId: group
      summary: Get a consumer group with its members, offsets and lag
      parameters: [{name: group, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The group
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}/scheduled:
    get:
      tags: [cluster]
      operationId: listScheduledMessages
      summary: List a topic's delayed and half messages (SchedulerService.ListScheduledMessages)
      parameters: [{name: topic, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The first 100 unfinished messages, and the total number
          content: {application/json: {schema: {$ref: "#/components/schemas/ScheduledMessages"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/scheduled/{message}:
    get:
      tags: [cluster]
      operationId: describeScheduledMessage
      summary: Get a delayed or half message by its id (SchedulerService.DescribeScheduledMessage)
      parameters: [{name: message, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The message, without its record
          content: {application/json: {schema: {$ref: "#/components/schemas/ScheduledMessage"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/routes:
    get:
      tags: [cluster]
      operationId: listRoutes
      summary: List the routes (RouteService.ListRoutes)
      responses:
        "200":
          description: The routes, without their partitions
          content:
            application/json:
              schema:
                type: object
                required: [routes]
                additionalProperties: false
                properties:
                  routes: {type: array, items: {$ref: "#/components/schemas/Route"}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/routes/{route}:
    get:
      tags: [cluster]
      operationId: describeRoute
      summary: Get a route with its lag and errors (RouteService.DescribeRoute)
      parameters: [{name: route, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The route
          content: {application/json: {schema: {$ref: "#/components/schemas/Route"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/share-groups:
    get:
      tags: [cluster]
      operationId: listShareGroups
      summary: List the share groups (QueueService.ListShareGroups)
      responses:
        "200":
          description: The share groups, ordered by name
          content: {application/json: {schema: {$ref: "#/components/schemas/ShareGroups"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/share-groups/{group}:
    get:
      tags: [cluster]
      operationId: describeShareGroup
      summary: Get the settings, members and progress of a share group (QueueService.DescribeShareGroup)
      parameters: [{name: group, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The share group
          content: {application/json: {schema: {$ref: "#/components/schemas/ShareGroup"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/share-groups/{group}/messages:
    get:
      tags: [cluster]
      operationId: listShareMessages
      summary: List the leased, retrying and blocked messages of a share group (TraceService.ListShareMessages)
      parameters: [{name: group, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: At most 500 messages, oldest first, with the blocked ones last
          content: {application/json: {schema: {$ref: "#/components/schemas/ShareMessages"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/transactions:
    get:
      tags: [cluster]
      operationId: listTransactions
      summary: List the transactional ids (TransactionService.ListTransactions)
      responses:
        "200":
          description: The transactional ids, ordered by name and without their partitions and groups
          content: {application/json: {schema: {$ref: "#/components/schemas/Transactions"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/transactions/{id}:
    get:
      tags: [cluster]
      operationId: describeTransaction
      summary: Get the current or latest transaction of a transactional id (TransactionService.DescribeTransaction)
      parameters: [{name: id, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The transaction
          content: {application/json: {schema: {$ref: "#/components/schemas/Transaction"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/configuration:
    get:
      tags: [process]
      operationId: configuration
      summary: List this broker's settings and the source of each value
      description: >-
        Lists all Millrace settings, and the Akka settings that were set explicitly. No Millrace setting is secret. The
        values of library settings whose names suggest a password are hidden.
      responses:
        "200":
          description: The settings
          content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}
  /api/v1/loggers:
    get:
      tags: [process]
      operationId: loggers
      summary: List the loggers that have an explicit level
      responses:
        "200":
          description: The loggers
          content: {application/json: {schema: {$ref: "#/components/schemas/Loggers"}}}
        "501": {$ref: "#/components/responses/Error"}
    post:
      tags: [process]
      operationId: changeLogger
      summary: Change a logger's level until the process exits
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/LoggerChange"}}}
      responses:
        "200":
          description: The loggers after the change
          content: {application/json: {schema: {$ref: "#/components/schemas/Loggers"}}}
        "400": {$ref: "#/components/responses/Error"}
        "403": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "415": {$ref: "#/components/responses/Error"}
        "501": {$ref: "#/components/responses/Error"}
  /api/v1/threads:
    get:
      tags: [process]
      operationId: threads
      summary: Get a thread dump with stacks and locks
      description: Pauses the process for a few milliseconds.
      responses:
        "200":
          description: A thread dump in a format similar to jstack's
          content:
            text/plain:
              schema: {type: string}
  /api/v1/openapi.yaml:
    get:
      tags: [process]
      operationId: openapi
      summary: Get this OpenAPI document
      responses:
        "200":
          description: OpenAPI 3.1
          content:
            application/yaml:
              schema: {type: string}
  /api/v1/actions/create-topic:
    post:
      tags: [changes]
      operationId: createTopic
      summary: Create a topic (AdminService.CreateTopic)
      description: Responds when all partitions have leaders, or after leaderWaitMillis or 30 seconds.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
                partitions:
                  type: integer
                  minimum: 0
                  description: "At least 1. If 0 or absent, taken from the assignment"
                replicationFactor:
                  type: integer
                  minimum: 0
                  description: >-
                    If 0 or absent, taken from the assignment or, without one, 3 or the number of brokers, whichever is
                    lower
                settings: {$ref: "#/components/schemas/Settings"}
                assignment: {$ref: "#/components/schemas/Assignment"}
                leaderWaitMillis: {$ref: "#/components/schemas/LeaderWait"}
            example: {name: orders, partitions: 3, replicationFactor: 3, settings: {retention.ms: "86400000"}}
      responses:
        "200":
          description: The topic
          content:
            application/json:
              schema:
                type: object
                required: [topic]
                additionalProperties: false
                properties:
                  topic: {$ref: "#/components/schemas/CreatedTopic"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/alter-topic:
    post:
      tags: [changes]
      operationId: alterTopic
      summary: Change a topic's settings or add partitions (AdminService.AlterTopic)
      description: Settings that are not listed keep their values.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
                settings: {$ref: "#/components/schemas/Settings", description: The settings to change}
                resetSettings:
                  type: array
                  items: {type: string}
                  description: The names of settings to reset to their defaults
                partitions:
                  type: integer
                  minimum: 0
                  description: The new partition count, not lower than the current one. If 0 or absent, it is unchanged
                assignment:
                  $ref: "#/components/schemas/Assignment"
                  description: The assignment of the added partitions
                leaderWaitMillis: {$ref: "#/components/schemas/LeaderWait"}
            example: {name: orders, settings: {retention.ms: "86400000"}, partitions: 6}
      responses:
        "200":
          description: The topic
          content:
            application/json:
              schema:
                type: object
                required: [topic]
                additionalProperties: false
                properties:
                  topic: {$ref: "#/components/schemas/CreatedTopic"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-topic:
    post:
      tags: [changes]
      operationId: deleteTopic
      summary: Delete a topic and all of its records (AdminService.DeleteTopic)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
            example: {name: orders}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-records:
    post:
      tags: [changes]
      operationId: deleteRecords
      summary: Delete a partition's records before an offset (AdminService.DeleteRecords)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, partition, beforeOffset]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer}
                beforeOffset: {type: integer, format: int64, description: -1 selects the last stable offset}
            example: {topic: orders, partition: 0, beforeOffset: 1000}
      responses:
        "200":
          description: The new log start offset
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                properties:
                  logStartOffset: {type: integer, format: int64}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/transfer-leader:
    post:
      tags: [changes]
      operationId: transferLeader
      summary: Transfer a partition's leadership (AdminService.TransferLeader)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, partition, brokerId]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer, minimum: 0}
                brokerId: {$ref: "#/components/schemas/Broker"}
            example: {topic: orders, partition: 0, brokerId: 2}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/rebalance-leaders:
    post:
      tags: [changes]
      operationId: rebalanceLeaders
      summary: Balance leadership across brokers immediately (AdminService.RebalanceLeaders)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dryRun: {type: boolean, description: Return the plan without executing it}
            example: {dryRun: true}
      responses:
        "200":
          description: The leadership transfers, and each broker's leader load before and after them
          content:
            application/json:
              schema:
                type: object
                required: [moves, brokers]
                additionalProperties: false
                properties:
                  moves:
                    type: array
                    items:
                      type: object
                      required: [topic, partition, from, to, reason]
                      additionalProperties: false
                      properties:
                        topic: {type: string}
                        partition: {$ref: "#/components/schemas/Count"}
                        from: {$ref: "#/components/schemas/Broker"}
                        to: {$ref: "#/components/schemas/Broker"}
                        reason: {type: string}
                  brokers:
                    type: array
                    description: Each broker's leader load, relative to the mean of all brokers (1.0)
                    items:
                      type: object
                      required: [brokerId, before, after]
                      additionalProperties: false
                      properties:
                        brokerId: {$ref: "#/components/schemas/Broker"}
                        before: {type: number}
                        after: {type: number}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/reassign-partitions:
    post:
      tags: [changes]
      operationId: reassignPartitions
      summary: Reassign partitions, or cancel reassignments in progress (AdminService.ReassignPartitions)
      description: >-
        Responds when the target assignment is committed, for all of the partitions or for none. /api/v1/topics/{topic}
        shows each partition's target until its reassignment completes.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                topic:
                  type: object
                  description: >-
                    Changes the replication factor of a whole topic, on brokers that the controller chooses. Use it
                    instead of partitions
                  required: [topic, replicationFactor]
                  additionalProperties: false
                  properties:
                    topic: {type: string}
                    replicationFactor: {type: integer, minimum: 1}
                partitions:
                  type: array
                  items:
                    type: object
                    required: [topic, partition]
                    additionalProperties: false
                    properties:
                      topic: {type: string}
                      partition: {type: integer, minimum: 0}
                      brokers:
                        type: array
                        description: >-
                          The target brokers, with the preferred leader first. Empty selects the current replicas, which
                          cancels a reassignment in progress
                        items: {$ref: "#/components/schemas/Broker"}
                dryRun: {type: boolean, description: Return the plan without executing it}
                replace:
                  type: boolean
                  description: >-
                    Replace reassignments of these partitions that are already in progress, instead of rejecting the
                    request
            example: {partitions: [{topic: orders, partition: 0, brokers: [1, 2, 4]}], dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/ReassignmentPlan"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/rebalance-replicas:
    post:
      tags: [changes]
      operationId: rebalanceReplicas
      summary: Balance replicas across brokers, a few at a time (AdminService.RebalanceReplicas)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dryRun: {type: boolean, description: Return the plan without executing it}
                stop:
                  type: boolean
                  description: Stop rebalancing and cancel its reassignments in progress. Cannot be combined with dryRun
            example: {dryRun: true}
      responses:
        "200":
          description: The plan
          content:
            application/json:
              schema:
                type: object
                required: [moves, brokers, recommended, inProgress]
                additionalProperties: false
                properties:
                  moves:
                    type: array
                    items: {$ref: "#/components/schemas/Move"}
                    description: "The first 1,000 planned reassignments. Empty if the balance cannot be improved"
                  brokers:
                    type: array
                    description: The load of each broker that is eligible to hold replicas
                    items: {$ref: "#/components/schemas/ReplicaLoad"}
                  recommended:
                    type: boolean
                    description: >-
                      Whether rebalancing is recommended: broker loads differ by more than 25% of the mean, or replicas
                      of a partition share a rack while another rack has none
                  inProgress:
                    type: boolean
                    description: Whether rebalancing is in progress. It continues until it completes or is stopped
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/drain-broker:
    post:
      tags: [changes]
      operationId: drainBroker
      summary: Reassign all replicas away from a broker and assign it no new ones (AdminService.DrainBroker)
      description: >-
        Responds when the broker is marked as draining. The mark stays until the broker is undrained. The broker
        transfers its leaderships, and its replicas are reassigned a few at a time. It is safe to stop the broker when
        /api/v1/brokers shows that it has no replicas, and to remove it permanently once it is not a metadata voter.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [brokerId]
              additionalProperties: false
              properties:
                brokerId: {$ref: "#/components/schemas/Broker"}
                dryRun: {type: boolean, description: Return the plan without executing it}
            example: {brokerId: 3, dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/ReassignmentPlan"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/undrain-broker:
    post:
      tags: [changes]
      operationId: undrainBroker
      summary: Allow a broker to hold replicas again (AdminService.UndrainBroker)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [brokerId]
              additionalProperties: false
              properties:
                brokerId: {$ref: "#/components/schemas/Broker"}
            example: {brokerId: 3}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/add-voter:
    post:
      tags: [changes]
      operationId: addVoter
      summary: Make a running broker a metadata voter (AdminService.AddVoter)
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChangeVoter"}
            example: {brokerId: 4}
      responses:
        "200":
          description: The change is committed; /api/v1/voters shows its progress
          content: {application/json: {schema: {$ref: "#/components/schemas/VoterChanged"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/remove-voter:
    post:
      tags: [changes]
      operationId: removeVoter
      summary: Demote a metadata voter (AdminService.RemoveVoter)
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChangeVoter"}
            example: {brokerId: 4}
      responses:
        "200":
          description: The change is committed; /api/v1/voters shows its progress
          content: {application/json: {schema: {$ref: "#/components/schemas/VoterChanged"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/upgrade-features:
    post:
      tags: [changes]
      operationId: upgradeFeatures
      summary: Raise the feature level, which cannot be undone (AdminService.UpgradeFeatures)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [featureLevel]
              properties:
                featureLevel: {type: integer}
            example: {featureLevel: 1}
      responses:
        "200":
          description: The cluster has this level
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [changed]
                properties:
                  changed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/unregister-broker:
    post:
      tags: [changes]
      operationId: unregisterBroker
      summary: Unregister a broker that is drained and stopped (AdminService.UnregisterBroker)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [brokerId]
              additionalProperties: false
              properties:
                brokerId: {$ref: "#/components/schemas/Broker"}
            example: {brokerId: 3}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/alter-broker-config:
    post:
      tags: [changes]
      operationId: alterBrokerConfig
      summary: Override settings of one broker or all brokers without a restart (AdminService.AlterBrokerConfig)
      description: >-
        Only settings that /api/v1/configuration reports as live can be overridden. Overrides survive restarts and take
        precedence over a broker's static configuration.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                brokerId:
                  type: integer
                  minimum: 0
                  description: >-
                    The broker whose overrides change. If absent, the cluster-wide overrides change; a broker's own
                    override takes precedence over them
                settings:
                  type: object
                  additionalProperties: {type: string}
                  description: "The overrides to set, by key, with or without the millrace. prefix"
                resetSettings: {type: array, items: {type: string}, description: The keys of the overrides to remove}
            example: {settings: {replica-replacement-delay: 30 minutes, reassignment.max-per-broker: "2"}}
      responses:
        "200":
          description: The change was applied
          content:
            application/json:
              schema:
                type: object
                required: [changed]
                additionalProperties: false
                properties:
                  changed: {type: boolean, description: Whether any override changed}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/create-route:
    post:
      tags: [changes]
      operationId: createRoute
      summary: Create a route (RouteService.CreateRoute)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, sourceTopic, targetTopic]
              additionalProperties: false
              properties:
                name: {type: string}
                sourceTopic: {type: string}
                targetTopic: {type: string}
                filter: {type: string}
                fromBeginning: {type: boolean}
            example: {name: eu, sourceTopic: orders, targetTopic: orders-eu}
      responses:
        "200":
          description: The route
          content: {application/json: {schema: {$ref: "#/components/schemas/Route"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/pause-route:
    post:
      tags: [changes]
      operationId: pauseRoute
      summary: Pause a route (RouteService.PauseRoute)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
            example: {name: eu}
      responses:
        "200":
          description: The route
          content: {application/json: {schema: {$ref: "#/components/schemas/Route"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/resume-route:
    post:
      tags: [changes]
      operationId: resumeRoute
      summary: Resume a route (RouteService.ResumeRoute)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
                takeOwnership: {type: boolean}
            example: {name: eu}
      responses:
        "200":
          description: The route
          content: {application/json: {schema: {$ref: "#/components/schemas/Route"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-route:
    post:
      tags: [changes]
      operationId: deleteRoute
      summary: Delete a route (RouteService.DeleteRoute)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string}
            example: {name: eu}
      responses:
        "200":
          description: The route
          content: {application/json: {schema: {$ref: "#/components/schemas/Route"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/alter-share-group:
    post:
      tags: [changes]
      operationId: alterShareGroup
      summary: Create a share group or change its settings (QueueService.AlterShareGroup)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group]
              additionalProperties: false
              properties:
                group: {type: string}
                settings: {type: object, additionalProperties: {type: string}}
                reset: {type: array, items: {type: string}}
            example: {group: workers, settings: {ordering: key}}
      responses:
        "200":
          description: All settings after the change
          content: {application/json: {schema: {$ref: "#/components/schemas/ShareGroupSettings"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-share-group:
    post:
      tags: [changes]
      operationId: deleteShareGroup
      summary: Delete a share group that has no members (QueueService.DeleteShareGroup)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group]
              additionalProperties: false
              properties:
                group: {type: string}
            example: {group: workers}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/list-dead-letters:
    post:
      tags: [changes]
      operationId: listDeadLetters
      summary: List a group's dead letters from one topic (QueueService.ListDeadLetters)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                group: {type: string}
                topic: {type: string}
                limit: {type: integer}
                pageToken: {type: string}
            example: {group: workers, topic: orders}
      responses:
        "200":
          description: One page of dead letters, without values and headers
          content: {application/json: {schema: {$ref: "#/components/schemas/DeadLetters"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/get-dead-letter:
    post:
      tags: [changes]
      operationId: getDeadLetter
      summary: Get the dead letter at a position in the dead-letter topic (QueueService.GetDeadLetter)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer}
                offset: {type: integer}
            example: {topic: orders, partition: 0, offset: 7}
      responses:
        "200":
          description: The dead letter
          content: {application/json: {schema: {$ref: "#/components/schemas/DeadLetter"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/trace-message:
    post:
      tags: [changes]
      operationId: traceMessage
      summary: Trace the message at an offset, or the latest one with a key (TraceService.TraceMessage)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                topic: {type: string}
                partition: {type: integer, description: Required with an offset}
                offset: {type: integer}
                key: {type: string, contentEncoding: base64}
            example: {topic: orders, partition: 0, offset: 7}
      responses:
        "200":
          description: The trace, whose status explains a missing message. trace.proto documents the fields.
          content: {application/json: {schema: {$ref: "#/components/schemas/MessageTrace"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/redrive-dead-letters:
    post:
      tags: [changes]
      operationId: redriveDeadLetters
      summary: Deliver a group's dead letters to that group again (QueueService.RedriveDeadLetters)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group, topic]
              additionalProperties: false
              properties:
                group: {type: string}
                topic: {type: string}
            example: {group: workers, topic: orders}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/redrive-dead-letter:
    post:
      tags: [changes]
      operationId: redriveDeadLetter
      summary: Deliver one dead letter to its group again (QueueService.RedriveDeadLetter)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group, topic, offset]
              additionalProperties: false
              properties:
                group: {type: string}
                topic: {type: string}
                partition: {type: integer}
                offset: {type: integer, description: The offset in the dead-letter topic}
            example: {group: workers, topic: orders, partition: 0, offset: 17}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/purge-dead-letters:
    post:
      tags: [changes]
      operationId: purgeDeadLetters
      summary: Discard a group's dead letters (QueueService.PurgeDeadLetters)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group, topic]
              additionalProperties: false
              properties:
                group: {type: string}
                topic: {type: string}
            example: {group: workers, topic: orders}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-group:
    post:
      tags: [changes]
      operationId: deleteGroup
      summary: Delete a consumer group that has no members (GroupService.DeleteGroup)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group]
              additionalProperties: false
              properties:
                group: {type: string}
            example: {group: billing}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/cancel-scheduled:
    post:
      tags: [changes]
      operationId: cancelScheduledMessage
      summary: Cancel a delayed or half message (SchedulerService.CancelScheduledMessage)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id]
              additionalProperties: false
              properties:
                id: {type: string}
            example: {id: "orders:17"}
      responses:
        "200":
          description: The message. Any state other than SCHEDULED_STATE_CANCELLED means that it was too late.
          content: {application/json: {schema: {$ref: "#/components/schemas/ScheduledMessage"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/abort-transaction:
    post:
      tags: [changes]
      operationId: abortTransaction
      summary: Abort the open transaction of a transactional id (TransactionService.ForceAbortTransaction)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [transactionalId]
              additionalProperties: false
              properties:
                transactionalId: {type: string}
            example: {transactionalId: billing-1}
      responses:
        "200":
          description: The transaction after the decision to abort it
          content: {application/json: {schema: {$ref: "#/components/schemas/Transaction"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/reset-offsets:
    post:
      tags: [changes]
      operationId: resetOffsets
      summary: Reset the offsets of a consumer group that has no members (GroupService.ResetOffsets)
      description: Set exactly one of earliest, latest, timestampMillis and offset.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/OffsetResetRequest"}
            example: {group: billing, partitions: [{topic: orders}], earliest: true, dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/OffsetResets"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/reset-share-group:
    post:
      tags: [changes]
      operationId: resetShareGroup
      summary: Reset the start offsets of a share group that has no members (QueueService.ResetShareGroup)
      description: Set exactly one of earliest, latest, timestampMillis and offset.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/OffsetResetRequest"}
            example: {group: billing, partitions: [{topic: orders}], earliest: true, dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/OffsetResets"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/identity:
    get:
      tags: [security]
      operationId: getIdentity
      summary: Get the caller's identity (SecurityService.GetIdentity)
      description: Requires only authentication.
      responses:
        "200":
          description: The caller's identity
          content: {application/json: {schema: {$ref: "#/components/schemas/Identity"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users:
    get:
      tags: [security]
      operationId: listUsers
      summary: List the users that have a password (SecurityService.ListUsers)
      description: Requires DESCRIBE on the cluster, and millrace.security.enabled.
      responses:
        "200":
          description: The users, ordered by name
          content: {application/json: {schema: {$ref: "#/components/schemas/Users"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/acls:
    get:
      tags: [security]
      operationId: listAcls
      summary: List all ACL rules (SecurityService.ListAcls)
      description: Requires DESCRIBE on the cluster, and millrace.security.enabled.
      responses:
        "200":
          description: The rules, ordered by resource
          content: {application/json: {schema: {$ref: "#/components/schemas/Acls"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/quotas:
    get:
      tags: [security]
      operationId: listQuotas
      summary: List the quotas (SecurityService.ListQuotas)
      description: Requires DESCRIBE_CONFIGS on the cluster.
      responses:
        "200":
          description: The quotas, with the default quota first
          content: {application/json: {schema: {$ref: "#/components/schemas/Quotas"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/create-user:
    post:
      tags: [security]
      operationId: createUser
      summary: Create a user with a password (SecurityService.CreateUser)
      description: Requires ALTER on the cluster. Only a super user may create a super user.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, password]
              additionalProperties: false
              properties:
                name: {type: string, pattern: "^[A-Za-z0-9._@-]{1,128}$"}
                password: {type: string, format: password, minLength: 8, maxLength: 256}
                superUser: {type: boolean, default: false}
            example: {name: alice, password: correct horse battery}
      responses:
        "200":
          description: The user was created
          content: {application/json: {schema: {$ref: "#/components/schemas/ChangedUser"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/alter-user:
    post:
      tags: [security]
      operationId: alterUser
      summary: Change a user's password or super user status (SecurityService.AlterUser)
      description: Requires ALTER on the cluster. Only a super user may alter or make a super user.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string, pattern: "^[A-Za-z0-9._@-]{1,128}$"}
                password: {type: string, format: password, minLength: 8, maxLength: 256}
                superUser: {type: boolean}
            example: {name: alice, superUser: true}
      responses:
        "200":
          description: The user was changed
          content: {application/json: {schema: {$ref: "#/components/schemas/ChangedUser"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-user:
    post:
      tags: [security]
      operationId: deleteUser
      summary: Delete a user, but not its ACL rules and quota (SecurityService.DeleteUser)
      description: Requires ALTER on the cluster. Only a super user may delete a super user.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string, pattern: "^[A-Za-z0-9._@-]{1,128}$"}
            example: {name: alice}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/create-acls:
    post:
      tags: [security]
      operationId: createAcls
      summary: Add ACL rules atomically (SecurityService.CreateAcls)
      description: Requires ALTER on the cluster. A rule that already exists is not an error.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [acls]
              additionalProperties: false
              properties:
                acls: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/Acl"}}
            example: {acls: [{principal: "User:alice", operation: READ, resourceType: TOPIC, resourceName: orders}]}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/delete-acls:
    post:
      tags: [security]
      operationId: deleteAcls
      summary: Remove ACL rules atomically (SecurityService.DeleteAcls)
      description: Requires ALTER on the cluster. A rule that does not exist is not an error.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [acls]
              additionalProperties: false
              properties:
                acls: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/Acl"}}
            example: {acls: [{principal: "User:alice", operation: READ, resourceType: TOPIC, resourceName: orders}]}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/check-acl:
    post:
      tags: [security]
      operationId: checkAcl
      summary: Check an operation, and get the rule that decides it (SecurityService.CheckAcl)
      description: Changes nothing. Checking another principal requires DESCRIBE on the cluster.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [operation, resourceType]
              additionalProperties: false
              properties:
                principal: {type: string, description: "User:NAME; by default the caller"}
                host: {type: string, description: "An IP address; by default the caller's"}
                operation: {$ref: "#/components/schemas/AclOperation"}
                resourceType: {$ref: "#/components/schemas/AclResourceType"}
                resourceName: {type: string, description: Empty for the cluster}
            example: {principal: "User:alice", operation: READ, resourceType: TOPIC, resourceName: orders}
      responses:
        "200":
          description: The decision
          content: {application/json: {schema: {$ref: "#/components/schemas/AclDecision"}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/alter-quota:
    post:
      tags: [security]
      operationId: alterQuota
      summary: Change the quota of a principal, or the default quota (SecurityService.AlterQuota)
      description: Requires ALTER_CONFIGS on the cluster. An absent limit keeps its value, and 0 removes a limit.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [principal]
              additionalProperties: false
              properties:
                principal: {type: string, description: "User:NAME, or User:* for the default quota"}
                produceBytesPerSecond: {$ref: "#/components/schemas/Count"}
                fetchBytesPerSecond: {$ref: "#/components/schemas/Count"}
                connections: {$ref: "#/components/schemas/Count"}
            example: {principal: "User:alice", produceBytesPerSecond: 1048576}
      responses:
        "200":
          description: The quota was changed
          content: {application/json: {schema: {$ref: "#/components/schemas/ChangedQuota"}}}
        default: {$ref: "#/components/responses/Error"}
components:
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer, bearerFormat: JWT}
    certificate: {type: mutualTLS}
  parameters:
    topic: {name: topic, in: path, required: true, schema: {type: string}}
  responses:
    Alive:
      description: The process is running
      content:
        application/json:
          schema:
            type: object
            required: [status]
            additionalProperties: false
            properties:
              status: {const: UP}
    Ready:
      description: Whether the broker is ready, and any unmet conditions
      content:
        application/json:
          schema:
            type: object
            required: [status, missing]
            additionalProperties: false
            properties:
              status: {enum: [READY, NOT_READY]}
              missing: {type: array, items: {type: string}}
    Done:
      description: The change was applied
      content:
        application/json:
          schema: {type: object, additionalProperties: false}
    ReassignmentPlan:
      description: The reassignments that were started, or would be in a dry run
      content:
        application/json:
          schema:
            type: object
            required: [moves, replicasBefore, replicasAfter, brokers, warnings]
            additionalProperties: false
            properties:
              moves: {type: array, items: {$ref: "#/components/schemas/Move"}}
              replicasBefore: {$ref: "#/components/schemas/ReplicaCounts"}
              replicasAfter: {$ref: "#/components/schemas/ReplicaCounts"}
              brokers:
                type: array
                items: {$ref: "#/components/schemas/ReplicaLoad"}
                description: The load of every registered broker
              warnings: {$ref: "#/components/schemas/Warnings"}
    Error:
      description: |
        The request failed. The reason and its data are defined in protocol/src/main/proto/millrace/v1/errors.proto.
        These reasons exist only in HTTP: NOT_FOUND, METHOD_NOT_ALLOWED, CHANGES_NOT_ALLOWED, UNSUPPORTED_MEDIA_TYPE,
        BODY_TOO_LARGE, BODY_TOO_SLOW, UNKNOWN_LOGGER, NOT_SUPPORTED, HOST_NOT_ALLOWED, ORIGIN_NOT_ALLOWED.

        - 400: The request is invalid.
        - 403: The API is read-only, the request came from a web page or names a foreign host, or it is not authorized.
        - 404: The resource does not exist.
        - 409: The request conflicts with the current state.
        - 429: The broker is overloaded or out of capacity.
        - 500: An internal error occurred.
        - 503: The service is temporarily unavailable.
        - 504: The request timed out.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    OffsetResets:
      description: The offsets before and after the reset
      content:
        application/json:
          schema:
            type: object
            required: [offsets]
            additionalProperties: false
            properties:
              offsets:
                type: array
                items:
                  type: object
                  required: [topic, partition, before, after]
                  additionalProperties: false
                  properties:
                    topic: {type: string}
                    partition: {type: integer}
                    before: {$ref: "#/components/schemas/MaybeCount"}
                    after: {$ref: "#/components/schemas/Count"}
  schemas:
    OffsetResetRequest:
      type: object
      required: [group]
      additionalProperties: false
      properties:
        group: {type: string}
        partitions:
          type: array
          description: >-
            Empty selects all partitions of the topics for which the group has offsets. A topic without a
            partition list selects all of its partitions
          items:
            type: object
            required: [topic]
            additionalProperties: false
            properties:
              topic: {type: string}
              partitions: {type: array, items: {type: integer}}
        earliest: {const: true}
        latest: {const: true}
        timestampMillis: {type: integer}
        offset: {type: integer}
        dryRun: {type: boolean}
    Error:
      type: object
      required: [reason, message, data]
      additionalProperties: false
      properties:
        reason: {type: string, pattern: "^[A-Z_]+$"}
        message: {type: string, minLength: 1}
        data: {type: object, additionalProperties: {type: string}}
    Count: {type: integer, minimum: 0}
    Time: {type: string, format: date-time}
    Broker: {type: integer, minimum: 0, description: A broker id}
    MaybeBroker: {type: [integer, "null"], minimum: 0, description: "A broker id, or null if unknown"}
    MaybeCount: {type: [integer, "null"]}
    MaybeText: {type: [string, "null"]}
    Move:
      type: object
      required: [topic, partition, from, to, reason]
      additionalProperties: false
      properties:
        topic: {type: string}
        partition: {$ref: "#/components/schemas/Count"}
        from:
          type: array
          items: {$ref: "#/components/schemas/Broker"}
          description: "The current replicas, or the previous target if a reassignment was in progress"
        to:
          type: array
          items: {$ref: "#/components/schemas/Broker"}
          description: "The target brokers, with the preferred leader first"
        reason: {type: string}
    ReplicaLoad:
      type: object
      description: A broker's replica load. Reassignments already in progress are counted as complete
      required: [brokerId, before, after]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        before: {$ref: "#/components/schemas/ReplicaLoadTotals"}
        after: {$ref: "#/components/schemas/ReplicaLoadTotals", description: The load after the plan}
    ReplicaLoadTotals:
      type: object
      required: [replicas, preferredLeaders, bytesInPerSecond, sizeBytes, relativeLoad]
      additionalProperties: false
      properties:
        replicas: {$ref: "#/components/schemas/Count"}
        preferredLeaders: {$ref: "#/components/schemas/Count"}
        bytesInPerSecond:
          $ref: "#/components/schemas/Count"
          description: "The write rate to the replicas, as reported by their leaders"
        sizeBytes: {$ref: "#/components/schemas/Count"}
        relativeLoad: {type: number, description: "The combined load, relative to the mean of all brokers (1.0)"}
    ReplicaCounts:
      type: object
      description: The replica count by broker id. Reassignments already in progress are counted as complete
      additionalProperties: {$ref: "#/components/schemas/Count"}
    ReplicationFactor:
      type: integer
      minimum: 1
      description: The smallest number of replicas that any partition has now; reassignments can make them differ
    Warnings:
      type: array
      items: {type: string}
      description: Human-readable warnings, for example about partitions with two replicas, which tolerate no failure
    LeaderWait: {type: integer, minimum: 0, description: How long to wait for leaders after the change is committed}
    Assignment:
      type: array
      description: >-
        The brokers for each new partition, in partition order, with the same number for each. If absent, the controller
        chooses them
      items:
        type: object
        required: [brokers]
        additionalProperties: false
        properties:
          brokers:
            type: array
            items: {$ref: "#/components/schemas/Broker"}
            description: "Broker ids, with the preferred leader first"
    Settings: {type: object, additionalProperties: {type: string}, description: Topic settings by name}
    Health:
      type: object
      required: [brokerId, at, status, problems, statistics]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        at: {$ref: "#/components/schemas/Time"}
        status: {enum: [OK, WARNING, CRITICAL], description: The highest severity among the problems}
        problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
        statistics: {$ref: "#/components/schemas/Statistics"}
    Problem:
      type: object
      required: [problem, severity, count, since, remedy, affected]
      additionalProperties: false
      properties:
        problem:
          enum:
            - BROKER_NOT_READY
            - NO_LEADER
            - NO_CONTROLLER
            - CONTROLLER_FAILOVER
            - DISK_FULL
            - FAILED_REPLICA
            - DAMAGED_REPLICA
            - REBUILDING_REPLICA
            - RECOVERING_REPLICA
            - UNDER_REPLICATED
            - WRITE_STALLED
            - UNREADABLE_RECORD
            - COMPACTION_FAILED
            - BROKER_DOWN
            - DISK_LOW
            - FILE_DESCRIPTORS_LOW
            - CAPACITY_LOW
            - CONNECTION_LIMIT_REACHED
            - CERTIFICATE_EXPIRED
            - CERTIFICATE_REVOKED
            - CERTIFICATE_EXPIRING
            - TLS_RELOAD_FAILED
            - CLOCK_SKEW
            - ROUTE_NOT_AUTHORIZED
        severity: {enum: [WARNING, CRITICAL]}
        count: {$ref: "#/components/schemas/Count"}
        since: {$ref: "#/components/schemas/Time", description: When this broker first detected the problem}
        remedy: {type: string, minLength: 1}
        affected:
          type: array
          description: The first 100 entries
          items:
            type: object
            required: [subject, detail, since]
            additionalProperties: false
            properties:
              subject: {type: string}
              detail: {type: string}
              since: {$ref: "#/components/schemas/Time"}
    Statistics:
      type: object
      required: [leaders, replicas, quiesced, underReplicated, offlinePartitions, lagEntriesMax, uncommittedEntriesMax]
      additionalProperties: false
      properties:
        leaders: {$ref: "#/components/schemas/Count", description: The number of partitions that this broker leads}
        replicas: {$ref: "#/components/schemas/Count", description: The number of replicas assigned to this broker}
        quiesced:
          $ref: "#/components/schemas/Count"
          description: The number of this broker's replicas that are quiesced
        underReplicated:
          $ref: "#/components/schemas/Count"
          description: >-
            Under-replicated partitions that this broker leads, plus partitions without a leader. A partition without a
            leader is counted only by the first reachable broker in its replica list
        offlinePartitions:
          $ref: "#/components/schemas/Count"
          description: The number of partitions in the cluster that have no leader
        lagEntriesMax: {$ref: "#/components/schemas/Count", description: "The largest follower lag, in log entries"}
        uncommittedEntriesMax: {$ref: "#/components/schemas/Count"}
    NewRecord:
      type: object
      additionalProperties: false
      properties:
        timestampMillis: {type: integer}
        key: {type: [string, "null"], contentEncoding: base64}
        value: {type: [string, "null"], contentEncoding: base64}
        headers:
          type: array
          items:
            type: object
            additionalProperties: false
            properties:
              key: {type: string}
              value: {type: [string, "null"], contentEncoding: base64}
    BrokerStatus:
      type: object
      required: [health, traffic, lags]
      additionalProperties: false
      properties:
        health: {$ref: "#/components/schemas/Health"}
        traffic:
          description: Totals since the broker started. Deleting a topic reduces them
          type: object
          additionalProperties: false
          properties:
            timeMillis: {type: integer}
            produceRecords: {type: integer}
            produceBytes: {type: integer}
            fetchRecords: {type: integer}
            fetchBytes: {type: integer}
            produceRequests: {type: integer}
            produceLatency:
              description: The cumulative histogram of produceRequests
              type: array
              items:
                type: object
                additionalProperties: false
                properties: {upToMillis: {type: number}, count: {type: integer}}
        lags:
          description: The 200 largest lags of the consumer groups that the broker coordinates
          type: array
          items:
            type: object
            additionalProperties: false
            properties: {group: {type: string}, topic: {type: string}, records: {type: integer}}
    Brokers:
      type: object
      required: [clusterId, brokerId, controllerId, brokers]
      additionalProperties: false
      properties:
        clusterId: {$ref: "#/components/schemas/MaybeText"}
        brokerId: {$ref: "#/components/schemas/Broker", description: The broker that responds}
        controllerId: {$ref: "#/components/schemas/MaybeBroker"}
        brokers:
          type: array
          items:
            type: object
            required: [id, client, listeners, http, rack, alive, state, capacityPercent, replicas]
            additionalProperties: false
            properties:
              id: {$ref: "#/components/schemas/Broker"}
              client: {type: string, description: The host:port of the default client listener}
              listeners:
                description: The other client listeners (millrace.listeners)
                type: array
                items:
                  type: object
                  additionalProperties: false
                  properties: {name: {type: string}, address: {type: string}, securityProtocol: {type: string}}
              http: {type: string, description: The host:port of this API}
              rack: {$ref: "#/components/schemas/MaybeText"}
              alive: {type: boolean}
              state: {type: string, description: ACTIVE or DRAINING}
              capacityPercent:
                $ref: "#/components/schemas/Count"
                description: The capacity relative to other brokers (millrace.capacity-percent)
              replicas:
                $ref: "#/components/schemas/Count"
                description: The number of replicas that the broker holds or is the target of
    Controller:
      type: object
      required: [epoch, brokerId, inProgress, controller]
      additionalProperties: false
      properties:
        epoch: {$ref: "#/components/schemas/Count"}
        brokerId: {$ref: "#/components/schemas/MaybeBroker"}
        inProgress:
          type: object
          description: The reassignments in progress
          required: [count, moves]
          additionalProperties: false
          properties:
            count: {$ref: "#/components/schemas/Count"}
            moves:
              type: array
              description: The first 100 entries
              items:
                type: object
                required: [topic, partition, from, to, cause, blockedReason]
                additionalProperties: false
                properties:
                  topic: {type: string}
                  partition: {$ref: "#/components/schemas/Count"}
                  from: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: The current replicas}
                  to:
                    type: array
                    items: {$ref: "#/components/schemas/Broker"}
                    description: "The target brokers, with the preferred leader first"
                  cause: {enum: [REQUESTED, DRAIN, BROKER_LOST, BALANCE, CLUSTER_GROWTH]}
                  blockedReason:
                    type: string
                    description: Why the reassignment is not progressing. Empty if nothing is known to block it
        controller:
          type: object
          required:
            [brokerId, phase, epoch, since, waiting, offlinePartitions, underReplicated, leaderBalance, replicaBalance,
             decisions]
          additionalProperties: false
          properties:
            brokerId: {$ref: "#/components/schemas/Broker"}
            phase: {enum: [CLAIMING, ACTIVE, FENCED]}
            epoch: {$ref: "#/components/schemas/Count"}
            since: {type: [string, "null"], format: date-time}
            waiting: {$ref: "#/components/schemas/Count", description: The number of queued requests}
            offlinePartitions:
              $ref: "#/components/schemas/Count"
              description: "Partitions without a leader, according to broker reports that can be a few seconds old"
            underReplicated:
              $ref: "#/components/schemas/Count"
              description: >-
                Partitions with a lagging or unreachable replica or without a leader, according to the same reports
            leaderBalance: {type: string, description: "The status of leader balancing, as text"}
            replicaBalance: {type: string, description: "The status of replica balancing, as text"}
            decisions:
              type: array
              description: Recent decisions, newest first
              items:
                type: object
                required: [at, epoch, request, outcome]
                additionalProperties: false
                properties:
                  at: {$ref: "#/components/schemas/Time"}
                  epoch: {$ref: "#/components/schemas/Count"}
                  request: {type: string}
                  outcome: {type: string}
    Disk:
      type: object
      required: [space, freeBytes, reserveBytes]
      additionalProperties: false
      properties:
        space:
          enum: [NORMAL, LOW, EXHAUSTED]
          description: "LOW: leaders reject produce requests. EXHAUSTED: followers also stop appending"
        freeBytes: {type: integer}
        reserveBytes: {$ref: "#/components/schemas/Count"}
    Topics:
      type: object
      required: [topics]
      additionalProperties: false
      properties:
        topics: {type: array, items: {$ref: "#/components/schemas/Topic"}}
    Voters:
      type: object
      required: [members, quorumSize]
      additionalProperties: false
      properties:
        quorumSize: {type: integer, minimum: 1}
        members:
          type: array
          items:
            type: object
            required: [brokerId, role, alive]
            additionalProperties: false
            properties:
              brokerId: {$ref: "#/components/schemas/Broker"}
              role: {enum: [VOTER, RECOVERING, JOINING, LEAVING, EXCLUDED]}
              alive: {type: boolean}
    ChangeVoter:
      type: object
      required: [brokerId]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
    VoterChanged:
      type: object
      required: [changed, targetVoters]
      additionalProperties: false
      properties:
        changed: {type: boolean}
        targetVoters: {type: array, items: {$ref: "#/components/schemas/Broker"}}
    Topic:
      type: object
      required: [name, id, uuid, replicationFactor, settings, partitions, warnings]
      additionalProperties: false
      properties:
        name: {type: string}
        id: {$ref: "#/components/schemas/Count"}
        uuid: {type: string, description: "The topic's identity, a random UUID"}
        replicationFactor: {$ref: "#/components/schemas/ReplicationFactor"}
        warnings: {$ref: "#/components/schemas/Warnings"}
        settings: {$ref: "#/components/schemas/Settings"}
        partitions:
          type: array
          items:
            type: object
            required: [partition, replicas, target, leader, leaderTerm]
            additionalProperties: false
            properties:
              partition: {$ref: "#/components/schemas/Count"}
              replicas:
                type: array
                items: {$ref: "#/components/schemas/Broker"}
                description: "Broker ids, with the preferred leader first"
              target:
                type: [array, "null"]
                items: {$ref: "#/components/schemas/Broker"}
                description: "The target brokers of a reassignment in progress, or null if there is none"
              leader: {$ref: "#/components/schemas/MaybeBroker"}
              leaderTerm: {$ref: "#/components/schemas/Count"}
    TopicDisk:
      type: object
      required: [topic, bytes, bytesByBroker, unresponsiveReplicas]
      additionalProperties: false
      properties:
        topic: {type: string}
        bytes: {$ref: "#/components/schemas/Count"}
        bytesByBroker: {type: object, additionalProperties: {$ref: "#/components/schemas/Count"}}
        unresponsiveReplicas:
          type: integer
          minimum: 0
          description: The number of replicas that did not respond within two seconds and are missing from the sizes
    CreatedTopic:
      type: object
      required: [name, id, uuid, replicationFactor, partitions, settings, warnings]
      additionalProperties: false
      properties:
        name: {type: string}
        id: {$ref: "#/components/schemas/Count"}
        uuid: {type: string, description: "The topic's identity, a random UUID"}
        replicationFactor: {$ref: "#/components/schemas/ReplicationFactor"}
        warnings: {$ref: "#/components/schemas/Warnings"}
        settings: {$ref: "#/components/schemas/Settings"}
        partitions:
          type: array
          items:
            type: object
            required: [partition, replicas, leader, leaderTerm]
            additionalProperties: false
            properties:
              partition: {$ref: "#/components/schemas/Count"}
              replicas: {type: array, items: {$ref: "#/components/schemas/Broker"}}
              leader: {$ref: "#/components/schemas/MaybeBroker"}
              leaderTerm: {$ref: "#/components/schemas/Count"}
    MetadataPage:
      type: object
      required: [leader, term, commitIndex, peers, replicas]
      additionalProperties: false
      properties:
        leader:
          $ref: "#/components/schemas/MaybeBroker"
          description: >-
            The leader, which supplied the other fields. If null, they come from the replica with the highest commit
            index
        term: {$ref: "#/components/schemas/MaybeCount"}
        commitIndex: {$ref: "#/components/schemas/MaybeCount"}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        replicas:
          type: object
          description: The state of each replica, by broker id
          propertyNames: {pattern: "^[0-9]+$"}
          additionalProperties:
            anyOf: [{$ref: "#/components/schemas/Replica"}, {type: "null"}]
    PartitionPage:
      type: object
      required:
        [topic, topicId, partition, leader, role, term, commitIndex, logStartOffset, logEndOffset, highWatermark,
         settings, batching, peers, replicas]
      additionalProperties: false
      properties:
        topic: {type: string}
        topicId: {$ref: "#/components/schemas/Count"}
        partition: {$ref: "#/components/schemas/Count"}
        leader:
          $ref: "#/components/schemas/MaybeBroker"
          description: >-
            The leader, which supplied the other fields. If null, they come from the replica with the highest commit
            index
        role: {$ref: "#/components/schemas/MaybeText"}
        term: {$ref: "#/components/schemas/MaybeCount"}
        commitIndex: {$ref: "#/components/schemas/MaybeCount"}
        logStartOffset: {$ref: "#/components/schemas/MaybeCount"}
        logEndOffset: {$ref: "#/components/schemas/MaybeCount"}
        highWatermark: {$ref: "#/components/schemas/MaybeCount"}
        settings: {$ref: "#/components/schemas/Settings"}
        batching:
          type: [object, "null"]
          description: Request batching statistics since the replica started. Null before the first proposal
          required: [proposals, requestsPerProposal, recordsPerProposal]
          additionalProperties: false
          properties:
            proposals: {$ref: "#/components/schemas/Count"}
            requestsPerProposal: {type: number}
            recordsPerProposal: {type: number}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        replicas:
          type: object
          description: The state of each replica, by broker id
          propertyNames: {pattern: "^[0-9]+$"}
          additionalProperties:
            anyOf: [{$ref: "#/components/schemas/Replica"}, {type: "null"}]
    Replica:
      type: object
      required:
        - topic
        - topicId
        - partition
        - brokerId
        - state
        - problem
        - corruption
        - role
        - term
        - leader
        - commitIndex
        - durableIndex
        - lastIndex
        - logStartOffset
        - highWatermark
        - logEndOffset
        - sizeBytes
        - lastStableOffset
        - openTransactions
        - proposed
        - peers
      additionalProperties: false
      properties:
        topic: {type: string}
        topicId: {$ref: "#/components/schemas/Count"}
        partition: {$ref: "#/components/schemas/Count"}
        brokerId: {$ref: "#/components/schemas/Broker"}
        state: {enum: [RECOVERING, REBUILDING, RUNNING, FAILED]}
        problem: {$ref: "#/components/schemas/MaybeText", description: Why the replica failed}
        corruption: {$ref: "#/components/schemas/MaybeText", description: The part of the log that is corrupt}
        role: {enum: [FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER]}
        term: {$ref: "#/components/schemas/Count"}
        leader: {$ref: "#/components/schemas/MaybeBroker"}
        commitIndex: {$ref: "#/components/schemas/Count"}
        durableIndex: {$ref: "#/components/schemas/Count"}
        lastIndex: {$ref: "#/components/schemas/Count"}
        logStartOffset: {$ref: "#/components/schemas/Count"}
        highWatermark: {$ref: "#/components/schemas/Count"}
        logEndOffset: {$ref: "#/components/schemas/Count"}
        sizeBytes: {$ref: "#/components/schemas/Count"}
        lastStableOffset: {$ref: "#/components/schemas/Count"}
        openTransactions: {$ref: "#/components/schemas/Count"}
        proposed:
          type: object
          required: [proposals, requests, records]
          additionalProperties: false
          properties:
            proposals: {$ref: "#/components/schemas/Count"}
            requests: {$ref: "#/components/schemas/Count"}
            records: {$ref: "#/components/schemas/Count"}
        peers:
          type: array
          items: {$ref: "#/components/schemas/Peer"}
          description: The other members of the Raft group. Reported only by a leader
    Peer:
      type: object
      required: [brokerId, voter, matchIndex, lagEntries, probing, sinceLastResponseMillis, responseWaitMillis]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        voter: {type: boolean}
        matchIndex: {$ref: "#/components/schemas/Count"}
        lagEntries: {$ref: "#/components/schemas/Count"}
        probing:
          type: boolean
          description: Whether the leader is still searching for the last entry on which both logs agree
        sinceLastResponseMillis:
          $ref: "#/components/schemas/MaybeCount"
          description: The time since the peer's last response. Null if it has never responded to this leader
        responseWaitMillis:
          $ref: "#/components/schemas/Count"
          description: >-
            How long the leader has been waiting for a response: since the last response, the election, or the end of
            quiescence, whichever is latest
    Groups:
      type: object
      required: [groups]
      additionalProperties: false
      properties:
        groups:
          type: array
          items:
            type: object
            required: [group, state, protocol, members, coordinatorPartition]
            additionalProperties: false
            properties:
              group: {type: string}
              state: {$ref: "#/components/schemas/GroupState"}
              protocol: {$ref: "#/components/schemas/GroupProtocol"}
              members: {$ref: "#/components/schemas/Count"}
              coordinatorPartition:
                $ref: "#/components/schemas/Count"
                description: The partition of the topic __groups that stores the group
    GroupState: {enum: [EMPTY, REBALANCING, STABLE]}
    GroupProtocol:
      type: string
      description: native, consumer (KIP-848), or classic/TYPE such as classic/connect; empty without members
    Group:
      type: object
      required: [group, state, protocol, epoch, assignor, coordinatorPartition, members, partitions]
      additionalProperties: false
      properties:
        group: {type: string}
        state: {$ref: "#/components/schemas/GroupState"}
        protocol: {$ref: "#/components/schemas/GroupProtocol"}
        epoch: {$ref: "#/components/schemas/Count"}
        assignor: {type: string}
        coordinatorPartition: {$ref: "#/components/schemas/Count"}
        members:
          type: array
          items:
            type: object
            required: [memberId, epoch, subscription, assignment, revoking, temporarilyLeft]
            additionalProperties: false
            properties:
              memberId: {type: string}
              epoch: {$ref: "#/components/schemas/Count"}
              subscription:
                type: object
                required: [topics, pattern, instanceId, rack, assignor, sessionTimeoutMillis, rebalanceTimeoutMillis]
                additionalProperties: false
                properties:
                  topics: {type: array, items: {type: string}}
                  pattern: {type: string}
                  instanceId: {type: string}
                  rack: {type: string}
                  assignor: {type: string}
                  sessionTimeoutMillis: {$ref: "#/components/schemas/Count"}
                  rebalanceTimeoutMillis: {$ref: "#/components/schemas/Count"}
              assignment:
                type: array
                items: {type: string}
                description: "Partitions, each in the form topic-partition"
              revoking: {type: array, items: {type: string}}
              temporarilyLeft: {type: boolean, description: True for a static member that is expected to rejoin}
        partitions:
          type: array
          items:
            type: object
            required: [topic, partition, memberId, committedOffset, metadata, earliestOffset, latestOffset, lag]
            additionalProperties: false
            properties:
              topic: {type: string}
              partition: {$ref: "#/components/schemas/Count"}
              memberId: {$ref: "#/components/schemas/MaybeText"}
              committedOffset: {$ref: "#/components/schemas/MaybeCount"}
              metadata: {$ref: "#/components/schemas/MaybeText"}
              earliestOffset: {$ref: "#/components/schemas/MaybeCount"}
              latestOffset: {$ref: "#/components/schemas/MaybeCount"}
              lag: {$ref: "#/components/schemas/MaybeCount", description: The number of unread records}
    Configuration:
      type: object
      required: [brokerId, settings]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        settings:
          type: array
          items:
            type: object
            required: [key, value, origin, location, live]
            additionalProperties: false
            properties:
              key: {type: string}
              value: {type: [string, number, boolean, array]}
              origin:
                enum: [DEFAULT, FILE, ENVIRONMENT, COMMAND_LINE, DYNAMIC, DERIVED]
                description: "DYNAMIC: an override set at runtime. DERIVED: computed from other settings"
              location:
                $ref: "#/components/schemas/MaybeText"
                description: >-
                  The exact source: a file and line, an environment variable, a -D key, or the scope of an override
              live:
                type: boolean
                description: Whether the setting can be changed without a restart (alter-broker-config)
    Loggers:
      type: object
      required: [levels, loggers]
      additionalProperties: false
      properties:
        levels: {type: array, items: {type: string}, description: "The available levels, in addition to INHERIT"}
        loggers:
          type: array
          items:
            type: object
            required: [logger, level]
            additionalProperties: false
            properties:
              logger: {type: string}
              level: {type: string}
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
    ScheduledMessage:
      type: object
      required: [id, topic, partition, state, deliverAtMillis, producerGroup, checks, sizeBytes]
      additionalProperties: false
      properties:
        id: {type: string}
        topic: {type: string}
        partition: {type: integer}
        state:
          enum:
            - SCHEDULED_STATE_PENDING
            - SCHEDULED_STATE_PREPARED
            - SCHEDULED_STATE_DELIVERING
            - SCHEDULED_STATE_DELIVERED
            - SCHEDULED_STATE_CANCELLED
            - SCHEDULED_STATE_DEAD_LETTER
            - SCHEDULED_STATE_LOST
        deliverAtMillis: {type: integer, description: The time of the delivery or of the next check}
        producerGroup: {type: string, description: Empty for a delayed message}
        checks: {type: integer}
        record: {type: "null", description: Only the gRPC API returns records}
        sizeBytes: {type: integer}
    ScheduledMessages:
      type: object
      required: [messages, nextPageToken, total]
      additionalProperties: false
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/ScheduledMessage"}}
        nextPageToken: {type: string, description: Continues the listing in the gRPC API}
        total: {type: integer}
    Route:
      type: object
      required: [name, sourceTopic, targetTopic, state]
      additionalProperties: false
      properties:
        name: {type: string}
        sourceTopic: {type: string}
        targetTopic: {type: string}
        filter: {type: string}
        error: {type: string}
        state: {enum: [RUNNING, PAUSED, FAILED]}
        lag: {type: integer}
        routedRecords: {type: integer}
        filterFailures: {type: integer}
        rejectedRecords: {type: integer}
        owner: {type: string}
        ownerHost: {type: string}
        ownerMechanism: {type: string}
        accessDenied: {type: boolean}
        expiredRecords: {type: integer}
        partitions:
          type: array
          items:
            type: object
            required: [partition, offset, lag]
            additionalProperties: false
            properties:
              partition: {type: integer}
              offset: {type: integer}
              lag: {type: integer}
    ShareGroups:
      type: object
      required: [groups]
      additionalProperties: false
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/ShareGroupSummary"}}
    ShareGroupSummary:
      type: object
      required: [group, members, paused]
      additionalProperties: false
      properties:
        group: {type: string}
        members: {type: integer}
        paused: {type: boolean}
    ShareGroupSettings:
      type: object
      required: [settings]
      additionalProperties: false
      properties:
        settings: {type: object, additionalProperties: {type: string}}
    ShareGroup:
      type: object
      required: [group, settings, paused, members, partitions, coordinator]
      additionalProperties: false
      properties:
        group: {type: string}
        settings: {type: object, additionalProperties: {type: string}}
        paused: {type: boolean}
        members: {type: array, items: {$ref: "#/components/schemas/ShareGroupMember"}}
        partitions: {type: array, items: {$ref: "#/components/schemas/ShareGroupPartition"}}
        coordinator: {type: integer}
    ShareGroupMember:
      type: object
      required: [memberId, clientId, topics, leased]
      additionalProperties: false
      properties:
        memberId: {type: string}
        clientId: {type: string}
        topics: {type: array, items: {type: string}}
        leased: {type: integer}
    ShareGroupPartition:
      type: object
      required: [topic, partition, startOffset, backlog, leased, delayed, deadLettered, lost]
      additionalProperties: false
      properties:
        topic: {type: string}
        partition: {type: integer}
        startOffset: {type: integer}
        backlog: {type: integer}
        leased: {type: integer}
        delayed: {type: integer}
        deadLettered: {type: integer}
        lost: {type: integer}
    DeadLetters:
      type: object
      required: [deadLetters, nextPageToken]
      additionalProperties: false
      properties:
        deadLetters: {type: array, items: {$ref: "#/components/schemas/DeadLetter"}}
        nextPageToken: {type: string}
    DeadLetter:
      type: object
      required: [partition, record, group, originalTopic, originalPartition, originalOffset, failureReason, retryCount]
      additionalProperties: false
      properties:
        partition: {type: integer}
        record: {$ref: "#/components/schemas/Record"}
        group: {type: string}
        originalTopic: {type: string}
        originalPartition: {type: integer}
        originalOffset: {type: integer}
        failureReason: {type: string}
        retryCount: {type: integer}
    MessageTrace:
      type: object
      required: [status, summary, topic, partition, offset, record, recordTruncated, valueBytes, term, replicas,
        transaction, consumerGroups, shareGroups, warnings]
      additionalProperties: false
      properties:
        status:
          enum: [FOUND, NOT_WRITTEN, DELETED, COMPACTED, TRANSACTION_MARKER, KEY_NOT_FOUND, SEARCH_LIMIT_REACHED]
        summary: {type: string}
        topic: {type: string}
        partition: {type: integer}
        offset: {type: integer}
        record: {oneOf: [{$ref: "#/components/schemas/Record"}, {type: "null"}]}
        recordTruncated: {type: boolean}
        valueBytes: {type: integer}
        term: {type: integer}
        replicas: {type: array, items: {$ref: "#/components/schemas/ReplicaTrace"}}
        transaction: {enum: [NOT_TRANSACTIONAL, PENDING, COMMITTED, ABORTED]}
        consumerGroups: {type: array, items: {$ref: "#/components/schemas/ConsumerGroupTrace"}}
        shareGroups: {type: array, items: {$ref: "#/components/schemas/ShareMessage"}}
        warnings: {type: array, items: {type: string}}
    ReplicaTrace:
      type: object
      required: [brokerId, leader, state]
      additionalProperties: false
      properties:
        brokerId: {type: integer}
        leader: {type: boolean}
        state: {enum: [UNKNOWN, STORED, BEHIND]}
    ConsumerGroupTrace:
      type: object
      required: [group, passed, committedOffset, summary]
      additionalProperties: false
      properties:
        group: {type: string}
        passed: {type: boolean}
        committedOffset: {type: integer}
        summary: {type: string}
    ShareMessages:
      type: object
      required: [messages, truncated]
      additionalProperties: false
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/ShareMessage"}}
        truncated: {type: boolean}
    ShareMessage:
      type: object
      required: [group, topic, partition, offset, state, summary, deliveryCount, memberId, clientId, deadlineMillis,
        blockedBy, deadLetter, failureReason]
      additionalProperties: false
      properties:
        group: {type: string}
        topic: {type: string}
        partition: {type: integer}
        offset: {type: integer}
        state: {enum: [NOT_READ, FILTERED, AVAILABLE, BLOCKED, LEASED, RETRYING, DEAD_LETTERING, DEAD_LETTERED, DONE]}
        summary: {type: string}
        deliveryCount: {type: integer}
        memberId: {type: string}
        clientId: {type: string}
        deadlineMillis: {type: integer}
        blockedBy: {oneOf: [{$ref: "#/components/schemas/MessagePosition"}, {type: "null"}]}
        deadLetter: {oneOf: [{$ref: "#/components/schemas/MessagePosition"}, {type: "null"}]}
        failureReason: {type: string}
    MessagePosition:
      type: object
      required: [topic, partition, offset]
      additionalProperties: false
      properties:
        topic: {type: string}
        partition: {type: integer}
        offset: {type: integer}
    Record:
      type: object
      required: [offset, timestampMillis, key, value, headers]
      additionalProperties: false
      properties:
        offset: {type: integer}
        timestampMillis: {type: integer}
        key: {type: [string, "null"], contentEncoding: base64}
        value: {type: [string, "null"], contentEncoding: base64}
        headers: {type: array, items: {$ref: "#/components/schemas/Header"}}
    Header:
      type: object
      required: [key, value]
      additionalProperties: false
      properties:
        key: {type: string}
        value: {type: [string, "null"], contentEncoding: base64}
    Transaction:
      type: object
      required:
        [transactionalId, state, producerId, producerEpoch, timeoutMillis, openMillis, partitions, groups, coordinator]
      additionalProperties: false
      properties:
        transactionalId: {type: string}
        state:
          enum:
            - TRANSACTION_STATE_EMPTY
            - TRANSACTION_STATE_ONGOING
            - TRANSACTION_STATE_PREPARE_COMMIT
            - TRANSACTION_STATE_PREPARE_ABORT
            - TRANSACTION_STATE_COMPLETE_COMMIT
            - TRANSACTION_STATE_COMPLETE_ABORT
        producerId: {type: integer}
        producerEpoch: {type: integer}
        timeoutMillis: {type: integer}
        openMillis: {type: integer, description: 0 unless the transaction is open or being completed}
        partitions:
          type: array
          description: The partitions of an open transaction, or those that still need a marker
          items:
            type: object
            required: [topic, partition]
            additionalProperties: false
            properties:
              topic: {type: string}
              partition: {type: integer}
        groups: {type: array, items: {type: string}, description: The groups whose offsets are part of the transaction}
        coordinator: {type: integer, description: The id of the coordinating broker}
    Transactions:
      type: object
      required: [transactions]
      additionalProperties: false
      properties:
        transactions: {type: array, items: {$ref: "#/components/schemas/Transaction"}}
    Identity:
      type: object
      required: [principal, mechanism, superUser]
      additionalProperties: false
      properties:
        principal: {type: string}
        mechanism: {enum: [password, certificate, token, none]}
        superUser: {type: boolean}
    User:
      type: object
      required: [name, superUser, mechanisms]
      additionalProperties: false
      properties:
        name: {type: string}
        superUser: {type: boolean}
        mechanisms: {type: array, items: {enum: [SCRAM-SHA-256, SCRAM-SHA-512]}}
    Users:
      type: object
      required: [users]
      additionalProperties: false
      properties:
        users: {type: array, items: {$ref: "#/components/schemas/User"}}
    ChangedUser:
      type: object
      required: [user]
      additionalProperties: false
      properties:
        user: {$ref: "#/components/schemas/User"}
    AclOperation:
      enum: [ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE,
             CLUSTER_ACTION, CREATE_TOKENS, DESCRIBE_TOKENS, TWO_PHASE_COMMIT]
    AclResourceType: {enum: [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER]}
    Acl:
      type: object
      required: [principal, operation, resourceType]
      additionalProperties: false
      properties:
        principal: {type: string, description: "User:NAME, or User:* for all authenticated users"}
        host: {type: string, default: "*", description: "The IP address of the client, or * for all addresses"}
        operation: {$ref: "#/components/schemas/AclOperation"}
        permission: {enum: [ALLOW, DENY], default: ALLOW}
        resourceType: {$ref: "#/components/schemas/AclResourceType"}
        resourceName: {type: string, description: "A name, a prefix, or * for all names. Empty for the cluster"}
        patternType: {enum: [LITERAL, PREFIXED], default: LITERAL}
    Acls:
      type: object
      required: [acls]
      additionalProperties: false
      properties:
        acls: {type: array, items: {$ref: "#/components/schemas/Acl"}}
    AclDecision:
      type: object
      required: [allowed, superUser, rule]
      additionalProperties: false
      properties:
        allowed: {type: boolean}
        superUser: {type: boolean}
        rule:
          oneOf: [{$ref: "#/components/schemas/Acl"}, {type: "null"}]
          description: The rule that decided. It is null for a super user, and if no rule matches
    Quota:
      type: object
      required: [principal, produceBytesPerSecond, fetchBytesPerSecond, connections]
      additionalProperties: false
      properties:
        principal: {type: string}
        produceBytesPerSecond: {$ref: "#/components/schemas/MaybeCount"}
        fetchBytesPerSecond: {$ref: "#/components/schemas/MaybeCount"}
        connections: {$ref: "#/components/schemas/MaybeCount"}
    Quotas:
      type: object
      required: [quotas]
      additionalProperties: false
      properties:
        quotas: {type: array, items: {$ref: "#/components/schemas/Quota"}}
    ChangedQuota:
      type: object
      required: [quota]
      additionalProperties: false
      properties:
        quota: {$ref: "#/components/schemas/Quota"}
