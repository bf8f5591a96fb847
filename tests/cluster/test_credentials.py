"""What `stepdown credentials` writes, keeps and renews. OpenSSL verifies the certificates."""

import base64
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

import cluster as c


class Credentials(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory())) / "my credentials"

    def run_command(self, *args, days=0):
        clock = ["faketime", "-f", f"{days:+}d"] if days else []
        return subprocess.run([*clock, c.find_build() / "sidecar/cli/stepdown", "credentials", "--dir", self.dir,
                               *args], capture_output=True, text=True, check=False, umask=0)

    def write(self, *args, **options):
        r = self.run_command(*args, "--json", **options)
        self.assertEqual(r.returncode, 0, r.stderr)
        return json.loads(r.stdout)["written"]

    def files(self):
        return {str(p.relative_to(self.dir)): p.read_bytes() for p in self.dir.rglob("*") if p.is_file()}

    def verifies(self, folder, *options):
        command = ["openssl", "verify", "-x509_strict", "-CAfile", "cluster/ca.crt", *options, f"{folder}/tls.crt"]
        return subprocess.run(command, cwd=self.dir, capture_output=True, check=False).returncode == 0

    def assert_fails(self, cause, *args, **options):
        before = self.files()
        r = self.run_command(*args, **options)
        self.assertEqual(r.returncode, 1)
        self.assertIn(cause, r.stderr)
        self.assertLessEqual(before.items(), self.files().items())

    def test_each_host_gets_a_certificate_of_its_own(self):
        self.write("--hosts", "b1.example, 10.0.0.2,fd00::3,")
        for purpose in ("sslserver", "sslclient"):
            self.assertTrue(self.verifies("hosts/b1.example", "-verify_hostname", "b1.example", "-purpose", purpose))
        for address in ("10.0.0.2", "fd00::3"):
            self.assertTrue(self.verifies(f"hosts/{address}", "-verify_ip", address))
            self.assertFalse(self.verifies("hosts/b1.example", "-verify_ip", address))
        self.assertEqual(len(set(self.files().values())), len(self.files()))
        self.assertEqual({(self.dir / name).stat().st_mode & 0o777 for name in self.files() if ".crt" not in name},
                         {0o600})

    def test_a_second_run_only_adds(self):
        self.write("--hosts", "b1")
        before = self.files()
        self.assertEqual(self.write("--hosts", "b1,b2"), ["hosts/b2"])
        self.assertLess(before.items(), self.files().items())

    def test_the_key_decides_which_of_two_trusted_cas_issues(self):
        self.write("--hosts", "b1")
        new = shutil.move(self.dir, self.dir.with_name("new"))
        self.write("--hosts", "b1")
        with open(self.dir / "cluster/ca.crt", "ab") as bundle:
            bundle.write((new / "cluster/ca.crt").read_bytes())
        self.assertEqual(self.write("--hosts", "b1"), [])
        shutil.copy(new / "ca.key", self.dir)
        self.assert_fails("from another CA", "--hosts", "b1")
        shutil.copytree(new / "hosts", self.dir / "hosts", dirs_exist_ok=True)
        self.assertEqual(self.write("--hosts", "b1,b2"), ["hosts/b2"])
        shutil.copy(new / "cluster/ca.crt", self.dir / "cluster")
        self.assertTrue(self.verifies("hosts/b2"))

    def test_a_renewal_keeps_the_keys_the_passwords_and_the_earlier_names(self):
        self.write("--namespace", "123", "--hosts", "*.kafka.example", days=-400)
        self.assertEqual(self.write("--namespace", "123", "--hosts", "*.kafka.example", days=-100), [])
        self.assertFalse(self.verifies("cluster"))
        before = self.files()
        self.write("--namespace", "123", days=-90)
        self.assertEqual({name for name, _ in self.files().items() - before.items()},
                         {"cluster/tls.crt", "secret.yaml"})
        self.write("--namespace", "123", "--hosts", "other.example")
        for name in ("stepdown-7.stepdown-brokers.123.svc", "stepdown-bootstrap", "x.kafka.example", "other.example"):
            self.assertTrue(self.verifies("cluster", "-verify_hostname", name), name)

    def test_the_secret_has_the_shared_files_but_not_the_key_of_the_ca(self):
        self.write("--namespace", "123")
        secret = yaml.safe_load(self.files()["secret.yaml"])
        data = {f"cluster/{key}": base64.b64decode(value) for key, value in secret["data"].items()}
        self.assertEqual(data, {name: text for name, text in self.files().items() if name.startswith("cluster/")})
        self.assertNotIn(self.files()["ca.key"], data.values())
        self.assertEqual(secret["metadata"]["namespace"], "123")

    def test_the_gate_is_added_without_the_key_of_the_ca_and_needs_no_renewal(self):
        self.write("--namespace", "123")
        shutil.rmtree(self.dir / "gate")
        key, before = (self.dir / "ca.key").rename(self.dir.parent / "ca.key"), self.files()
        self.write("--namespace", "123")
        key.rename(self.dir / "ca.key")
        files = self.files()
        self.assertLess(before.items(), files.items())
        secret = yaml.safe_load(files["gate/secret.yaml"])
        self.assertEqual({name: base64.b64decode(value) for name, value in secret["data"].items()},
                         {name: files[f"gate/{name}"] for name in ("tls.crt", "tls.key")})
        self.assertEqual(yaml.safe_load(files["gate/values.yaml"]), {"evictionGate": {
            "secretName": secret["metadata"]["name"], "token": files["gate/token"].decode(),
            "caBundle": files["gate/ca.crt"].decode()}})
        self.assertTrue(self.verifies("gate", "-CAfile", "gate/ca.crt", "-verify_hostname", "stepdown-gate.123.svc"))
        self.assertEqual(self.write("--namespace", "123", days=3000), ["cluster/tls.crt", "secret.yaml"])

    def test_a_ca_without_its_key_is_not_replaced(self):
        self.write("--hosts", "b1")
        (self.dir / "ca.key").unlink()
        self.assertEqual(self.write("--hosts", "b1"), [])
        self.assert_fails("restore it as ca.key", "--hosts", "b2")
        shutil.copy(self.dir / "hosts/b1/tls.key", self.dir / "ca.key")
        self.assert_fails("restore it as ca.key", "--hosts", "b2")

    def test_a_lost_ca_replaces_no_certificate(self):
        self.write("--hosts", "b1")
        for name in ("ca.key", "cluster/ca.crt"):
            (self.dir / name).unlink()
        self.assert_fails("the CA is missing", "--hosts", "b2")
        self.assertFalse((self.dir / "ca.key").exists())
        (self.dir / "client.properties").unlink()
        self.assert_fails("from another CA", "--hosts", "b1")

    def test_an_expiring_ca_can_be_extended(self):
        self.write("--hosts", "b1", days=-3600)
        self.assert_fails("the CA expires", "--hosts", "b1")
        previous = (self.dir / "cluster/ca.crt").rename(self.dir / "previous")
        self.write("--hosts", "b1")
        previous.rename(self.dir / "cluster/ca.crt")
        self.assertTrue(self.verifies("hosts/b1"))

    def subject(self):
        command = ["openssl", "x509", "-noout", "-subject", "-in", self.dir / "cluster/ca.crt"]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def test_each_ca_has_a_name_of_its_own(self):
        self.write("--hosts", "b1")
        first = self.subject()
        shutil.rmtree(self.dir)
        self.write("--hosts", "b1")
        self.assertNotEqual(self.subject(), first)

    def test_the_key_of_an_earlier_release_keeps_the_plain_name(self):
        self.dir.mkdir()
        subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out",
                        self.dir / "ca.key"], check=True)
        self.write("--hosts", "b1")
        self.assertRegex(self.subject(), "= ?Stepdown cluster CA$")

    def test_hosts_of_earlier_runs_are_renewed_or_named(self):
        self.write("--hosts", "z1,retired", days=-400)
        (self.dir / "hosts/retired/tls.key").write_text("")
        self.assertEqual(self.write("--hosts", "b1"), ["hosts/b1", "hosts/z1"])
        self.assertTrue(self.verifies("hosts/z1", "-verify_hostname", "z1"))
        r = self.run_command("--hosts", "b1")
        self.assertEqual((r.returncode, r.stdout), (0, ""))
        self.assertIn("hosts/retired was not renewed", r.stderr)

    def test_an_emptied_file_is_named_and_kept(self):
        self.write("--hosts", "b1")
        for name in ("hosts/b1/tls.key", "cluster/digest", "cluster/ca.crt"):
            (self.dir / name).write_text("")
            self.assert_fails(name, "--hosts", "b1")

    def test_invalid_names_write_nothing(self):
        hosts = ("", "b1,../x", "..", "b1:9092", "*.example", "x" * 64, "b," * 501)
        for args in [*(("--hosts", h) for h in hosts), *(("--namespace", n) for n in ("", "A", "a.b", 'a"'))]:
            self.assertEqual(self.run_command(*args).returncode, 64, args)
        self.assertFalse(self.dir.exists())


if __name__ == "__main__":
    unittest.main()
