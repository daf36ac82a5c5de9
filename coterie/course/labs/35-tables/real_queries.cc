// What an index gains and costs, and a graph in a table. See real.h.
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/labs/35-tables/real.h"
#include "coterie/course/labs/35-tables/real_servers.h"

namespace coterie::labs::tabular {

namespace {

constexpr uint64_t indexed_rows = 100'000, inserted_rows = 10'000;
constexpr uint64_t people = 2000, friends_each = 3, hops_most = 8;

std::string count_text(uint64_t count) { return lab::number_text(static_cast<double>(count)); }

// Multiplying by a prime scatters the values, as ids from elsewhere would be.
std::string insert_users(uint64_t first, uint64_t count) {
  return fmt::format(
      "INSERT INTO users SELECT n, n::bigint * 7919 % 1000003, md5(n::text) "
      "FROM generate_series({}, {}) n",
      first, first + count - 1);
}

struct IndexCosts {
  uint64_t lookup_pages, lookup_us, table_pages, insert_records, insert_bytes, insert_us,
      index_bytes;
};

// The insert is rolled back, and the table rewritten, so that each turn begins alike.
Result<IndexCosts> costs_with(const Servers& servers, const char* new_indexes) {
  COTERIE_TRY(
      n, servers.numbers(east,
                         fmt::format(R"(
    {0}
    VACUUM FULL ANALYZE users;
    \set lookup 'SELECT * FROM users WHERE user_id = 12345'
    SELECT pages(:'lookup') AS first_time \gset
    SELECT pages(:'lookup'), (1000 * (plan(:'lookup') ->> 'Execution Time')::float)::int,
           pg_relation_size('users') / 8192, pg_indexes_size('users');
    BEGIN;
    SELECT p #> '{{Plan,WAL Records}}', p #> '{{Plan,WAL Bytes}}',
           (1000 * (p ->> 'Execution Time')::float)::int FROM plan($${1}$$) p;
    ROLLBACK;)",
                                     new_indexes, insert_users(indexed_rows + 1, inserted_rows)),
                         7));
  return IndexCosts{n[0], n[1], n[2], n[4], n[5], n[6], n[3]};
}

// Those whom person 0 reaches in at most 0, 1, 2 ... hops.
std::vector<uint64_t> breadth_first(const std::vector<uint64_t>& friends) {
  std::set<uint64_t> seen = {0};
  std::vector<uint64_t> newest = {0}, reached;
  for (uint64_t hops = 0; hops <= hops_most; ++hops) {
    reached.push_back(seen.size());
    for (const uint64_t person : std::exchange(newest, {})) {
      for (uint64_t i = person * friends_each; i < (person + 1) * friends_each; ++i)
        if (seen.insert(friends[i]).second) newest.push_back(friends[i]);
    }
  }
  return reached;
}

// UNION keeps a person once for each distance. UNION ALL keeps a row for every path.
std::string walk(const char* table, const char* combined, uint64_t hops) {
  return fmt::format(R"(
    WITH RECURSIVE walk (person, hops) AS (
      VALUES (0, 0) {} SELECT friend, hops + 1 FROM walk JOIN {} USING (person) WHERE hops < {})
    SELECT count(DISTINCT person), count(*) FROM walk;)",
                     combined, table, hops);
}

}  // namespace

Result<void> measure_indexes(const Servers& servers, lab::Outcome& outcome) {
  COTERIE_CHECK(servers.clear());
  COTERIE_CHECK(servers.sql(east, "CREATE TABLE users (user_id int, account int, email text);" +
                                      insert_users(1, indexed_rows)));
  lab::Table table{
      fmt::format("PostgreSQL: finding one of {} rows, and inserting {} more",
                  count_text(indexed_rows), count_text(inserted_rows)),
      {"indexes", "their size", "find: pages", "time", "insert: log records", "log bytes", "time"}};
  const auto add = [&](lab::Row row) {
    outcome.rows.push_back(real::row(example(std::move(row))));
  };
  for (const auto& [count, script] :
       {std::pair<uint64_t, const char*>{0, ""},
        {1, "CREATE INDEX ON users (user_id);"},
        {3, "CREATE INDEX ON users (account); CREATE INDEX ON users (email);"}}) {
    COTERIE_TRY(costs, costs_with(servers, script));
    table.lines.push_back({std::to_string(count), lab::rounded_size(costs.index_bytes),
                           count_text(costs.lookup_pages), lab::rounded_time(costs.lookup_us / 1e6),
                           count_text(costs.insert_records), lab::rounded_size(costs.insert_bytes),
                           lab::rounded_time(costs.insert_us / 1e6)});
    if (count == 0) {
      add(lab::counted("pages to find a row, 0 indexes", costs.lookup_pages, costs.table_pages, "",
                       "the whole table"));
    } else if (count == 1) {
      // A page holds over 360 such keys, so a root and its leaves hold 360 x 360 of them.
      add(lab::counted("pages to find a row, 1 index", costs.lookup_pages, 3, "",
                       "root, leaf and row"));
    }
    // A page that is split takes a few records more, once in a hundred keys or less often.
    add(lab::approximated(
        fmt::format("log records per row, {} index{}", count, count == 1 ? "" : "es"),
        static_cast<double>(costs.insert_records) / inserted_rows, 1.0 + count, 0.03 * count, "",
        "the row, and each index"));
  }
  outcome.tables.push_back(std::move(table));
  return {};
}

Result<void> measure_graph(const Servers& servers, uint64_t seed, lab::Outcome& outcome) {
  Random random(seed);
  std::vector<uint64_t> friends(people * friends_each);
  std::string script = "CREATE TABLE knows (person int, friend int); COPY knows FROM STDIN CSV;\n";
  for (size_t i = 0; i < friends.size(); ++i) {
    friends[i] = random.below(people);
    script += fmt::format("{},{}\n", i / friends_each, friends[i]);
  }
  script += "\\.\nCREATE INDEX ON knows (person); ANALYZE knows;";
  COTERIE_CHECK(servers.clear());
  for (const Side side : {east, west}) COTERIE_CHECK(servers.sql(side, script));

  const std::vector<uint64_t> reached = breadth_first(friends);
  lab::Table table{fmt::format("PostgreSQL: friends of friends, among {} people who know {} each",
                               count_text(people), friends_each),
                   {"hops", "people reached", "rows with UNION", "rows with UNION ALL"}};
  uint64_t wrong = 0;
  for (uint64_t hops = 2; hops <= hops_most; hops += 2) {
    COTERIE_TRY(n, servers.numbers(
                       east, walk("knows", "UNION", hops) + walk("knows", "UNION ALL", hops), 4));
    wrong += n[0] != reached[hops] || n[2] != reached[hops] ? 1 : 0;
    table.lines.push_back(
        {std::to_string(hops), count_text(n[0]), count_text(n[1]), count_text(n[3])});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("recursive queries with a wrong result", wrong, "breadth-first search"));

  COTERIE_TRY(sent, servers.numbers(east,
                                    fmt::format(R"(
    CREATE FOREIGN TABLE far (person int, friend int) SERVER west OPTIONS (table_name 'knows');
    SELECT sum((node ->> 'Actual Rows')::numeric * (node ->> 'Actual Loops')::int)::int
    FROM jsonb_path_query(plan($${}$$), 'strict $.** ? (@."Node Type" == "Foreign Scan")') node)",
                                                walk("far", "UNION", 2)),
                                    1));
  outcome.rows.push_back(real::row(
      example(lab::bounded("edges fetched for 2 hops on a remote table", lab::Row::Claim::at_least,
                           sent[0], people * friends_each, "", "all of them, not 12"))));
  return {};
}

}  // namespace coterie::labs::tabular
