"""The tests that use only the public API. Every later release must pass them unchanged."""
