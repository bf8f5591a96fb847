"""Certificates for tests of TLS: a CA and what it signs, made by openssl(1)."""

import subprocess
from pathlib import Path


class Authority:
    def __init__(self, folder, name="ca"):
        self.folder, self.name = Path(folder), name
        self.cert = self.folder / f"{name}.pem"
        self.key = self.folder / f"{name}.key"
        self._run("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                  "-addext", "keyUsage=critical,digitalSignature,keyCertSign,cRLSign",  # Python 3.13 requires it
                  "-subj", f"/CN={name}", "-keyout", self.key, "-out", self.cert)

    def _run(self, *command, shift_s=0, **options):
        clock = ["faketime", "-f", f"{shift_s:+}"] if shift_s else []
        return subprocess.run([*clock, "openssl", *map(str, command)], check=True, capture_output=True, **options)

    def issue(self, name, days=2, names="IP:127.0.0.1,DNS:localhost", starts_in_s=0, purposes=None):
        """(certificate, key) for server or client at 127.0.0.1 and localhost."""
        cert, key = self.folder / f"{name}.pem", self.folder / f"{name}.key"
        request = self._run("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
                            f"/CN={name}", "-addext", f"subjectAltName={names}", "-keyout", key,
                            *(("-addext", f"extendedKeyUsage={purposes}") if purposes else ()))
        self._run("x509", "-req", "-CA", self.cert, "-CAkey", self.key, "-days", days, "-copy_extensions", "copy",
                  "-out", cert, input=request.stdout, shift_s=starts_in_s)
        return cert, key
