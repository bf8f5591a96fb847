"""Fakes of systems that the tests cannot run, or not at the size that they need."""
