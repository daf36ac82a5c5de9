// A fake name service for tests: getaddrinfo() of the test program
// (name_lookup_test.cc).
#pragma once

#include <string>
#include <vector>

namespace coterie::world {

// From now on and until its end, this is what `name` has. No addresses: the service fails for now
// (EAI_AGAIN).
class NamedForTest {
 public:
  NamedForTest(std::string name, std::vector<std::string> addresses);
  ~NamedForTest();
  NamedForTest(const NamedForTest&) = delete;
  NamedForTest& operator=(const NamedForTest&) = delete;

  // Questions for the name wait until `answer`.
  void keep_waiting();
  void answer();

 private:
  const std::string name_;
};

}  // namespace coterie::world
