// A round-robin TCP load balancer for .ci/sqs. It prints its own port, and skips the brokers that refuse a connection.
// Usage: node balancer.js PORT...
const net = require('node:net');

const ports = process.argv.slice(2).map(Number);
let next = 0;

function forward(client, attemptsLeft) {
  const broker = net.connect({ port: ports[next++ % ports.length], host: 'localhost', noDelay: true });
  let isConnected = false;
  broker.on('connect', () => {
    isConnected = true;
    client.pipe(broker).pipe(client);
  });
  broker.on('error', () => (isConnected || attemptsLeft === 1 ? client.destroy() : forward(client, attemptsLeft - 1)));
  client.on('error', () => broker.destroy());
}

const server = net.createServer({ noDelay: true }, client => forward(client, ports.length));
server.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
