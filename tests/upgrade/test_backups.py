"""The metadata backups of release 0.3, which have no lineage, and its brokers beside those of this version."""

import json
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))

import release
import test_recover_metadata
import test_upgrade

TIER = "release"


class BackupCase(test_upgrade.UpgradeCase, test_recover_metadata.LossCase):
    commit, config, sidecars = release.FOURTH, test_recover_metadata.LossCase.config, False

    def backup(self, broker):
        return json.loads((self.data(broker) / test_recover_metadata.BACKUP).read_text()[9:])

    def use(self, *builds):
        self.stop_all()
        for broker, build in zip(self.cluster.brokers, builds, strict=True):
            broker.build = build
        self.start_stopped()

    def set_retention(self, ms):
        self.configure_topic({"retention.ms": ms})
        self.await_backups(lambda znodes: ms in znodes[f"/config/topics/{self.topic}"])

    def assert_recovered(self, retention):
        self.start_stopped()
        self.assert_complete()
        self.assertEqual(self.znode(f"/config/topics/{self.topic}")["config"]["retention.ms"], retention)


class OldBackups(BackupCase):
    def test_old_backups_recover_a_restore_for_brokers_of_both_versions(self):
        self.back_up_zookeeper()
        self.set_retention("987654321")
        self.stop_all()
        self.assertNotIn("lineage", self.backup(1))
        self.lose_zookeeper()
        self.cluster[1].build = self.new
        self.assert_start_fails(1, "ZooKeeper has gone back in time")
        self.recover("--execute")
        self.assert_recovered("987654321")


class MixedBackups(BackupCase):
    def test_an_old_backup_that_differs_needs_a_choice(self):
        self.use(self.new, self.old, self.old)
        self.await_backups()
        self.cluster[3].stop()
        self.set_retention("876543210")
        self.stop_all()
        self.lose_zookeeper()
        self.assertIn("--from-broker", self.recover("--execute", status=1)["message"])
        self.recover("--execute", "--from-broker", "1")
        self.assert_recovered("876543210")


class NewBackups(BackupCase):
    def test_the_old_command_and_old_brokers_read_new_backups(self):
        self.use(self.new, self.new, self.new)
        self.set_retention("765432109")
        self.stop_all()
        self.assertIn("lineage", self.backup(1))
        self.lose_zookeeper()
        self.cluster.build, self.cluster[3].build = self.old, self.old
        self.recover("--execute")
        self.assert_recovered("765432109")
        self.assertNotIn("metadata-backup-unreadable", self.cluster[3].log)


class NewBackupsWithFifthRelease(NewBackups):
    commit = release.FIFTH


if __name__ == "__main__":
    unittest.main()
