"""Calls a node with code that protoc generates from the shipped auth.proto."""

import base64
import importlib
import json
import os
from pathlib import Path

import grpc
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import (
    ProtoReflectionDescriptorDatabase,
)
from grpc_tools import protoc

TIMEOUT = 60


def generate(repository: Path) -> None:
    outputs = ["--python_out=.", "--grpc_python_out=.", "-oauth.binpb"]
    include = f"-I{repository}/deployments/grpc"
    assert protoc.main(["protoc", include, *outputs, "auth.proto"]) == 0
    built_in = (repository / "src/http/grpc/auth.binpb").read_bytes()
    assert Path("auth.binpb").read_bytes() == built_in, (
        "auth.binpb is stale: see docs/develop/contributing.md"
    )
    importlib.invalidate_caches()


def connect(address: str, certificates: Path) -> grpc.Channel:
    names = ["ca.pem", "localhost-key.pem", "localhost.pem"]
    tls = grpc.ssl_channel_credentials(
        *[(certificates / name).read_bytes() for name in names]
    )
    options = [
        ("grpc.ssl_target_name_override", "localhost"),
        ("grpc.enable_http_proxy", 0),
    ]
    return grpc.secure_channel(address, tls, options)


def check_identity(channel: grpc.Channel, authorization: str, token: str) -> None:
    auth = importlib.import_module("auth_pb2")
    stub = importlib.import_module("auth_pb2_grpc").IdentityServiceStub(channel)
    metadata = [("authorization", authorization)]
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))

    request = auth.TokenRequest(token=token, permission="posts:write")
    told = stub.VerifyToken(request, TIMEOUT, metadata)
    assert told == auth.TokenResponse(
        active=True,
        tenant_id="acme",
        sub=claims["sub"],
        client_id="web",
        scopes=claims["scope"].split(),
        roles=["editor"],
        exp=claims["exp"],
        allowed=True,
        audience=[claims["client_id"]],
    ), told

    user = auth.UserRequest(tenant_id="acme", user_id=told.sub)
    told = stub.GetUserPermissions(user, TIMEOUT, metadata)
    assert told == auth.PermissionResponse(
        roles=["editor"], permissions=["posts:write"]
    ), told

    refused = stub.VerifyToken.future(request, TIMEOUT)
    assert refused.code() == grpc.StatusCode.UNAUTHENTICATED, refused
    assert refused.details().startswith("invalid_client: "), refused

    # grpcio compresses only a message that gets shorter.
    long = auth.TokenRequest(token="a" * 1000)
    gzip = grpc.Compression.Gzip
    refused = stub.VerifyToken.future(long, TIMEOUT, metadata, compression=gzip)
    assert refused.code() == grpc.StatusCode.UNIMPLEMENTED, refused

    # protoc-gen-go refuses a file without an import path.
    assert "/" in auth.DESCRIPTOR.GetOptions().go_package


def check_health_and_reflection(channel: grpc.Channel) -> None:
    health = health_pb2_grpc.HealthStub(channel)
    request = health_pb2.HealthCheckRequest(service="auth.IdentityService")
    serving = health_pb2.HealthCheckResponse.SERVING
    assert any(told.status == serving for told in health.Watch(request, TIMEOUT))
    unknown = health.Check.future(health_pb2.HealthCheckRequest(service="x"), TIMEOUT)
    assert unknown.code() == grpc.StatusCode.NOT_FOUND, unknown
    services = ProtoReflectionDescriptorDatabase(channel).get_services()
    assert "auth.IdentityService" in services, services


def main() -> None:
    generate(Path(os.environ["REPOSITORY"]))
    with connect(os.environ["ADDRESS"], Path(os.environ["CERTIFICATES"])) as channel:
        check_identity(channel, os.environ["AUTHORIZATION"], os.environ["TOKEN"])
        check_health_and_reflection(channel)


if __name__ == "__main__":
    main()
