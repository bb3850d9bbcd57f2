#!/bin/sh
# Stops the node at a removal, which dpkg calls `remove` and RPM `0`. The data, the keys and their user stay.
set -e
case $1 in
  remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now holdfast.service ;;
esac
