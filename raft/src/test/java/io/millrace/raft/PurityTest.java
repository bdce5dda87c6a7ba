package io.millrace.raft;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** The dependency rules of this module. */
@AnalyzeClasses(packages = "io.millrace.raft", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("slow")
class PurityTest {

    private static final DescribedPredicate<JavaClass> PURE = resideInAnyPackage(
            "io.millrace.raft.core..",
            "io.millrace.raft.leader..",
            "io.millrace.raft.membership..",
            "io.millrace.raft.message..",
            "io.millrace.raft.model..",
            "io.millrace.raft.snapshot..");

    private static final DescribedPredicate<JavaClass> PLAIN_JAVA = resideInAnyPackage(
            "java.lang",
            "java.util", // Without subpackages, which excludes java.util.concurrent.
            "java.util.function",
            "java.util.stream",
            "java.util.zip", // For checksums.
            "io.millrace.common.memory", // For constants that follow from the heap size.
            "org.jspecify..",
            "com.google.errorprone.annotations..");

    /** Pure packages use no actors, threads, clocks or I/O, so that a simulation can replay them from a seed. */
    @ArchTest
    static final ArchRule purePackagesDependOnlyOnPlainJava =
            classes().that(PURE).should().onlyDependOnClassesThat(PURE.or(PLAIN_JAVA));

    /** The log stores record batches, but only the owner of a group knows what they belong to. */
    @ArchTest
    static final ArchRule raftKnowsNoTopics =
            noClasses().should().dependOnClassesThat().haveNameMatching("io[.]millrace[.].*(Topic|Partition).*");

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.millrace.(**)").should().beFreeOfCycles();
}
