# The rules of 'buf lint'. .ci/lint runs it, and also checks compatibility with the last release.
version: v2
modules:
  - path: protocol/src/main/proto
    lint:
      use: [STANDARD]
      except:
        # The names of enum values are public: they appear in JSON, in errors and in the output of the CLI.
        - ENUM_VALUE_PREFIX
        # Where an enum has a default, such as ATOMIC, that default is its zero value.
        - ENUM_ZERO_VALUE_SUFFIX
        # Related methods share messages, and many return a resource, such as ReassignmentPlan.
        - RPC_REQUEST_RESPONSE_UNIQUE
        - RPC_REQUEST_STANDARD_NAME
        - RPC_RESPONSE_STANDARD_NAME
  - path: broker/coordinator-messages/src/main/proto
    lint:
      use: [STANDARD]
      except:
        # Only Java uses these messages, and it qualifies each value with its enum.
        - ENUM_VALUE_PREFIX
        # Stored records use zero for a real state.
        - ENUM_ZERO_VALUE_SUFFIX
        # Feature levels version these formats (docs/dev/controller.md#feature-levels).
        - PACKAGE_VERSION_SUFFIX
