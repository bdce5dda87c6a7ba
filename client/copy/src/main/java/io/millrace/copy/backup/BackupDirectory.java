package io.millrace.copy.backup;

import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.google.protobuf.Parser;
import io.millrace.copy.CopyException;
import io.millrace.copy.backup.Manifest.RestorePoint;
import io.millrace.copy.backup.Manifest.StoredFile;
import io.millrace.copy.schema.RegistrySnapshot;
import io.millrace.objectstore.MissingObjectException;
import io.millrace.objectstore.ObjectStore;
import io.millrace.objectstore.ObjectStores;
import io.millrace.protocol.Sha256;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * The files of a backup in an object store. A file is durable before anything refers to it, and is deleted only after
 * nothing does. Readers therefore need no lock. Not thread-safe.
 */
public final class BackupDirectory implements Closeable {
    /** The largest object that is written, and the largest range that is read. Format 1 has larger objects. */
    static final int PART_BYTES = 16 << 20;

    private static final Pattern HEADER = Pattern.compile("millrace-backup [123] (.*)");
    private static final Pattern DATA_KEY = Pattern.compile("data/[0-9a-f]{64}(-\\d+)?\\.gz");
    private static final int BUFFER_BYTES = 64 << 10;
    private static final ObjectMapper JSON =
            JsonMapper.builder().disable(MapperFeature.AUTO_DETECT_IS_GETTERS).build();

    private final ObjectStore store;
    private final BackupLock lock;
    private final ManifestVersions manifests;

    /** The generation of new files, from the manifest that was last written. */
    private int generation;

    /** The sizes of the objects with data by key, once they have been listed under the current lock. */
    private @Nullable Map<String, Long> sizes;

    BackupDirectory(ObjectStore store) {
        this.store = store;
        this.lock = new BackupLock(store, System::currentTimeMillis);
        this.manifests = new ManifestVersions(store, lock, System::currentTimeMillis);
    }

    /** @param location a path, or the URL of an object store */
    public static BackupDirectory at(String location) {
        try {
            boolean isUrl = location.matches("\\w{2,}:/.*"); // A single letter is a Windows drive.
            return new BackupDirectory(ObjectStores.open(
                    isUrl ? location : Path.of(location).toUri().toString()));
        } catch (IllegalArgumentException e) {
            throw new CopyException(String.valueOf(e.getMessage()));
        }
    }

    public String url() {
        return store.urlOf("");
    }

    /** Creates the directory if necessary, and checks that it is writable and has no other use. */
    void prepare() throws IOException {
        ObjectStores.check(store, "");
        if (manifests.read().isEmpty()) {
            store.forEachKey("", key -> {
                if (!key.matches("lock|manifest\\.tmp|(locks|probe~)/.*")) {
                    throw new CopyException(url() + " is not empty and has no backup manifest; use an empty directory");
                }
            });
        }
    }

    /** Excludes other writers until the result is closed. */
    public Closeable lock() throws IOException {
        manifests.onLocked();
        sizes = null;
        return lock.acquire();
    }

    /** Releases the lock of a bucket, and lets the writer's next request fail. Any thread may call this method. */
    public void abort() throws IOException {
        lock.abort();
    }

    public Manifest readManifest() throws IOException {
        return findManifest().orElseThrow(() -> new CopyException(url() + " is not a backup: it has no manifest"));
    }

    Optional<Manifest> findManifest() throws IOException {
        ManifestVersions.Content content = manifests.read().orElse(null);
        if (content == null) {
            return Optional.empty();
        }
        String[] parts = content.text().split("\n", 2);
        Matcher header = HEADER.matcher(parts[0]);
        if (!header.matches()) {
            throw damaged(content.key(), "has an unknown format, or a later version of Millrace has written it");
        } else if (parts.length < 2 || !header.group(1).equals(hashOf(parts[1].getBytes(StandardCharsets.UTF_8)))) {
            throw damaged(content.key(), "has a wrong checksum");
        }
        return Optional.of(JSON.readValue(parts[1], Manifest.class));
    }

    void replaceManifest(Manifest manifest) throws IOException {
        String json = JSON.writeValueAsString(manifest) + "\n";
        String header = "millrace-backup 3 " + hashOf(json.getBytes(StandardCharsets.UTF_8));
        manifests.write((header + "\n" + json).getBytes(StandardCharsets.UTF_8));
        generation = manifest.generation();
    }

    private static String hashOf(byte[] bytes) {
        return HexFormat.of().formatHex(Sha256.newDigest().digest(bytes));
    }

    StoredFile write(Record document) throws IOException {
        try (Output file = create()) {
            file.stream.write(JSON.writeValueAsBytes(document));
            return file.finish();
        }
    }

    public RestorePoint readPoint(StoredFile file) throws IOException {
        try (InputStream in = open(file)) {
            return JSON.readValue(in, RestorePoint.class);
        }
    }

    RegistrySnapshot readSchemas(StoredFile file) throws IOException {
        try (InputStream in = open(file)) {
            return JSON.readValue(in, RegistrySnapshot.class);
        }
    }

    /** Passes a file's verified messages to the action one at a time. */
    <T> void read(StoredFile file, Parser<T> parser, Consumer<T> action) throws IOException {
        try (InputStream in = open(file)) {
            for (T next = parser.parseDelimitedFrom(in); next != null; next = parser.parseDelimitedFrom(in)) {
                action.accept(next);
            }
        }
    }

    /** Returns whether the file exists with the right size. One listing serves all calls under the same lock. */
    boolean has(StoredFile file) throws IOException {
        Map<String, Long> listed = sizes == null ? listData() : sizes;
        sizes = listed;
        return file.objects().stream().allMatch(object -> listed.getOrDefault(object.key(), -1L) == object.sizeBytes());
    }

    public void verify(StoredFile file) throws IOException {
        for (StoredFile object : file.objects()) {
            verifyObject(object);
        }
    }

    /**
     * Verifies an object's checksum. It returns the last range that it has read, so that the caller need not download a
     * small object again.
     */
    private byte[] verifyObject(StoredFile object) throws IOException {
        MessageDigest digest = Sha256.newDigest();
        byte[] range = {};
        for (long position = 0; position < object.sizeBytes(); position += PART_BYTES) {
            range = rangeOf(object, position);
            digest.update(range);
        }
        if (!HexFormat.of().formatHex(digest.digest()).equals(object.sha256())) {
            throw damaged(object.key(), "has a wrong checksum");
        }
        return range;
    }

    private byte[] rangeOf(StoredFile object, long position) throws IOException {
        lock.renew();
        try {
            return store.get(object.key(), position, PART_BYTES);
        } catch (MissingObjectException e) {
            throw damaged(object.key(), "is missing");
        }
    }

    private InputStream open(StoredFile file) throws IOException {
        return new BufferedInputStream(new GZIPInputStream(new Input(file), BUFFER_BYTES), BUFFER_BYTES);
    }

    /** Returns the keys of all objects with data, including those of interrupted runs. */
    Set<String> dataKeys() throws IOException {
        return listData().keySet();
    }

    private Map<String, Long> listData() throws IOException {
        Map<String, Long> found = new HashMap<>();
        store.forEachObject("data/", (key, sizeBytes) -> {
            lock.renew();
            if (DATA_KEY.matcher(key).matches()) {
                found.put(key, sizeBytes);
            }
        });
        return found;
    }

    void delete(String key) throws IOException {
        lock.renew();
        sizes = null;
        store.delete(key);
    }

    private void put(String key, byte[] bytes) throws IOException {
        lock.renew();
        store.put(key, bytes, bytes.length);
        if (sizes != null) {
            sizes.put(key, (long) bytes.length);
        }
    }

    private CopyException damaged(String key, String problem) {
        return new CopyException(
                "the backup is damaged: " + store.urlOf(key) + " " + problem + "; use another copy or backup");
    }

    Output create() throws IOException {
        return new Output();
    }

    @Override
    public void close() throws IOException {
        store.close();
    }

    /** The compressed bytes of a file. Each object is verified before any of its bytes is returned. */
    private final class Input extends InputStream {
        private final Deque<StoredFile> objects;
        private InputStream range = InputStream.nullInputStream();
        private long position;

        Input(StoredFile file) {
            objects = new ArrayDeque<>(file.objects());
        }

        @Override
        public int read() throws IOException {
            return current().read();
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            return current().read(bytes, offset, length);
        }

        private InputStream current() throws IOException {
            if (range.available() == 0 && !objects.isEmpty()) {
                StoredFile object = objects.element();
                byte[] verified = position == 0 ? verifyObject(object) : new byte[0];
                range = new ByteArrayInputStream(
                        object.sizeBytes() <= PART_BYTES ? verified : rangeOf(object, position));
                position += PART_BYTES;
                if (position >= object.sizeBytes()) {
                    objects.remove();
                    position = 0;
                }
            }
            return range;
        }
    }

    /** A compressed file in progress. Without {@link #finish}, its uploaded parts remain until the next prune. */
    final class Output implements Closeable {
        final OutputStream stream;
        private final PartWriter writer = new PartWriter();
        private final MessageDigest digest = Sha256.newDigest();
        private final FastGzip gzip;

        private Output() throws IOException {
            this.gzip = new FastGzip(new DigestOutputStream(writer, digest));
            this.stream = new BufferedOutputStream(gzip, BUFFER_BYTES);
        }

        StoredFile finish() throws IOException {
            stream.flush();
            gzip.finish();
            writer.upload();
            List<StoredFile> parts = writer.parts;
            long size = parts.stream().mapToLong(StoredFile::sizeBytes).sum();
            return new StoredFile(
                    HexFormat.of().formatHex(digest.digest()), size, parts.size() > 1 ? parts : null, generation);
        }

        @Override
        public void close() {
            gzip.release();
        }
    }

    /** A stream that is stored as a series of objects. No single write may exceed {@link #PART_BYTES}. */
    private final class PartWriter extends OutputStream {
        final List<StoredFile> parts = new ArrayList<>();
        private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value});
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            if (buffer.size() + length > PART_BYTES) {
                upload();
            }
            buffer.write(bytes, offset, length);
        }

        void upload() throws IOException {
            byte[] bytes = buffer.toByteArray();
            StoredFile part = new StoredFile(hashOf(bytes), bytes.length, null, generation);
            put(part.key(), bytes);
            parts.add(part);
            buffer.reset();
        }
    }

    private static final class FastGzip extends GZIPOutputStream {
        FastGzip(OutputStream target) throws IOException {
            super(target, BUFFER_BYTES);
            def.setLevel(Deflater.BEST_SPEED);
        }

        void release() {
            def.end();
        }
    }
}
