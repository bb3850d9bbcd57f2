"""Workers that divide partitions. docs/internals/partitions.md specifies the protocol."""
