// The clients that read a frozen copy, while memory is short.
#include <gmock/gmock.h>

#include "coterie/server/connection/clients/rdb_transfer.h"
#include "coterie/server/connection/testing/test_answers.h"

namespace coterie::server {
namespace {

struct ExportingNode : StateNode {
  void ask_for_file() {
    EXPECT_EQ(reader.call({"REPLCONF", "capa", "eof", "rdb-only", "1"}), "+OK\r\n");
    reader.ask({"SYNC"});
    gateway.run_until_idle(hub);
  }
  bool is_sending() { return reader.connection().info().rdb_transfer->under_way(); }

  TestClient reader{hub};
};

TEST(RdbTransfer, IsRefusedUnderCriticalPressure) {
  ExportingNode exporting;
  exporting.gateway.pressure = node::MemoryPressure::critical;
  exporting.ask_for_file();
  EXPECT_THAT(exporting.reader.take(),
              ::testing::StartsWith("-TRYAGAIN this node is short of memory"));
}

TEST(RdbTransfer, EndsWhenTheNodeDropsItsCopy) {
  ExportingNode exporting;
  exporting.gateway.pressure = node::MemoryPressure::high;
  exporting.ask_for_file();
  ASSERT_TRUE(exporting.is_sending());
  ASSERT_FALSE(exporting.gateway.drop_export.expired());
  (*exporting.gateway.drop_export.lock())();
  exporting.hub.turn({});
  EXPECT_TRUE(exporting.gateway.drop_export.expired());
  EXPECT_FALSE(exporting.is_sending());
  EXPECT_TRUE(exporting.reader.closed());
}

TEST(BackupClient, IsServedWhileTheWritersWait) {
  FakeNode busy;
  TestClient backup(busy.hub), other(busy.hub);
  backup.connection().info().reads_backup = true;
  busy.gateway.pending = UINT64_MAX;
  busy.hub.turn({});
  EXPECT_FALSE(other.connection().wants_input());
  EXPECT_TRUE(backup.connection().wants_input());
  EXPECT_EQ(backup.call({"PING"}), "+PONG\r\n");
}

}  // namespace
}  // namespace coterie::server
