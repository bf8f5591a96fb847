"""Elections after stops, crashes and data loss, with three replicas and min.insync.replicas=2."""

import itertools
import json
import os
import shlex
import shutil
import subprocess

from kafka.admin import ConfigResource, KafkaAdminClient

import cluster as c
from harness import ClusterCase
from zk_client import ZooKeeperClient

TOPIC_NUMBERS = itertools.count()


class RecoveryCase(ClusterCase):
    sidecars = False

    def setUp(self):
        self.start_stopped()
        self.new_topic()

    def new_topic(self, replicas=(3, 2, 1), min_isr=2):
        self.topic, self.written = f"t{next(TOPIC_NUMBERS)}", []
        self.place(self.topic, [replicas], min_isr)
        self.write()

    def kcat(self, *args, text=""):
        bootstrap = ",".join(b.address for b in self.cluster.brokers if b.running())
        r = subprocess.run(["kcat", "-b", bootstrap, "-t", self.topic, *args], input=text, text=True,
                           capture_output=True, timeout=90, check=False)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r.stdout.split()

    def write(self):
        values = [str(len(self.written) + i) for i in range(100)]
        self.kcat("-P", "-X", "enable.idempotence=true", "-X", "batch.num.messages=10", text="\n".join(values) + "\n")
        self.written += values

    def assert_complete(self):
        self.write()  # also moves the new leader's high watermark to the end
        self.assertEqual(self.kcat("-C", "-e", "-q"), self.written)

    def wait_state(self, **expected):
        def reached():
            rows = self.cluster.partitions(self.topic)
            return rows and all(rows[0].get(key) == value for key, value in expected.items())

        c.wait_for(f"{self.topic} has {expected}", reached)

    def wait_left_isr(self, broker_id):
        c.wait_for(f"{broker_id} leaves the ISR",
                   lambda: (rows := self.cluster.partitions(self.topic)) and broker_id not in rows[0]["isr"])

    def start(self, *ids):
        for i in ids:
            self.cluster[i].start()

    def shut_down(self):
        """The documented cluster shutdown; broker 3 is the last ISR member."""
        status, body = self.drain(1, cluster_shutdown=True)
        self.assertEqual(status, 200, body)
        for i in (1, 2):
            self.assertEqual(self.cluster[i].stop(), 0)
            self.wait_left_isr(i)
        self.assertEqual(self.cluster[3].stop(), 0)

    def crash(self, *ids):
        for i in ids:
            self.cluster[i].kill()
        for i in ids:
            self.cluster[i].end_session()

    def data(self, broker_id):
        return self.cluster[broker_id].dir / "data"

    def segment(self, broker_id):
        return self.data(broker_id) / f"{self.topic}-0" / f"{0:020}.log"

    def lose_tail(self, broker_id):
        os.truncate(self.segment(broker_id), self.segment(broker_id).stat().st_size // 2)

    def configure_topic(self, settings):
        bootstrap = [b.address for b in self.cluster.brokers if b.running()]
        admin = KafkaAdminClient(bootstrap_servers=bootstrap, api_version_auto_timeout_ms=30000)
        self.addCleanup(admin.close)
        self.assertEqual(admin.alter_configs([ConfigResource("topic", self.topic, settings)]).resources[0][0], 0)

    def cli(self, *args):
        env = {**os.environ, "STEPDOWN_BOOTSTRAP": self.cluster.bootstrap}
        r = self.cluster.client(*args, env=env)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout


class CleanShutdown(RecoveryCase):
    def assert_broker_3_is_not_trusted(self):
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[2])
        self.start(2, 1)
        self.cluster.wait_in_sync()
        self.assert_complete()

    def test_the_last_broker_returns_with_an_empty_disk(self):
        self.shut_down()
        shutil.rmtree(self.data(3))
        self.assert_broker_3_is_not_trusted()

    def test_a_partition_directory_is_deleted(self):
        self.shut_down()
        shutil.rmtree(self.segment(3).parent)
        self.assert_broker_3_is_not_trusted()

    def test_a_clean_restart_does_not_hide_a_truncated_segment(self):
        self.shut_down()
        self.lose_tail(3)
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[2])
        self.assertEqual(self.drain(3, cluster_shutdown=True)[0], 200)
        self.cluster[3].stop()
        self.assert_broker_3_is_not_trusted()

    def test_an_older_copy_is_restored(self):
        self.shut_down()
        shutil.copytree(self.data(3), self.dir / "backup")
        self.start_stopped()
        self.write()
        self.shut_down()
        shutil.rmtree(self.data(3))
        (self.dir / "backup").rename(self.data(3))
        self.assert_broker_3_is_not_trusted()

    def test_any_two_brokers_serve_everything(self):
        for pair in [(1, 2), (1, 3)]:
            self.shut_down()
            self.start(*pair)
            self.assert_complete()
            self.start_stopped()

    def test_a_snapshot_is_recognized_after_all_replicas_have_crashed(self):
        inventory = (self.data(3) / ".stepdown_inventory").read_bytes()
        self.shut_down()
        self.start_stopped()
        self.new_topic(replicas=[3, 2])
        self.crash(1, 2, 3)
        (self.data(3) / ".stepdown_inventory").write_bytes(inventory)
        self.start_stopped()
        self.wait_state(leader=2)  # of two equal logs, that of broker 3 would lead
        self.assert_complete()


class LoneLeader(RecoveryCase):
    """Broker 3 stops as the last member of the ISR, and broker 2 is eligible."""

    def write_alone(self, records):
        for i in (1, 2):
            self.cluster[i].stop()
            self.wait_left_isr(i)
        values = [f"alone-{i}" for i in range(records)]
        if values:
            self.kcat("-P", "-X", "acks=1", text="\n".join(values) + "\n")
        return values

    def stop_alone(self, records):
        values = self.write_alone(records)
        self.cluster[3].stop()
        self.start(2, 1)
        return values

    def test_after_a_crash_it_keeps_those_records_if_it_is_back_first(self):
        self.written += self.write_alone(50)
        self.crash(3)
        self.start(3, 2, 1)
        self.cluster.wait_in_sync()
        self.assert_complete()

    def assert_awaited(self):
        self.wait_state(leader=-1, awaited_brokers=[3])
        self.start(3)
        self.cluster.wait_in_sync()
        self.assert_complete()

    def test_it_is_awaited_for_the_records_that_only_it_has(self):
        self.written += self.stop_alone(50)
        self.assert_awaited()

    def test_it_is_awaited_after_a_crash(self):
        self.written += self.write_alone(50)
        self.crash(3)
        self.start(2, 1)
        self.assert_awaited()

    def test_it_is_not_awaited_once_a_follower_has_copied_them(self):
        self.written += self.write_alone(50)
        self.start(2)
        self.assert_complete()
        self.cluster[2].stop()
        self.wait_left_isr(2)
        self.crash(3)
        self.start(2, 1)
        self.assert_complete()

    def test_it_is_not_awaited_without_such_records(self):
        self.stop_alone(0)
        self.assert_complete()

    def test_it_is_awaited_while_it_runs_without_its_volume(self):
        self.written += self.stop_alone(50)
        self.data(3).rename(self.dir / "volume")
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
        self.crash(3)
        shutil.rmtree(self.data(3))
        (self.dir / "volume").rename(self.data(3))
        self.assert_awaited()


class MissingVolumes(RecoveryCase):
    def start_without_volumes(self, *ids):
        for i in ids:
            self.data(i).rename(self.dir / f"volume{i}")
        self.start(1, 2, 3)

    def mount(self, *ids):
        self.crash(*ids)
        for i in ids:
            shutil.rmtree(self.data(i))
            (self.dir / f"volume{i}").rename(self.data(i))
        self.start(*ids)

    def test_no_offset_is_used_again_even_after_a_further_crash(self):
        self.shut_down()
        self.start_without_volumes(1, 2, 3)
        self.wait_state(leader=-1, awaited_brokers=[3, 2], logs_missing=True)
        output = self.cli("cluster", "--endpoints", self.cluster.endpoints())
        self.assertIn(f"{self.topic}-0 waits for broker 3, 2 (running without its log)\n", output)
        self.assertIn("mount its volume", output)
        self.crash(1, 2, 3)
        self.start(1, 2, 3)
        self.wait_state(leader=-1, awaited_brokers=[3, 2], logs_missing=True)
        self.mount(1, 2, 3)
        self.assert_complete()

    def test_an_outdated_replica_does_not_lead_in_place_of_the_missing_one(self):
        self.new_topic(min_isr=1)
        self.shut_down()
        self.start_without_volumes(3)
        self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
        self.mount(3)
        self.assert_complete()

    def test_a_directory_without_its_segments_does_not_lead(self):
        self.new_topic(replicas=[3])
        self.assertEqual(self.cluster[3].stop(), 0)
        shutil.copytree(self.data(3) / f"{self.topic}-0", self.dir / "segments")
        for file in (self.data(3) / f"{self.topic}-0").glob("0*"):
            file.unlink()
        for end in self.cluster[3].stop, lambda: self.crash(3):
            self.start(3)
            self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
            end()
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
        self.assertEqual(self.cluster[3].stop(), 0)
        shutil.copytree(self.dir / "segments", self.data(3) / f"{self.topic}-0", dirs_exist_ok=True)
        self.start(3)
        self.assert_complete()

    def test_an_older_copy_does_not_lead_in_place_of_the_volume(self):
        self.new_topic(replicas=[3])
        self.crash(3)
        shutil.copytree(self.data(3), self.dir / "copy")
        self.start(3)
        self.write()
        self.crash(3)
        self.data(3).rename(self.dir / "volume3")
        (self.dir / "copy").rename(self.data(3))
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
        self.mount(3)
        self.assert_complete()


class LostDisk(RecoveryCase):
    def test_logs_that_a_crash_kept_from_being_created_are_not_awaited(self):
        self.place("unborn", [[3, 2, 1]], 2)
        logs = [self.data(i) / "unborn-0" for i in (1, 2, 3)]
        c.wait_for("the logs exist", lambda: all(log.exists() for log in logs))
        self.crash(1, 2, 3)
        for log in logs:
            shutil.rmtree(log)
        self.start_stopped()
        self.topic, self.written = "unborn", []
        self.assert_complete()

    def test_a_single_replica_recovers_from_a_crash_but_from_a_new_disk_only_on_request(self):
        self.place("unused", [[3]], 1)
        self.new_topic(replicas=[3])
        c.wait_for("the unused log exists", (self.data(3) / "unused-0").exists)
        self.crash(3)
        self.start_stopped()
        self.assert_complete()
        self.assertEqual(self.cluster.partitions("unused")[0]["leader"], 3)
        self.crash(3)
        shutil.rmtree(self.data(3))
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[3], logs_missing=True)
        self.cli("unclean-election", "--all", "--execute")
        self.written = []
        self.assert_complete()


class Crashes(RecoveryCase):
    def test_the_most_complete_log_wins_after_a_power_failure(self):
        self.crash(1, 2, 3)
        self.lose_tail(3)
        self.lose_tail(2)
        self.start(3, 2)
        self.wait_state(leader=-1, awaited_brokers=[1])
        self.start_stopped()
        self.assert_complete()

    def test_the_wait_is_reported_and_the_printed_command_overrides_it(self):
        self.crash(1, 2, 3)
        self.lose_tail(3)
        self.start(3, 2)
        self.wait_state(leader=-1, awaited_brokers=[1])
        series = f'stepdown_controller_partition_waiting{{topic="{self.topic}",partition="0",awaited_broker="1"}}'
        c.wait_for("the metric names it", lambda: self.cluster.controller().metric(series) == 1)
        output = self.cli("cluster", "--endpoints", self.cluster.endpoints())
        self.assertIn(f"{self.topic}-0 waits for broker 1\n", output)
        preview = self.cluster.client("unclean-election", "--all", "--bootstrap", self.cluster[2].address)
        self.assertIn(f"{self.topic}-0 would lose the records that are not on its online replicas", preview.stdout)
        self.assertNotEqual(preview.returncode, 0)
        self.wait_state(leader=-1, awaited_brokers=[1])
        command = next(line for line in output.splitlines() if "unclean-election" in line)
        self.assertIn("Elected a leader", self.cli(*shlex.split(command.split("(")[0])[1:]))
        self.cli("unclean-election", "--all", "--execute")
        self.assert_complete()
        c.wait_for("the metric is removed", lambda: self.cluster.controller().metric(series) is None)

    def test_lowering_min_isr_ends_the_eligibility_of_an_offline_replica(self):
        self.new_topic(replicas=[3, 2])
        self.crash(2)
        self.wait_left_isr(2)

        def eligible():
            with ZooKeeperClient(self.cluster.zookeeper) as zk:
                state = json.loads(zk.get(f"/brokers/topics/{self.topic}/partitions/0/state"))
            return [i for i, _ in state["eligible"]]

        self.assertEqual(eligible(), [3, 2])
        self.configure_topic({"min.insync.replicas": "1"})
        c.wait_for("only the leader is eligible", lambda: eligible() == [3])

    def elect_an_empty_replica(self):
        """Apache Kafka's controller would do so. Returns once both followers have refused to truncate."""
        for i in (1, 2):
            checkpoint = self.data(i) / "replication-offset-checkpoint"
            c.wait_for("the high watermark is stored",
                       lambda path=checkpoint: path.exists() and f"{self.topic} 0 100\n" in path.read_text())
        self.crash(1, 2, 3)
        shutil.rmtree(self.segment(3).parent)
        self.start(3)
        self.wait_state(leader=-1)
        with ZooKeeperClient(self.cluster.zookeeper) as zk:
            state = {"controller_epoch": 1, "leader": 3, "version": 1, "leader_epoch": 50, "isr": [3]}
            zk.set(f"/brokers/topics/{self.topic}/partitions/0/state", json.dumps(state).encode())
            zk.delete("/controller")
        self.wait_state(leader=3)
        self.start(1, 2)
        self.wait_refusals(1)

    def wait_refusals(self, n):
        c.wait_for(f"each follower reports {n} refusals",
                   lambda: [self.cluster[i].metric("stepdown_truncation_refused_replicas") for i in (1, 2)] == [n, n])

    def test_followers_keep_committed_records_and_can_restore_them(self):
        self.elect_an_empty_replica()
        self.crash(3)
        self.wait_state(leader=-1)
        self.cli("unclean-election", "--topic", self.topic)
        self.start_stopped()
        self.assert_complete()
        self.wait_refusals(0)

    def test_followers_truncate_once_the_topic_allows_unclean_elections(self):
        self.elect_an_empty_replica()
        self.configure_topic({"unclean.leader.election.enable": "true"})
        self.cluster.wait_in_sync()
        self.written = []
        self.assert_complete()

    def test_replicas_that_missed_an_unclean_election_adopt_its_history(self):
        self.shut_down()
        shutil.rmtree(self.segment(3).parent)
        self.start(3)
        self.wait_state(leader=-1, awaited_brokers=[2])
        self.cli("unclean-election", "--topic", self.topic)
        self.start_stopped()
        self.written = []
        self.assert_complete()
