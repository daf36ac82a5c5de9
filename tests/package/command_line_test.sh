#!/usr/bin/env bash
# command_line_test.sh BUILD SOURCE: the programs find each other, wherever they lie, or say what is missing; completion and man
# pages know what the program knows.
set -euo pipefail
build=$1 source=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() { echo "$*"; exit 1; }
history='{"client":1,"op":"set","key":"x","value":"1","start_ns":0,"end_ns":10,"outcome":"ok","result":"OK"}'

mkdir -p "$work"/{bin,in/alone,in/libexec/coterie,prefix/bin,prefix/libexec/coterie}
cp "$build/coterie" "$work/in/alone"
# Outside a prefix, the programs in neighbouring folders are not its own.
for folder in bin in/libexec/coterie; do ln -s "$build/coterie-tools" "$work/$folder"; done
code=0
said=$("$work/in/alone/coterie" check - 2>&1 <<<"$history") || code=$?
[[ $code == 69 && $said == "coterie: \`coterie check\` needs the program coterie-tools"* ]] || fail "alone: $code, $said"
code=0
said=$("$work/in/alone/coterie" backup --to "$work/backup" 2>&1) || code=$?
[[ $code == 69 && $said == *"./dev program coterie-transfer"* ]] || fail "backup, alone: $code, $said"
cp "$build/coterie" "$work/prefix/bin"
cp "$build"/coterie-{tools,transfer} "$work/prefix/libexec/coterie"
ln -s "$work/prefix/bin/coterie" "$work/coterie"  # as it is found by its name elsewhere
[[ $("$work/coterie" check - <<<"$history") == holds* ]] || fail "coterie check does not run from a prefix"
code=0
"$work/coterie" check "$work/nothing" 2>/dev/null || code=$?
[[ $code == 66 ]] || fail "the exit code of coterie-tools is lost: $code"

PATH=$work:$PATH
# shellcheck source=/dev/null
source "$source/dist/completion.bash"
completed() {
  COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
  _coterie
  echo "${COMPREPLY[*]}"
}
[[ $(completed coterie s) == "serve status shard standby service sim" ]] || fail "subcommands: $(completed coterie s)"
[[ $(completed coterie serve --fs) == --fsync ]] || fail "flags: $(completed coterie serve --fs)"
[[ $(completed coterie serve --fsync "") == "always interval never" ]] || fail "values: $(completed coterie serve --fsync "")"
[[ $(completed coterie lab run lo) == *locks* ]] || fail "labs: $(completed coterie lab run lo)"
[[ $(completed coterie exercise s) == "show start" && $(completed coterie exercise run br) == broadcast ]] || fail "exercises"
[[ $(completed coterie algorithm p) == prepare && $(completed coterie algorithm run p) == "paxos pbft" ]] || fail "algorithms"
[[ $(completed coterie certs r) == "renew rotate" && $(completed coterie certs create --cl) == --cluster ]] || fail "certs"
[[ $(completed coterie backup v) == verify && $(completed coterie backup verify --fr) == --from && $(completed coterie backup --con) == --continuous ]] ||
  fail "backup"
[[ $(completed coterie member re) == "remove replace" ]] || fail "member: $(completed coterie member re)"
[[ $(completed coterie shard re) == "remove rebalance" ]] || fail "shard: $(completed coterie shard re)"
[[ -z $(completed coterie serve --config "") ]] || fail "the names of files are bash's own"

"$source/dist/man_pages" "$work/coterie" "$work/man"
for subcommand in $("$work/coterie" --help | sed -n 's/^  \([a-z]*\)  .*/\1/p'); do
  grep -q '^\.SH SYNOPSIS' "$work/man/coterie-$subcommand.1" || fail "coterie-$subcommand.1 has no synopsis"
done
grep -qx '.SH START AND STOP' "$work/man/coterie.1" || fail "coterie.1 lacks the headings of the help"
grep -qF '.B \-\-tls\-dir' "$work/man/coterie-serve.1" || fail "coterie-serve.1 lacks the flags below a later heading"
grep -qF '.B \-\-fsync always|interval|never=always' "$work/man/coterie-serve.1" || fail "coterie-serve.1 lacks --fsync"
grep -qF '.B \-\-cluster' "$work/man/coterie-certs-create.1" || fail "coterie-certs-create.1 lacks --cluster"
grep -qF '.B \-\-from' "$work/man/coterie-backup-verify.1" || fail "coterie-backup-verify.1 lacks --from"
grep -qF '.B \-\-set' "$work/man/coterie-lab-run.1" || fail "coterie-lab-run.1 lacks --set"
