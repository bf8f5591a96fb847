"""Reads an account of a stop: last-stop.json, last-handover.json, `stepdown drain --json` or an entry of /v1/drains.

The verdict only says how the drain ended. A drained broker's stop can still lack protection."""

COMPLETED = ("drained", "cleared")


def is_protected(account, verdicts=COMPLETED):
    return account["verdict"] in verdicts and not account.get("gap") and not account.get("unprotected")


def describe(account):
    """The outcome for people, such as "drained" or "drained, unprotected"."""
    return account["verdict"] + ("" if is_protected(account, [account["verdict"]]) else ", unprotected")


def assert_protected(account, verdicts=COMPLETED):
    """Requires one of @verdicts, and full protection. Returns @account."""
    if not is_protected(account, verdicts):
        raise AssertionError(f"expected a protected stop with the verdict {' or '.join(verdicts)}: {account}")
    return account
