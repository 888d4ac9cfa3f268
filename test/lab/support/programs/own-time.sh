#!/bin/bash
# Prints how many microseconds a server takes to stop, and to start until it accepts a connection, without a cluster.
# The best of three attempts, so that a busy machine does not raise the limits of a test.
# Arguments: the port; a command that starts the server; a command that stops it and waits.
set -eu
stop=999999999 start=999999999
for attempt in 1 2 3; do
  began=${EPOCHREALTIME/./}
  eval "$2" >&2
  until { : <"/dev/tcp/127.0.0.1/$1"; } 2>/dev/null; do sleep 0.001; done
  started=${EPOCHREALTIME/./}
  eval "$3" >&2
  stopped=${EPOCHREALTIME/./}
  start=$((started - began < start ? started - began : start))
  stop=$((stopped - started < stop ? stopped - started : stop))
done
echo "$stop $start"
