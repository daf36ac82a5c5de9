// The same records in the server's binary form (base/codec.h) and as JSON (Boost.JSON, through its
// tree of values, as most programs do it). See real.h.
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/labs/21-calls/real.h"

namespace coterie::labs::remote_calls {

namespace {

namespace json = boost::json;

constexpr size_t records = 10'000;

struct Account {
  int64_t id = 0;
  std::string owner;
  int64_t balance_cents = 0;
  int64_t updated_ms = 0;
  bool active = false;
  bool operator==(const Account&) const = default;
};

Payload to_json(const Account& account) {
  return Payload::copy_of(json::serialize(json::object{{"id", account.id},
                                                       {"owner", account.owner},
                                                       {"balance_cents", account.balance_cents},
                                                       {"updated_ms", account.updated_ms},
                                                       {"active", account.active}}));
}

// REQUIRES: the bytes are from to_json()
Result<Account> from_json(const Payload& bytes) {
  const json::value value = json::parse(bytes.view());
  return Account{value.at("id").as_int64(), std::string(value.at("owner").as_string()),
                 value.at("balance_cents").as_int64(), value.at("updated_ms").as_int64(),
                 value.at("active").as_bool()};
}

struct Encoding {
  const char* name;
  Payload (*encode)(const Account&);
  Result<Account> (*decode)(const Payload&);
};

std::vector<Account> example_accounts() {
  Random random(1);
  std::vector<Account> accounts(records);
  for (Account& account : accounts) {
    account.id = random.between(1, 9'999'999);
    account.owner = fmt::format("user-{}", account.id);
    account.balance_cents = random.between(-100'000, 10'000'000);
    account.updated_ms = random.between(1'700'000'000'000, 1'800'000'000'000);
    account.active = random.chance(0.9);
  }
  return accounts;
}

}  // namespace

Result<void> measure_encodings(lab::Outcome& outcome) {
  const std::vector<Account> accounts = example_accounts();
  lab::Table table{"Measured: a record of five fields", {"", "size", "encode", "decode"}};
  uint64_t changed = 0;
  for (const Encoding& encoding : {Encoding{"binary", to_wire<Account>, from_wire<Account>},
                                   Encoding{"JSON", to_json, from_json}}) {
    std::vector<Payload> messages(records);
    const auto encode_all = [&]() -> Result<double> {
      const real::Stopwatch watch;
      for (size_t i = 0; i < records; ++i) messages[i] = encoding.encode(accounts[i]);
      return watch.seconds() / records;
    };
    const auto decode_all = [&]() -> Result<double> {
      const real::Stopwatch watch;
      for (size_t i = 0; i < records; ++i) {
        COTERIE_TRY(account, encoding.decode(messages[i]));
        changed += account == accounts[i] ? 0 : 1;
      }
      return watch.seconds() / records;
    };
    COTERIE_TRY(encode, real::repeat(encode_all));
    COTERIE_TRY(decode, real::repeat(decode_all));
    double bytes = 0;
    for (const Payload& message : messages) bytes += static_cast<double>(message.size());
    table.lines.push_back({encoding.name, lab::rounded_size(bytes / records),
                           lab::rounded_time(encode.median), lab::rounded_time(decode.median)});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("real records that an encoding changed", changed, "all fields are compared"));
  return {};
}

}  // namespace coterie::labs::remote_calls
