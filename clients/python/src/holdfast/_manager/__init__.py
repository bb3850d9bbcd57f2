"""The connection manager: a port of `src/client/manager`, which `docs/reference/connections.md` specifies."""
