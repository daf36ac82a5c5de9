// The libraries that no example uses: a protocol machine of the server, the checker, the client.
#include <iostream>
#include <sstream>
#include <string_view>

#include "coterie/client/redis_url.h"
#include "coterie/server/raft/raft.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/json_lines.h"

int main() {
  std::istringstream stale_read(
      R"({"client":1,"op":"set","key":"x","value":"1","start_ns":0,"end_ns":10,"outcome":"ok","result":"OK"})"
      "\n"
      R"({"client":2,"op":"get","key":"x","start_ns":20,"end_ns":30,"outcome":"ok","result":null})"
      "\n");
  const auto history = coterie::checker::read_history(stale_read);
  if (!history) {
    std::cerr << history.error().message << '\n';
    return 1;
  }
  const auto checked =
      coterie::checker::check_history(*history, coterie::checker::Model::automatic);
  const auto url = coterie::client::parse_redis_url("redis://127.0.0.1:7000");
  const std::string_view leader = coterie::raft::role_name(coterie::raft::Role::leader);
  return checked.verdict == coterie::checker::Verdict::violated && url && url->port == 7000 &&
                 leader == "leader"
             ? 0
             : 1;
}
