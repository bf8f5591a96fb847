"""units/release/build, and what a user without a checkout does with its files. The arm64 programs run under qemu-user.

Set STEPDOWN_RELEASE to test the directory of a release that is already built.
"""

import functools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import cluster as c
import debs
import secured_application as application
from host_cluster import run
from playbook_case import PlaybookCase, section
from stock_kafka import StockKafkaCase

sys.path.append(str(c.ROOT / "tests/kubernetes"))
from helm_case import COMMON
from release_case import OWN_ZOOKEEPER
from secured_case import WITH_HELM, SecuredCase

TIER = "monthly"
QEMU = "qemu-aarch64-static"
HELM = Path(os.environ.get("KUBE_BIN_DIR") or c.ROOT / "build/kubernetes").absolute() / "helm"


def scratch() -> Path:
    return Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="stepdown-release-")))


def checkout() -> Path:
    """The working tree as a commit."""
    root = scratch() / "checkout"
    shutil.copytree(c.ROOT, root, ignore=lambda directory, names: [
        name for name in names if Path(directory) == c.ROOT and (name.startswith("build") or name == ".git")])
    run("sh", "-ec", "git init -q; git add .; git -c user.name=t -c user.email=t@localhost commit -qm t", cwd=root)
    return root


@functools.cache
def channel_has_arm64() -> bool:
    result = run("micromamba", "create", "--dry-run", "--yes", "--prefix", scratch() / "conda", "--override-channels",
                 "--channel", "conda-forge", "--platform", "linux-aarch64", "gnutls", check=False)
    return "does not exist" not in result.stdout + result.stderr


@functools.cache
def release() -> Path:
    if built := os.environ.get("STEPDOWN_RELEASE"):
        return Path(built)
    out = scratch() / "release"
    # A test must not depend on the libraries' own servers. test_sources.py covers the download.
    run(checkout() / "units/release/build", "--without-sources",
        *([] if channel_has_arm64() else ["--without-portable", "arm64"]), out,
        env=os.environ | {"KUBE_BIN_DIR": str(HELM.parent)})
    return out


def file(pattern: str) -> Path:
    [path] = release().glob(pattern)
    return path


@functools.cache
def image(arch: str) -> Path:
    """The root directory of the image that a node with @arch pulls."""
    work = scratch()
    buildah = ["buildah", "--root", work / "storage", "--runroot", work / "run"]
    archive = file("stepdown-image-*")
    container = run(*buildah, "from", "--quiet", "--arch", arch, f"oci-archive:{archive}").stdout.strip()
    unittest.addModuleCleanup(run, *buildah, "rm", container)
    return Path(run(*buildah, "mount", container).stdout.strip())


class Refusals(unittest.TestCase):
    def test_it_builds_only_a_consistent_commit_and_overwrites_nothing(self) -> None:
        root, out = checkout(), scratch()

        def refused(cause: str) -> None:
            result = run(root / "units/release/build", out, check=False)
            self.assertEqual(result.returncode, 69, result.stderr)
            self.assertIn(cause, result.stderr)

        run("sed", "-i", "s/^version: .*/version: 0.0.1/", root / "manifests/helm/stepdown/Chart.yaml")
        refused("has changes")
        run("git", "-C", root, "-c", "user.name=t", "-c", "user.email=t@localhost", "commit", "-qam", "chart")
        refused("Chart.yaml does not have the version")
        (out / "earlier").touch()
        refused("is not empty")


class Files(unittest.TestCase):
    def test_the_checksums_and_the_bill_of_materials_cover_every_file(self) -> None:
        names = {path.name for path in release().iterdir()} - {"SHA256SUMS"}
        run("sha256sum", "--check", "SHA256SUMS", cwd=release())
        sums = {name: digest for digest, name in map(str.split, file("SHA256SUMS").read_text().splitlines())}
        self.assertEqual(set(sums), names)
        del sums[file("*.cdx.json").name]
        components = json.loads(file("*.cdx.json").read_text())["components"]
        self.assertEqual({part["name"]: part["hashes"][0]["content"] for part in components if "hashes" in part}, sums)

    def test_the_bill_of_materials_names_the_bundled_libraries(self) -> None:
        inside = {entry["ref"]: " ".join(entry["dependsOn"])
                  for entry in json.loads(file("*.cdx.json").read_text())["dependencies"]}
        for pattern in "*.x86_64.tar.gz", "*.x86_64.rpm", "stepdown_*_amd64.deb":
            self.assertIn("pkg:conda/gnutls@", inside[file(pattern).name])
        for arch in "amd64", "arm64":
            self.assertRegex(inside[file("stepdown-image-*").name], rf"/libgnutls30@\S+arch={arch}")
            self.assertRegex(inside[file("stepdown-zookeeper-image-*").name], rf"/default-jre-headless@\S+arch={arch}")
            self.assertRegex(inside[file(f"stepdown-dev-image-*-{arch}.tar").name], rf"/libgnutls30@\S+arch={arch}")

    def test_the_rpm_names_the_licences_of_its_libraries(self) -> None:
        licences = run("rpm", "-qp", "--qf", "%{LICENSE}", file("*.x86_64.rpm")).stdout.split(" AND ")
        self.assertLessEqual({"Apache-2.0", "LGPL-2.1-or-later"}, set(licences))

    def test_each_image_has_the_programs_of_its_debian_packages(self) -> None:
        for arch, machine in ("amd64", "X86-64"), ("arm64", "AArch64"):
            tree = scratch()
            for name in "stepdown", "stepdown-broker":
                run("dpkg-deb", "--extract", file(f"{name}-debian12_*_{arch}.deb"), tree)
            for name in "bin/stepdown", "sbin/stepdown-broker", "sbin/stepdown-sidecar", "libexec/stepdown/prestop":
                run("cmp", tree / "usr" / name, image(arch) / "usr" / name)
            for name in "stepdown", "curl":
                self.assertIn(machine, run("readelf", "--file-header", image(arch) / "usr/bin" / name).stdout)

    def test_the_gates_chart_renders_and_the_role_unpacks(self) -> None:
        self.assertIn("ValidatingWebhookConfiguration", run(
            HELM, "template", "stepdown-gate", file("stepdown-gate-*.tgz"), "--kube-version", "1.34.0", "--set",
            "image=stepdown:1,preset=strimzi,cluster=my-cluster,kafka.bootstrap=kafka:9092").stdout)
        run("tar", "-C", roles := scratch(), "-xf", file("stepdown-ansible-role-*"))
        self.assertTrue((roles / "stepdown/tasks/main.yml").is_file())


class Playbook(PlaybookCase):
    @staticmethod
    def packages() -> list[Path]:
        return [file(f"{name}-debian12_*_amd64.deb") for name in debs.NAMES]

    def test_it_installs_a_cluster_from_the_packages_and_its_archive_changes_nothing(self) -> None:
        self.offer(self.packages())
        self.play()
        self.assert_healthy()
        self.as_admin(application.PREPARE)
        with self.writing():
            shutil.rmtree(self.dir / "control/usr/share/ansible")
            run("tar", "-C", self.dir / "control/usr/share", "-xf", file("stepdown-ansible-playbook-*"))
            self.assertEqual(re.findall(r"changed=(\d+)", self.play()), ["0"] * 3)


class Chart(SecuredCase):
    @classmethod
    def setUpClass(cls) -> None:
        release()  # before Kubernetes starts
        super().setUpClass()

    @classmethod
    def import_archive(cls, name: str, tag: str) -> None:
        """There is no registry, so each node loads the archive that the manual copies to one."""
        for node in cls.plane.nodes:
            cls.plane.ctr("images", "import", "--index-name", tag, file(f"{name}-image-*"), node=node)

    @classmethod
    def import_broker(cls) -> None:
        cls.import_archive("stepdown", COMMON["image"])

    @classmethod
    def import_zookeeper(cls) -> None:
        cls.import_archive("stepdown-zookeeper", OWN_ZOOKEEPER["zookeeper"]["image"])

    def test_it_installs_a_cluster_from_its_archive_and_the_images(self) -> None:
        (self.client.dir / "manifests").unlink()
        shutil.copy(file("stepdown-[0-9]*.tgz"), self.client.dir)
        run("dpkg-deb", "--extract", Playbook.packages()[0], tree := scratch())
        unpack = re.search(r"\$ (tar .*)", section("kubernetes.md", "A secured cluster on Kubernetes"))[1]
        self.shell(f"PATH={tree}/usr/bin:$PATH\n{unpack}\n{WITH_HELM}")
        self.wait_ready(self.namespace, 6)
        self.add_application()
        with self.writing():
            for pod in self.brokers():
                self.assert_doctor_is_content(pod)


class EmulatedBroker(c.Broker):
    def _spawn(self, name: str, program: Path, config: Path) -> subprocess.Popen[bytes]:
        self.launcher = [QEMU, "-L", str(image("arm64"))]
        return super()._spawn(name, image("arm64") / "usr/sbin" / program.name, config)


class Arm64Image(unittest.TestCase):
    def test_its_sidecar_drains_its_broker(self) -> None:
        cluster = c.Cluster(scratch())
        cluster.broker_class = EmulatedBroker
        stepdown = [QEMU, "-L", image("arm64"), image("arm64") / "usr/bin/stepdown"]
        self.addCleanup(cluster.down)
        cluster.up()
        cluster.create_topic("orders", 6, 3)
        cluster.wait_in_sync()
        socket = cluster[2].dir / "sidecar.sock"
        c.wait_for("the sidecar listens", socket.exists)
        drain = json.loads(run(*stepdown, "drain", "--socket", socket, "--wait", "--json", timeout=300).stdout)
        self.assertEqual(drain["state"], "drained", drain)
        self.assertNotIn(2, [partition["leader"] for partition in cluster.partitions("orders")])


class Kafka(StockKafkaCase):
    @classmethod
    def setUpClass(cls) -> None:
        release()  # before the JVMs start
        super().setUpClass()

    def check(self, *program: object) -> None:
        result = run(*program, "check", 2, "--bootstrap-server", self.cluster.bootstrap, timeout=300)
        self.assertIn("it can be stopped", result.stdout)

    def test_a_check_from_the_arm64_image(self) -> None:
        self.check(QEMU, "-L", image("arm64"), image("arm64") / "usr/bin/stepdown")

    def test_a_check_from_the_x86_64_tarball(self) -> None:
        run("tar", "-C", tree := scratch(), "-xf", file("*.x86_64.tar.gz"))
        self.check(tree / "stepdown/bin/stepdown")

    def test_a_check_from_the_arm64_tarball(self) -> None:
        if not any(release().glob("*.aarch64.tar.gz")) and not channel_has_arm64():
            self.skipTest("this mirror of conda-forge lacks the libraries for arm64")
        self.assertEqual(run("rpm", "-qp", "--qf", "%{ARCH}", file("*.aarch64.rpm")).stdout, "aarch64")
        self.assertEqual(run("dpkg-deb", "--field", file("stepdown_*_arm64.deb"), "Architecture").stdout, "arm64\n")
        run("tar", "-C", tree := scratch(), "-xf", file("*.aarch64.tar.gz"))
        program = tree / "stepdown/bin/stepdown"
        # RHEL 8 has pages of 64 KiB on arm64.
        segments = run("readelf", "--wide", "--segments", program).stdout
        self.assertEqual(set(re.findall(r"(?m)^ +LOAD .* (\S+)$", segments)), {"0x10000"})
        # The image serves as the host, with its glibc and libsystemd.
        self.check(QEMU, "-L", image("arm64"), program)
