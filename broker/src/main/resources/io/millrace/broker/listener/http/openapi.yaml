openapi: 3.1.0
info:
  title: Millrace, HTTP management
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Every broker answers these, on its HTTP port (millrace.http, 9192 by default, bound to loopback unless told otherwise). Nobody has
    to say who he is: whoever can connect may look, and, unless millrace.http.allow-changes is off, change. Records are written and
    read over gRPC.

    Later versions may add fields, and describe them here; a client ignores those that it does not know. HEAD is answered wherever GET is.

    JSON conventions, shared by GET, POST and the --json output of the CLI:
    - A document is an object. Field names are lowerCamelCase. A unit is a suffix: Millis, Bytes.
    - Integers are JSON numbers, including 64-bit ones (offsets, terms, sizes, numeric ids). This differs from the
      standard Protobuf mapping, which prints them as strings. UUIDs, member ids and names are strings.
    - A broker's id is "id" in the broker's own object. Other objects refer to it as "brokerId" or by its role.
    - A leader or an offset that is not known is null.
    - The values of settings and of error data are strings. Keys of maps are setting names or broker ids.

    A change is a POST whose body is JSON and says so (Content-Type: application/json); one that a web page sends (with an Origin) is
    refused. All of this is HTTP/1.1; a client that asks for an upgrade to HTTP/2 is answered without.
servers:
  - url: http://localhost:9192
tags:
  - {name: probes, description: What orchestrators and monitors ask again and again}
  - {name: cluster, description: "Brokers, topics, groups, as this broker knows them"}
  - {name: process, description: This broker's process}
  - {name: changes, description: "Calls of the gRPC API (AdminService, GroupService) as JSON: the same messages, checks and errors"}
paths:
  /alive:
    get:
      tags: [probes]
      operationId: alive
      summary: Whether the process answers
      description: For a liveness probe. It says nothing about the cluster, on purpose.
      responses:
        "200": {$ref: "#/components/responses/Alive"}
  /ready:
    get:
      tags: [probes]
      operationId: ready
      summary: Whether this broker serves clients
      description: For a readiness probe. 503 while it starts, while it does not know the cluster, and from the beginning of an orderly stop.
      responses:
        "200": {$ref: "#/components/responses/Ready"}
        "503": {$ref: "#/components/responses/Ready"}
  /metrics:
    get:
      tags: [probes]
      operationId: metrics
      summary: Metrics in Prometheus' text format 0.0.4
      description: docs/metrics.md lists them.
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
      summary: What is wrong, by name, and what to do then
      description: |
        What this broker knows at first hand: its disk, its replicas, the followers of the partitions that it leads, the brokers that it
        cannot reach, and partitions without a leader. For people and alarms; not for a liveness probe, since a restart mends none of it.
      responses:
        "200":
          description: Nothing is wrong (OK), or everything is served all the same (WARNING)
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Something is not served (CRITICAL)
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
  /api/v1/brokers:
    get:
      tags: [cluster]
      operationId: brokers
      summary: The brokers of the cluster, and which of them this one can reach
      responses:
        "200":
          description: The brokers
          content: {application/json: {schema: {$ref: "#/components/schemas/Brokers"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/voters:
    get:
      tags: [cluster]
      operationId: voters
      summary: The metadata voters and any change in progress (AdminService.ListVoters)
      responses:
        "200":
          description: The voters
          content: {application/json: {schema: {$ref: "#/components/schemas/Voters"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/controller:
    get:
      tags: [cluster]
      operationId: controller
      summary: Where the controller runs, which replicas are being moved, and what it decided last
      responses:
        "200":
          description: The controller
          content: {application/json: {schema: {$ref: "#/components/schemas/Controller"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/metadata:
    get:
      tags: [cluster]
      operationId: metadata
      summary: The Raft group of the cluster's metadata as each of its replicas sees it, asked of them now
      description: A replica that does not answer within two seconds is null. Brokers that are no metadata voters are learners.
      responses:
        "200":
          description: The group
          content: {application/json: {schema: {$ref: "#/components/schemas/MetadataPage"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/disk:
    get:
      tags: [process]
      operationId: disk
      summary: Room on the disk of this broker's data directory
      responses:
        "200":
          description: The disk
          content: {application/json: {schema: {$ref: "#/components/schemas/Disk"}}}
  /api/v1/topics:
    get:
      tags: [cluster]
      operationId: topics
      summary: All topics, the cluster's own ones included
      responses:
        "200":
          description: The topics
          content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}:
    get:
      tags: [cluster]
      operationId: topic
      summary: One topic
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
      summary: What a topic takes on the brokers' disks, asked of its replicas now
      parameters: [{$ref: "#/components/parameters/topic"}]
      responses:
        "200":
          description: Bytes of its logs, without indexes and what is preallocated
          content: {application/json: {schema: {$ref: "#/components/schemas/TopicDisk"}}}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/topics/{topic}/partitions/{partition}:
    get:
      tags: [cluster]
      operationId: partition
      summary: A partition as each of its replicas sees it, asked of them now
      description: A replica that does not answer within two seconds is null.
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
      summary: All consumer groups
      responses:
        "200":
          description: The groups
          content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/groups/{group}:
    get:
      tags: [cluster]
      operationId: group
      summary: One consumer group with its members, offsets and lag
      parameters: [{name: group, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The group
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        "404": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
  /api/v1/configuration:
    get:
      tags: [process]
      operationId: configuration
      summary: Every setting of this broker, and who said so
      description: |
        All of millrace's settings, and of Akka's those that somebody has set. None of millrace's is secret; of a library's, what is named
        like a password is not shown.
      responses:
        "200":
          description: The settings
          content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}
  /api/v1/loggers:
    get:
      tags: [process]
      operationId: loggers
      summary: The loggers that have a level of their own
      responses:
        "200":
          description: The loggers
          content: {application/json: {schema: {$ref: "#/components/schemas/Loggers"}}}
        "501": {$ref: "#/components/responses/Error"}
    post:
      tags: [process]
      operationId: changeLogger
      summary: Change what is logged, until the process ends
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/LoggerChange"}}}
      responses:
        "200":
          description: The loggers afterwards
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
      summary: All threads with their stacks and locks
      description: Holds the process for some milliseconds.
      responses:
        "200":
          description: Text, much as jstack prints it
          content:
            text/plain:
              schema: {type: string}
  /api/v1/openapi.yaml:
    get:
      tags: [process]
      operationId: openapi
      summary: This description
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
      description: Answers when its partitions have leaders, or after leaderWaitMillis, or 30 seconds.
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
                partitions: {type: integer, minimum: 0, description: "At least 1; 0, or absent: as many as the assignment has"}
                replicationFactor: {type: integer, minimum: 0, description: "0, or absent: as the assignment has it; without one, 3, or as many as there are brokers"}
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
      summary: Change a topic while it is in use (AdminService.AlterTopic)
      description: Settings that are not named stay as they are.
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
                settings: {$ref: "#/components/schemas/Settings", description: To be as given here}
                resetSettings: {type: array, items: {type: string}, description: To be the default again}
                partitions: {type: integer, minimum: 0, description: "As many as there are or more; 0, or absent: as many as there are"}
                assignment: {$ref: "#/components/schemas/Assignment", description: "Of the partitions that are added"}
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
  /api/v1/actions/transfer-leader:
    post:
      tags: [changes]
      operationId: transferLeader
      summary: Let another replica lead a partition (AdminService.TransferLeader)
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
      summary: Move leaders until brokers carry even shares, at once (AdminService.RebalanceLeaders)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dryRun: {type: boolean, description: Only tell what would be done}
            example: {dryRun: true}
      responses:
        "200":
          description: "What was done, or would be: the moves, and what each broker carries before and after"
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
                    description: "What each carries by leading, the mean of all being 1"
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
      summary: Move partitions to other brokers, or undo that while it is under way (AdminService.ReassignPartitions)
      description: |
        Answers when the wish is committed; a topic's page shows the target of each partition until it is there. All partitions named are moved, or none.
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
                  description: "Instead of partitions: how many replicas each partition of a topic shall have, on brokers that the cluster chooses"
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
                        description: "That shall hold it, the preferred leader first. None: those that do, so that a move that is under way is undone"
                        items: {$ref: "#/components/schemas/Broker"}
                dryRun: {type: boolean, description: Only tell what would be done}
                replace: {type: boolean, description: "Also partitions that are under way to other brokers, which is given up then; else they are refused"}
            example: {partitions: [{topic: orders, partition: 0, brokers: [1, 2, 4]}], dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/MovePlan"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/rebalance-replicas:
    post:
      tags: [changes]
      operationId: rebalanceReplicas
      summary: Move replicas until brokers carry even shares, a few at a time (AdminService.RebalanceReplicas)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dryRun: {type: boolean, description: Only tell what would be done}
                stop: {type: boolean, description: "Begin nothing more, and undo what is under way; not with dryRun"}
            example: {dryRun: true}
      responses:
        "200":
          description: The plan
          content:
            application/json:
              schema:
                type: object
                required: [moves, brokers, advised, underWay]
                additionalProperties: false
                properties:
                  moves: {type: array, items: {$ref: "#/components/schemas/Move"}, description: "The first 1,000; none: they are as even as they can be"}
                  brokers:
                    type: array
                    description: Those that may have replicas
                    items: {$ref: "#/components/schemas/ReplicaShare"}
                  advised: {type: boolean, description: "Whether it is worth doing: brokers differ by more than a quarter of the mean, or replicas share a rack while another has none"}
                  underWay: {type: boolean, description: "Whether it is being done, until there is nothing left to do or it is stopped"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/drain-broker:
    post:
      tags: [changes]
      operationId: drainBroker
      summary: Move all replicas off a broker, and give it no new ones (AdminService.DrainBroker)
      description: |
        Answers when the broker is marked; it hands over what it leads, the moves follow, a few at a time, and the mark stays until it is undrained. It is
        safe to stop the broker when /api/v1/brokers shows that it has no replicas; for good, unless it votes on the cluster's metadata.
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
                dryRun: {type: boolean, description: Only tell what would be done}
            example: {brokerId: 3, dryRun: true}
      responses:
        "200": {$ref: "#/components/responses/MovePlan"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/actions/undrain-broker:
    post:
      tags: [changes]
      operationId: undrainBroker
      summary: Let a broker have replicas again (AdminService.UndrainBroker)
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
  /api/v1/actions/unregister-broker:
    post:
      tags: [changes]
      operationId: unregisterBroker
      summary: Forget a broker that is drained and stopped (AdminService.UnregisterBroker)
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
      summary: Change settings of one broker, or of all, while they run (AdminService.AlterBrokerConfig)
      description: |
        /api/v1/configuration shows which can be changed (live). They hold after a restart too, before what a broker is configured with.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                brokerId: {type: integer, minimum: 0, description: "Whose; left out: of all brokers that have none of their own"}
                settings: {type: object, additionalProperties: {type: string}, description: "To be so from now on, by their keys, with or without millrace. before"}
                resetSettings: {type: array, items: {type: string}, description: "The keys of those that are not to be given any more"}
            example: {settings: {replica-replacement-delay: 30 minutes, moves-per-broker: "2"}}
      responses:
        "200":
          description: It is done
          content:
            application/json:
              schema:
                type: object
                required: [changed]
                additionalProperties: false
                properties:
                  changed: {type: boolean, description: Whether anything is given otherwise than before}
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
  /api/v1/actions/reset-offsets:
    post:
      tags: [changes]
      operationId: resetOffsets
      summary: Set the offsets of a group without members to another place (GroupService.ResetOffsets)
      description: "Where to: exactly one of earliest, latest, timestampMillis, offset."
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
                partitions:
                  type: array
                  description: "None: all that the group has offsets of. A topic without partitions: all of that topic"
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
            example: {group: billing, partitions: [{topic: orders}], earliest: true, dryRun: true}
      responses:
        "200":
          description: What was done, or would be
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
        default: {$ref: "#/components/responses/Error"}
components:
  parameters:
    topic: {name: topic, in: path, required: true, schema: {type: string}}
  responses:
    Alive:
      description: It answers
      content:
        application/json:
          schema:
            type: object
            required: [status]
            additionalProperties: false
            properties:
              status: {const: UP}
    Ready:
      description: Whether it is, and if not, what is missing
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
      description: It is done
      content:
        application/json:
          schema: {type: object, additionalProperties: false}
    MovePlan:
      description: The moves that are to be made, or would be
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
              brokers: {type: array, items: {$ref: "#/components/schemas/ReplicaShare"}, description: "All registered ones, with the load"}
              warnings: {$ref: "#/components/schemas/Warnings"}
    Error:
      description: |
        It cannot be had, or done. The reason is one of protocol/src/main/proto/millrace/v1/errors.proto, with its data, or, for what only
        HTTP knows, NOT_FOUND, METHOD_NOT_ALLOWED, CHANGES_NOT_ALLOWED, UNSUPPORTED_MEDIA_TYPE, BODY_TOO_LARGE, BODY_TOO_SLOW, UNKNOWN_LOGGER, NOT_SUPPORTED.
        400: the request makes no sense; 403: changes are off, or come from a web page; 404: there is none; 409: not as things stand; 429: too
        much at once, or no room; 503: not now; 504: not in time; 500: a fault of the broker.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
  schemas:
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
    Broker: {type: integer, minimum: 0, description: A broker's number}
    MaybeBroker: {type: [integer, "null"], minimum: 0, description: "A broker's number; null: none is known"}
    MaybeCount: {type: [integer, "null"]}
    MaybeText: {type: [string, "null"]}
    Move:
      type: object
      required: [topic, partition, from, to, reason]
      additionalProperties: false
      properties:
        topic: {type: string}
        partition: {$ref: "#/components/schemas/Count"}
        from: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: "That hold it, or were to"}
        to: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: "That shall, the preferred leader first"}
        reason: {type: string}
    ReplicaShare:
      type: object
      description: What a broker has, or is to have when all that is under way is done
      required: [brokerId, before, after]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        before: {$ref: "#/components/schemas/Held"}
        after: {$ref: "#/components/schemas/Held", description: All moves}
    Held:
      type: object
      required: [replicas, preferredLeaders, bytesInPerSecond, sizeBytes, carried]
      additionalProperties: false
      properties:
        replicas: {$ref: "#/components/schemas/Count"}
        preferredLeaders: {$ref: "#/components/schemas/Count"}
        bytesInPerSecond: {$ref: "#/components/schemas/Count", description: "Written to its replicas, as leaders have reported it"}
        sizeBytes: {$ref: "#/components/schemas/Count"}
        carried: {type: number, description: "All of it put together, the mean of all brokers being 1"}
    ReplicaCounts:
      type: object
      description: Replicas by broker's number, when all that is under way is done
      additionalProperties: {$ref: "#/components/schemas/Count"}
    ReplicationFactor:
      type: integer
      minimum: 1
      description: The smallest number of replicas that any partition has now; reassignments can make them differ
    Warnings:
      type: array
      items: {type: string}
      description: Human-readable warnings, for example about partitions with two replicas, which tolerate no failure
    LeaderWait: {type: integer, minimum: 0, description: For how long to wait for leaders when it is committed}
    Assignment:
      type: array
      description: The brokers that shall hold each new partition, in order, with as many replicas of each; absent, the cluster chooses
      items:
        type: object
        required: [brokers]
        additionalProperties: false
        properties:
          brokers: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: The preferred leader first}
    Settings: {type: object, additionalProperties: {type: string}, description: Settings of a topic by name}
    Health:
      type: object
      required: [brokerId, at, status, problems, figures]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        at: {$ref: "#/components/schemas/Time"}
        status: {enum: [OK, WARNING, CRITICAL], description: The worst of the problems}
        problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
        figures: {$ref: "#/components/schemas/Figures"}
    Problem:
      type: object
      required: [problem, severity, count, since, whatToDo, affected]
      additionalProperties: false
      properties:
        problem:
          enum:
            - BROKER_NOT_READY
            - NO_LEADER
            - NO_CONTROLLER
            - CONTROLLER_CHANGES
            - DISK_FULL
            - FAILED_REPLICA
            - DAMAGED_REPLICA
            - REBUILDING_REPLICA
            - RECOVERING_REPLICA
            - UNDER_REPLICATED
            - BROKER_DOWN
            - DISK_LOW
            - FILE_DESCRIPTORS_LOW
            - CONNECTION_LIMIT_REACHED
            - CLOCK_SKEW
        severity: {enum: [WARNING, CRITICAL]}
        count: {$ref: "#/components/schemas/Count"}
        since: {$ref: "#/components/schemas/Time", description: When this broker saw the first of them}
        whatToDo: {type: string, minLength: 1}
        affected:
          type: array
          description: The first 100
          items:
            type: object
            required: [subject, detail, since]
            additionalProperties: false
            properties:
              subject: {type: string}
              detail: {type: string}
              since: {$ref: "#/components/schemas/Time"}
    Figures:
      type: object
      required: [leaders, replicas, asleep, underReplicated, withoutLeader, lagEntriesMax, uncommittedEntriesMax]
      additionalProperties: false
      properties:
        leaders: {$ref: "#/components/schemas/Count", description: Partitions led here}
        replicas: {$ref: "#/components/schemas/Count", description: That this broker should have}
        asleep: {$ref: "#/components/schemas/Count", description: "Of these, idle"}
        underReplicated: {$ref: "#/components/schemas/Count", description: "Of the partitions led here, and of those without leader: of these one broker counts each, the first of its replicas' that can be reached"}
        withoutLeader: {$ref: "#/components/schemas/Count", description: Of all partitions of the cluster}
        lagEntriesMax: {$ref: "#/components/schemas/Count", description: Log entries that the follower furthest behind lacks}
        uncommittedEntriesMax: {$ref: "#/components/schemas/Count"}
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
            required: [id, client, http, alive, state, capacityPercent, replicas]
            additionalProperties: false
            properties:
              id: {$ref: "#/components/schemas/Broker"}
              client: {type: string, description: "host:port of gRPC"}
              http: {type: string, description: "host:port of this API"}
              alive: {type: boolean}
              state: {type: string, description: "ACTIVE, or what becomes of its replicas"}
              capacityPercent: {$ref: "#/components/schemas/Count", description: "What it can carry, beside others (millrace.capacity-percent)"}
              replicas: {$ref: "#/components/schemas/Count", description: "That it holds, or is to hold"}
    Controller:
      type: object
      required: [epoch, brokerId, underWay, controller]
      additionalProperties: false
      properties:
        epoch: {$ref: "#/components/schemas/Count"}
        brokerId: {$ref: "#/components/schemas/MaybeBroker"}
        underWay:
          type: object
          description: Partitions that are being moved to other brokers
          required: [count, moves]
          additionalProperties: false
          properties:
            count: {$ref: "#/components/schemas/Count"}
            moves:
              type: array
              description: The first 100
              items:
                type: object
                required: [topic, partition, from, to, cause, waitsFor]
                additionalProperties: false
                properties:
                  topic: {type: string}
                  partition: {$ref: "#/components/schemas/Count"}
                  from: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: That hold it now}
                  to: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: "That shall, the preferred leader first"}
                  cause: {enum: [REQUESTED, DRAIN, LOSS, BALANCE, GROWTH]}
                  waitsFor: {type: string, description: Why it does not move at the moment; empty if nothing is known to be in its way}
        controller:
          type: object
          required:
            [brokerId, phase, epoch, since, waiting, withoutLeader, underReplicated, leaderBalance, replicaBalance, decisions]
          additionalProperties: false
          properties:
            brokerId: {$ref: "#/components/schemas/Broker"}
            phase: {enum: [CLAIMING, RULING, DEPOSED]}
            epoch: {$ref: "#/components/schemas/Count"}
            since: {type: [string, "null"], format: date-time}
            waiting: {$ref: "#/components/schemas/Count", description: Requests}
            withoutLeader: {$ref: "#/components/schemas/Count", description: "Partitions that nobody says to lead, by reports some seconds old"}
            underReplicated: {$ref: "#/components/schemas/Count", description: "Partitions of which a replica lacks something or is away, and those without leader; as old"}
            leaderBalance: {type: string, description: "Whether leaders are even enough, or what is done about it"}
            replicaBalance: {type: string, description: The same of replicas}
            decisions:
              type: array
              description: The last ones, the latest first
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
        space: {enum: [AMPLE, LOW, EXHAUSTED], description: "LOW: leaders take no records; EXHAUSTED: nobody does"}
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
              replicas: {type: array, items: {$ref: "#/components/schemas/Broker"}, description: The preferred leader first}
              target: {type: [array, "null"], items: {$ref: "#/components/schemas/Broker"}, description: "The brokers that shall hold it; null: those that do"}
              leader: {$ref: "#/components/schemas/MaybeBroker"}
              leaderTerm: {$ref: "#/components/schemas/Count"}
    TopicDisk:
      type: object
      required: [topic, bytes, bytesByBroker, silentReplicas]
      additionalProperties: false
      properties:
        topic: {type: string}
        bytes: {$ref: "#/components/schemas/Count"}
        bytesByBroker: {type: object, additionalProperties: {$ref: "#/components/schemas/Count"}}
        silentReplicas: {type: integer, minimum: 0, description: Those that have not answered within two seconds are not counted}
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
        leader: {$ref: "#/components/schemas/MaybeBroker", description: "Whom the other fields are from; if null, from the replica with the highest commit index"}
        term: {$ref: "#/components/schemas/MaybeCount"}
        commitIndex: {$ref: "#/components/schemas/MaybeCount"}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        replicas:
          type: object
          description: By broker
          propertyNames: {pattern: "^[0-9]+$"}
          additionalProperties:
            anyOf: [{$ref: "#/components/schemas/Replica"}, {type: "null"}]
    PartitionPage:
      type: object
      required:
        [topic, topicId, partition, leader, role, term, commitIndex, logStartOffset, logEndOffset, highWatermark, settings, batching, peers, replicas]
      additionalProperties: false
      properties:
        topic: {type: string}
        topicId: {$ref: "#/components/schemas/Count"}
        partition: {$ref: "#/components/schemas/Count"}
        leader: {$ref: "#/components/schemas/MaybeBroker", description: "Whom the other fields are from; if null, from the replica with the highest commit index"}
        role: {$ref: "#/components/schemas/MaybeText"}
        term: {$ref: "#/components/schemas/MaybeCount"}
        commitIndex: {$ref: "#/components/schemas/MaybeCount"}
        logStartOffset: {$ref: "#/components/schemas/MaybeCount"}
        logEndOffset: {$ref: "#/components/schemas/MaybeCount"}
        highWatermark: {$ref: "#/components/schemas/MaybeCount"}
        settings: {$ref: "#/components/schemas/Settings"}
        batching:
          type: [object, "null"]
          description: How well requests were merged, since the replica was started; null before the first
          required: [proposals, requestsPerProposal, recordsPerProposal]
          additionalProperties: false
          properties:
            proposals: {$ref: "#/components/schemas/Count"}
            requestsPerProposal: {type: number}
            recordsPerProposal: {type: number}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        replicas:
          type: object
          description: By broker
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
        - damage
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
        - proposed
        - peers
      additionalProperties: false
      properties:
        topic: {type: string}
        topicId: {$ref: "#/components/schemas/Count"}
        partition: {$ref: "#/components/schemas/Count"}
        brokerId: {$ref: "#/components/schemas/Broker"}
        state: {enum: [RECOVERING, REBUILDING, RUNNING, FAILED]}
        problem: {$ref: "#/components/schemas/MaybeText", description: Why it failed}
        damage: {$ref: "#/components/schemas/MaybeText", description: What of its log cannot be read}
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
        proposed:
          type: object
          required: [proposals, requests, records]
          additionalProperties: false
          properties:
            proposals: {$ref: "#/components/schemas/Count"}
            requests: {$ref: "#/components/schemas/Count"}
            records: {$ref: "#/components/schemas/Count"}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}, description: "On a leader, the other members"}
    Peer:
      type: object
      required: [brokerId, voter, matchIndex, lagEntries, probing, silentMillis, awaitedMillis]
      additionalProperties: false
      properties:
        brokerId: {$ref: "#/components/schemas/Broker"}
        voter: {type: boolean}
        matchIndex: {$ref: "#/components/schemas/Count"}
        lagEntries: {$ref: "#/components/schemas/Count"}
        probing: {type: boolean, description: Whether the leader still looks for where the logs agree}
        silentMillis:
          $ref: "#/components/schemas/MaybeCount"
          description: Since it was last heard of; null if this leader has never heard of it
        awaitedMillis:
          $ref: "#/components/schemas/Count"
          description: "For how long it is waited for: since it was last heard of, or since the leader was elected or the group woke"
    Groups:
      type: object
      required: [groups]
      additionalProperties: false
      properties:
        groups:
          type: array
          items:
            type: object
            required: [group, state, members, coordinatorPartition]
            additionalProperties: false
            properties:
              group: {type: string}
              state: {$ref: "#/components/schemas/GroupState"}
              members: {$ref: "#/components/schemas/Count"}
              coordinatorPartition: {$ref: "#/components/schemas/Count", description: Of the topic __groups}
    GroupState: {enum: [EMPTY, REBALANCING, STABLE]}
    Group:
      type: object
      required: [group, state, epoch, assignor, coordinatorPartition, members, partitions]
      additionalProperties: false
      properties:
        group: {type: string}
        state: {$ref: "#/components/schemas/GroupState"}
        epoch: {$ref: "#/components/schemas/Count"}
        assignor: {type: string}
        coordinatorPartition: {$ref: "#/components/schemas/Count"}
        members:
          type: array
          items:
            type: object
            required: [memberId, epoch, membership, assignment, revoking, away]
            additionalProperties: false
            properties:
              memberId: {type: string}
              epoch: {$ref: "#/components/schemas/Count"}
              membership:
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
              assignment: {type: array, items: {type: string}, description: "topic-partition"}
              revoking: {type: array, items: {type: string}}
              away: {type: boolean, description: A static member that has left for a moment}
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
              lag: {$ref: "#/components/schemas/MaybeCount", description: Records}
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
            required: [key, value, origin, where, live]
            additionalProperties: false
            properties:
              key: {type: string}
              value: {type: [string, number, boolean, array]}
              origin: {enum: [DEFAULT, FILE, ENVIRONMENT, COMMAND_LINE, DYNAMIC, DERIVED], description: "DYNAMIC: changed while brokers run; DERIVED: follows from other settings"}
              where: {$ref: "#/components/schemas/MaybeText", description: "File and line, variable, key, or whose"}
              live: {type: boolean, description: "Whether it can be changed while the broker runs (alter-broker-config)"}
    Loggers:
      type: object
      required: [levels, loggers]
      additionalProperties: false
      properties:
        levels: {type: array, items: {type: string}, description: "Those that there are, besides INHERIT"}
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
        logger: {type: string, description: "ROOT, a class, or a package, in which something logs"}
        level: {enum: ["OFF", ERROR, WARN, INFO, DEBUG, TRACE, INHERIT], description: "INHERIT: that of the next logger above"}
      example: {logger: io.millrace.partition, level: DEBUG}
