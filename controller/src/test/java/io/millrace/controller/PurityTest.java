package io.millrace.controller;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.reassignment.AutoReassignments;
import io.millrace.controller.reassignment.ReassignmentDecisions;
import io.millrace.partition.replica.api.PartitionRecovery;

/** Architecture rules. Decision logic uses no actors, threads, clocks or I/O, so that it is deterministic. */
@AnalyzeClasses(packages = "io.millrace.controller", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("slow")
class PurityTest {

    @ArchTest
    static final ArchRule PACKAGES_HAVE_NO_CYCLES =
            slices().matching("io.millrace.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule METADATA_IS_PURE = classes()
            .that()
            .resideInAnyPackage("io.millrace.controller.metadata..", "io.millrace.controller.setting..")
            .should()
            .onlyDependOnClassesThat(belongToAnyOf(PartitionRecovery.class, PartitionRecovery.Source.class)
                    .or(belongToAnyOf(JsonStringEncoder.class)) // a pure function, for the size of a user name
                    .or(resideInAnyPackage(
                            "io.millrace.controller.metadata..",
                            "io.millrace.controller.setting..",
                            "io.millrace.errors",
                            "io.millrace.protocol",
                            "io.millrace.protocol.record", // compression types
                            "io.millrace.protocol.security",
                            "io.millrace.protocol.standby",
                            // Without subpackages, which excludes java.util.concurrent.
                            "java.lang",
                            "java.util",
                            "java.util.function",
                            "java.util.regex",
                            "java.util.stream",
                            "org.pcollections",
                            "com.fasterxml.jackson.annotation", // the type names of security changes
                            "org.jspecify..",
                            "com.google.errorprone.annotations..")));

    @ArchTest
    static final ArchRule BALANCE_DEPENDS_ONLY_ON_METADATA = classes()
            .that()
            .resideInAPackage("io.millrace.controller.balance..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "io.millrace.controller.balance..",
                    "io.millrace.controller.metadata..",
                    "io.millrace.protocol",
                    "java.lang",
                    "java.util",
                    "java.util.function",
                    "java.util.stream",
                    "com.fasterxml.jackson.annotation", // the encoding of load reports
                    "org.jspecify..",
                    "com.google.errorprone.annotations..");

    @ArchTest
    static final ArchRule PLACEMENT_DEPENDS_ONLY_ON_METADATA_AND_BALANCE = classes()
            .that()
            .resideInAPackage("io.millrace.controller.placement..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "io.millrace.controller.placement..",
                    "io.millrace.controller.balance..",
                    "io.millrace.controller.metadata..",
                    "io.millrace.protocol",
                    "java.lang",
                    "java.util",
                    "java.util.function",
                    "java.util.stream",
                    "org.jspecify..",
                    "com.google.errorprone.annotations..");

    @ArchTest
    static final ArchRule DECISIONS_USE_NO_ACTORS_OR_CLOCKS = noClasses()
            .that(belongToAnyOf(
                    ControllerDecisions.class,
                    ControllerResult.class,
                    LiveBrokers.class,
                    ReassignmentDecisions.class,
                    ManualAssignmentValidator.class,
                    AutoReassignments.class))
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("akka..", "java.time..", "java.nio..", "java.util.concurrent..");
}
