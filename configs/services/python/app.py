import os

from flask import Flask, Response, request

from auth import Refusal, Verifier


def required(name: str) -> str:
    if value := os.environ.get(name):
        return value
    raise SystemExit(f"{name} is not set; see README.md")


def create_app(verifier: Verifier | None = None) -> Flask:
    verifier = verifier or Verifier(required("ISSUER"), required("AUDIENCE"), required("TENANT"))
    app = Flask(__name__)

    @app.get("/hello")
    def hello() -> Response:
        claims = verifier.require_role("reader", request.headers.get("Authorization", ""))
        return Response(f"Hello {claims['sub']}\n", mimetype="text/plain")

    @app.errorhandler(Refusal)
    def refuse(refusal: Refusal) -> Response:
        return Response(status=refusal.status, headers=refusal.headers)

    return app


if __name__ == "__main__":
    create_app().run(os.environ.get("LISTEN_HOST", "127.0.0.1"), int(os.environ.get("PORT", "3000")))
