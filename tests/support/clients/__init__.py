"""Clients and applications with which the tests drive a cluster."""
