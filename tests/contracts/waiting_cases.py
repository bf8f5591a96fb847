"""What the pages in PAGES promise for systemd. Each class is mixed into a WaitingHosts, once for
Stepdown's broker and once for Apache Kafka."""

import json
import re
import time

import manual_page
from rigs.waiting_hosts import BUDGET_S, DEADLINE_S, SIDECAR, TIMEOUT_STOP_S
from stock_kafka import in_parallel

PAGES = ("operating/restart.md", "operating/stop-runbooks.md", "operating/maintenance.md", "reference/causes.md")

PROCEED, DETECT = "deadline.policy: proceed\n", "shutdown.detect: true\n"


def from_page(pattern):
    return re.search(pattern, "".join(map(manual_page.read, PAGES)), re.M | re.S)[1]


def advice(message):
    """The command with which @message ends."""
    return re.search(r"stepdown drain --[^;]*$", message)[0]


class Queue:
    def queue_up(self):
        """Broker 2 stays down until release_start(). Brokers 3 and 1 wait, which is not the order of their IDs."""
        for i in (2, 3):
            self.hold_start(i)
        self.systemctl(2, "restart")
        self.assert_protected(2)
        for position, i in enumerate((3, 1), 1):
            self.systemctl(i, "restart")
            self.wait_status(i, f"position {position} of {position} in the queue")

    def test_a_queue_that_moves_outlasts_the_default_deadline(self):
        deadline_s = 2 * self.start_s
        self.configure(deadline_s, PROCEED)
        with self.load_class(self.cluster, "orders", rate=50) as load:
            self.queue_up()
            queued = time.monotonic()
            self.assert_keep_waiting((3, 1), deadline_s * 0.4)
            self.release_start(2)
            self.wait("the next broker stops", lambda: self.cluster.result(3) or self.cluster.result(1))
            self.assert_keep_waiting([1], 0)
            self.assert_protected(3)
            self.wait_status(1, "position 1 of 1 in the queue")
            self.assert_keep_waiting([1], queued + deadline_s - time.monotonic())
            self.release_start(3)
            self.assertGreater(self.assert_protected(1)["seconds"], deadline_s)
            self.wait_idle()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)

    def test_a_deadline_that_is_set_expires_although_the_queue_moves(self):
        deadline_s = self.start_s + 40  # the queue moves before its last 30 seconds
        self.configure(deadline_s, f"{PROCEED}drain.deadline: {deadline_s}s\n")
        self.queue_up()
        self.assert_keep_waiting((3, 1), 6)
        self.release_start(2)
        self.assert_protected(3)
        record = self.assert_unprotected(1)
        self.assertEqual(record["verdict"], "incomplete", record)
        self.assertAlmostEqual(record["seconds"], deadline_s, delta=5)


class BadConfiguration:
    def test_one_broker_goes_down_and_the_others_serve_until_the_repair(self):
        cl = self.cluster
        good = {path: path.read_text() for path in (cl.root(i) / self.broker_config for i in cl.ids)}
        for path, text in good.items():
            self.addCleanup(path.write_text, text)
            path.write_text(text + self.bad_line)
        with self.load_class(cl, "orders", rate=50) as load:
            in_parallel(lambda i: self.systemctl(i, "restart"), cl.ids)
            [down] = self.wait("a start fails", lambda: [i for i in cl.ids if self.show(i, "SubState") == "failed"])
            others = [i for i in cl.ids if i != down]
            self.assert_keep_waiting(others, TIMEOUT_STOP_S)
            earlier = {i: self.blocked_seconds(i) for i in others}
            self.assert_keep_waiting(others, DEADLINE_S + 15 - TIMEOUT_STOP_S)
            for i in others:
                status = self.sh(i, f"systemctl status --full --lines=0 {self.unit}", check=False)
                self.assertRegex(status, f"held by broker {down} .* of 2 in the queue.*stepdown drain --force")
                self.assertGreater(self.blocked_seconds(i), earlier[i] + 15)
            totals = load.finish()  # before the repair, so the two brokers have served every record
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)

        for path, text in good.items():
            path.write_text(text)
        self.systemctl(down, "start")
        for i in others:
            self.assert_protected(i)
        self.wait_idle()
        self.assertEqual([self.blocked_seconds(i) for i in cl.ids], [0, 0, 0])


class Forcing:
    def force(self, i):
        self.sh(i, from_page(r"^# (stepdown drain --force .*?)$"), check=False)
        self.assert_unprotected(i, 30)

    def end_hook(self, i):
        self.sh(i, from_page(r"`(systemctl kill [^`]*)UNIT`") + self.unit)
        return self.assert_unprotected(i, 30)


class WaysOut(Forcing):
    def test_neither_undo_nor_a_restart_of_the_sidecar_ends_the_wait_but_force_does(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        for command in ("stepdown drain --undo", f"timeout 30 systemctl restart {SIDECAR}"):
            self.sh(1, command)
            self.assert_keep_waiting([1], 8)  # the hook returns to a sidecar within five seconds
            self.wait("the sidecar reports the block", lambda: self.blocked_seconds(1) > 0)
        self.force(1)

    def test_force_works_behind_the_holder_of_the_slot(self):
        self.systemctl(3, "stop")
        self.wait("broker 3 is down", lambda: self.show(3, "MainPID") == "0")
        self.blocked_restart(1)
        self.force(1)

    def test_a_hook_that_is_ended_reports_no_forecast(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        self.wait_status(1, "waiting for broker 3")
        self.assertIsNone(self.end_hook(1)["forecast"])


class WaysOutOfAnOutage(Forcing):
    def test_force_works_without_a_sidecar(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        self.sh(1, f"timeout 30 systemctl stop {SIDECAR}")
        self.wait("the status does not blame the free slot",
                  lambda: re.match("Waiting (to|until it is safe)", self.sh(1, "stepdown drain --status", check=False)))
        self.sh(1, "stepdown drain --undo")
        self.assert_keep_waiting([1], 5)
        self.force(1)

    def test_force_works_without_a_controller(self):
        self.lose_controller()
        self.blocked_restart(1)
        self.assert_keep_waiting([1], 2 * BUDGET_S)
        self.force(1)

    def test_without_both_the_hook_can_be_ended(self):
        self.lose_controller()
        self.blocked_restart(1)
        self.sh(1, f"timeout 30 systemctl stop {SIDECAR}")
        self.assert_keep_waiting([1], BUDGET_S + 5)
        self.end_hook(1)


class Operator:
    def journal(self, i, *matches):
        text = self.sh(i, f"journalctl --sync; journalctl -o json -t stepdown {' '.join(matches)}")
        return [json.loads(line) for line in text.splitlines()]

    def test_a_terminal_and_the_doctor_show_the_cause_and_the_advised_command_ends_the_wait(self):
        self.lose_broker(3)
        invocation = self.show(1, "InvocationID")
        terminal = self.log_in(1)
        self.blocked_restart(1)
        shown = self.wait("the terminal shows the wait", lambda: re.search(r".*Ctrl-C does not cancel.*", terminal()))
        self.assertRegex(shown[0], r"broker 3|quorum")
        messages = [entry["MESSAGE"] for entry in self.journal(1, f"_SYSTEMD_INVOCATION_ID={invocation}")]
        self.assertNotRegex("\n".join(messages), "deadline in|waiting for a controller")
        self.assertIn("a stop has waited", self.doctor(1)["stop"]["message"])
        self.assertEqual(advice(shown[0].strip()), advice(self.show(1, "StatusText")))
        self.sh(1, advice(shown[0].strip()), check=False)
        self.assert_unprotected(1, 30)

    def test_the_doctor_shows_a_force_until_the_advised_command_takes_it_back(self):
        self.sh(1, "stepdown drain --wait --force --reason test")
        self.sh(1, advice(self.doctor(1)["override"]["fix"]))
        self.assertNotIn("override", self.doctor(1))
        self.wait_idle()
        self.lose_broker(3)
        self.blocked_restart(1)

    def test_after_a_cancelled_restart_the_status_names_the_command_that_starts_the_broker(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        self.sh(1, f"systemctl cancel {self.show(1, 'Job')}")
        self.wait_status(1, "the broker will stay down")
        start = self.wait("drain --status has it too", lambda: re.search(
            r"(?m)will stay down; to start it: (.*)$", self.sh(1, "stepdown drain --status")))[1]
        self.systemctl(3, "start")
        self.assert_protected(1)
        self.wait("the broker is down", lambda: self.show(1, "ActiveState") in ("inactive", "failed"))
        self.sh(1, start)
        self.wait_idle()
        self.assertNotIn("stay down", self.show(1, "StatusText"))

    def test_a_blocked_stop_follows_a_new_policy(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        self.sh(1, "echo 'deadline.policy: proceed' >>/etc/stepdown/sidecar.yaml")
        self.assert_unprotected(1, 2 * DEADLINE_S + 30)

    def test_a_wrong_address_does_not_pass_for_a_dead_broker(self):
        self.lose_broker(3)
        self.sh(1, "cp /etc/stepdown/sidecar.yaml /root/good.yaml; "
                   "sed -Ei '/^(bootstrap.servers|admin.endpoints):/s/:[0-9]{4}/:1/g' /etc/stepdown/sidecar.yaml; "
                   f"systemctl restart {SIDECAR}")
        self.blocked_restart(1)
        self.assert_keep_waiting([1], 2 * BUDGET_S + 5)
        self.sh(1, "cp /root/good.yaml /etc/stepdown/sidecar.yaml")
        self.systemctl(3, "start")
        self.assert_protected(1)

    def test_an_interrupted_restart_gives_up_its_place(self):
        command = from_page(r"^# (stepdown drain [^\n]*) && systemctl restart kafka$")
        self.lose_broker(3)
        self.addCleanup(self.sh, 1, "systemctl stop play; systemctl reset-failed play", check=False)
        self.sh(1, f"systemd-run --unit=play {command}")
        self.wait("it has a place", lambda: self.queue(1).get("position") == 1)
        self.sh(1, "systemctl stop play")
        self.assertEqual(json.loads(self.sh(2, "stepdown cluster --json", check=False))["queue"]["length"], 0)
        self.assertIn("stepdown_stop_blocked_seconds 0", self.sh(1, "curl -sf http://127.0.0.1:9645/metrics"))

    def test_the_verdict_survives_a_failed_start(self):
        path = self.cluster.root(1) / self.broker_config
        self.addCleanup(path.write_text, path.read_text())
        path.write_text(path.read_text() + self.bad_line)
        self.systemctl(1, "restart")
        self.wait("the start fails", lambda: "failed_start" in (self.cluster.result(1) or {}))
        self.assert_protected(1)


class SickBroker:
    def restart_hung_broker(self):
        self.signal(1, "STOP")
        self.systemctl(1, "restart")
        record = self.wait_record(1)
        self.assertLess(record["seconds"], self.hung_s, record)

    def test_a_hung_broker_waits_only_briefly(self):
        self.lose_broker(3)
        self.restart_hung_broker()

    def test_a_hung_broker_waits_only_briefly_without_a_controller(self):
        self.lose_controller()
        self.restart_hung_broker()
        self.assert_unprotected(1)

    def test_a_dead_broker_does_not_wait(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        pids = {i: self.show(i, "MainPID") for i in (1, 2)}
        for i in pids:  # one dies during its stop, the other before it
            self.signal(i, "KILL")
        self.systemctl(2, "restart")
        self.wait("both start", lambda: all(self.show(i, "MainPID") not in ("0", pids[i]) for i in pids), 20)
        self.assertEqual(self.cluster.result(1)["verdict"], "broker-gone")


class WholeCluster:
    def test_a_declared_shutdown_does_not_wait(self):
        self.sh(1, from_page(r"`(stepdown drain --cluster-shutdown)`"))
        for i in self.cluster.ids:
            self.systemctl(i, "stop")
            record = self.wait_record(i, 30)
            self.assertEqual((record["verdict"], record["unprotected"]), ("cluster-stop", None), record)
            self.wait(f"broker {i} is down", lambda i=i: self.show(i, "MainPID") == "0")

    def test_one_undo_calls_a_shutdown_off_on_every_host(self):
        in_parallel(lambda i: self.sh(i, "stepdown drain --cluster-shutdown"), self.cluster.ids)
        self.assertEqual(self.doctor(3)["cluster_shutdown"]["result"], "failed")
        self.sh(1, advice(self.doctor(1)["cluster_shutdown"]["fix"]))
        self.assertNotIn("cluster_shutdown", self.doctor(3))
        self.wait_idle()
        self.assert_one_stops_and_the_others_wait("restart")

    def test_an_undo_also_calls_off_a_shutdown_that_the_cluster_could_not_record(self):
        self.lose_controller()
        self.sh(1, "stepdown drain --cluster-shutdown", check=False)
        self.doCleanups()  # resumes ZooKeeper
        in_parallel(self.recover, self.cluster.ids)
        self.wait_idle()
        self.sh(2, "stepdown drain --undo")
        self.systemctl(1, "restart")
        self.assert_protected(1)

    def test_simultaneous_stops_are_taken_for_a_mistake(self):
        self.assert_one_stops_and_the_others_wait("stop")

    def assert_one_stops_and_the_others_wait(self, verb):
        for i in self.cluster.ids:
            self.hold_start(i)
        in_parallel(lambda i: self.systemctl(i, verb), self.cluster.ids)
        [first] = self.wait("a broker stops", lambda: [i for i in self.cluster.ids if self.cluster.result(i)])
        self.assert_protected(first)
        self.assert_keep_waiting([i for i in self.cluster.ids if i != first], DEADLINE_S + 10)

    def test_start_turns_stops_into_restarts_that_block(self):
        self.configure(extra=DETECT)
        self.lose_broker(3)
        for i in (1, 2):
            self.systemctl(i, "stop")
        for i in (1, 2):
            self.wait("the stop may be a shutdown", lambda i=i: self.queue(i).get("all_stopping"))
        for i in (1, 2):
            self.systemctl(i, "start")
        self.assert_keep_waiting((1, 2), DEADLINE_S + 10)

    def test_simultaneous_stops_are_a_shutdown(self):
        self.configure(extra=DETECT)
        in_parallel(lambda i: self.systemctl(i, "stop"), self.cluster.ids)
        verdicts = [self.wait_record(i, 30)["verdict"] for i in self.cluster.ids]
        self.assertGreaterEqual(verdicts.count("cluster-stop"), 2, verdicts)

    def test_staggered_stops_wait_only_for_the_deadline(self):
        self.configure(extra=DETECT)
        self.systemctl(1, "stop")
        self.assert_protected(1)
        self.systemctl(2, "stop")
        self.wait_status(2, "deadline.policy is block")
        self.assert_keep_waiting([2], 15)  # stops within ten seconds would be a shutdown
        self.systemctl(3, "stop")
        for i in (2, 3):
            self.assert_unprotected(i, 2 * DEADLINE_S)


class Reboot:
    def reboot(self, i):
        self.sh(i, "systemctl reboot", check=False)  # the shutdown may kill this command

    def test_a_reboot_is_limited_even_if_it_begins_during_a_blocked_stop(self):
        self.lose_broker(3)
        self.blocked_restart(1)
        for i in (1, 2):
            self.reboot(i)
        self.wait("both hosts are off", lambda: self.is_off(1) and self.is_off(2), DEADLINE_S + 3 * TIMEOUT_STOP_S)
        for i in (1, 2):
            self.assertGreater(self.assert_unprotected(i)["seconds"], DEADLINE_S / 2)

    def test_a_poweroff_has_a_short_limit(self):
        self.configure(deadline_s=600)
        self.lose_broker(3)
        self.sh(1, "systemctl poweroff", check=False)
        self.wait("the host is off", lambda: self.is_off(1), 45 + 3 * TIMEOUT_STOP_S)
        self.assertAlmostEqual(self.assert_unprotected(1)["seconds"], 40, delta=12)

    def test_the_command_before_a_reboot_fails_if_its_deadline_expires(self):
        command = from_page(r"^# (stepdown drain [^\n]*) && systemctl reboot$")
        self.lose_broker(3)
        self.addCleanup(self.sh, 1, "stepdown drain --undo")
        r = self.cluster.exec(1, *command.split(), "--deadline", "10s", check=False)
        self.assertEqual(r.returncode, 75, r.stdout + r.stderr)

    def test_the_unit_for_unattended_upgrades_reboots_only_when_that_is_safe(self):
        units, name = self.cluster.root(1) / "etc/systemd/system", "reboot-when-safe.service"
        (units / name).write_text(from_page(r"^```ini\n(.*?)^```"))
        (units / "apt-daily-upgrade.service").write_text(
            "[Unit]\nDescription=Fake upgrade\n[Service]\nType=oneshot\nExecStart=/bin/true\n")
        self.sh(1, from_page(r"`(systemctl enable [^`]*)`"))

        def upgrade():
            self.sh(1, "touch /run/reboot-required; systemctl start apt-daily-upgrade")
            self.wait("the reboot waits", lambda: self.blocked_seconds(1) > 0)

        self.sh(1, f"rm -f /run/reboot-required; systemctl start {name}")
        self.assertEqual(self.sh(1, f"systemctl show -P ConditionResult {name}"), "no")
        self.lose_broker(3)
        upgrade()
        self.sh(1, from_page(r"`(systemctl stop reboot-when-safe[^`]*)`"))
        self.wait("the reboot is called off", lambda: self.blocked_seconds(1) == 0)
        upgrade()
        self.wait("the deadline has passed", lambda: self.drain_status(1)["seconds"] > DEADLINE_S + 5)
        self.assertEqual(self.show(1, "SubState"), "running")
        self.systemctl(3, "start")
        self.wait("the host is off", lambda: self.is_off(1), 300)
        self.assertEqual(self.assert_protected(1)["intent"], "restart")
