// A state with three small hashes and an index `i` of them.
#pragma once

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {

class Search : public ::testing::Test {
 protected:
  Search() {
    log_.acknowledge_all = true;
    run("hset a t red,Blue n 1 g 10,50", {"w", "The dogs are running"});
    EXPECT_EQ(run("ft.create i SCHEMA t TAG w TEXT n NUMERIC INDEXMISSING g GEO"), "+OK");
    run("hset b t green n 2 g 10.1,50", {"w", "a dog runs, and a dog barks"});
    run("hset c t x|y", {"w", "Über cats"});
  }

  ReplyValue ask(const std::string& line, const LogDriver::Words& more = {}) {
    LogDriver::Words words = words_of(line);
    words.insert(words.end(), more.begin(), more.end());
    return log_.reply_to(words).as_protocol(2);
  }
  std::string run(const std::string& line, const LogDriver::Words& more = {}) {
    return ask(line, more).shown();
  }
  // The names of the keys, or the error.
  std::string found(const std::string& query, const std::string& parameter = "") {
    const ReplyValue reply = ask("ft.search i", {query, "NOCONTENT", "SORTBY", "n", "DIALECT", "2",
                                                 "PARAMS", "2", "p", parameter});
    std::string keys = reply.text;
    for (size_t i = 1; i < reply.elements.size(); ++i) keys += reply.elements[i].text;
    return keys;
  }
  void fill(int keys) {
    for (int i = 0; i < keys; ++i)
      run("hset",
          {"k" + std::to_string(i), "m", std::to_string(i), "rest", std::string(4'000, 'x')});
  }

  Random random_{1};
  SessionDriver log_;
};

}  // namespace coterie::state
