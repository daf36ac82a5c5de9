// Tickets are found however many have come after them.
#include "coterie/server/node/messages/ticket_table.h"

#include <gtest/gtest.h>

namespace coterie::node {
namespace {

TEST(TicketTable, KeepsThoseWhosePlaceIsNeededAgain) {
  constexpr Ticket last = 3 * TicketTable<uint64_t>::places;
  TicketTable<uint64_t> table;
  for (Ticket ticket = 1; ticket <= last; ++ticket) {
    ASSERT_EQ(table.find(ticket), nullptr);
    table.insert(ticket, ticket * 7);
  }
  for (Ticket ticket = last; ticket > 0; --ticket) {
    ASSERT_NE(table.find(ticket), nullptr);
    ASSERT_EQ(*table.find(ticket), ticket * 7);
    table.erase(ticket);
    ASSERT_EQ(table.find(ticket), nullptr);
  }
  EXPECT_EQ(table.find(0), nullptr);
}

}  // namespace
}  // namespace coterie::node
