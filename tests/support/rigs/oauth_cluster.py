"""A cluster whose brokers and clients log in with OAUTHBEARER, and tokens with the verdicts that they must get."""

import base64
import copy
import hmac
import time

import kafka_wire as k
from access_table import Session
from fakes.token_server import SigningKey, TokenServer, encode
from secure_cluster import SecureCluster

OAUTH = "org.apache.kafka.common.security.oauthbearer"
RULES = {"sasl.oauthbearer.expected.issuer": "test", "sasl.oauthbearer.expected.audience": "queue, kafka"}


def unusual_keys(folder):
    def x_of(key):
        return base64.urlsafe_b64decode(key.public["x"] + "=")

    short = SigningKey(folder, "short", "ES256", scalar=379)  # the smallest whose x begins with a zero byte
    padded, encrypting = (SigningKey(folder, name, "ES256") for name in ("padded", "encrypting"))
    assert x_of(short)[0] == 0
    short.public |= {"x": encode(x_of(short)[1:]), "x5t": "b3RoZXI"}
    padded.public |= {"x": encode(b"\0" + x_of(padded)), "x5t": "cHJpbnQ", "key_ops": ["verify"]}
    encrypting.public |= {"key_ops": ["encrypt"]}
    return short, padded, encrypting


def start_provider(ca):
    tokens = TokenServer(ca.folder, ca.issue("provider"))
    tokens.keys += [SigningKey(ca.folder, "ec", "ES256"), SigningKey(ca.folder, "pss", "PS256"),
                    SigningKey(ca.folder, "weak", bits=1024), *unusual_keys(ca.folder)]
    tokens.keys[1].public["x5t"] = "Zmlyc3Q"
    return tokens


def sample_tokens(tokens):
    """Name: (token, part of Stepdown's error message or None)."""
    def signed_text(**header):
        return sign(header=header).rpartition(".")[0]

    sign, now, (rsa, ec, pss, weak) = tokens.sign, int(time.time()), tokens.keys[:4]
    short, padded, encrypting = tokens.keys[4:7]
    rsa_as_pss = copy.copy(rsa)
    rsa_as_pss.header = rsa.header | {"alg": "PS256"}
    text = signed_text(alg="HS256")
    return {
        "RSA": (sign(), None), "ECDSA": (sign(ec), None), "PSS": (sign(pss), None),
        "no kid": (sign(ec, {"kid": None}), None),
        "no kid, and not the first key": (sign(padded, {"kid": None}), "needs a kid"),
        "only a thumbprint": (sign(padded, {"kid": None, "x5t": "cHJpbnQ"}), None),
        "short coordinate": (sign(short), None), "padded coordinate": (sign(padded), None),
        "another alg than the key's": (sign(rsa_as_pss), None),
        "key for encryption": (sign(encrypting), "not in the key set"),
        "several audiences": (sign(aud=["web", "queue"]), None),
        "within the skew": (sign(nbf=now + 20), None),
        "expired": (sign(iat=now - 100, exp=now - 40), "has expired"),
        "early": (sign(nbf=now + 500), "not valid yet"),
        "no exp": (sign(exp=None), "exp and iat"), "no iat": (sign(iat=None), "exp and iat"),
        "exp as text": (sign(exp="never"), "exp and iat"),
        "unsigned": (signed_text(alg="none") + ".", "RSA or ECDSA"),
        "HMAC": (f"{text}.{encode(hmac.digest(rsa.public['n'].encode(), text.encode(), 'sha256'))}", "RSA or ECDSA"),
        "wrongly signed": (sign(pss, rsa.header), "signature is invalid"),
        "altered": (f"{signed_text()}.{sign(sub='other').rpartition('.')[2]}", "signature is invalid"),
        "weak key": (sign(weak), "not in the key set"),
        "critical": (sign(header={"crit": ["x"], "x": 1}), "critical"),
        "wrong audience": (sign(aud="kafk"), "audience"), "no audience": (sign(aud=None), "audience"),
        "wrong issuer": (sign(iss="other"), "issuer"), "no issuer": (sign(iss=None), "issuer"),
        "no user": (sign(sub=None), "no user name"), "blank user": (sign(sub=" "), "no user name"),
        "opaque": ("abc", "not a JWT"), "misplaced padding": (f"{signed_text()}.A=AA", "not a JWT"),
    }


class BearerSession(Session):
    lifetime_ms = None

    def present(self, token, authzid=""):
        """"accepted", the broker's error message, or None if it closes the connection."""
        try:
            assert self.ask(17, 1, k.string("OAUTHBEARER")).i16() == 0
            for data in (f"n,{authzid},\1auth=Bearer {token}\1trace=1\1\1", "\1"):
                r = self.ask(36, 1, k.data(data.encode()))
                error, message, challenge, self.lifetime_ms = r.i16(), r.string(), r.bytes(), r.i64()
                if error or not challenge:
                    return message if error else "accepted"
        except (EOFError, ConnectionError):
            return None
        raise AssertionError("the exchange did not end")


class OAuthCluster(SecureCluster):
    """The provider issues tokens for `sidecar`, which is a super user."""

    tokens = None

    def oauth_jaas(self):
        return (f'{OAUTH}.OAuthBearerLoginModule required clientId="sidecar" clientSecret="{TokenServer.secret}" '
                f'ssl.truststore.type="PEM" ssl.truststore.location="{self.ca.cert}";')

    def security_settings(self, broker):
        self.tokens = self.tokens or start_provider(self.ca)
        own = {"sasl.jaas.config": self.oauth_jaas(), "sasl.oauthbearer.jwks.endpoint.url": self.tokens.url,
               "sasl.server.callback.handler.class": f"{OAUTH}.OAuthBearerValidatorCallbackHandler"}
        return super().security_settings(broker) | RULES | {
            "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url": self.tokens.url, "super.users": "User:sidecar;User:admin",
            **{f"listener.name.{listener}.oauthbearer.{key}": value for key, value in own.items()
               for listener in ("sasl_ssl", "sasl_plaintext")}}

    def down(self):
        super().down()
        if self.tokens:
            self.tokens.stop()
