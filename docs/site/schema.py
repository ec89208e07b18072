"""The public services and types in proto/descriptors.bin, with their comments."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from google.protobuf import descriptor_pb2 as pb  # type: ignore[import-untyped]
from pages import ROOT

PACKAGE = "sojourn.v1"
# Only the benchmarks serve this file's service.
BENCHMARKS = "sojourn/v1/bench.proto"


@dataclass
class Field:
    name: str
    number: int
    comment: str
    # A scalar, or a key of `Schema.types`. For a map, this is the type of its values.
    type: str = ""
    label: str = ""
    oneof: str = ""


@dataclass
class Type:
    """A message, or an enum whose fields are its values."""

    name: str
    file: str
    comment: str
    fields: list[Field]
    is_enum: bool = False
    oneof_comments: dict[str, str] = field(default_factory=dict)


@dataclass
class Method:
    name: str
    comment: str
    request: str
    response: str
    streams_requests: bool
    streams_responses: bool


@dataclass
class Service:
    name: str
    file: str
    comment: str
    methods: list[Method]


def local(name: str) -> str:
    return name.removeprefix(f".{PACKAGE}.")


def type_of(proto: pb.FieldDescriptorProto) -> str:
    return local(proto.type_name) or str(pb.FieldDescriptorProto.Type.Name(proto.type)).removeprefix("TYPE_").lower()


class Schema:
    def __init__(self) -> None:
        self.services: list[Service] = []
        self.types: dict[str, Type] = {}
        for file in pb.FileDescriptorSet.FromString((ROOT / "proto/descriptors.bin").read_bytes()).file:
            if file.package == PACKAGE and file.name != BENCHMARKS:
                FileReader(self, file).read()
        self.services.sort(key=lambda service: service.name)

    def reachable(self, names: Iterable[str]) -> set[str]:
        """These types and all that their fields lead to."""
        found: set[str] = set()
        pending = list(names)
        while pending:
            name = pending.pop()
            if name in self.types and name not in found:
                found.add(name)
                pending += [field.type for field in self.types[name].fields]
        return found


class FileReader:
    """A comment is found by its path: the field numbers and indexes that lead to its definition in descriptor.proto."""

    def __init__(self, schema: Schema, file: pb.FileDescriptorProto) -> None:
        self.schema = schema
        self.file = file
        self.locations = {tuple(location.path): location for location in file.source_code_info.location}

    def comment(self, *path: int) -> str:
        location = self.locations[path]
        return " ".join(f"{location.leading_comments} {location.trailing_comments}".split())

    def read(self) -> None:
        for i, message in enumerate(self.file.message_type):
            self.read_message(message, message.name, (4, i))
        for i, enum in enumerate(self.file.enum_type):
            self.read_enum(enum, enum.name, (5, i))
        for i, service in enumerate(self.file.service):
            methods = [self.method(method, (6, i, 2, j)) for j, method in enumerate(service.method)]
            self.schema.services.append(Service(service.name, self.file.name, self.comment(6, i), methods))

    def method(self, proto: pb.MethodDescriptorProto, path: tuple[int, ...]) -> Method:
        request, response = local(proto.input_type), local(proto.output_type)
        return Method(proto.name, self.comment(*path), request, response, proto.client_streaming, proto.server_streaming)

    def read_enum(self, enum: pb.EnumDescriptorProto, name: str, path: tuple[int, ...]) -> None:
        values = [Field(value.name, value.number, self.comment(*path, 2, i)) for i, value in enumerate(enum.value)]
        self.schema.types[name] = Type(name, self.file.name, self.comment(*path), values, is_enum=True)

    def read_message(self, message: pb.DescriptorProto, name: str, path: tuple[int, ...]) -> None:
        result = self.schema.types[name] = Type(name, self.file.name, self.comment(*path), [])
        maps = {f"{name}.{nested.name}": nested.field for nested in message.nested_type if nested.options.map_entry}
        for i, proto in enumerate(message.field):
            item = Field(proto.name, proto.number, self.comment(*path, 2, i), type_of(proto))
            if item.type in maps:
                key, value = maps[item.type]
                item.type, item.label = type_of(value), f"map from {type_of(key)} to"
            elif proto.label == pb.FieldDescriptorProto.LABEL_REPEATED:
                item.label = "list of"
            elif proto.proto3_optional:
                item.label = "optional"
            elif proto.HasField("oneof_index"):
                item.oneof = message.oneof_decl[proto.oneof_index].name
                result.oneof_comments[item.oneof] = self.comment(*path, 8, proto.oneof_index)
            result.fields.append(item)
        for i, nested in enumerate(message.nested_type):
            if not nested.options.map_entry:
                self.read_message(nested, f"{name}.{nested.name}", (*path, 3, i))
        for i, enum in enumerate(message.enum_type):
            self.read_enum(enum, f"{name}.{enum.name}", (*path, 4, i))
