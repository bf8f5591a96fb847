"""A host whose broker has a unit of its own, as another user, that knows nothing of us; and what our drop-in makes of it.

Mixed into a HostsCase. The operator's steps are those of docs/reference/kafka-sidecar.md, as they stand there.
"""

import re

import cluster as c
import manual_page
from hosts_case import BROKER, SIDECAR

UNIT = """[Unit]
Description=A broker with a unit of its own
[Service]
Type=simple
User=kafka
ExecStart={command}
ExecStop=/bin/sh -c "kill -TERM $MAINPID"
SuccessExitStatus=143
StateDirectory=kafka
"""


def commands(heading):
    """The blocks of commands in a section of a page of the manual, and in its subsections."""
    pages = (manual_page.read(page) for page in manual_page.DOCS.glob("*/*.md"))
    (text,) = (page for page in pages if f"# {heading}\n" in page)
    # A comment in a block is no heading.
    text = re.sub(r"(?ms)^```.*?^```", lambda m: m.group().replace("\n#", "\n\0"), text)
    level, body = re.search(rf"(?ms)^(#+) {re.escape(heading)}\n(.*)", text).groups()
    body = re.split(rf"(?m)^#{{1,{len(level)}}} ", body)[0]
    return [b.replace("\0", "#") for b in re.findall(r"(?ms)^```sh\n(.*?)^```", body)]


def first_block(page, language):
    text = manual_page.read(f"operating/{page}")
    return re.search(rf"(?s)```{language}\n(.*?)```", text)[1]


class ExistingUnit:
    command = None  # what the unit starts

    def configure(self, root):
        """Write what @command reads below the host's @root."""
        raise NotImplementedError

    def set_up_kafka(self):
        root = self.cluster.root(2)
        self.sh(2, "id kafka || useradd --system kafka", check=True)
        self.systemctl(2, "stop", BROKER)
        self.addCleanup(self.remove_kafka)
        self.configure(root)
        (root / "etc/systemd/system/kafka.service").write_text(UNIT.format(command=self.command))
        self.rewrite(2, "sidecar.yaml", lambda before: before + "broker.unit: kafka.service\n")
        self.systemctl(2, "daemon-reload")
        self.systemctl(2, "start", "kafka")
        self.wait_in_sync()
        self.spread()

    def remove_kafka(self):
        self.systemctl(2, "stop", "kafka", check=False)
        self.sh(
            2,
            "rm -rf /etc/systemd/system/kafka.service* /etc/systemd/system/stepdown-sidecar.service.d /var/lib/kafka /opt/kafka;"
            " chown -R stepdown: /var/lib/stepdown-broker;"
            f" systemctl daemon-reload; systemctl restart {SIDECAR}",
        )

    def test_an_existing_unit_gets_the_sidecar_by_a_drop_in(self):
        self.set_up_kafka()
        pid = self.show(2, "MainPID", "kafka")
        for block in commands("An existing broker unit"):
            self.sh(2, f"set -eu\n{block}", check=True)
        self.assertEqual(self.show(2, "MainPID", "kafka"), pid, "nothing is restarted for it")
        self.systemctl(2, "stop", "kafka")
        last = self.result(2)
        self.assertEqual((last["verdict"], last["service_result"]), ("drained", "success"), last)
        self.assertEqual(self.show(2, "Result", "kafka"), "success")
        self.assertGreater(last["moved"], 0)
        c.wait_for("the sidecar says that it did it", lambda: "requested_by=systemd" in self.journal(2, SIDECAR))
