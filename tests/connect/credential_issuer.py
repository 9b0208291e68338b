"""Stand-ins on loopback for all that issues temporary credentials, and a bucket that accepts what they have issued."""
import json
import re
import sys
import time
from collections import namedtuple
from datetime import datetime, timedelta, timezone
from urllib.parse import parse_qsl

from local_server import StandIn
from s3_stand_in import S3StandIn, refusal

Issued = namedtuple("Issued", "way secret token")
ROLE = "arn:aws:iam::123456789012:role/pessoa"


def signer_of(request):
    """The access key and the region, or None."""
    found = re.search(r"Credential=([^/]+)/\d+/([^/]+)/", request.headers.get("Authorization", ""))
    return found and found.groups()


class StoreWithTemporaryKeys(S3StandIn):
    def __init__(self, on_exit):
        self.issued, self.revoked = {}, set()
        super().__init__(on_exit)

    def signers(self):
        return set(filter(None, map(signer_of, list(self.requests))))

    def is_signed(self, request, path, query, secret=None):
        key = (signer_of(request) or [None])[0]
        issued = self.issued.get(key, Issued("", self.PASSWORD, None) if key == self.USER else None)
        return issued and request.headers["x-amz-security-token"] == issued.token and super().is_signed(request, path, query, issued.secret)

    def follow_rules(self, request):
        is_revoked = (signer_of(request) or [None])[0] in self.revoked
        return refusal(400, "ExpiredToken") if is_revoked else super().follow_rules(request)


class Issuer(StandIn):
    """STS at /, a container's endpoint at /container, and the output of a credential_process at /process."""

    def __init__(self, on_exit, directory):
        super().__init__(on_exit)
        self.store, self.directory, self.lifetime = StoreWithTemporaryKeys(on_exit), directory, 3600
        self.token_file, self.tokens = directory / "token", []
        self.rotate_token()

    def rotate_token(self):
        """As the kubelet does. The former ones stay valid."""
        self.tokens.append(f"made-up+identity/{len(self.tokens)}=")
        (self.directory / "next-token").write_text(self.tokens[-1] + "\n")
        (self.directory / "next-token").rename(self.token_file)

    # -- the variables that name it ---

    def web_identity(self):
        return {"AWS_ENDPOINT_URL_STS": self.url, "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token_file), "AWS_ROLE_ARN": ROLE}

    def container(self):
        return {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{self.url}/container",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token_file)}

    def profiles(self, more=""):
        program = self.directory / "credential process.py"
        program.write_text(f"import http.client\nserver = http.client.HTTPConnection('{self.url.removeprefix('http://')}')\n"
                           "server.request('GET', '/process')\nprint(server.getresponse().read().decode())\n")
        (self.directory / "aws-config").write_text(
            f'[profile process] # of the tests\ncredential_process = "{sys.executable}" -S "{program}"\n'
            f"[profile role]\nrole_arn = {ROLE}\nsource_profile = keys\nexternal_id = a b\n"
            f"[profile identity]\nrole_arn = {ROLE}\nweb_identity_token_file = {self.token_file}\n"
            f"[profile chain]\nrole_arn = {ROLE}\nsource_profile = identity\nexternal_id = a b\n{more}")
        (self.directory / "aws-credentials").write_text(
            "[default]\naws_access_key_id = made-up-id\naws_secret_access_key = made-up-secret\n"
            f"[keys]\naws_access_key_id = {self.store.USER}\naws_secret_access_key = {self.store.PASSWORD}\n")
        return {"AWS_ENDPOINT_URL_STS": self.url, "AWS_CONFIG_FILE": str(self.directory / "aws-config"),
                "AWS_SHARED_CREDENTIALS_FILE": str(self.directory / "aws-credentials")}

    # -- its answers ---

    def way_of(self, request):
        """How the key of this request to the store was issued."""
        return self.store.issued[signer_of(request)[0]].way

    def issue(self, way, token_name, zone=timezone.utc):
        number = len(self.store.issued)
        issued = self.store.issued[f"made-up-id-{number}"] = Issued(way, f"made-up/secret+{number}", f"made-up-token-{number}==")
        end = datetime.fromtimestamp(time.time() + self.lifetime, zone).isoformat().replace("+00:00", "Z")
        return {"AccessKeyId": f"made-up-id-{number}", "SecretAccessKey": issued.secret, token_name: issued.token, "Expiration": end}

    def follow_rules(self, request):
        if request.path == "/process":
            return 200, json.dumps({"Version": 1, **self.issue("process", "SessionToken", timezone(timedelta(hours=5, minutes=30)))})
        if request.path == "/container":
            return (200, json.dumps(self.issue("container", "Token"))) if request.headers["Authorization"] in self.tokens else (401, "")
        form = dict(parse_qsl(request.body.decode()))
        if form["Action"] == "AssumeRole":
            way, is_trusted = "role", "/sts/aws4" in request.headers["Authorization"] and self.store.is_signed(request, "/", {})
            is_trusted = is_trusted and form["ExternalId"] == "a b"
        else:
            way, is_trusted = "web-identity", form["WebIdentityToken"] in self.tokens and "Authorization" not in request.headers
        if not is_trusted or form["RoleArn"] != ROLE or not form["RoleSessionName"]:
            return 403, (f"<ErrorResponse><Error><Code>AccessDenied</Code><Message>not for {form.get('WebIdentityToken')}</Message></Error>"
                         "</ErrorResponse>")
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in self.issue(way, "SessionToken").items())
        return 200, "<{0}Response><{0}Result><Credentials>{1}</Credentials></{0}Result></{0}Response>".format(form["Action"], fields)
