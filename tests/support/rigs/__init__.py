"""Real servers, clusters and hosts for the tests, and the base classes that start them."""
