"""The generator reads the source correctly, and notices an outdated page. The lint runs it with --check."""

import unittest
from unittest import mock

import c_source
import cluster
import generate
from pages import ROOT


def render(text):
    parts = generate.Parts(cluster.find_build(), ROOT / "docs/README.md", text)
    return generate.PART.sub(parts.render, text), parts.unexplained


class Source(unittest.TestCase):
    def test_an_event_has_its_level_message_and_fields(self):
        source = {"broker/a.c": 'slog_warning("disk-slow", "a, (b", SL_STR("dir", f(a, b)), SL_ERR(r));'
                                'slog_info(up ? "up" : "down", up ? "is up" : "is down");'
                                'slog_error("failed", why ? why : "no memory"); slog_debug("hidden", "x");'}
        with mock.patch("c_source.files", return_value=source):
            found = [(e.name, e.level, e.messages, e.fields) for e in c_source.events()]
        self.assertEqual(found, [("disk-slow", "warning", ["a, (b"], ["dir", "error"]), ("up", "info", ["is up"], []),
                                 ("down", "info", ["is down"], []), ("failed", "error", [], [])])

    def test_metrics_have_their_types(self):
        kinds = {name: kind for _, name, kind, _ in c_source.metrics()}
        names = "stepdown_request_seconds", "stepdown_forwarded_total", "stepdown_stop_blocked_seconds"
        self.assertEqual([kinds[name] for name in names], ["histogram", "counter", "gauge"])


class Pages(unittest.TestCase):
    def test_a_note_is_kept_a_stale_row_is_dropped_and_a_missing_note_is_reported(self):
        text, unexplained = render("<!-- generated: causes -->\n| `queued` | old | My note. |\n| `past` | x |\n"
                                   "<!-- end -->\n")
        self.assertRegex(text, r"\| `queued` \| the drain slot is reserved.* \| `no_slot` \| My note\. \|")
        self.assertNotIn("`past`", text)
        self.assertIn("`replicas`", unexplained)
        self.assertNotIn("`queued`", unexplained)
        self.assertEqual(render(text), (text, unexplained))

    def test_a_new_metric_fails_the_check(self):
        metrics = [*c_source.metrics(), ("broker/new.c", "stepdown_new", "gauge", "Help")]
        with (mock.patch("c_source.metrics", return_value=metrics), mock.patch("sys.argv", ["generate", "--check"]),
              mock.patch("builtins.print") as printed):
            self.assertEqual(generate.main(), 1)
        self.assertIn("docs/reference/metrics.md is out of date", str(printed.call_args_list))
