import java.io.File;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * The build step that writes the license texts of each jar to {@code target/licenses/NAME}, and fails if any are
 * missing. Its argument is the archive's class path. Maven's license plugins would download the texts from web sites.
 */
final class LicenseCollector {
    private static final Path RULES = Path.of("src/main/licenses/libraries.list");
    private static final Pattern LICENSE = Pattern.compile("(?i)(^|/)(LICEN[CS]E|COPYING)(\\.txt|\\.md)?$");
    private static final Pattern TEXT = Pattern.compile("(?i)(LICEN[CS]E|COPYING|NOTICE)[^/]*(?<!\\.class)$");
    private static final Pattern NATIVE = Pattern.compile("\\.(so|dll|dylib|jnilib)$");

    public static void main(String[] args) throws IOException {
        List<List<String>> rules = Files.readAllLines(RULES).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> List.of(line.split(" +")))
                .toList();
        int status = 0;
        for (String jar : args[0].split(File.pathSeparator, -1)) {
            if (jar.endsWith(".jar") && !collect(new File(jar), rules)) {
                System.err.println(jar + " has no license file, or has native code. Add a rule to " + RULES + ".");
                status = 1;
            }
        }
        System.exit(status);
    }

    /** Returns whether the jar is covered. A jar's own license file often omits its native code. */
    private static boolean collect(File jar, List<List<String>> rules) throws IOException {
        Path name = Path.of(jar.getName().replaceFirst("\\.jar$", ""));
        Path directory = Files.createDirectories(Path.of("target/licenses").resolve(name));
        List<String> texts = rules.stream()
                .filter(rule -> FileSystems.getDefault()
                        .getPathMatcher("glob:" + rule.get(0))
                        .matches(name))
                .flatMap(rule -> rule.stream().skip(1))
                .distinct()
                .toList();
        for (String text : texts) {
            Files.copy(RULES.resolveSibling(text + ".txt"), directory.resolve(text + ".txt"));
        }
        boolean hasLicense = false;
        boolean hasNativeCode = false;
        try (ZipFile zip = new ZipFile(jar)) {
            for (ZipEntry entry : Collections.list(zip.entries())) {
                hasNativeCode |= NATIVE.matcher(entry.getName()).find();
                if (TEXT.matcher(entry.getName()).find()) {
                    hasLicense |= LICENSE.matcher(entry.getName()).find();
                    Files.copy(zip.getInputStream(entry), directory.resolve(entry.getName().replace('/', '_')));
                }
            }
        }
        return !texts.isEmpty() || (hasLicense && !hasNativeCode);
    }
}
