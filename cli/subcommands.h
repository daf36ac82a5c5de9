// The subcommands, a file each. Each takes its own arguments and returns the exit code. They are in
// three programs, so that a server needs neither the simulator nor an HTTP client: `coterie` runs
// and looks after clusters, and starts `coterie-transfer` or `coterie-tools` for the others.
#pragma once

#include "cli/common/flags.h"

namespace coterie::cli {

int serve(Arguments arguments);
int stand_in(Arguments arguments);
int up(Arguments arguments);
int down(Arguments arguments);
int logs(Arguments arguments);
int kill_node(Arguments arguments);
int change_links(Arguments arguments);
int status(Arguments arguments);
int drain(Arguments arguments);
int manage_members(Arguments arguments);
int manage_shards(Arguments arguments);
int doctor(Arguments arguments);
int demo(Arguments arguments);
int bench(Arguments arguments);
int manage_schedules(Arguments arguments);
int limit_rate(Arguments arguments);
int guard_with_breaker(Arguments arguments);
int cache_output(Arguments arguments);
int manage_queue(Arguments arguments);
int quote_command(Arguments arguments);
int recover(Arguments arguments);
int verify_audit_log(Arguments arguments);
int manage_certificates(Arguments arguments);
int hold_lock(Arguments arguments);
int elect_leader(Arguments arguments);
int meet_at_barrier(Arguments arguments);
int manage_recipes(Arguments arguments);
int manage_service(Arguments arguments);

// In coterie-transfer.
int back_up(Arguments arguments);
int restore(Arguments arguments);
int import_data(Arguments arguments);
int manage_standby(Arguments arguments);
int export_data(Arguments arguments);
int pipe_data(Arguments arguments);
int run_mapreduce(Arguments arguments);

// In coterie-tools.
int sim(Arguments arguments);
int check(Arguments arguments);
int torture_processes(Arguments arguments);
int lab(Arguments arguments);            // not in a build without labs
int run_exercise(Arguments arguments);   // likewise
int run_algorithm(Arguments arguments);  // likewise

// Runs the subcommand that the first argument names; one of coterie-tools is given to `tools` with
// all arguments. Without a subcommand, or with --help, prints what there is.
int dispatch(Arguments arguments, int (*tools)(Arguments));

// Each becomes coterie-tools or coterie-transfer with these arguments. It returns only when there is
// no such program, which it has said then.
int start_tools(Arguments arguments);
int start_transfer(Arguments arguments);

// The subcommand of coterie-transfer that the first argument names, in this process.
int run_transfer(Arguments arguments);

// The subcommand of coterie-tools that the first argument names, in this process.
int run_tool(Arguments arguments);

}  // namespace coterie::cli
