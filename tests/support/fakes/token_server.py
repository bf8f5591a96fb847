"""A fake OAuth server for the client credentials grant, over HTTPS on loopback. Its tokens are real JWTs."""

import base64
import json
import ssl
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*args, data=b""):
    return subprocess.run(["openssl", *args], input=data, check=True, capture_output=True).stdout


class SigningKey:
    """For RS256, PS256 or ES256."""

    def __init__(self, directory, name, algorithm="RS256", bits=2048, scalar=None):
        self.path, self.header = directory / f"jwt-{name}.key", {"alg": algorithm, "kid": name}
        if algorithm == "ES256":
            if scalar:
                der = bytes.fromhex(f"30310201010420{scalar:064x}a00a06082a8648ce3d030107")
                openssl("ec", "-inform", "DER", "-out", self.path, data=der)
            else:
                openssl("ecparam", "-genkey", "-name", "prime256v1", "-out", self.path)
            point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-64:]
            self.public = self.header | {"kty": "EC", "crv": "P-256", "x": encode(point[:32]), "y": encode(point[32:])}
        else:
            openssl("genrsa", "-out", self.path, str(bits))
            modulus = openssl("rsa", "-in", self.path, "-noout", "-modulus").decode().split("=")[1]
            self.public = self.header | {"kty": "RSA", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}

    def sign(self, data):
        pss = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:32"] * (self.header["alg"] == "PS256")
        signature = openssl("dgst", "-sha256", "-sign", self.path, *pss, data=data)
        if self.header["alg"] != "ES256":
            return signature
        r, s = signature[4:4 + signature[3]], signature[6 + signature[3]:]
        return r[-32:].rjust(32, b"\0") + s[-32:].rjust(32, b"\0")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.respond(*self.server.grant(self.headers["Authorization"], form))

    def do_GET(self):
        self.server.key_requests += 1
        self.server.responsive.wait()
        self.respond(self.server.keys_status, {"keys": [key.public for key in self.server.keys]})

    def respond(self, status, response):
        body = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        if status == 429:
            self.send_header("Retry-After", "60")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class TokenServer(ThreadingHTTPServer):
    secret, lifetime_s = "s3cret", 600
    issued, last_scope = 0, None
    key_requests, keys_status = 0, 200

    def __init__(self, directory, certificate):
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url, self.keys = f"https://127.0.0.1:{self.server_port}/token", [SigningKey(directory, "1")]
        self.failures = {}  # by scope, the statuses of its next requests
        self.responsive = threading.Event()
        self.responsive.set()
        (directory / "jwks.json").write_text(json.dumps({"keys": [self.keys[0].public]}))
        self.keys_url = (directory / "jwks.json").as_uri()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self):
        self.responsive.set()
        self.shutdown()
        self.server_close()

    def sign(self, key=None, header=None, **claims):
        """None removes a claim or a header parameter."""
        key = key or self.keys[0]
        now = int(time.time())
        claims = {"sub": "sidecar", "iss": "test", "aud": "kafka", "iat": now, "exp": now + self.lifetime_s} | claims
        text = ".".join(encode(json.dumps({name: v for name, v in part.items() if v is not None}).encode())
                        for part in (key.header | (header or {}), claims))
        return f"{text}.{encode(key.sign(text.encode()))}"

    def grant(self, authorization, form):
        if authorization != "Basic " + base64.b64encode(f"sidecar:{self.secret}".encode()).decode():
            return 401, {"error": "invalid_client"}
        if form.get("grant_type") != ["client_credentials"]:
            return 400, {"error": "unsupported_grant_type"}
        if statuses := self.failures.get(form.get("scope", [None])[0]):
            return statuses.pop(0), {"error": "temporarily_unavailable"}
        self.issued += 1
        self.last_scope = form.get("scope", [None])[0]
        return 200, {"access_token": self.sign(), "token_type": "Bearer", "expires_in": self.lifetime_s}
