// The tables of split.h on PostgreSQL, with partitions and postgres_fdw. See real.h.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/labs/35-tables/real.h"
#include "coterie/course/labs/35-tables/real_servers.h"

namespace coterie::labs::tabular {

namespace {

constexpr double page_bytes = 8192;

// A frozen account refuses a change only at the commit.
constexpr const char* accounts = R"(
  CREATE TABLE accounts (id int PRIMARY KEY, balance int, frozen bool);
  CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN RAISE 'the account is frozen'; END $$;
  CREATE CONSTRAINT TRIGGER frozen AFTER UPDATE ON accounts INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.frozen) EXECUTE FUNCTION refuse();
)";

constexpr const char* west_tables = R"(
  CREATE TABLE customers_us (id int PRIMARY KEY, name text NOT NULL, region text NOT NULL);
  CREATE TABLE profiles (id int, name text, profile text);
)";

// `whole` is the table as one server would have it, and `names` and `profiles` are its columns.
constexpr const char* east_tables = R"(
  CREATE TABLE customers (id int NOT NULL, name text NOT NULL, region text NOT NULL)
    PARTITION BY LIST (region);
  CREATE TABLE customers_eu PARTITION OF customers (PRIMARY KEY (id)) FOR VALUES IN ('EU');
  CREATE FOREIGN TABLE customers_us PARTITION OF customers FOR VALUES IN ('US') SERVER west;
  CREATE TABLE ids (id int PRIMARY KEY);
  CREATE TABLE orders (customer int);
  CREATE TABLE names (id int PRIMARY KEY, name text);
  CREATE FOREIGN TABLE profiles (id int, name text, profile text) SERVER west;
  CREATE FOREIGN TABLE east_accounts (id int, balance int) SERVER east OPTIONS (table_name 'accounts');
  CREATE FOREIGN TABLE west_accounts (id int, balance int) SERVER west OPTIONS (table_name 'accounts');

  INSERT INTO customers SELECT id, name, region FROM whole;
  INSERT INTO ids SELECT id FROM whole;
  INSERT INTO names SELECT id, name FROM whole;
  INSERT INTO profiles SELECT id, name, profile FROM whole;

  CREATE PROCEDURE move(who int) LANGUAGE plpgsql AS $$
    DECLARE
      was text := region FROM whole WHERE id = who;
      now text := CASE was WHEN 'EU' THEN 'US' ELSE 'EU' END;
    BEGIN
      UPDATE whole SET region = now WHERE id = who;
      BEGIN
        EXECUTE format('UPDATE customers SET region = %L WHERE id = %s AND region = %L', now, who, was);
      EXCEPTION WHEN check_violation THEN
        WITH gone AS (DELETE FROM customers WHERE id = who AND region = was RETURNING id, name)
        INSERT INTO customers SELECT id, name, now FROM gone;
      END;
    END $$;
)";

constexpr const char* count_missed = R"(
  SELECT count(*) FROM (SELECT id, name, region FROM whole
    EXCEPT ALL SELECT * FROM customers WHERE region = 'EU'
    EXCEPT ALL SELECT * FROM customers WHERE region = 'US') missed;
)";

// From here on a statement may be refused, and the script goes on.
constexpr const char* despite_errors = "\\set ON_ERROR_STOP 0\n";

const char* region_name(Side side) { return side == east ? "EU" : "US"; }

Result<void> build(const Servers& servers, const Work& work, const Design& design) {
  COTERIE_CHECK(servers.clear());
  std::string scripts[2] = {accounts, accounts};
  for (const Side side : {east, west}) {
    for (size_t i = 0; i < work.transfers.size(); ++i)
      scripts[side] += fmt::format("INSERT INTO accounts VALUES ({}, 100, {});\n", i,
                                   work.transfers[i].refused_by[side]);
  }
  scripts[west] += west_tables;
  if (design.check) scripts[west] += "ALTER TABLE customers_us ADD CHECK (region = 'US');";
  scripts[east] += R"(
    CREATE TABLE whole (id int PRIMARY KEY, name text, region text, profile text);
    COPY whole FROM STDIN CSV;
)";
  for (const Customer& one : work.customers)
    scripts[east] +=
        fmt::format("{0},name {1},{2},{0:.<400}\n", one.id, one.name, region_name(one.region));
  scripts[east] += std::string("\\.\n") + east_tables;
  if (design.foreign_key)
    scripts[east] += "ALTER TABLE orders ADD FOREIGN KEY (customer) REFERENCES ids;";
  for (const Side side : {west, east}) COTERIE_CHECK(servers.sql(side, scripts[side]));
  return {};
}

std::string change_of(const char* table, Side side, size_t account) {
  return fmt::format("UPDATE {} SET balance = balance {} 10 WHERE id = {};", table,
                     side == east ? '-' : '+', account);
}

Result<void> transfer_through_foreign_tables(const Servers& servers, const Work& work) {
  std::string script = despite_errors;
  for (size_t i = 0; i < work.transfers.size(); ++i)
    script += fmt::format("BEGIN; {} {} COMMIT;\n", change_of("east_accounts", east, i),
                          change_of("west_accounts", west, i));
  COTERIE_CHECK(servers.sql(east, script));
  return {};
}

// This process is the coordinator, with a connection of its own to each server.
Result<void> transfer_in_two_phases(const Servers& servers, const Work& work) {
  std::vector<uint64_t> prepared[2];
  for (const Side side : {east, west}) {
    std::string script = despite_errors;
    for (size_t i = 0; i < work.transfers.size(); ++i)
      script +=
          fmt::format("BEGIN; {} PREPARE TRANSACTION '{}';\n", change_of("accounts", side, i), i);
    COTERIE_TRY(votes, servers.sql(side, script + "SELECT gid FROM pg_prepared_xacts;"));
    prepared[side] = numbers_in(votes);
  }
  for (const Side side : {east, west}) {
    const std::vector<uint64_t>& others = prepared[side == east ? west : east];
    std::string script;
    for (const uint64_t one : prepared[side]) {
      const bool commits = std::find(others.begin(), others.end(), one) != others.end();
      script += fmt::format("{} PREPARED '{}';\n", commits ? "COMMIT" : "ROLLBACK", one);
    }
    COTERIE_CHECK(servers.sql(side, script));
  }
  return {};
}

Result<void> add_plans(const Servers& servers, lab::Outcome& outcome) {
  lab::Table table{"PostgreSQL: the partitions that a query reads", {"WHERE", "scans in EXPLAIN"}};
  for (const auto& [condition, expected] : {std::pair{"region = 'EU'", 1},
                                            {"region = 'US'", 1},
                                            {"lower(region) = 'eu'", 2},
                                            {"id = 7", 2}}) {
    COTERIE_TRY(plan, servers.sql(east, fmt::format(R"(
      SELECT concat(node ->> 'Node Type', ' on ', node ->> 'Relation Name') FROM jsonb_path_query(
        plan($$SELECT * FROM customers WHERE {}$$), 'strict $.** ? (exists (@."Relation Name"))') node)",
                                                    condition)));
    const std::vector<std::string_view> scans = lab::split_at(plan, '\n');
    table.lines.push_back({condition, fmt::format("{}", fmt::join(scans, ", "))});
    outcome.rows.push_back(real::row(
        example(lab::counted(fmt::format("partitions read for {}", condition), scans.size(),
                             expected, "", expected == 1 ? "pruned" : "cannot be pruned"))));
  }
  outcome.tables.push_back(std::move(table));
  return {};
}

Result<void> add_bytes_read(const Servers& servers, lab::Outcome& outcome) {
  COTERIE_TRY(pages, servers.numbers(east, R"(
    VACUUM FULL whole;
    SELECT pages('SELECT max(name) FROM whole'), pages('SELECT max(name) FROM names');)",
                                     2));
  outcome.tables.push_back(
      {"PostgreSQL: what a query for all names reads",
       {"table", "pages", "bytes"},
       {{"with all columns", std::to_string(pages[0]), lab::rounded_size(pages[0] * page_bytes)},
        {"without the profiles", std::to_string(pages[1]),
         lab::rounded_size(pages[1] * page_bytes)}}});
  // A row with its header and pointer has at most 48 bytes without the profile, and over 440 with
  // it. One page is added for rounding up.
  const auto pages_max = pages[0] * 48 / 440 + 1;
  outcome.rows.push_back(
      real::row(example(lab::bounded("pages read for the names alone", lab::Row::Claim::at_most,
                                     pages[1], pages_max, "", "48 of a row's 440 bytes"))));
  return {};
}

struct Attempt {
  const char* what;
  const char* script;
  const char* refusal;  // a part of the message
};

constexpr Attempt attempts[] = {
    {"Alice's address again", "INSERT INTO users VALUES (3, 'Eve', 'alice@example.com')", "unique"},
    {"a user without a name", "INSERT INTO users VALUES (3, NULL, 'eve@example.com')", "not-null"},
    {"a user, then a stray post",
     "BEGIN; INSERT INTO users VALUES (3, 'Eve', 'eve@example.com'); INSERT INTO posts VALUES (9); "
     "COMMIT",
     "foreign key"},
    {"a key on the split table", "ALTER TABLE customers ADD UNIQUE (id)", "partitioning columns"},
    {"... with the region in it", "ALTER TABLE customers ADD UNIQUE (id, region)",
     "partitioned table"},
    {"a foreign key to the west", "CREATE TABLE bills (id int REFERENCES customers_us (id))",
     "not a table"},
    {"PREPARE on the east",
     "BEGIN; UPDATE west_accounts SET balance = 0 WHERE id = 0; PREPARE TRANSACTION 'x'",
     "cannot PREPARE"}};

Result<void> add_refusals(const Servers& servers, lab::Outcome& outcome) {
  COTERIE_CHECK(servers.sql(east, R"(
    CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL, email text UNIQUE);
    CREATE TABLE posts (author int REFERENCES users);
    INSERT INTO users VALUES (1, 'Alice', 'alice@example.com'), (2, 'Bob', 'bob@example.com');)"));
  lab::Table table{"PostgreSQL: what it refuses", {"attempt", "answer"}};
  uint64_t unexpected = 0;
  for (const Attempt& one : attempts) {
    const Result<std::string> done = servers.sql(east, one.script);
    if (!done && done.error().fault != Fault::refused) return std::unexpected(done.error());
    const std::string answer = done ? "accepted" : done.error().message;
    unexpected += answer.find(one.refusal) == std::string::npos ? 1 : 0;
    // A name at the end only makes the line too long.
    table.lines.push_back(
        {one.what, answer.substr(0, answer.ends_with('"') ? answer.rfind(" \"") : answer.size())});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("attempts that were not refused", unexpected, "see the table"));
  COTERIE_TRY(users, servers.numbers(east, "SELECT count(*) FROM users", 1));
  outcome.rows.push_back(real::row(
      example(lab::counted("users after these attempts", users[0], 2, "", "all or nothing"))));
  return {};
}

}  // namespace

Result<Damage> run_work(const Servers& servers, const Work& work, const Design& design) {
  COTERIE_CHECK(build(servers, work, design));
  COTERIE_CHECK(design.two_phases ? transfer_in_two_phases(servers, work)
                                  : transfer_through_foreign_tables(servers, work));
  std::string script;
  for (const uint64_t id : work.moves) script += fmt::format("CALL move({});\n", id);
  script += std::string(count_missed) + despite_errors;
  for (const Customer& one : work.repeats) {
    script +=
        fmt::format("BEGIN; {} INSERT INTO customers VALUES ({}, 'name {}', '{}'); COMMIT;\n",
                    design.directory ? fmt::format("INSERT INTO ids VALUES ({});", one.id) : "",
                    one.id, one.name, region_name(one.region));
  }
  for (const uint64_t id : work.orders)
    script += fmt::format("INSERT INTO orders VALUES ({});\n", id);
  script += fmt::format(R"(
    SELECT count(*) - count(DISTINCT id) FROM customers;
    SELECT count(*) FROM orders WHERE customer NOT IN (SELECT id FROM customers);
    CREATE VIEW joined AS SELECT names.id, names.name, profile FROM names JOIN profiles USING ({});
    CREATE VIEW original AS SELECT id, name, profile FROM whole;
    SELECT count(*) FROM ((TABLE joined EXCEPT ALL TABLE original)
                UNION ALL (TABLE original EXCEPT ALL TABLE joined)) different;
    SELECT count(*) FROM accounts JOIN west_accounts USING (id)
    WHERE accounts.balance + west_accounts.balance <> 200;)",
                        design.key_in_both ? "id" : "name");
  COTERIE_TRY(counts, servers.numbers(east, script, 5));
  return Damage{counts[0], counts[1], counts[2], counts[3], counts[4]};
}

Result<void> measure_split(const Servers& servers, const Work& work, const Design& design,
                           lab::Outcome& outcome) {
  COTERIE_TRY(careless, run_work(servers, work, Design::careless()));
  COTERIE_TRY(damage, run_work(servers, work, design));
  const Damage model_careless = simulate(work, Design::careless()), model = simulate(work, design);
  lab::Table table{"PostgreSQL: the same work", {"", "without precautions", "this lab's design"}};
  uint64_t different = 0;
  for (const DamageKind& kind : damage_kinds) {
    table.lines.push_back(
        {kind.name, std::to_string(careless.*kind.count), std::to_string(damage.*kind.count)});
    outcome.rows.push_back(real::row(lab::counted(fmt::format("PostgreSQL: {}", kind.name),
                                                  damage.*kind.count, 0, "", kind.precaution)));
    different += careless.*kind.count != model_careless.*kind.count ? 1 : 0;
    different += damage.*kind.count != model.*kind.count ? 1 : 0;
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("counts that differ from the model's", different, "the same work"));
  COTERIE_CHECK(add_plans(servers, outcome));
  COTERIE_CHECK(add_bytes_read(servers, outcome));
  return add_refusals(servers, outcome);
}

}  // namespace coterie::labs::tabular
