package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.IntNode;
import com.fasterxml.jackson.databind.node.TextNode;
import com.networknt.schema.AbsoluteIri;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.InputFormat;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaContext;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.SchemaRef;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SchemaRegistryConfig;
import com.networknt.schema.Specification;
import com.networknt.schema.SpecificationVersion;
import com.networknt.schema.dialect.Dialect;
import com.networknt.schema.dialect.Dialects;
import com.networknt.schema.keyword.AnnotationKeyword;
import com.networknt.schema.keyword.AnyOfValidator;
import com.networknt.schema.keyword.DynamicRefValidator;
import com.networknt.schema.keyword.Keyword;
import com.networknt.schema.keyword.KeywordType;
import com.networknt.schema.keyword.KeywordValidator;
import com.networknt.schema.keyword.NonValidationKeyword;
import com.networknt.schema.keyword.OneOfValidator;
import com.networknt.schema.keyword.RecursiveRefValidator;
import com.networknt.schema.keyword.RefValidator;
import com.networknt.schema.keyword.TrueValidator;
import com.networknt.schema.path.NodePath;
import com.networknt.schema.path.PathType;
import com.networknt.schema.resource.ClasspathResourceLoader;
import com.networknt.schema.resource.InputStreamSource;
import com.networknt.schema.resource.SchemaLoader;
import com.networknt.schema.serialization.NodeReader;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The construction of one schema's validators, within a memory budget.
 *
 * <p>networknt loads the target of a reference lazily, so payloads could grow a schema. This class instead links all
 * references in advance, to one copy of each target. The validators then never change or load anything.
 */
final class SchemaCompiler {
    private static final int VALIDATOR_BYTES = 200;
    private static final SchemaLocation BASE = SchemaLocation.of("https://schema.invalid/");
    private static final String METASCHEMA_RESOURCES =
            "classpath:draft(-0[467]|/2019-09|/2020-12)/(schema|meta/(?!format-assertion)[a-z-]+)";
    /** Optional assertions, and networknt's extensions. */
    private static final Set<String> IGNORED = Set.of(
            "format",
            "contentEncoding",
            "contentMediaType",
            "readOnly",
            "writeOnly",
            "id",
            "notAllowed",
            "true",
            "false");
    /** The keywords whose subschemas apply to the same value. */
    private static final Set<String> IN_PLACE =
            Set.of("allOf", "anyOf", "oneOf", "if", "then", "else", "dependentSchemas", "dependencies");

    private static final Map<String, Subschema> METASCHEMAS = new ConcurrentHashMap<>();

    private record Reference(MeteredValidator validator, Schema owner, Function<Schema, SchemaRef> target) {}

    /** The keyword of a parent schema that holds a subschema, and the number of path segments between the two. */
    private record Step(String keyword, int length) {}

    private final Budget memory;
    private final Budget fallbackMemory = new Budget(16 << 20);
    private final Map<String, String> dependencies = new LinkedHashMap<>();
    private final Map<String, BoundedPattern> patterns = new HashMap<>();
    private final List<Schema> built = new ArrayList<>();
    private final Deque<Reference> unlinked = new ArrayDeque<>();
    private final IdentityHashMap<JsonNode, Schema> targets = new IdentityHashMap<>();
    /** The copies that serve one reference each, with the length of the path that leads to them. */
    private final Map<Schema, Integer> privateCopies = new HashMap<>();

    /** The private copies that serve a $ref, and not a dynamic reference. */
    private final Set<Schema> refCopies = new HashSet<>();

    private final Map<Schema, Step> steps = new HashMap<>();
    private final Map<String, Dialect> dialects = new HashMap<>();
    private final SchemaRegistry factory;
    /** The document that the reference being linked names. */
    private String requested = "";

    private SchemaCompiler(int sourceBytes) {
        memory = new Budget(Math.min(64 << 20, (1 << 20) + 128L * sourceBytes));
        var config = SchemaRegistryConfig.builder()
                .preloadSchema(false)
                .locale(Locale.ROOT)
                .pathType(PathType.JSON_PATH)
                .regularExpressionFactory(
                        text -> patterns.computeIfAbsent(text, key -> new BoundedPattern(key, memory, fallbackMemory)))
                .build();
        factory = SchemaRegistry.builder()
                .defaultDialectId(SpecificationVersion.DRAFT_7.getDialectId())
                .dialectRegistry((iri, _) -> dialects.computeIfAbsent(iri, this::dialect))
                .schemaRegistryConfig(config)
                .schemaLoader(new DependencyLoader())
                .nodeReader(new DocumentReader())
                .build();
    }

    static JsonSchemaDocument compile(ResolvedSchema source) {
        var compiler = new SchemaCompiler(source.getSerializedSize());
        source.getDependenciesList().forEach(used -> compiler.dependencies.put(used.getName(), used.getText()));
        JsonNode json = JsonTrees.readSchema(source.getDefinition().getText());
        Subschema result;
        try {
            result = compiler.link(compiler.root(json));
        } catch (com.networknt.schema.SchemaException e) {
            throw new SchemaException(describe(e));
        }
        // A reference can point to a place that the metaschema of the root does not check.
        Budget work = Budget.forCompatibility();
        compiler.targets.forEach((node, target) -> METASCHEMAS
                .computeIfAbsent(target.getSchemaContext().getDialect().getId(), SchemaCompiler::metaschema)
                .validate(node, work));
        // The factor covers what validation adds, such as the matchers that a pattern keeps.
        return new JsonSchemaDocument(
                result, ParsedSchema.treeBytes(source) + 2 * compiler.memory.spent() + compiler.fallbackMemory.spent());
    }

    private Schema root(JsonNode json) {
        JsonNode iri = json.path("$schema");
        if (json.hasNonNull("$schema") && !iri.isTextual()) {
            throw new SchemaException("Unknown MetaSchema: " + iri);
        }
        Dialect dialect = factory.getDialect(iri.asText(SpecificationVersion.DRAFT_7.getDialectId()));
        return new LenientContext(dialect, new SchemaContext(dialect, factory)).newSchema(BASE, json, null);
    }

    /** Returns the message of an exception, with the location if networknt reports one. */
    private static String describe(Exception e) {
        return e instanceof com.networknt.schema.SchemaException failure && failure.getError() != null
                ? failure.getError().toString()
                : String.valueOf(e.getMessage());
    }

    private static Subschema metaschema(String iri) {
        var compiler = new SchemaCompiler(Integer.MAX_VALUE);
        return compiler.link(compiler.factory.getSchema(SchemaLocation.of(iri)));
    }

    private Subschema link(Schema root) {
        targets.put(root.getSchemaNode(), root);
        List<Runnable> dynamicLinks = new ArrayList<>();
        while (!unlinked.isEmpty()) {
            Reference reference = unlinked.remove();
            if (belongsTo(root, reference.owner())) {
                boolean shared = !needsAnnotations(reference.owner());
                Schema target = resolve(reference, root, shared);
                if (reference.validator().name().equals("$ref") || root.equals(targets.get(target.getSchemaNode()))) {
                    reference.validator().link(target, shared);
                } else {
                    dynamicLinks.add(() -> reference.validator().link(target, shared));
                }
            }
        }
        // With several anchors, the target could depend on the path. Such a reference fails when it is evaluated.
        if (built.stream()
                        .filter(schema -> schema.isRecursiveAnchor()
                                || schema.getSchemaNode().has("$dynamicAnchor"))
                        .map(schema -> schema.getSchemaLocation().getAbsoluteIri())
                        .distinct()
                        .count()
                <= 1) {
            dynamicLinks.forEach(Runnable::run);
        }
        var schemas = new IdentityHashMap<JsonNode, Schema>();
        built.stream()
                .filter(schema -> belongsTo(root, schema))
                .forEach(schema -> schemas.put(schema.getSchemaNode(), schema));
        built.clear();
        steps.clear();
        refCopies.clear();
        return new Subschema(root.getSchemaNode(), new Subschema.Document(schemas, patterns));
    }

    private Schema resolve(Reference reference, Schema root, boolean shared) {
        String text = reference.validator().getSchemaNode().asText();
        requested = text.split("#", -1)[0];
        memory.spend(text.length()
                + (requested.isEmpty()
                        ? 0L
                        : root.getSchemaContext().getSchemaReferences().size()
                                + (long) root.getSchemaContext()
                                        .getSchemaResources()
                                        .size()));
        Schema original = reference.target().apply(root).getSchema();
        if (original == null) {
            throw new SchemaException("the reference " + text + " has no target");
        }
        Schema target = targets.computeIfAbsent(original.getSchemaNode(), _ -> copy(original, root));
        if (!shared) {
            int length = pathLength(reference.owner()) + 1;
            Budget.checkDepth(length / 2);
            target = copy(original, root);
            if (reference.validator().name().equals("$ref")) {
                refCopies.add(target);
            }
            privateCopies.put(target, length);
        }
        target.getValidators(); // This builds them, and adds their references to the queue.
        return target;
    }

    /** Returns a copy that has no validators yet, and whose references can use all resources of the root. */
    private Schema copy(Schema original, Schema root) {
        return new LazySchema(
                original, new LenientContext(original.getSchemaContext().getDialect(), root.getSchemaContext()));
    }

    /** Stored schemas may rely on "type": "object" having no effect beside an enum, if the path ends with "$ref". */
    @SuppressWarnings("ReferenceEquality")
    private boolean ignoresType(Schema owner) {
        JsonNode json = owner.getSchemaNode();
        if (!json.path("type").asText().equals("object") || !json.path("enum").isArray()) {
            return false;
        }
        Schema parent = owner.getParentSchema();
        return owner instanceof LazySchema
                ? refCopies.contains(owner)
                : parent != null
                        && Stream.of("properties", "dependencies", "dependentSchemas")
                                .anyMatch(name ->
                                        parent.getSchemaNode().path(name).get("$ref") == json);
    }

    private int pathLength(Schema schema) {
        Step step = steps.get(schema);
        return step == null
                ? privateCopies.getOrDefault(schema, 0)
                : step.length() + pathLength(schema.getParentSchema());
    }

    /** Returns false for the original validators of a dependency, of which only copies run. */
    @SuppressWarnings("ReferenceEquality")
    private static boolean belongsTo(Schema root, Schema schema) {
        return schema.getSchemaContext().getSchemaResources()
                == root.getSchemaContext().getSchemaResources();
    }

    /** Returns whether an "unevaluated" keyword must know what this schema evaluates. networknt tracks that by path. */
    private boolean needsAnnotations(Schema schema) {
        JsonNode json = schema.getSchemaNode();
        if (json.has("unevaluatedProperties") || json.has("unevaluatedItems") || privateCopies.containsKey(schema)) {
            return true;
        }
        Step step = steps.get(schema);
        return step != null && IN_PLACE.contains(step.keyword()) && needsAnnotations(schema.getParentSchema());
    }

    /** Returns a metaschema or a dependency, and fails for every other address. */
    private InputStreamSource load(AbsoluteIri address) {
        String iri = address.toString();
        if (iri.matches(METASCHEMA_RESOURCES) && Schema.class.getResource(iri.replace("classpath:", "/")) != null) {
            return new ClasspathResourceLoader(Schema.class::getClassLoader).getResource(address);
        }
        String text = Stream.of(requested, iri, requested.replaceFirst("^\\./", ""), requested + "#")
                .map(dependencies::get)
                .filter(Objects::nonNull)
                .findFirst()
                .orElseThrow(
                        () -> new SchemaException("cannot resolve " + requested + "; add a reference with that name"));
        memory.spend(16L * text.length());
        return () -> new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
    }

    private Dialect dialect(String iri) {
        SpecificationVersion draft = iri.matches("https?://json-schema.org/schema#?")
                ? SpecificationVersion.DRAFT_7
                : SpecificationVersion.fromDialectId(iri)
                        .orElseThrow(() ->
                                new SchemaException("$schema " + iri + " is unknown; use a draft from 4 to 2020-12"));
        Dialect dialect = Dialect.builder(Specification.getDialect(draft))
                .keywords(List.of(KeywordType.TRUE, KeywordType.FALSE)) // Draft 4 lacks them.
                .unknownKeywordFactory((name, context) -> new MeteredKeyword(new AnnotationKeyword(name)))
                .build();
        dialect.getKeywords().replaceAll((name, keyword) -> new MeteredKeyword(keyword));
        return dialect;
    }

    /** Returns the target of a reference. The dynamic scope consists of the root and the schemas that enclose it. */
    private static SchemaRef targetOf(KeywordValidator validator, Schema owner, Schema root) {
        if (validator instanceof RefValidator reference) {
            return reference.getSchemaRef();
        }
        var scope = new ExecutionContext();
        for (Schema schema = owner; schema != null; schema = schema.getParentSchema()) {
            scope.getEvaluationSchema().addFirst(schema);
        }
        scope.getEvaluationSchema().addFirst(root);
        return validator instanceof DynamicRefValidator reference
                ? reference.getSchemaRef(scope)
                : ((RecursiveRefValidator) validator).getSchemaRef(scope);
    }

    /** Stored schemas may rely on the rule of draft 7, in which an $id does not change the base of an adjacent $ref. */
    private Schema baseOfReference(Schema owner) {
        if (owner.getId() == null || owner.getParentSchema() == null) {
            return owner;
        }
        return new LazySchema(owner, new LenientContext(Dialects.getDraft7(), owner.getSchemaContext())) {
            @Override
            public Schema findSchemaResourceRoot() {
                return owner;
            }
        };
    }

    /** Stored schemas may rely on anyOf and oneOf ending early unless an "unevaluated" keyword is adjacent. */
    private static boolean canEndEarly(Schema owner) {
        return Stream.of("unevaluatedProperties", "unevaluatedItems")
                .noneMatch(name -> owner.hasKeyword(name)
                        && owner.getSchemaContext().getDialect().getKeywords().containsKey(name));
    }

    /** Stored schemas may rely on networknt's reading of a pointer, in which %2F is part of a name. */
    private static SchemaRef firstOf(SchemaRef standard, SchemaRef lenient) {
        return new SchemaRef(() -> {
            try {
                return Objects.requireNonNull(standard.getSchema());
            } catch (RuntimeException e) {
                return lenient.getSchema();
            }
        });
    }

    private final class MeteredKeyword implements Keyword {
        private final Keyword keyword;

        MeteredKeyword(Keyword keyword) {
            this.keyword = keyword;
        }

        @Override
        public String getValue() {
            return keyword.getValue();
        }

        @Override
        public @Nullable KeywordValidator newValidator(
                SchemaLocation location, JsonNode argument, Schema owner, SchemaContext original) {
            String name = getValue();
            built.add(owner);
            try {
                memory.spend(VALIDATOR_BYTES);
                if (keyword instanceof AnnotationKeyword
                        || (IGNORED.contains(name) && owner.getSchemaNode().isObject())) {
                    return null;
                }
                if (MeteredValidator.EQUALITY.contains(name)) {
                    return new MeteredValidator(location, keyword, argument, null, memory);
                }
                memory.spend((1L + argument.size())
                        * (VALIDATOR_BYTES / 2 + location.toString().length()));
                // networknt truncates a count to 32 bits.
                JsonNode exact = argument.isNumber() && !argument.canConvertToInt() && name.matches("(min|max)[A-Z].*")
                        ? IntNode.valueOf(Integer.MAX_VALUE)
                        : MeteredValidator.exact(name, argument);
                SchemaContext context = original instanceof LenientContext
                        ? original
                        : new LenientContext(original.getDialect(), original);
                Schema base = Subschema.REFERENCES.contains(name) ? baseOfReference(owner) : owner;
                KeywordValidator delegate = switch (name) {
                    case "additionalProperties" ->
                        new AdditionalProperties(location, keyword, argument, owner, context);
                    case "type" ->
                        ignoresType(owner)
                                ? new TrueValidator(location, argument, owner, context)
                                : keyword.newValidator(location, exact, owner, context);
                    case "anyOf" ->
                        new AnyOfValidator(location, argument, owner, context) {
                            private final boolean early = canEndEarly(owner);

                            @Override
                            protected boolean canShortCircuit(ExecutionContext execution) {
                                return early;
                            }
                        };
                    case "oneOf" ->
                        new OneOfValidator(location, argument, owner, context) {
                            private final boolean early = canEndEarly(owner);

                            @Override
                            protected boolean canShortCircuit(ExecutionContext execution) {
                                return early;
                            }
                        };
                    default -> keyword.newValidator(location, exact, base, context);
                };
                if (keyword instanceof NonValidationKeyword) {
                    return null; // It has registered the anchors in its definitions.
                }
                if (!Subschema.REFERENCES.contains(name)) {
                    return new MeteredValidator(location, keyword, argument, delegate, memory);
                }
                String pointer = JsonPointers.forNetworknt(argument.asText());
                KeywordValidator standard = pointer.equals(argument.asText())
                        ? null
                        : keyword.newValidator(location, TextNode.valueOf(pointer), base, context);
                var validator = new MeteredValidator(location, keyword, argument, null, memory);
                unlinked.add(new Reference(
                        validator,
                        owner,
                        root -> standard == null
                                ? targetOf(delegate, owner, root)
                                : firstOf(targetOf(standard, owner, root), targetOf(delegate, owner, root))));
                return validator;
            } catch (Exception e) {
                throw new com.networknt.schema.SchemaException(describe(e)); // networknt logs all other exceptions.
            }
        }
    }

    /** A schema that builds its validators when they are first requested. */
    private static class LazySchema extends Schema {
        LazySchema(Schema original, SchemaContext context) {
            super(
                    null,
                    false,
                    original.isRecursiveAnchor(),
                    null,
                    original.getId(),
                    original.isSuppressSubSchemaRetrieval(),
                    original.getSchemaNode(),
                    context,
                    original.getParentSchema(),
                    original.getSchemaLocation(),
                    null);
        }

        LazySchema(SchemaLocation location, JsonNode json, @Nullable Schema parent, SchemaContext context) {
            super(null, false, false, null, null, false, json, context, parent, location, null);
        }
    }

    /**
     * A context that accepts every node as a schema and records its {@link Step}. networknt's own rejects
     * {@code "additionalProperties": false} in draft 4. The metaschema reports the nodes that are really invalid.
     */
    private final class LenientContext extends SchemaContext {
        LenientContext(Dialect dialect, SchemaContext resources) {
            super(
                    dialect,
                    factory,
                    resources.getSchemaReferences(),
                    resources.getSchemaResources(),
                    resources.getDynamicAnchors());
        }

        @Override
        public Schema newSchema(SchemaLocation location, JsonNode json, @Nullable Schema parent) {
            Schema schema = json.isObject()
                    ? super.newSchema(location, json, parent)
                    : new LazySchema(location, json, parent, this);
            schema.getValidators();
            if (parent != null) {
                int start = parent.getSchemaLocation().getFragment().getNameCount();
                NodePath path = location.getFragment();
                if (path.getNameCount() > start) {
                    steps.put(schema, new Step(path.getName(start), path.getNameCount() - start));
                    if (path.getName(start).equals("patternProperties")
                            && !location.equals(schema.getSchemaLocation())) {
                        return relocated(schema, location);
                    }
                }
            }
            return schema;
        }

        /** networknt reads the pattern from the location of its schema, and fails if an $id has replaced the location. */
        private Schema relocated(Schema schema, SchemaLocation location) {
            return new LazySchema(location, schema.getSchemaNode(), schema.getParentSchema(), this) {
                @Override
                public void validate(ExecutionContext context, JsonNode value, JsonNode root, NodePath at) {
                    schema.validate(context, value, root, at);
                }
            };
        }
    }

    /** The only source of documents. networknt's own loader opens the class path before it asks a custom loader. */
    private final class DependencyLoader extends SchemaLoader {
        DependencyLoader() {
            super(List.of(), List.of());
        }

        @Override
        public InputStreamSource getSchemaResource(AbsoluteIri address) {
            return load(Objects.requireNonNullElse(resolveMetaSchemaId(address), address));
        }
    }

    private static final class DocumentReader implements NodeReader {
        @Override
        public JsonNode readTree(String content, InputFormat format) {
            return JsonTrees.readSchema(content);
        }

        @Override
        public JsonNode readTree(InputStream content, InputFormat format) throws IOException {
            return JsonTrees.readSchema(new String(content.readAllBytes(), StandardCharsets.UTF_8));
        }
    }
}
