"""A log directory contains a metadata backup from an earlier use."""

import json
import shutil

import cluster as c
from kafka_wire import crc32c
from test_recover_metadata import BACKUP, LossCase


class ReusedDisk(LossCase):
    def setUp(self):
        super().setUp()
        self.await_backups()
        self.cluster[3].stop()
        self.path = self.data(3) / BACKUP
        self.backup = json.loads(self.path.read_text()[9:])

    def plant(self, owner):
        """Its serial number proves a restore to a broker that believes it. Format version 4 has no owner."""
        backup = self.backup | {"serial": 1000000, "owner": owner}
        body = json.dumps({key: value for key, value in backup.items() if value is not None}).encode()
        self.path.write_bytes(b"%08x\n" % crc32c(body) + body)

    def assert_set_aside(self):
        planted = self.path.read_bytes()
        self.start_stopped()
        self.assertEqual((self.data(3) / f"{BACKUP}.foreign").read_bytes(), planted)

    def test_another_brokers_backup_is_ignored(self):
        self.assertEqual(self.backup["owner"], {"broker_id": 3, "cluster_id": self.znode("/cluster/id")["id"]})
        self.plant(self.backup["owner"] | {"broker_id": 4})
        self.assertFalse(self.recover()["needed"])
        self.assert_set_aside()

    def test_another_clusters_backup_is_ignored(self):
        self.plant(self.backup["owner"] | {"cluster_id": "other"})
        self.assert_set_aside()

    def test_a_backup_without_an_owner_counts_until_the_directory_is_emptied(self):
        self.plant(None)
        self.assert_start_fails(3, "gone back in time")
        (self.data(3) / "meta.properties").unlink()
        self.assert_start_fails(3, "gone back in time")
        for path in self.data(3).glob("[!.]*"):
            (shutil.rmtree if path.is_dir() else type(path).unlink)(path)
        self.assert_set_aside()
        c.wait_for("it has a backup of its own", self.path.exists)
