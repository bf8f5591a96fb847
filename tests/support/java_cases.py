"""Mapping rules and certificates with the results that they must have. tests/cluster checks Stepdown against them, and
tests/peers checks them against Kafka."""

import contextlib
import socketserver
import ssl
import subprocess
import threading
from pathlib import Path

from cluster import find_build
from secure_cluster import write_properties

BUILD = find_build()
MAPPER = BUILD / "tests/support/map_principals"

# Pattern: {subject: the text of group 1, or None if the pattern does not match}
PATTERNS = {
    r"([a-z[0-9]]+)": {"app1": "app1", "a]": None},
    r"([\w-.]+)": {"a-b.c": "a-b.c", "a,b": None},
    r"(\p{Alnum}+)": {"app1": "app1", "é": None},
    r"(\p{Alpha}+)\P{Alpha}": {"aé": "a", "éé": None},
    r"(\p{L}+)": {"éa": "éa", "1": None},
    r"(?i)cn=(é[a-k])": {"CN=éK": "éK", "CN=Ék": None, "CN=é\u212a": None},
    r"(.+)": {"a\vb\f": "a\vb\f", "a\x85b": None},
    r"(\u00e9\0101\Q.[\E)": {"éA.[": "éA.["},
    r"^(?!.*OU=(?:x|y))(?=.*CN=([^,]+)).*$": {"O=a,CN=b": "b", "OU=x,CN=b": None},
    r"^(?:OU=([^,]+),)*.*\bO=x$": {"OU=a,OU=b,O=x": "b"},
    r"^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$": {"O=x,cn=a.b,C=y": "a.b"},
    r"^CN=(.*?)(,.*)?$": {"CN=a,O=x": "a", "CN=": ""},
    r"(?x) ^ CN = (\S+) $ # the name": {"CN=a": "a"},
}
REJECTED_PATTERNS = [r"([[:alnum:]]+)", r"([a-z&&b])", r"([^a[b]])", r"(?U)(\w+)", r"(?iu)(é)", r"(?i)(\p{Lower})",
                     r"(\p{IsLatin})", r"(a*)*", r"(?:(a)b)*ac", r"(?x)([a b])", r"a\K(b)", r"(a{,2})"]
MAPPINGS = [[f"RULE:{pattern}/$1/", *subjects] for pattern, subjects in PATTERNS.items()]
MAPPED = [["none" if user is None else f"={user}" for user in subjects.values()] for subjects in PATTERNS.values()]

MAKE_CERTIFICATES = """
new() {
    name=$1 issuer=$2 extensions=$3; shift 3
    printf "$extensions" >extensions
    if [ $issuer = self ]; then signer="-key $name.key"; else signer="-CA $issuer.crt -CAkey $issuer.key"; fi
    [ -e $name.key ] || openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out $name.key
    openssl req -new -key $name.key -subj /CN=$name | openssl x509 -req $signer -extfile extensions "$@" >$name.crt
}
ca='basicConstraints=critical,CA:true' host='subjectAltName=IP:127.0.0.1'
openssl genrsa -out rsa.key 2048
new root self $ca; new old-root self $ca -days -1; new middle root $ca; new old-middle root $ca -days -1
new good root $host; new rsa root $host; new sha1 root $host -sha1; new expired root $host -days -1
new client root "$host\\nextendedKeyUsage=clientAuth"; new server root "$host\\nextendedKeyUsage=serverAuth"
new elsewhere middle subjectAltName=DNS:elsewhere.example
for issuer in middle old-root old-middle; do new by-$issuer $issuer $host; done
export="openssl pkcs12 -export -passout pass:secret"
$export -in rsa.crt -inkey rsa.key -certfile root.crt -out key-entry.p12
$export -in rsa.crt -inkey rsa.key -nomac -out no-mac.p12
cp key-entry.p12 both-entries.p12
keytool -importcert -noprompt -file root.crt -keystore both-entries.p12 -storepass secret
"""
# (The broker's chain, the client's trust store and key store): part of Stepdown's error, or None. Java agrees, unless
# that part names it.
CERTIFICATES = {
    ("good", "root.crt"): None,
    ("server", "root.crt"): None,
    ("client", "root.crt"): "serverAuth",
    ("client", "client.crt"): None,
    ("good", "middle.crt"): "not signed by a trusted CA",
    ("by-middle middle root", "by-middle.crt"): None,
    ("by-middle middle root", "middle.crt"): None,
    ("good by-middle", "by-middle.crt"): "not signed by a trusted CA",
    ("elsewhere middle root", "elsewhere.crt"): "host name",
    ("elsewhere middle", "root.crt"): "host name",
    ("by-old-root", "old-root.crt"): None,
    ("by-old-root old-root", "old-root.crt"): None,
    ("by-old-middle old-middle", "root.crt"): "a CA certificate that has expired",
    ("expired", "root.crt"): "certificate has expired",
    ("expired", "expired.crt"): "has expired; renew it (unlike Java",
    ("sha1", "root.crt"): "SHA-1, which Stepdown rejects even where Java does not",
    ("good", "key-entry.p12"): "a private key's chain does not count",
    ("rsa root", "key-entry.p12"): None,
    ("good", "both-entries.p12"): None,
    ("good", "root.crt no-mac.p12"): None,
}


def exchange(command: list, rows: list[list]) -> list[list[str]]:
    text = "".join("\t".join(map(str, row)) + "\n" for row in rows)
    output = subprocess.run(command, input=text.encode(), check=True, stdout=subprocess.PIPE).stdout
    return [line.split("\t") for line in output.decode(errors="replace").split("\n")[:-1]]


class FakeTlsBroker(socketserver.ThreadingTCPServer):
    """Closes each connection at its first request, which a client sends only if it accepts the certificate."""

    got_request = False

    def __init__(self, folder: Path, chain: str, stores: str):
        super().__init__(("127.0.0.1", 0), None)
        self.port, settings = self.server_address[1], {"security.protocol": "SSL"}
        (folder / "chain").write_text("".join((folder / f"{name}.crt").read_text() for name in chain.split()))
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.set_ciphers("DEFAULT:@SECLEVEL=0")
        self.context.load_cert_chain(folder / "chain", folder / f"{chain.split()[0]}.key")
        for kind, name in zip(("trust", "key"), stores.split(), strict=False):
            store = {"type": "PKCS12", "password": "secret"} if name.endswith(".p12") else {"type": "PEM"}
            settings |= {f"ssl.{kind}store.{key}": v for key, v in (store | {"location": folder / name}).items()}
        self.properties = write_properties(folder / f"{self.port}.properties", settings)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, _):
        with contextlib.suppress(OSError), self.context.wrap_socket(request, server_side=True) as connection:
            if connection.recv(4096):
                self.got_request = True

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def make_certificates(folder: str) -> Path:
    subprocess.run(["sh", "-ec", MAKE_CERTIFICATES], cwd=folder, check=True, capture_output=True)
    return Path(folder)
