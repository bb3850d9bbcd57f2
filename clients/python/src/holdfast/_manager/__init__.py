"""The connection manager: a port of `src/client/manager`, which `docs/internals/connection-manager.md` specifies."""
