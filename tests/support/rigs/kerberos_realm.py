"""A Kerberos realm on loopback, served by MIT's KDC. Its clients look nothing up in DNS."""

import os
import subprocess

import cluster as c


class Realm:
    name = "STEPDOWN.TEST"

    def __init__(self, directory):
        self.dir, self.port, self.kdc = directory, c.free_port(), None
        directory.mkdir(parents=True)
        self.config = self.write_config("krb5.conf", self.port)
        (directory / "kdc.conf").write_text(
            f"[realms]\n{self.name} = {{\ndatabase_name = {directory}/principal\nkey_stash_file = {directory}/stash\n"
            f"kdc_listen = 127.0.0.1:{self.port}\nkdc_tcp_listen = 127.0.0.1:{self.port}\n}}\n"
            f"[logging]\ndefault = FILE:{directory}/kdc.log\n")
        self.environment = {"KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": f"{directory}/kdc.conf",
                            "KRB5CCNAME": f"FILE:{directory}/tickets", "PATH": f"{os.environ['PATH']}:/usr/sbin"}

    def write_config(self, name, port):
        (self.dir / name).write_text(
            f"[libdefaults]\ndefault_realm = {self.name}\ndns_lookup_kdc = false\ndns_lookup_realm = false\n"
            'dns_uri_lookup = false\ndns_canonicalize_hostname = false\nqualify_shortname = ""\nrdns = false\n'
            f"udp_preference_limit = 1\n[realms]\n{self.name} = {{\nkdc = 127.0.0.1:{port}\n}}\n")
        return self.dir / name

    def run(self, *command):
        subprocess.run(command, env=os.environ | self.environment, check=True, capture_output=True)

    def start(self):
        self.run("kdb5_util", "create", "-s", "-P", "master")
        self.kdc = subprocess.Popen(["krb5kdc", "-n"], env=os.environ | self.environment, stderr=subprocess.DEVNULL)
        c.wait_for("the KDC listens", lambda: "commencing operation" in self.log)

    def stop(self):
        if self.kdc:
            self.kdc.kill()
            self.kdc.wait()

    @property
    def log(self):
        path = self.dir / "kdc.log"
        return path.read_text() if path.exists() else ""

    def add(self, principal, *options):
        """Returns the new principal's keytab."""
        keytab = self.dir / f"{principal.replace('/', '-')}.keytab"
        self.run("kadmin.local", "addprinc", "-randkey", "+requires_preauth", *options, principal)
        self.new_key(principal, keytab)
        return keytab

    def new_key(self, principal, keytab):
        """The previous key stops working."""
        self.run("kadmin.local", "ktadd", "-k", keytab, principal)

    def logins(self, principal):
        return sum("AS_REQ" in line and "ISSUE" in line and f" {principal}@" in line for line in self.log.splitlines())
