// See real_servers.h.
#include "coterie/course/labs/35-tables/real_servers.h"

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/course/lab_runner/real/cluster.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/system_error.h"

namespace coterie::labs::tabular {

namespace {

namespace fs = std::filesystem;

constexpr Duration start_patience = seconds(120);
constexpr const char* side_names[] = {"east", "west"};

// Here it only names the socket.
std::string port_of(Side side) { return side == east ? "5432" : "5433"; }

std::string text_of(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

// The folder of PostgreSQL's programs: on the PATH, or else the newest that Debian has installed.
Result<std::string> find_programs() {
  std::error_code error;
  const auto has_all = [&](const fs::path& folder) {
    return fs::exists(folder / "postgres", error) && fs::exists(folder / "initdb", error) &&
           fs::exists(folder / "psql", error);
  };
  const char* path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "" : path);
  for (std::string folder; std::getline(folders, folder, ':');)
    if (folder.starts_with('/') && has_all(folder)) return folder;
  for (int version = 40; version >= 14; --version) {
    std::string folder = fmt::format("/usr/lib/postgresql/{}/bin", version);
    if (has_all(folder)) return folder;
  }
  return fail(Fault::not_found,
              "PostgreSQL 14 or later is missing: apt install postgresql, or put the folder with "
              "postgres, initdb and psql on the PATH");
}

bool redirect(int descriptor, const std::string& path, int flags) {
  const int file = open(path.c_str(), flags | O_CREAT | O_CLOEXEC, 0600);
  return file >= 0 && dup2(file, descriptor) >= 0;
}

constexpr const char* empty_schema = R"(
  DROP SCHEMA public CASCADE;
  CREATE SCHEMA public;
)";

constexpr const char* east_schema = R"(
  CREATE EXTENSION postgres_fdw;
  CREATE SERVER east FOREIGN DATA WRAPPER postgres_fdw
    OPTIONS (host '{0}', port '{1}', dbname 'postgres');
  CREATE SERVER west FOREIGN DATA WRAPPER postgres_fdw
    OPTIONS (host '{0}', port '{2}', dbname 'postgres');
  CREATE USER MAPPING FOR lab SERVER east OPTIONS (user 'lab');
  CREATE USER MAPPING FOR lab SERVER west OPTIONS (user 'lab');
  CREATE FUNCTION plan(statement text) RETURNS jsonb LANGUAGE plpgsql AS $$
    DECLARE found json;
    BEGIN
      EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, WAL, TIMING OFF, FORMAT JSON) ' || statement INTO found;
      RETURN found -> 0;
    END $$;
  CREATE FUNCTION pages(statement text) RETURNS int LANGUAGE sql AS $$
    SELECT (p #>> '{{Plan,Shared Hit Blocks}}')::int + (p #>> '{{Plan,Shared Read Blocks}}')::int
    FROM plan(statement) p $$;
)";

}  // namespace

Result<std::unique_ptr<Servers>> Servers::start() {
  COTERIE_TRY(programs, find_programs());
  // Not in TMPDIR: a socket's path must be short, and `nobody` must be able to reach it.
  std::string folder = "/tmp/coterie-lab-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return real::cannot("make a folder in /tmp");
  std::unique_ptr<Servers> servers(new Servers(std::move(programs), std::move(folder)));
  COTERIE_CHECK(servers->launch());
  return servers;
}

Servers::~Servers() {
  // After QUIT a server ends its children and frees its shared memory. After KILL it could not.
  for (real::Worker& one : processes_) {
    ::kill(one.pid(), SIGQUIT);
    static_cast<void>(one.wait());
  }
  std::error_code ignored;
  fs::remove_all(folder_, ignored);
}

Result<void> Servers::launch() {
  COTERIE_TRY(remover,
              real::Worker::start([this] { return real::remove_when_parent_dies(folder_); }));
  remover_.emplace(std::move(remover));
  if (mkdir(home().c_str(), 0700) < 0) return real::cannot("make a folder in /tmp");
  if (geteuid() == 0) {
    const passwd* nobody = getpwnam("nobody");
    if (nobody == nullptr)
      return fail(Fault::not_found, "PostgreSQL refuses root: run the lab as another user");
    user_ = nobody->pw_uid;
    group_ = nobody->pw_gid;
    if (chmod(folder_.c_str(), 0711) < 0 || chown(home().c_str(), user_, group_) < 0)
      return real::cannot("give a folder to the user nobody");
  }
  std::vector<real::Worker> making;
  for (const std::string name : side_names) {
    COTERIE_TRY(initdb, spawn(name, {"initdb", "-D", name, "-U", "lab", "--auth=trust", "--no-sync",
                                     "--encoding=UTF8", "--locale=C"}));
    making.push_back(std::move(initdb));
  }
  for (const Side side : {east, west}) {
    const std::string name = side_names[side];
    if (!making[side].wait()) return std::unexpected(failure_of(name));
    // Background work and parallel plans would change the numbers from run to run.
    COTERIE_TRY(server, spawn(name, {"postgres", "-D", name, "-k", home(), "-p", port_of(side),
                                     "--listen_addresses=", "--fsync=off", "--jit=off",
                                     "--autovacuum=off", "--max_parallel_workers_per_gather=0",
                                     "--max_prepared_transactions=20", "--shared_buffers=64MB",
                                     "--dynamic_shared_memory_type=mmap"}));
    processes_.push_back(std::move(server));
  }
  for (const Side side : {east, west}) {
    for (const real::Stopwatch watch; !sql(side, "SELECT"); usleep(20'000)) {
      if (watch.elapsed() > start_patience || os::identify(processes_[side].pid()).pid == 0)
        return std::unexpected(failure_of(side_names[side]));
    }
  }
  return {};
}

Result<real::Worker> Servers::spawn(const std::string& name, std::vector<std::string> words) const {
  words[0] = programs_ + "/" + words[0];
  const std::string files = folder_ + "/" + name;
  const pid_t parent = getpid();
  return real::Worker::start([&]() -> Result<void> {
    setpgid(0, 0);
    if (!redirect(STDIN_FILENO, files + ".in", O_RDONLY) ||
        !redirect(STDOUT_FILENO, files + ".out", O_WRONLY | O_TRUNC) ||
        !redirect(STDERR_FILENO, files + ".log", O_WRONLY | O_TRUNC))
      return real::cannot("open a file");
    std::vector<char*> arguments(words.size() + 1);
    for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
    // The user's PGHOST, PGOPTIONS and the like must not apply.
    const char* environment[] = {"LC_ALL=C", "TZ=UTC", "PATH=/usr/bin:/bin", nullptr};
    // A change of the user cancels the signal for the parent's death, so that comes after it.
    if ((user_ == 0 || (setgroups(0, nullptr) == 0 && setgid(group_) == 0 && setuid(user_) == 0)) &&
        prctl(PR_SET_PDEATHSIG, SIGQUIT) == 0 && getppid() == parent && chdir(home().c_str()) == 0)
      execve(arguments[0], arguments.data(), const_cast<char* const*>(environment));
    std::perror(arguments[0]);
    return real::cannot("run a program");
  });
}

Error Servers::failure_of(const std::string& name) const {
  std::istringstream log(text_of(fmt::format("{}/{}.log", folder_, name)));
  std::string last;
  for (std::string line; std::getline(log, line);) {
    constexpr std::string_view error = "ERROR:  ";
    if (const size_t at = line.find(error); at != std::string::npos)
      return fail(Fault::refused, line.substr(at + error.size())).error();
    if (last.find("FATAL:") == std::string::npos && !line.empty()) last = line;
  }
  return fail(Fault::io, "PostgreSQL has failed: " + last).error();
}

Result<void> Servers::clear() const {
  COTERIE_CHECK(sql(west, empty_schema));
  COTERIE_CHECK(sql(east, empty_schema + fmt::format(fmt::runtime(east_schema), home(),
                                                     port_of(east), port_of(west))));
  return {};
}

Result<std::string> Servers::sql(Side side, std::string_view script) const {
  if (!(std::ofstream(folder_ + "/psql.in") << script << std::flush))
    return real::cannot("write to /tmp");
  COTERIE_TRY(psql, spawn("psql", {"psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only",
                                   "--set=ON_ERROR_STOP=1", "-h", home(), "-p", port_of(side), "-U",
                                   "lab", "-d", "postgres"}));
  if (!psql.wait()) return std::unexpected(failure_of("psql"));
  return text_of(folder_ + "/psql.out");
}

Result<std::vector<uint64_t>> Servers::numbers(Side side, std::string_view script,
                                               size_t count) const {
  COTERIE_TRY(rows, sql(side, script));
  std::vector<uint64_t> found = numbers_in(rows);
  if (found.size() != count)
    return fail(Fault::corrupt, fmt::format("psql has printed '{}', not {} numbers", rows, count));
  return found;
}

std::vector<uint64_t> numbers_in(std::string_view text) {
  std::vector<uint64_t> found;
  bool is_in_number = false;
  for (const char one : text) {
    const bool is_digit = one >= '0' && one <= '9';
    if (is_digit && !is_in_number) found.push_back(0);
    if (is_digit) found.back() = 10 * found.back() + static_cast<uint64_t>(one - '0');
    is_in_number = is_digit;
  }
  return found;
}

}  // namespace coterie::labs::tabular
