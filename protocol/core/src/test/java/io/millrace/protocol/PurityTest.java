package io.millrace.protocol;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/**
 * Checks that the record format and the identifiers add no unexpected dependencies, because every client application
 * includes them.
 */
@AnalyzeClasses(packages = "io.millrace.protocol", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("slow")
class PurityTest {
    @ArchTest
    static final ArchRule identifiersAndRecordsDependOnlyOnJdkAndCodecs = classes()
            .that()
            .resideInAnyPackage("io.millrace.protocol", "io.millrace.protocol.record")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "io.millrace.protocol",
                    "io.millrace.protocol.record",
                    "java..",
                    "org.jspecify..",
                    "com.google.errorprone.annotations..",
                    "net.jpountz..",
                    "org.xerial.snappy..",
                    "com.github.luben.zstd..");
}
