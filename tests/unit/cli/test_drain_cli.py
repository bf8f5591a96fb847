#!/usr/bin/env python3
"""`stepdown drain` and stepdown-sidecar as processes: exit statuses, the fallback, what systemd is told.

Usage: test_drain_cli.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import fcntl
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import termios
import time
import unittest

from sidecar_case import Notify, SidecarCase, wait_until

STEPDOWN, SIDECAR, FAKE = sys.argv[1:4]


class DrainTest(SidecarCase):
    programs = (STEPDOWN, SIDECAR, FAKE)

    def give_token(self, token):
        with open(self.dir + "/token", "w", encoding="utf-8") as f:
            f.write(token + "\n")
        self.set("ADMIN_TOKEN_FILE", self.dir + "/token")

    def requests_of_successors(self):
        """How to get what programs begun from now on have asked; what a killed one has sent may arrive after its end."""
        self.give_token("successor")
        return lambda: [r for r in self.state()["requests"] if r["token"] == "Bearer successor"]

    # --- by the sidecar ---

    def test_the_sidecar_does_the_work_and_the_client_reports_it(self):
        self.fake(leaders=6)
        self.sidecar()
        status, out, err = self.finish(self.drain("--wait", "--reason", "test"))
        self.assertEqual(status, 0, err)
        self.assertTrue(out.startswith("Drained: "), out)
        self.assertNotIn("drain-direct", err)
        self.assertEqual({r["method"] for r in self.state()["requests"] if r["path"].endswith("/drain")},
                         {"PUT", "GET"})
        put = [r for r in self.state()["requests"] if r["method"] == "PUT" and r["path"] != "/_state"][0]
        self.assertEqual(put["body"]["epoch"], 41)
        self.assertEqual(put["body"]["reason"], "test")

    def test_without_wait_it_returns_when_the_drain_is_accepted_and_the_sidecar_goes_on(self):
        self.fake(leaders=500, step=1)
        self.sidecar()
        status, _, err = self.finish(self.drain())
        self.assertEqual(status, 0, err)
        self.assertEqual(self.ask({"op": "status"})["status"]["state"], "draining")
        self.state("PUT", leaders=0)
        wait_until("drained", lambda: self.ask({"op": "status"})["status"]["state"] == "drained")

    def test_L10_a_second_client_joins_the_drain_of_the_first(self):
        self.fake(leaders=100, step=0)
        self.sidecar()
        first, second = self.drain("--wait", "--json"), self.drain("--wait", "--json")
        wait_until("a request", lambda: self.state()["drain_id"])
        self.state("PUT", step=50)
        (status1, out1, _), (status2, out2, _) = self.finish(first), self.finish(second)
        self.assertEqual((status1, status2), (0, 0))
        self.assertEqual(json.loads(out1)["drain_id"], json.loads(out2)["drain_id"])

    def test_status_and_undo_go_through_the_sidecar(self):
        self.fake(leaders=4, step=0)
        self.sidecar()
        waiting = self.drain("--wait")
        wait_until("draining", lambda: self.ask({"op": "status"})["status"]["state"] == "draining")
        status, out, _ = self.finish(self.drain("--status"))
        self.assertEqual(status, 0)
        self.assertIn("4 leader partitions remain", out)
        self.assertIn("[t,3] no_other_in_sync_replica", out)
        status, out, err = self.finish(self.drain("--undo"))
        self.assertEqual(status, 0, out + err)
        self.assertEqual(self.state()["drain_id"], "")
        self.assertEqual(self.finish(waiting)[0], 75)

    def test_status_of_an_ended_drain_is_what_the_controller_says_now(self):
        fake = self.fake(leaders=4)
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        self.assertIn("Drained: ", self.finish(self.drain("--status"))[1])
        self.state("PUT", drain_id="", leaders=4)  # the broker has restarted since
        self.assertEqual(self.finish(self.drain("--status"))[1], "No drain\n")
        fake.kill()
        fake.wait()
        status, out, _ = self.finish(self.drain("--status"))  # nobody to ask: what the sidecar knows is better than nothing
        self.assertEqual(status, 0)
        self.assertIn("Drained: ", out)

    def test_status_with_nobody_to_ask_is_69(self):
        self.fake(servers=[{"role": "closed"}])
        self.assertEqual(self.finish(self.drain("--status"))[0], 69)
        status, out, _ = self.finish(self.drain("--status", "--json"))
        self.assertEqual((status, json.loads(out)["error"]), (69, "unavailable"))
        self.assertIn("no response: ", json.loads(out)["message"])

    def test_another_broker_than_the_sidecars_is_drained_directly(self):
        self.fake(leaders=4)
        self.set("BROKER_ID", "7")
        self.sidecar()
        status, _, err = self.finish(self.drain("--wait", "--broker", "1"))
        self.assertEqual(status, 0, err)
        self.assertIn("wrong_broker", err)

    # --- when the sidecar is not there ---

    def test_L6_without_a_sidecar_the_client_does_the_work(self):
        self.fake(leaders=6)
        status, out, err = self.finish(self.drain("--wait"))
        self.assertEqual(status, 0, err)
        self.assertIn("drain-direct", err)
        self.assertTrue(out.startswith("Drained: "), out)

    def test_who_asks_is_answered_and_spared_the_log(self):
        self.fake(leaders=6)
        del self.env["STEPDOWN_LOG_LEVEL"]
        status, out, err = self.finish(self.drain("--wait"))
        self.assertEqual((status, err), (0, ""))
        self.assertRegex(out, r"^Drained: .*\n$")

    def test_a_broker_that_was_named_and_is_not_there_is_not_called_drained(self):
        self.fake()
        status, out, _ = self.finish(self.drain("--wait", "--broker", "9"))
        self.assertEqual((status, out), (76, "Nothing to drain: no broker 9 is registered\n"))
        status, out, _ = self.finish(self.drain("--undo", "--broker", "9"))
        self.assertEqual((status, out), (76, "Nothing to drain: no broker 9 is registered\n"))

    def test_L10_a_broker_that_still_starts_is_not_waited_for_when_its_name_is_known(self):
        """A pod deleted while its logs are recovered, or in a crash loop: its admin listener is not open."""
        self.fake(servers=[{"role": "closed"}, {"role": "controller"}], broker=9)
        self.set("BROKER_NAME", "stepdown-1")
        began = time.monotonic()
        for with_sidecar in (False, True):
            if with_sidecar:
                self.sidecar()
            status, out, err = self.finish(self.drain("--wait"))
            self.assertEqual((status, out), (0, "Nothing to drain: no broker 1 is registered\n"), err)
        self.assertLess(time.monotonic() - began, 60)
        self.set("BROKER_NAME", "stepdown")
        self.assertEqual(self.finish(self.drain("--wait"))[0], 64)

    def test_the_environment_names_the_endpoints_as_for_every_verb(self):
        self.fake(leaders=2)
        right = self.env["STEPDOWN_SIDECAR_ADMIN_ENDPOINTS"]
        self.set("ADMIN_ENDPOINTS", "http://127.0.0.1:1")
        status, out, err = self.finish(self.drain("--wait", env={"STEPDOWN_ENDPOINTS": right}))
        self.assertEqual(status, 0, err)
        self.assertTrue(out.startswith("Drained: "), out)

    def test_a_list_for_all_of_the_cluster_does_not_say_whom_to_drain(self):
        self.fake(servers=[{"role": "controller"}, {"role": "redirect", "to": 0}], leaders=2)
        where = {"STEPDOWN_ENDPOINTS": self.env["STEPDOWN_SIDECAR_ADMIN_ENDPOINTS"]}
        for verb in ("--wait", "--undo"):
            status, out, err = self.finish(self.drain(verb, env=where))
            self.assertEqual((status, out), (64, ""))
            self.assertIn("specify the broker with --broker N", err)
        self.assertFalse([r for r in self.state()["requests"] if r["path"].endswith("/drain")])
        self.sidecar()  # which knows whose it is
        status, out, err = self.finish(self.drain("--wait", env=where))
        self.assertEqual(status, 0, out + err)

    def test_L6_a_sidecar_killed_in_the_middle_is_replaced_by_the_client_under_the_same_id(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        client = self.drain("--wait", "--json")
        wait_until("a request", lambda: self.state()["drain_id"])
        drain_id = self.state()["drain_id"]
        sidecar.kill()
        self.state("PUT", step=10)
        status, out, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertIn("lost the connection to the sidecar", err)
        self.assertEqual(json.loads(out)["drain_id"], drain_id)
        self.assertEqual(json.loads(out)["moved"], 50)

    def test_L6_a_sidecar_that_is_stopped_by_a_signal_is_not_waited_for(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        client = self.drain("--wait")
        wait_until("a request", lambda: self.state()["drain_id"])
        sidecar.send_signal(signal.SIGSTOP)
        self.state("PUT", step=10)
        status, _, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertIn("is not responding", err)

    def test_the_sidecar_keeps_a_client_that_stalls_during_many_polls(self):
        self.fake(leaders=100, step=0)
        self.sidecar()
        client = self.enterContext(socket.socket(socket.AF_UNIX))
        client.settimeout(60)
        client.connect(self.dir + "/ctl.sock")
        client.sendall(b'{"op": "drain", "subscribe": true}\n')
        # Each response makes a status of 7 KiB, and the socket and the sidecar hold 100 of them.
        wait_until("many polls", lambda: len(self.state()["requests"]) > 300)
        self.state("PUT", step=100)
        lines = self.enterContext(client.makefile())
        self.assertTrue(any(line.endswith("\n") and json.loads(line)["status"]["verdict"] for line in lines))

    def test_a_restart_that_is_interrupted_spares_an_operators_drain_and_its_lease(self):
        def state():
            return self.ask({"op": "status"})["status"]["state"]

        self.set("ENDPOINTS_REFRESH", "1s")
        self.fake(leaders=2)
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        earlier = self.state("PUT", leaders=5, step=0)["drain_id"]
        turn = self.drain("--wait", "--restart", "--before-stop")
        wait_until("it has joined", lambda: state() == "draining")
        turn.send_signal(signal.SIGINT)
        self.assertEqual(self.finish(turn)[0], 75)
        wait_until("it has withdrawn", lambda: state() == "skipped")
        self.assertEqual(self.state("PUT", requests=[])["drain_id"], earlier)
        wait_until("a renewal", lambda: any(r["query"] == "drain_id=" + earlier for r in self.state()["requests"]))

    def restart_with_a_frozen_sidecar(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        client = self.drain("--wait", "--restart", "--before-stop", "--json", "--deadline", "2min")
        wait_until("a request", lambda: self.state()["drain_id"])
        sidecar.send_signal(signal.SIGSTOP)
        self.assertTrue(any("Waiting for the sidecar" in line for line in client.stderr))
        self.state("PUT", step=10)
        return client, sidecar

    def test_a_restart_continues_alone_when_a_frozen_sidecar_is_killed(self):
        client, sidecar = self.restart_with_a_frozen_sidecar()
        sidecar.kill()
        status, _, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertIn("lost the connection to the sidecar", err)

    def test_a_restart_that_waits_for_a_frozen_sidecar_can_be_interrupted(self):
        client, _ = self.restart_with_a_frozen_sidecar()
        client.send_signal(signal.SIGINT)
        status, out, _ = self.finish(client)
        self.assertNotEqual(status, 0)
        self.assertEqual(json.loads(out)["why"], "terminated")

    def test_who_stood_still_itself_does_not_take_the_sidecar_for_silent(self):
        self.fake(leaders=50, step=0)
        self.sidecar()
        client = self.drain("--wait")
        wait_until("a request", lambda: self.state()["drain_id"])
        client.send_signal(signal.SIGSTOP)
        time.sleep(4.5)  # what is tested is that this is longer than a sidecar may be silent
        self.state("PUT", step=10)
        client.send_signal(signal.SIGCONT)
        status, _, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertNotIn("is not responding", err)

    def test_a_sidecar_asks_the_controller_itself_not_the_broker_that_may_hang(self):
        self.fake(servers=[{"role": "status", "code": 503, "lists_brokers": True}, {"role": "controller"}])
        self.set("ENDPOINTS_REFRESH", "100ms")
        self.sidecar()
        asked = lambda: sum(r["path"] == "/v1/cluster" for r in self.state()["requests"])
        wait_until("it has an answer, for it asks again", lambda: asked() >= 2)
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        self.assertEqual({r["server"] for r in self.state()["requests"] if r["method"] == "PUT" and r["path"].endswith("/drain")}, {1})

    def test_L2_who_joins_with_more_time_gives_it_to_the_drain(self):
        """A stop must not end with the deadline of somebody who looked for some seconds."""
        self.fake(leaders=4, step=0)
        sidecar = self.sidecar()
        first = self.drain("--wait", "--deadline", "8s")
        wait_until("draining", lambda: self.ask({"op": "status"})["status"]["state"] == "draining")
        stop = self.drain("--wait", env=self.exec_stop(self.main_process()))
        self.assertEqual(self.finish(first)[0], 75)
        status = self.ask({"op": "status"})["status"]
        self.assertEqual(status["state"], "draining")
        self.assertGreater(status["deadline_in_seconds"], 20)
        sidecar.kill()  # and the next one knows
        sidecar.wait()
        self.sidecar()
        self.assertGreater(self.ask({"op": "status"})["status"]["deadline_in_seconds"], 20)
        self.state("PUT", step=4)
        self.assertEqual(self.finish(stop)[0], 0)

    def test_L10_a_drain_taken_up_again_has_the_force_it_was_asked_for_with(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain("--force", "--reason", "b2 is scrapped"))[0], 0)
        sidecar.kill()
        sidecar.wait()
        requests = self.requests_of_successors()
        self.sidecar()
        puts = lambda: [r["body"] for r in requests() if r["method"] == "PUT" and "drain" in r["path"]]
        put = wait_until("it asks again", puts)[0]
        self.assertEqual((put.get("force"), put["reason"]), (True, "b2 is scrapped"))

    def test_L10_a_sidecar_takes_up_the_drain_of_its_predecessor(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        before = self.ask({"op": "status"})["status"]
        sidecar.kill()
        sidecar.wait()
        self.sidecar()
        after = wait_until("draining again", lambda: (s := self.ask({"op": "status"})["status"])["state"] ==
                           "draining" and s)
        self.assertEqual(after["drain_id"], before["drain_id"])
        self.assertEqual(after["started_at"], before["started_at"])
        self.assertLessEqual(after["deadline_in_seconds"], before["deadline_in_seconds"])
        self.state("PUT", step=50)
        wait_until("drained", lambda: self.ask({"op": "status"})["status"]["state"] == "drained")
        self.assertFalse(os.path.exists(self.dir + "/state/active-drain.json"))
        with open(self.dir + "/state/last-drain.json", encoding="utf-8") as f:
            self.assertEqual(json.load(f)["verdict"], "drained")

    def resume_in_next_epoch(self, started_ms, broker_state):
        """The sidecar last saw this process without an epoch. Returns the status of its successor's drain."""
        self.fake(leaders=50, step=0, started_ms=7)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        self.state("PUT", epoch=-1, started_ms=started_ms, broker_state=broker_state, refuse_first=1000000)
        wait_until("it has seen the process", lambda: self.ask({"op": "status"})["status"]["proof"]["epoch"] == -1)
        sidecar.kill()
        sidecar.wait()
        self.state("PUT", epoch=42, broker_state="running", refuse_first=0, drain_id="")
        self.sidecar()
        return wait_until("it has decided",
                          lambda: (s := self.ask({"op": "status"})["status"])["state"] != "requesting" and s)

    def test_L10_a_resumed_drain_follows_its_process_into_the_next_session(self):
        status = self.resume_in_next_epoch(7, "running")
        self.assertEqual((status["state"], status["epoch"]), ("draining", 42))

    def test_L10_a_resumed_drain_spares_a_new_process_that_was_seen_starting(self):
        status = self.resume_in_next_epoch(8, "starting")
        self.assertEqual((status["state"], self.state()["drain_id"]), ("stale", ""))

    def test_L10_a_drain_that_was_being_undone_is_not_taken_up_again(self):
        self.fake(leaders=4, step=0)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        self.state("PUT", refuse_first=1000000)
        undo = self.drain("--undo")
        wait_until("undoing", lambda: self.ask({"op": "status"})["status"]["state"] == "undoing")
        undo.kill()  # else it would do it itself
        sidecar.kill()
        sidecar.wait()
        requests = self.requests_of_successors()
        self.set("ENDPOINTS_REFRESH", "100ms")
        self.sidecar()
        wait_until("it has looked around", lambda: sum(r["path"] == "/v1/cluster" for r in requests()) > 2)
        self.assertEqual(self.ask({"op": "status"})["status"]["state"], "idle")
        self.assertFalse([r for r in requests() if r["path"].endswith("/drain")])

    def test_L6_the_sidecar_puts_its_exit_off_while_a_drain_is_active(self):
        self.fake(leaders=50, step=0)
        notify = Notify(self.dir + "/notify-sidecar")
        sidecar = self.sidecar(env={"NOTIFY_SOCKET": notify.path})
        wait_until("READY=1", lambda: "READY=1" in notify.lines)
        self.assertEqual(self.finish(self.drain())[0], 0)
        sidecar.send_signal(signal.SIGTERM)
        wait_until("an extension", lambda: notify.with_prefix("EXTEND_TIMEOUT_USEC=15000000"))
        self.assertIsNone(sidecar.poll())
        self.state("PUT", step=50)
        self.assertEqual(sidecar.wait(60), 0)
        self.assertNotIn("STOPPING=1", notify.lines)

    def test_a_second_signal_ends_the_sidecar_at_once(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        sidecar.send_signal(signal.SIGTERM)
        wait_until("deferred", lambda: "exit-deferred" in sidecar.stderr.readline())
        sidecar.send_signal(signal.SIGTERM)
        self.assertEqual(sidecar.wait(60), 0)
        self.assertTrue(os.path.exists(self.dir + "/state/active-drain.json"))

    # --- as ExecStop= ---

    def test_exec_stop_extends_the_timer_and_shows_what_remains(self):
        self.fake(leaders=12, step=0)
        self.sidecar()
        began = time.monotonic()
        client = self.drain("--wait", env=self.exec_stop(self.main_process()))
        wait_until("a status line", lambda: any(" 12 leader partitions remain (deadline in " in s
                                                for s in self.notify.with_prefix("STATUS=")))
        wait_until("three extensions", lambda: len(self.notify.with_prefix("EXTEND_TIMEOUT_USEC=15000000")) >= 3)
        first = [t for t, line in self.notify.times if line.startswith("EXTEND")]
        self.assertLess(first[0] - began, 15)
        self.assertTrue(all(b - a < 15 for a, b in zip(first, first[1:])), first)  # before the one before has run out
        self.state("PUT", step=12)
        status, _, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertTrue(self.notify.with_prefix("STATUS=Drained: "), self.notify.lines)
        self.assertNotIn("STOPPING=1", self.notify.lines)
        record = self.record()
        self.assertEqual((record["verdict"], record["remaining"], record["moved"]), ("drained", 0, 12))
        self.assertEqual(record["invocation_id"], "0123")
        self.assertEqual(record["reason"], "systemd stop")

    def test_exec_stop_leaves_when_the_main_process_ends(self):
        self.fake(leaders=12, step=0)
        for with_sidecar in (False, True):
            if with_sidecar:
                self.sidecar()
                os.unlink(self.dir + "/notify")
            main = self.main_process()
            client = self.drain("--wait", env=self.exec_stop(main))
            wait_until("draining", lambda: any("12 leader" in s for s in self.notify.with_prefix("STATUS=")))
            main.kill()
            main.wait()
            status, _, err = self.finish(client)
            self.assertEqual(status, 76, err)
            self.assertEqual(self.record()["verdict"], "broker-gone")

    def stop_without_main_pid(self, **env):
        """Returns whether ExecStop= contacted the cluster."""
        self.fake(leaders=12)
        self.assertEqual(self.finish(self.drain("--wait", env=self.exec_stop(None, **env)))[0], 0)
        return self.state()["requests"] != []

    def test_exec_stop_after_a_crash_has_nothing_to_do(self):
        self.set("BROKER_UNIT", "kafka.service")
        self.assertFalse(self.stop_without_main_pid(EXIT_CODE="killed", EXIT_STATUS="KILL"))

    def test_exec_stop_after_a_clean_exit_of_the_broker_has_nothing_to_do(self):
        self.assertFalse(self.stop_without_main_pid(EXIT_CODE="exited", EXIT_STATUS="0"))

    def test_exec_stop_drains_in_a_unit_that_has_no_main_process(self):
        self.assertTrue(self.stop_without_main_pid())
        self.assertEqual(self.record()["verdict"], "drained")

    def test_exec_stop_drains_after_a_launcher_has_exited(self):
        self.set("BROKER_UNIT", "kafka.service")
        self.assertTrue(self.stop_without_main_pid(EXIT_CODE="exited", EXIT_STATUS="0"))

    def test_exec_stop_with_a_main_process_that_is_gone_already(self):
        self.fake(leaders=12)
        main = self.main_process()
        main.kill()
        main.wait()
        self.assertEqual(self.finish(self.drain("--wait", env=self.exec_stop(main)))[0], 76)

    def test_exec_stop_drains_no_other_hosts_broker(self):
        """sidecar.yaml was copied from there. The broker itself hands over when SIGTERM comes."""
        self.set("DEADLINE_POLICY", "proceed")
        an_hour_ago = int(time.time() * 1000) - 3600000
        main = self.main_process()
        own = {"pid": main.pid, "started_ms": int(time.time() * 1000)}
        twin = {**own, "invocation_id": "4567"}  # the same process ID and age on another host
        for told, broker_id in (({"pid": 4711, "started_ms": an_hour_ago}, "1"), ({"pid": 4711, "started_ms": an_hour_ago}, "-1"), (own, "2"), (twin, "1")):
            self.fake(leaders=4, **told)
            self.set("BROKER_ID", broker_id)
            for with_sidecar in (False, True):
                sidecar = self.sidecar() if with_sidecar else None
                status, _, err = self.finish(self.drain("--wait", env=self.exec_stop(main)))
                os.unlink(self.dir + "/notify")
                self.assertEqual(status, 75, err)
                self.assertEqual((self.record()["verdict"], self.record()["why"]), ("incomplete", "wrong_host"))
                self.assertFalse([r for r in self.state()["requests"] if r["method"] == "PUT" and "drain" in r["path"]])
                if sidecar:
                    sidecar.terminate()
                    sidecar.wait()

    def test_exec_stop_believes_a_process_id_only_if_its_age_agrees(self):
        """In a container of its own the broker has another process id; and clocks are set."""
        main = self.main_process()
        now = int(time.time() * 1000)
        for told in ({"pid": 1, "started_ms": now}, {"pid": main.pid, "started_ms": now - 3600000}, {"pid": main.pid, "started_ms": now},
                     {"pid": 1, "started_ms": now - 3600000, "invocation_id": "0123"}):
            self.fake(leaders=4, **told)
            self.assertEqual(self.finish(self.drain("--wait", env=self.exec_stop(main)))[0], 0)
            os.unlink(self.dir + "/notify")

    def test_sigterm_skips_the_drain_promptly(self):
        self.fake(leaders=12, step=0)
        client = self.drain("--wait", env=self.exec_stop(self.main_process()))
        wait_until("draining", lambda: any("12 leader" in s for s in self.notify.with_prefix("STATUS=")))
        began = time.monotonic()
        client.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(client)[0], 75)
        self.assertLess(time.monotonic() - began, 60)
        record = self.record()
        self.assertEqual((record["verdict"], record["why"], record["remaining"]), ("skipped", "terminated", 12))
        self.assertFalse([r for r in self.state()["requests"] if r["method"] == "DELETE"])

    def test_record_exit_adds_the_services_end(self):
        self.fake(leaders=4)
        env = self.exec_stop(self.main_process())
        self.assertEqual(self.finish(self.drain("--wait", env=env))[0], 0)
        env = {**env, "EXIT_CODE": "exited", "EXIT_STATUS": "0"}
        self.assertEqual(self.finish(self.drain("--record-exit", env=env))[0], 0)
        record = self.record()
        self.assertEqual((record["verdict"], record["service_result"], record["exit_status"]),
                         ("drained", "success", "0"))

    # --- verdicts ---

    def test_no_controller_is_69(self):
        self.fake(servers=[{"role": "closed"}])
        self.set_impatient()
        self.set("BROKER_ID", "1")
        status, _, err = self.finish(self.drain("--wait"))
        self.assertEqual(status, 69, err)
        status, out, _ = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["state"]), (69, "no-controller"))

    def test_what_cannot_be_moved_is_75_and_named(self):
        self.fake(leaders=3, step=0)
        status, out, _ = self.finish(self.drain("--wait", "--deadline", "5s"))
        self.assertEqual(status, 75)
        self.assertIn("3 leader partitions not moved", out)
        self.assertIn("[t,2] no_other_in_sync_replica", out)

    def test_our_deadline_holds_though_the_joined_drain_has_a_later_one(self):
        self.fake(leaders=3, step=0)
        self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        began = time.monotonic()
        self.assertEqual(self.finish(self.drain("--wait", "--deadline", "1s"))[0], 75)
        self.assertLess(time.monotonic() - began, 60)
        self.assertEqual(self.ask({"op": "status"})["status"]["state"], "draining")

    def test_zookeeper_down_is_75_and_never_drained(self):
        self.fake(leaders=0, zookeeper_down=True)
        self.set("NO_CONTROLLER_BUDGET", "5s")
        for with_sidecar in (False, True):
            if with_sidecar:
                self.sidecar()
            status, out, _ = self.finish(self.drain("--wait", "--json"))
            self.assertEqual(status, 75)
            self.assertEqual(json.loads(out)["why"], "zookeeper_unavailable")

    def test_a_stopped_broker_ends_incomplete_though_the_controller_counts_zero(self):
        self.set_impatient()
        self.set("NO_CONTROLLER_BUDGET", "60s")
        self.set("BROKER_SILENT_BUDGET", "1s")
        self.set("BROKER_ID", "1")
        self.fake(servers=[{"role": "controller", "mute": True}], leaders=4)
        status, out, _ = self.finish(self.drain("--wait", "--json"))
        self.assertEqual(status, 75)
        self.assertEqual(json.loads(out)["why"], "broker_silent")

    def test_a_broker_without_an_admin_listener_has_said_zero_when_it_acknowledged_it(self):
        """K3: Apache Kafka answers no HTTP; the controller's "drained" rests on the broker's own acknowledgement."""
        self.set("BROKER_ID", "7")
        self.fake(servers=[{"role": "controller", "without_admin": [7], "is_broker": 1}], leaders=4, broker=7)
        status, out, _ = self.finish(self.drain("--wait", "--json"))
        self.assertEqual(status, 0, out)

    def test_a_broker_that_the_controller_does_not_list_has_said_nothing(self):
        self.set("BROKER_SILENT_BUDGET", "1s")
        self.set("BROKER_ID", "7")
        self.fake(servers=[{"role": "controller", "without_admin": [8], "is_broker": 1}], leaders=4, broker=7)
        status, out, _ = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["why"]), (75, "broker_silent"))

    def test_the_token_is_sent(self):
        self.fake(leaders=2)
        self.give_token("sesame")
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        self.assertEqual({r["token"] for r in self.state()["requests"]}, {"Bearer sesame"})

    def test_proxies_of_the_environment_are_not_used(self):
        self.fake(leaders=2)
        env = {"http_proxy": "http://127.0.0.1:1", "ALL_PROXY": "http://127.0.0.1:1"}
        self.assertEqual(self.finish(self.drain("--wait", env=env))[0], 0)

    # --- a sidecar among odd neighbours ---

    def test_sighup_ends_no_sidecar(self):
        self.fake(leaders=50, step=0)
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        sidecar.send_signal(signal.SIGHUP)
        wait_until("it said so", lambda: "reloaded" in sidecar.stderr.readline())
        self.assertEqual(self.ask({"op": "status"})["status"]["state"], "draining")
        self.state("PUT", step=50)
        wait_until("drained", lambda: self.ask({"op": "status"})["status"]["state"] == "drained")

    def test_a_file_at_the_sockets_path_is_not_deleted(self):
        path = self.dir + "/precious"
        with open(path, "w", encoding="utf-8") as f:
            f.write("data")
        self.set("CONTROL_SOCKET", path)
        status, _, err = self.finish(self.spawn(SIDECAR, stderr=subprocess.PIPE))
        self.assertEqual(status, 1, err)
        with open(path, encoding="utf-8") as f:
            self.assertEqual(f.read(), "data")

    def test_a_question_about_another_broker_does_not_tell_a_sidecar_which_it_is(self):
        self.fake(leaders=4)
        self.sidecar()
        self.assertEqual(self.ask({"op": "status", "broker": 5}), {"ok": False, "error": "broker_not_known"})
        self.assertEqual(self.ask({"op": "undo", "broker": 5}), {"ok": False, "error": "broker_not_known"})
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["broker"]), (0, 1), err)

    def test_D2_a_recorded_drain_of_an_unknown_incarnation_is_not_taken_up(self):
        """The host was rebooted between the request and the broker's answer: this one is another."""
        self.fake(leaders=4)
        self.set("BROKER_ID", "1")
        os.mkdir(self.dir + "/state")
        active = {"drain_id": "old", "reason": "", "requested_by": "", "broker": 1, "epoch": -1,
                  "started_ms": int(time.time() * 1000) - 1000, "deadline_ms": int(time.time() * 1000) + 60000}
        with open(self.dir + "/state/active-drain.json", "w", encoding="utf-8") as f:
            json.dump(active, f)
        self.sidecar()
        wait_until("it asked for the cluster", lambda: self.state()["requests"])
        self.assertEqual(self.ask({"op": "status"})["status"]["state"], "idle")
        self.assertFalse([r for r in self.state()["requests"] if r["path"].endswith("/drain")])
        self.assertFalse(os.path.exists(self.dir + "/state/active-drain.json"))

    def test_a_drain_asked_for_while_one_is_being_undone_comes_after_the_undo(self):
        self.fake(leaders=4, step=0)
        self.sidecar()
        self.assertEqual(self.finish(self.drain())[0], 0)
        wait_until("draining", lambda: self.ask({"op": "status"})["status"]["state"] == "draining")
        self.state("PUT", refuse_first=1000000)
        undo = self.drain("--undo")
        wait_until("undoing", lambda: self.ask({"op": "status"})["status"]["state"] == "undoing")
        client = self.drain("--wait", "--json")
        wait_until("refused tries", lambda: self.state()["refuse_first"] < 999990)
        self.assertIsNone(client.poll())
        self.state("PUT", refuse_first=0, step=4)
        self.assertEqual(self.finish(undo)[0], 0)
        status, out, err = self.finish(client)
        self.assertEqual(status, 0, err)
        self.assertNotIn("drain-direct", err)
        methods = [r["method"] for r in self.state()["requests"] if r["path"].endswith("/drain")]
        self.assertLess(max(i for i, m in enumerate(methods) if m == "DELETE"),
                        max(i for i, m in enumerate(methods) if m == "PUT"))

    def test_an_undo_is_waited_for_though_drains_have_less_time(self):
        """The next controller may take longer than a whole drain may (18 s by default)."""
        self.set("DRAIN_DEADLINE", "1s")
        self.fake(leaders=4, refuse_first=1000000)
        self.sidecar()
        undo = self.drain("--undo")
        with self.assertRaises(subprocess.TimeoutExpired):
            undo.wait(3)
        self.state("PUT", refuse_first=0)
        status, out, err = self.finish(undo)
        self.assertEqual(status, 0, out + err)

    def test_L1_the_broker_itself_is_found_though_the_first_endpoint_is_another_that_is_down(self):
        """As from an operator's machine; also where there is no controller to ask for the list when the drain begins."""
        for refused in (0, 1000000):
            self.fake(servers=[{"role": "closed"}, {"role": "controller", "lists_brokers": True}], broker=2, refuse_first=refused)
            self.ports.reverse()  # whom state() asks
            client = self.drain("--wait", "--broker", "2")
            if refused:
                wait_until("refused tries", lambda: self.state()["refuse_first"] < 999990)
                self.state("PUT", refuse_first=0)
            status, out, err = self.finish(client)
            self.assertEqual(status, 0, out + err)

    def test_of_a_broker_that_hangs_its_own_silence_is_told_not_who_answers_elsewhere(self):
        self.set_impatient()
        self.set("NO_CONTROLLER_BUDGET", "60s")
        self.set("BROKER_SILENT_BUDGET", "4s")
        self.fake(servers=[{"role": "controller", "is_broker": 1, "lists_brokers": True}, {"role": "controller", "mute": True}], broker=2)
        status, out, err = self.finish(self.drain("--wait", "--broker", "2"))
        self.assertEqual(status, 75, out + err)
        self.assertIn(f"the broker is not responding: http://127.0.0.1:{self.ports[1]}: ", out)

    # --- the record, whatever happens ---

    def test_L6_a_record_that_cannot_be_written_leaves_none_of_an_earlier_stop(self):
        self.fake(leaders=4)
        with open(self.dir + "/last-stop.json", "w", encoding="utf-8") as f:
            json.dump({"verdict": "drained", "invocation_id": "earlier"}, f)
        os.mkdir(self.dir + "/last-stop.json.tmp")  # where the new one would be written first
        status, _, err = self.finish(self.drain("--wait", env=self.exec_stop(self.main_process())))
        self.assertEqual(status, 0, err)
        self.assertIn("result-not-written", err)
        self.assertFalse(os.path.exists(self.dir + "/last-stop.json"))

    def test_a_stop_with_a_wrong_setting_is_drained_with_the_others(self):
        self.fake(leaders=4)
        self.set("DRAIN_DEADLINE", "soon")
        env = self.exec_stop(self.main_process())
        status, _, err = self.finish(self.drain("--wait", env=env))
        self.assertEqual(status, 0, err)
        self.assertIn("'drain.deadline' is 'soon'", err)
        self.assertEqual(self.finish(self.drain("--record-exit", env={**env, "EXIT_STATUS": "0"}))[0], 0)
        record = self.record()
        self.assertEqual((record["verdict"], record["unprotected"], record["exit_status"]), ("drained", None, "0"))

    def test_status_and_force_reach_a_hook_without_a_valid_file_a_sidecar_or_a_controller(self):
        self.fake(servers=[{"role": "closed"}])
        path = self.dir + "/broken.yaml"
        with open(path, "w", encoding="utf-8") as f:
            f.write("no.controller.budget: 1s\ndeadline.policy: 'block\n")
        force = ("--config", path, "--force", "--reason", "a test")
        self.assertEqual(self.finish(self.drain(*force))[0], 64)  # no stop waits
        hook = self.drain("--wait", "--config", path, env=self.exec_stop(self.main_process()))
        wait_until("it blocks", lambda: any("deadline.policy is block" in s for s in self.notify.with_prefix("STATUS=")))
        status, out, err = self.finish(self.drain("--config", path, "--status"))
        self.assertEqual(status, 0, err)
        self.assertIn("deadline.policy is block", out)
        self.assertIn("broken.yaml:3: not valid YAML", err)
        self.assertEqual(self.finish(self.drain(*force))[:2], (0, "The waiting stop is forced.\n"))
        self.finish(hook)
        self.assertEqual((self.record()["gap"], self.record()["reason"]), ("unchecked", "a test"))

    def test_a_supervisors_stop_is_unprotected_if_its_drain_is_undone(self):
        self.fake(leaders=4, step=0)
        hook = self.drain("--wait", "--before-stop", "--json")
        wait_until("a poll", lambda: any(r["query"].startswith("drain_id=") for r in self.state()["requests"]))
        self.state("PUT", drain_id="")
        record = json.loads(self.finish(hook)[1])
        self.assertEqual(record["verdict"], "aborted")
        self.assertTrue(record["unprotected"])

    def test_the_record_of_a_stop_has_the_reason_of_an_earlier_force(self):
        self.fake(leaders=2)
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait", "--force", "--reason", "a test"))[0], 0)
        self.finish(self.drain("--wait", env=self.exec_stop(self.main_process())))
        self.assertEqual((self.record()["reason"], self.record()["requested_by"]), ("a test", "systemd"))

    def test_a_stop_with_another_hosts_configuration_waits_until_it_is_forced(self):
        self.fake(leaders=4, pid=4711, started_ms=int(time.time() * 1000) - 3600000)
        hook = self.drain("--wait", env=self.exec_stop(self.main_process()))
        wait_until("it waits", lambda: any("a correct configuration" in s for s in self.notify.with_prefix("STATUS=")))
        self.assertEqual(self.finish(self.drain("--force", "--reason", "a test"))[0], 0)
        self.assertEqual((self.finish(hook)[0], self.record()["why"]), (75, "wrong_host"))
        self.assertFalse([r for r in self.state()["requests"] if r["method"] == "PUT" and "drain" in r["path"]])

    # --- signals and terminals ---

    def test_sighup_skips_a_drain_by_hand_but_not_a_stop(self):
        """`systemctl kill --signal=HUP` reaches ExecStop=, too."""
        self.fake(leaders=12, step=0)
        client = self.drain("--wait", env=self.exec_stop(self.main_process()))
        wait_until("draining", lambda: any("12 leader" in s for s in self.notify.with_prefix("STATUS=")))
        client.send_signal(signal.SIGHUP)
        n = len(self.notify.with_prefix("STATUS="))
        wait_until("it goes on", lambda: len(self.notify.with_prefix("STATUS=")) >= n + 2)
        self.assertIsNone(client.poll())
        client.terminate()
        self.assertEqual(self.finish(client)[0], 75)
        requests = self.requests_of_successors()
        by_hand = self.drain("--wait")
        wait_until("it drains", lambda: len(requests()) > 2)
        by_hand.send_signal(signal.SIGHUP)
        self.assertEqual(self.finish(by_hand)[0], 75)

    def test_a_drain_under_nohup_ignores_sighup(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_IGN))
        self.fake(leaders=12, step=0)
        client = self.drain("--wait")
        wait_until("a request", lambda: self.state()["drain_id"])
        client.send_signal(signal.SIGHUP)
        self.state("PUT", step=4)
        self.assertEqual(self.finish(client)[0], 0)

    def test_the_live_line_keeps_to_the_terminals_width(self):
        del self.env["STEPDOWN_LOG_LEVEL"]
        self.env["TERM"] = "xterm"
        self.fake(leaders=12, step=0)
        ours, theirs = os.openpty()
        self.addCleanup(os.close, ours)
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 40, 0, 0))
        client = self.spawn(STEPDOWN, "drain", "--wait", stdout=subprocess.PIPE, stderr=theirs)
        os.close(theirs)
        text = ""
        while "Draining: 12 leader partitions" not in text:
            text += os.read(ours, 4096).decode()
        client.terminate()
        self.assertEqual(self.finish(client)[0], 75)
        for line in re.split(r"\r\n?|\n", text.replace("\033[K", "")):
            self.assertLess(len(line), 40, line)

    # --- usage ---

    def test_wrong_usage_is_64_and_names_the_option(self):
        for arguments in (["--nonsense"], ["--broker", "x"], ["--broker", "-2"], ["--deadline", "soon"], ["extra"],
                          ["--status", "--undo"], ["--status", "--wait"], ["--wait=yes"], ["--reason"],
                          ["--config", "/nonexistent.yaml"], ["--endpoints", "nowhere"]):
            status, out, err = self.finish(self.drain(*arguments))
            self.assertEqual(status, 64, arguments)
            self.assertEqual(out, "")
            self.assertTrue(err.startswith("stepdown drain: "), err)
        status, out, err = self.finish(self.drain("--json", "--config", "/nonexistent.yaml"))
        self.assertEqual((status, json.loads(out)), (64, {"error": "usage", "message": err.strip()[len("stepdown drain: "):]}))

    def test_help_lists_options_and_exit_statuses(self):
        status, out, _ = self.finish(self.drain("--help"))
        self.assertEqual(status, 0)
        for word in ("--deadline TIME", "--record-exit", "exit status:", " 75  ", " 76  ", " 69  ", " 64  "):
            self.assertIn(word, out)
        p = self.spawn(STEPDOWN, "--version", stdout=subprocess.PIPE)
        self.assertRegex(self.finish(p)[1], r"^stepdown \d+\.\d+\.\d+\n$")
        p = self.spawn(STEPDOWN, "frobnicate", stderr=subprocess.PIPE)
        self.assertEqual(self.finish(p)[0], 64)

    def test_check_config(self):
        p = self.spawn(SIDECAR, "--check-config", stdout=subprocess.PIPE)
        self.assertEqual(self.finish(p)[0], 0)
        p = self.spawn(SIDECAR, "--check-config", "--set=drain.deadline=2h", stderr=subprocess.PIPE)
        status, _, err = self.finish(p)
        self.assertEqual(status, 78)
        self.assertIn("7200 s", err)
        self.assertIn("1800 s", err)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
