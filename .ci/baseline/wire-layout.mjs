// Reduces a buf image, as JSON on standard input, to the encoding of the messages named Stored*Record.
// buf compares types by name, but names are not stored. So each type is named after the field numbers that lead to it.
import { json } from 'node:stream/consumers';

const types = new Map();
function collect(scope, messages = [], enums = []) {
  for (const type of [...messages, ...enums]) {
    types.set(`${scope}.${type.name}`, type);
    collect(`${scope}.${type.name}`, type.nestedType, type.enumType);
  }
}
for (const file of (await json(process.stdin)).file) collect(`.${file.package}`, file.messageType, file.enumType);

const layout = { name: 'records.proto', syntax: 'proto3', messageType: [], enumType: [] };
function add(type, name) {
  if (type.value) {
    layout.enumType.push({ ...type, name, value: type.value.map(one => ({ ...one, name: `${name}_${one.name}` })) });
  } else {
    const field = type.field?.map(one => {
      const typeName = one.typeName && add(types.get(one.typeName), `${name}_${one.number}`);
      // An enum is encoded as an int32. Its values are still compared.
      return one.type === 'TYPE_ENUM' ? { ...one, type: 'TYPE_INT32', typeName: undefined } : { ...one, typeName };
    });
    layout.messageType.push({ name, field, oneofDecl: type.oneofDecl, reservedRange: type.reservedRange });
  }
  return `.${name}`;
}
for (const type of types.values()) if (/^Stored\w+Record$/.test(type.name)) add(type, type.name);
console.log(JSON.stringify({ file: [layout] }));
