#!/bin/sh
# Starts dnsmasq with the *.hosts and *.conf files of FOLDER, or restarts it. Each SERVICE gets a hosts file. See docs/recipes/dns.md.
set -eu
[ $# -gt 0 ] || { echo "usage: $0 FOLDER [SERVICE...]" >&2; exit 64; }
PATH=$PATH:/usr/sbin
mkdir -p "$1"
folder=$(realpath "$1")
shift

# The watchers of several services may call at once.
exec 9>"$folder/lock"
flock 9

for service; do touch "$folder/$service.hosts"; done
set -- --conf-file="$(dirname "$0")/dnsmasq.conf" --conf-dir="$folder,*.conf" --pid-file="$folder/pid" --log-facility="$folder/log"
# Not the whole folder: a watcher that was killed may have left a temporary file with old addresses.
for file in "$folder"/*.hosts; do
  [ ! -e "$file" ] || set -- "$@" --addn-hosts="$file"
done

# After a mistake in a file, the running dnsmasq stays.
dnsmasq --test "$@"
if [ -s "$folder/pid" ] && pkill -F "$folder/pid" -x dnsmasq; then
  pidwait -F "$folder/pid" -x dnsmasq 2>/dev/null || true
fi
dnsmasq "$@" 9>&-
