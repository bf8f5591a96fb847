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


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        status, response = self.server.grant(self.headers["Authorization"], form)
        body = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class TokenServer(ThreadingHTTPServer):
    secret, lifetime_s = "s3cret", 600
    issued, last_scope = 0, None

    def __init__(self, directory, certificate):
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url, self.key = f"https://127.0.0.1:{self.server_port}/token", directory / "jwt.key"
        subprocess.run(["openssl", "genrsa", "-out", self.key, "2048"], check=True, capture_output=True)
        modulus = subprocess.check_output(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"], text=True)
        public = {"kty": "RSA", "kid": "1", "alg": "RS256", "e": "AQAB",
                  "n": encode(bytes.fromhex(modulus.split("=")[1]))}
        (directory / "jwks.json").write_text(json.dumps({"keys": [public]}))
        self.keys_url = (directory / "jwks.json").as_uri()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()

    def sign(self, **claims):
        now = int(time.time())
        claims = {"sub": "sidecar", "iss": "test", "aud": "kafka", "iat": now, "exp": now + self.lifetime_s} | claims
        text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self.key], input=text.encode())
        return f"{text}.{encode(signature)}"

    def grant(self, authorization, form):
        if authorization != "Basic " + base64.b64encode(f"sidecar:{self.secret}".encode()).decode():
            return 401, {"error": "invalid_client"}
        if form.get("grant_type") != ["client_credentials"]:
            return 400, {"error": "unsupported_grant_type"}
        self.issued += 1
        self.last_scope = form.get("scope", [None])[0]
        return 200, {"access_token": self.sign(), "token_type": "Bearer", "expires_in": self.lifetime_s}
