package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedWriter;
import java.io.ByteArrayOutputStream;
import java.io.OutputStreamWriter;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Collectors;
import javax.xml.stream.XMLOutputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamWriter;

/**
 * A response of the query protocol. It is derived from the JSON of the same response, so both have the same members.
 * In SQS, a structure never directly contains another one. A member that is a JSON object is therefore a map.
 */
final class QueryXml {
    private static final String NAMESPACE = "http://queue.amazonaws.com/doc/2012-11-05/";

    private interface Content {
        void writeTo(QueryXml document) throws XMLStreamException;
    }

    private final XMLStreamWriter xml;

    private QueryXml(XMLStreamWriter xml) {
        this.xml = xml;
    }

    /** @param result the response record of the action, or {@link SqsAction#NO_RESULT} */
    static byte[] ofResult(String action, Object result, String requestId) {
        return write(action + "Response", document -> {
            if (!SqsAction.NO_RESULT.equals(result)) {
                document.element(action, action + "Result", SqsJson.toTree(result));
            }
            document.xml.writeStartElement("ResponseMetadata");
            document.text("RequestId", requestId);
            document.xml.writeEndElement();
        });
    }

    static byte[] ofError(SqsException failure, String requestId) {
        return write("ErrorResponse", document -> {
            document.xml.writeStartElement("Error");
            document.text("Type", failure.fault());
            document.text("Code", failure.error().code());
            document.text("Message", failure.getMessage());
            document.xml.writeEmptyElement("Detail");
            document.xml.writeEndElement();
            document.text("RequestId", requestId);
        });
    }

    private static byte[] write(String root, Content content) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try {
            // Without the buffer, the JDK writes characters beyond U+FFFF as references, which some clients misread.
            XMLStreamWriter xml = XMLOutputFactory.newDefaultFactory()
                    .createXMLStreamWriter(
                            new BufferedWriter(new OutputStreamWriter(bytes, StandardCharsets.UTF_8), 1_024));
            xml.writeStartDocument();
            xml.writeStartElement(root);
            xml.writeDefaultNamespace(NAMESPACE);
            content.writeTo(new QueryXml(xml));
            xml.writeEndDocument();
            xml.flush();
        } catch (XMLStreamException e) {
            throw new IllegalStateException(e); // The output is in memory, so this is a bug.
        }
        return bytes.toByteArray();
    }

    /** Writes a structure or a plain value. */
    private void element(String action, String name, JsonNode value) throws XMLStreamException {
        if (!value.isObject()) {
            text(name, value.asText());
        } else if (value.isEmpty()) {
            xml.writeEmptyElement(name);
        } else {
            xml.writeStartElement(name);
            for (Map.Entry<String, JsonNode> member : value.properties()) {
                member(action, member.getKey(), member.getValue());
            }
            xml.writeEndElement();
        }
    }

    private void member(String action, String name, JsonNode value) throws XMLStreamException {
        if (value.isArray()) {
            for (JsonNode element : value) {
                element(action, QueryNames.elementOf(action, name), element);
            }
        } else if (value.isObject()) {
            String elementName = QueryNames.elementOf(action, name);
            for (Map.Entry<String, JsonNode> entry : value.properties()) {
                xml.writeStartElement(elementName);
                text(QueryNames.keyOf(elementName), entry.getKey());
                element(action, QueryNames.VALUE, entry.getValue());
                xml.writeEndElement();
            }
        } else {
            element(action, name, value);
        }
    }

    /** A parser would turn a literal carriage return into a line feed (XML 1.0, section 2.11). */
    private void text(String name, String value) throws XMLStreamException {
        String text = MessageText.isValid(value) ? value : replaceIllegal(value);
        xml.writeStartElement(name);
        int start = 0;
        for (int end = text.indexOf('\r'); end >= 0; end = text.indexOf('\r', start)) {
            xml.writeCharacters(text.substring(start, end));
            xml.writeEntityRef("#xD");
            start = end + 1;
        }
        xml.writeCharacters(text.substring(start));
        xml.writeEndElement();
    }

    /** XML cannot contain these characters. Messages never have them, but an error that quotes the request can. */
    private static String replaceIllegal(String text) {
        return text.codePoints()
                .mapToObj(Character::toString)
                .map(character -> MessageText.isValid(character) ? character : "\uFFFD")
                .collect(Collectors.joining());
    }
}
