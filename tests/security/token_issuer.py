"""An issuer of JSON Web Tokens, with keys from the openssl command."""
import base64
import json
import subprocess
import time

from world import PATIENCE

ISSUER, AUDIENCE = "https://issuer.example", "pessoa"


def encoded(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).decode().rstrip("=")


def openssl(*arguments, stdin=b""):
    return subprocess.run(["openssl", *arguments], input=stdin, check=True, capture_output=True, timeout=PATIENCE).stdout


class SigningKey:
    def __init__(self, path, algorithm, name):
        self.path, self.algorithm, self.name = path, algorithm, name
        kind = ["RSA"] if algorithm == "RS256" else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]
        openssl("genpkey", "-algorithm", *kind, "-out", path)

    def public(self):
        if self.algorithm == "RS256":
            modulus = openssl("rsa", "-in", self.path, "-noout", "-modulus").decode().split("=")[1]
            return {"kty": "RSA", "kid": self.name, "n": encoded(bytes.fromhex(modulus)), "e": "AQAB"}
        point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-64:]
        return {"kty": "EC", "kid": self.name, "crv": "P-256", "x": encoded(point[:32]), "y": encoded(point[32:])}

    def token(self, seconds=600, header=None, **claims):
        """A claim that is None is left out."""
        claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": "app", "exp": round(time.time() + seconds, 3), **claims}
        signed = ".".join((encoded({"alg": self.algorithm, "kid": self.name, **(header or {})}),
                           encoded({name: value for name, value in claims.items() if value is not None})))
        signature = openssl("dgst", "-sha256", "-sign", self.path, stdin=signed.encode())
        if self.algorithm == "ES256":  # from DER
            r, s = signature[4:4 + signature[3]], signature[6 + signature[3]:]
            signature = b"".join(int.from_bytes(number, "big").to_bytes(32, "big") for number in (r, s))
        return signed + "." + encoded(signature)


def oauth_flags(key_set):
    return ["--oauth-jwks", key_set, "--oauth-issuer", ISSUER, "--oauth-audience", AUDIENCE]
