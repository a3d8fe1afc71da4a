"""A Django site with mozilla-django-oidc, set up as its documentation shows it: https://mozilla-django-oidc.readthedocs.io"""

import os
import tempfile
import threading
from urllib.parse import urlencode
from wsgiref.simple_server import make_server

import django
import requests
from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import include, path

from person import visit

issuer = os.environ["ISSUER"]
site = os.environ["SITE"]
metadata = requests.get(issuer + "/.well-known/openid-configuration", timeout=10).json()



def end_session(request):
    """Where the logout leads: the provider, and back from there."""
    leave = {"id_token_hint": request.session["oidc_id_token"], "post_logout_redirect_uri": site + "/"}
    return metadata["end_session_endpoint"] + "?" + urlencode(leave)


settings.configure(
    SECRET_KEY="of a test",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": tempfile.mkdtemp() + "/db"}},
    INSTALLED_APPS=[
        "django.contrib.auth",
        "django.contrib.contenttypes",
        "django.contrib.sessions",
        "mozilla_django_oidc",
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "mozilla_django_oidc.middleware.SessionRefresh",
    ],
    LOGIN_REDIRECT_URL="/",
    LOGOUT_REDIRECT_URL="/",
    AUTHENTICATION_BACKENDS=["mozilla_django_oidc.auth.OIDCAuthenticationBackend"],
    OIDC_OP_AUTHORIZATION_ENDPOINT=metadata["authorization_endpoint"],
    OIDC_OP_TOKEN_ENDPOINT=metadata["token_endpoint"],
    OIDC_OP_USER_ENDPOINT=metadata["userinfo_endpoint"],
    OIDC_OP_JWKS_ENDPOINT=metadata["jwks_uri"],
    OIDC_RP_CLIENT_ID=os.environ["CLIENT_ID"],
    OIDC_RP_CLIENT_SECRET=os.environ["CLIENT_SECRET"],
    OIDC_RP_SIGN_ALGO="RS256",
    OIDC_USE_PKCE=True,
    OIDC_STORE_ID_TOKEN=True,
    OIDC_OP_LOGOUT_URL_METHOD=__name__ + ".end_session",
    ALLOW_LOGOUT_GET_METHOD=True,
    OIDC_TOKEN_USE_BASIC_AUTH=os.environ["AUTH_METHOD"] == "client_secret_basic",
)
django.setup()

# Who was seen at the front page.
seen = []


def home(request):
    seen.append(getattr(request.user, "email", None))
    return HttpResponse("Hello")


urlpatterns = [path("", home), path("oidc/", include("mozilla_django_oidc.urls"))]

call_command("migrate", verbosity=0)
server = make_server("127.0.0.1", int(site.rsplit(":", 1)[1]), get_wsgi_application())
threading.Thread(target=server.serve_forever, daemon=True).start()

visit(site)
assert seen == [None], seen
visit(site + "/oidc/authenticate/")
assert seen[1:] == [os.environ["EMAIL"]], seen

# When its time is over, the session is renewed without a word of the person.
from django.contrib.sessions.backends.db import SessionStore
from django.contrib.sessions.models import Session

for session in Session.objects.all():
    store = SessionStore(session.session_key)
    store["oidc_id_token_expiration"] = 0
    store.save()
visit(site)
assert seen[2:] == [os.environ["EMAIL"]], seen
assert all(SessionStore(session.session_key)["oidc_id_token_expiration"] for session in Session.objects.all())

visit(site + "/oidc/logout/")
assert seen[3:] == [None], seen

print("done")
