"""Receives OTLP over HTTP. Prints its port, and then each span as a line of JSON."""

import json
from collections.abc import Iterable
from http.server import BaseHTTPRequestHandler, HTTPServer

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
)
from opentelemetry.proto.common.v1.common_pb2 import KeyValue

PROTOBUF = "application/x-protobuf"


def plain(attributes: Iterable[KeyValue]) -> dict[str, str | int]:
    return {a.key: a.value.string_value or a.value.int_value for a in attributes}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        asked = (self.path, self.headers["content-type"], self.headers["authorization"])
        if asked != ("/v1/traces", PROTOBUF, "Basic YTpiYw=="):
            self.send_error(400)
            return
        for node in ExportTraceServiceRequest.FromString(body).resource_spans:
            for span in (span for scope in node.scope_spans for span in scope.spans):
                line = {
                    "node": plain(node.resource.attributes)["service.instance.id"],
                    "trace": span.trace_id.hex(),
                    "state": span.trace_state,
                    "id": span.span_id.hex(),
                    "parent": span.parent_span_id.hex(),
                    "name": span.name,
                    "kind": span.SpanKind.Name(span.kind),
                    "events": len(span.events),
                    "attributes": plain(span.attributes),
                }
                print(json.dumps(line), flush=True)
        self.send_response(200)
        self.send_header("content-type", PROTOBUF)
        self.end_headers()


server = HTTPServer(("127.0.0.1", 0), Receiver)
print(server.server_port, flush=True)
server.serve_forever()
