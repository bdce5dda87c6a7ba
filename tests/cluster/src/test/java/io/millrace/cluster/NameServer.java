package io.millrace.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SRVRecord;
import org.xbill.DNS.Section;

/** A DNS server for tests, over UDP on loopback. */
final class NameServer implements AutoCloseable {
    /** The TTL in seconds. Brokers query about once per TTL. */
    private static final long TTL = 1;

    private static final int MESSAGE_BYTES_MAX = 4096;

    private final DatagramSocket socket =
            new DatagramSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    private final Map<Name, List<Record>> records = new ConcurrentHashMap<>();
    private final Thread thread = new Thread(this::serve, "name-server");

    NameServer() throws SocketException {
        thread.start();
    }

    /** Returns the address in the format of {@code akka.io.dns.async-dns.nameservers}. */
    String address() {
        return "127.0.0.1:" + socket.getLocalPort();
    }

    /** Sets the address records of a name. */
    void setAddresses(String name, String... addresses) throws IOException {
        Name owner = Name.fromString(name + ".");
        records.put(
                owner, Arrays.stream(addresses).map(ip -> address(owner, ip)).toList());
    }

    /** Sets the SRV records of a name, one for each {@code host:port} target. */
    void setServices(String name, String... targets) throws IOException {
        Name owner = Name.fromString(name + ".");
        records.put(owner, Arrays.stream(targets).map(to -> service(owner, to)).toList());
    }

    private static Record address(Name owner, String ip) {
        try {
            InetAddress address = InetAddress.getByName(ip);
            return ip.contains(":")
                    ? new AAAARecord(owner, DClass.IN, TTL, address)
                    : new ARecord(owner, DClass.IN, TTL, address);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Record service(Name owner, String target) {
        String[] parts = target.split(":", 2);
        try {
            return new SRVRecord(
                    owner, DClass.IN, TTL, 0, 0, Integer.parseInt(parts[1]), Name.fromString(parts[0] + "."));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void serve() {
        byte[] buffer = new byte[MESSAGE_BYTES_MAX];
        try {
            while (!socket.isClosed()) {
                DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
                socket.receive(packet);
                byte[] response = respond(new Message(Arrays.copyOf(buffer, packet.getLength())))
                        .toWire();
                socket.send(new DatagramPacket(response, response.length, packet.getSocketAddress()));
            }
        } catch (IOException e) {
            if (!socket.isClosed()) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private Message respond(Message query) {
        Record question = query.getQuestion();
        Message response = new Message(query.getHeader().getID());
        response.getHeader().setFlag(Flags.QR);
        response.addRecord(question, Section.QUESTION);
        List<Record> found = records.get(question.getName());
        if (found == null) {
            response.getHeader().setRcode(Rcode.NXDOMAIN);
        } else {
            found.stream()
                    .filter(each -> each.getType() == question.getType())
                    .forEach(each -> response.addRecord(each, Section.ANSWER));
        }
        return response;
    }

    @Override
    public void close() {
        socket.close(); // also terminates the thread
    }
}
