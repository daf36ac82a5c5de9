// Tickets are found however many have come after them.
#include "coterie/server/connection/clients/ticket_table.h"

#include <gtest/gtest.h>

namespace coterie::server {
namespace {

TEST(TicketTable, KeepsThoseWhosePlaceIsNeededAgain) {
  constexpr node::Ticket last = 3 * TicketTable<uint64_t>::places;
  TicketTable<uint64_t> table;
  for (node::Ticket ticket = 1; ticket <= last; ++ticket) {
    ASSERT_EQ(table.find(ticket), nullptr);
    table.insert(ticket, ticket * 7);
  }
  for (node::Ticket ticket = last; ticket > 0; --ticket) {
    ASSERT_NE(table.find(ticket), nullptr);
    ASSERT_EQ(*table.find(ticket), ticket * 7);
    table.erase(ticket);
    ASSERT_EQ(table.find(ticket), nullptr);
  }
  EXPECT_EQ(table.find(0), nullptr);
}

}  // namespace
}  // namespace coterie::server
