// The gRPC stubs, loaded from Millrace's .proto files.
import { fileURLToPath } from 'node:url';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const protos = fileURLToPath(new URL('../../protocol/src/main/proto', import.meta.url));
const definition = loadSync(['millrace/v1/messages.proto', 'millrace/v1/groups.proto'], {
  includeDirs: [protos],
  longs: String, // Offsets and topic ids have 64 bits.
  enums: String,
  defaults: true,
});
const services = grpc.loadPackageDefinition(definition).millrace.v1;

export function connect(service) {
  return new services[service](process.env.MILLRACE_BOOTSTRAP ?? 'localhost:9092', grpc.credentials.createInsecure(), {
    'grpc.max_receive_message_length': 64 << 20,
  });
}
