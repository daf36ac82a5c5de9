// See warning.h.
#include "coterie/client/warning.h"

#include <atomic>
#include <cstdio>

namespace coterie::client {

namespace {

std::atomic<WarningHandler> warning_handler = nullptr;

// Takes no lock, which a child could inherit from another thread. Once the table is full, warnings
// repeat.
bool is_new_warning(const std::string& text) {
  static std::atomic<size_t> hashes[100];
  const size_t hash = std::hash<std::string>()(text) | 1;
  for (std::atomic<size_t>& slot : hashes) {
    size_t found = 0;
    if (slot.compare_exchange_strong(found, hash)) return true;
    if (found == hash) return false;
  }
  return true;
}

}  // namespace

void set_warning_handler(WarningHandler handler) { warning_handler = handler; }

void warn(const std::string& text) {
  if (const WarningHandler handler = warning_handler) return handler(text);
  if (is_new_warning(text)) std::fputs(("coterie: warning: " + text + "\n").c_str(), stderr);
}

}  // namespace coterie::client
