package io.millrace.partition;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.equivalentTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Idempotence;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.standby.ClusterRole;

/** The dependency rules of this module. */
@AnalyzeClasses(packages = "io.millrace.partition", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("slow")
class PurityTest {

    private static final DescribedPredicate<JavaClass> PURE = resideInAnyPackage("io.millrace.partition.producer..");

    private static final DescribedPredicate<JavaClass> PLAIN_JAVA = resideInAnyPackage(
            "java.lang",
            "java.util", // Without subpackages, which excludes java.util.concurrent.
            "java.util.function",
            "java.util.stream",
            "java.util.zip", // For checksums.
            "org.jspecify..",
            "com.google.errorprone.annotations..");

    /** Pure packages use no actors, threads, clocks or I/O, so that a simulation can replay them from a seed. */
    @ArchTest
    static final ArchRule purePackagesDependOnlyOnPlainJava = classes()
            .that(PURE)
            .should()
            .onlyDependOnClassesThat(PURE.or(PLAIN_JAVA)
                    .or(resideInAnyPackage("io.millrace.raft.model"))
                    .or(equivalentTo(TransactionMarker.class))
                    .or(equivalentTo(Bytes.class))
                    .or(equivalentTo(DiscardedRange.class))
                    .or(equivalentTo(ClusterRole.class))
                    .or(equivalentTo(Idempotence.class)));

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.millrace.(**)").should().beFreeOfCycles();
}
