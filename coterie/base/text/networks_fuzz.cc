// Any text as an address and as an allow-list. An address means what it means to the C library, and
// a list that was read is written in a form that reads the same.
#include <arpa/inet.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/networks.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto address = IpAddress::parse(text);
  const std::string as_v6 = text.find(':') == text.npos ? "::ffff:" + text : text;
  IpAddress expected;
  const bool valid = text.find_first_of(".:") != text.npos && text.find('\0') == text.npos &&
                     inet_pton(AF_INET6, as_v6.c_str(), expected.bytes.data()) == 1;
  COTERIE_ASSERT(address.has_value() == valid);
  COTERIE_ASSERT(!valid || (*address == expected && IpAddress::parse(address->text()) == address));

  const auto list = AllowList::parse(text);
  COTERIE_ASSERT(list || list.error().message.find_first_of("\r\n") == text.npos);
  if (!list) return 0;
  COTERIE_ASSERT(AllowList::parse(list->text()) == *list);
  COTERIE_ASSERT(!address || list->allows(*address));
  static_cast<void>(list->allows_remote(text));
  return 0;
}
