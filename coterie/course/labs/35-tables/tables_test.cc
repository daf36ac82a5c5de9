// The model against PostgreSQL, under each mistake. Skipped where PostgreSQL is not installed.
#include <csignal>
#include <filesystem>

#include <gtest/gtest.h>

#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/labs/35-tables/real.h"
#include "coterie/course/labs/35-tables/real_servers.h"
#include "coterie/os/process.h"

namespace coterie::labs::tabular {

TEST(Tables, TheWayBackFromTheRemotePartitionLosesARowForGood) {
  const Work work{{{0, 0, east}}, {0, 0, 0}, {}, {}, {}};
  EXPECT_EQ(missed_after(work, 1, false), 0u);
  EXPECT_EQ(missed_after(work, 2, false), 1u);
  EXPECT_EQ(missed_after(work, 3, false), 1u);
  EXPECT_EQ(missed_after(work, 3, true), 0u);
}

class TablesOnPostgres : public ::testing::Test {
 protected:
  void SetUp() override {
    auto started = Servers::start();
    if (!started && started.error().fault == Fault::not_found)
      GTEST_SKIP() << started.error().message;
    ASSERT_TRUE(started) << started.error().message;
    servers_ = std::move(*started);
  }

  std::unique_ptr<Servers> servers_;
  Random random_{5};
  Work work_ = draw_work(200, 0.5, 150, random_);
};

TEST_F(TablesOnPostgres, EachMistakeDoesItsOwnDamageAsInTheModel) {
  size_t mistake = 0;
  for (bool Design::*precaution : {&Design::check, &Design::directory, &Design::foreign_key,
                                   &Design::key_in_both, &Design::two_phases}) {
    Design design;
    design.*precaution = false;
    const Result<Damage> damage = run_work(*servers_, work_, design);
    ASSERT_TRUE(damage) << damage.error().message;
    EXPECT_EQ(*damage, simulate(work_, design)) << damage_kinds[mistake].name;
    for (const DamageKind& kind : damage_kinds)
      EXPECT_EQ((*damage).*kind.count > 0, &kind == &damage_kinds[mistake]) << kind.name;
    mistake += 1;
  }
}

TEST_F(TablesOnPostgres, AllMeasurementsAreAsExpected) {
  const std::string folder = servers_->folder();
  servers_.reset();
  EXPECT_FALSE(std::filesystem::exists(folder));
  lab::Outcome outcome;
  measure(5, work_, {}, outcome);
  for (const lab::Row& row : outcome.rows)
    EXPECT_TRUE(row.ok()) << row.name << ": " << row.measured << "; " << row.reference;
  EXPECT_EQ(outcome.tables.size(), 7u);
}

TEST_F(TablesOnPostgres, AKilledLabLeavesNoServerAndNoFileBehind) {
  real::SocketPair pair = real::unix_pair().value();
  const auto owner = real::Worker::start([&]() -> Result<void> {
    COTERIE_TRY(servers, Servers::start());
    COTERIE_TRY(pid,
                servers->sql(west, "SELECT split_part(pg_read_file('postmaster.pid'), E'\\n', 1)"));
    COTERIE_CHECK(pair.server.send(pid + servers->folder()));
    raise(SIGKILL);
    return {};
  });
  pair.server.close();
  pair.client.set_patience(seconds(300));  // for the start of two servers on a busy machine
  std::string told(4096, 0);
  told.resize(pair.client.receive_some(told).value());
  ASSERT_FALSE(told.empty());
  const os::ProcessId server = os::identify(static_cast<int64_t>(numbers_in(told)[0]));
  EXPECT_TRUE(os::wait_for_end(server, seconds(60)));
  EXPECT_FALSE(pair.client.receive_value<char>());  // until the last of its workers has ended
  EXPECT_FALSE(std::filesystem::exists(told.substr(told.find('/'))));
}

}  // namespace coterie::labs::tabular
