// See command_table.h.
#include "coterie/server/state/execution/command_table.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

template <class Word>
uint64_t folded(const char* bytes) {
  Word word;
  std::memcpy(&word, bytes, sizeof word);
  return word | 0x2020202020202020ULL;
}

bool names_a_command(std::string_view name) {
  return !name.empty() && name.size() <= CommandTable::name_bytes_max &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
                  c == '.';
         });
}

// Others carry it out: the state machine only knows that there is such a command, and perhaps
// some of its subcommands.
bool known_by_name_alone(const CommandDefinition& command) {
  return command.kind == CommandClass::connection && command.local == nullptr;
}

static_assert(acl_bloom == 1u << (std::size(acl::category_names) - 1));

uint32_t category_of(Family family) {
  if (family == Family::pubsub) return 0;  // the flag decides: PUBSUB HELP is not in it
  if (family == Family::generic) return acl_keyspace;
  if (family == Family::sorted_set) return acl_sortedset;
  if (family == Family::transactions) return acl_transaction;
  return acl::category_bit(name_of(family));
}

}  // namespace

CommandTable::CommandTable(std::span<const Part> parts, const CommandTable* beneath) {
  if (beneath != nullptr) all_ = beneath->all_;
  for (const Part part : parts) {
    for (const CommandDefinition& command : part) add(command);
  }
  for (const CommandDefinition* command : all_) {
    add_number(*command);
    for (const CommandDefinition& subcommand : command->subcommands) add_number(subcommand);
  }
  index_names();
  categories_by_number_.reserve(by_number_.size());
  for (const CommandDefinition* command : by_number_)
    categories_by_number_.push_back(command != nullptr ? derive_categories(*command) : 0);
}

uint32_t CommandTable::derive_categories(const CommandDefinition& command) const {
  const CommandDefinition& outer = command.name_words == 1 ? command : outer_of(command);
  uint32_t all = command.categories != 0 ? command.categories : outer.categories;
  if (all == 0 && command.subcommands.empty()) all = category_of(outer.family);
  if (command.has(flag_readonly) && (all & acl_scripting) == 0) all |= acl_read;
  if (command.has(flag_write)) all |= acl_write;
  if (command.has(flag_pubsub)) all |= acl_pubsub;
  if (command.has(flag_admin)) all |= acl_admin | acl_dangerous;
  if (command.has(flag_blocking)) all |= acl_blocking;
  return all | (command.has(flag_fast) ? acl_fast : acl_slow);
}

void CommandTable::add(const CommandDefinition& command) {
  COTERIE_ASSERT(command.number > 0 && names_a_command(command.name));
  const auto place = std::lower_bound(
      all_.begin(), all_.end(), &command,
      [](const CommandDefinition* a, const CommandDefinition* b) { return a->number < b->number; });
  if (place == all_.end() || (*place)->number != command.number) {
    all_.insert(place, &command);
  } else {
    COTERIE_ASSERT(known_by_name_alone(**place) && (*place)->name == command.name);
    *place = &command;
  }
}

void CommandTable::add_number(const CommandDefinition& command) {
  if (command.number == 0) return;
  if (by_number_.size() <= command.number) by_number_.resize(command.number + size_t{1});
  COTERIE_ASSERT(by_number_[command.number] == nullptr);
  by_number_[command.number] = &command;
}

void CommandTable::index_names() {
  slots_.resize(64);
  while (slots_.size() < 4 * all_.size()) slots_.resize(2 * slots_.size());
  for (const CommandDefinition* command : all_) {
    if (command->kind == CommandClass::internal) continue;
    COTERIE_ASSERT(find(command->name) == nullptr);
    const PackedName name = pack(command->name);
    size_t place = place_of(name);
    while (slots_[place].command != nullptr) place = (place + 1) % slots_.size();
    const bool letters = std::all_of(command->name.begin(), command->name.end(),
                                     [](char c) { return c >= 'a' && c <= 'z'; });
    slots_[place] = {name, letters && name.size <= 2 * sizeof(uint64_t), command};
  }
}

CommandTable::PackedName CommandTable::pack(std::string_view name) {
  const char* first = name.data();
  const char* end = first + name.size();
  const auto size = static_cast<uint32_t>(name.size());
  if (size >= 8) return {folded<uint64_t>(first), folded<uint64_t>(end - 8), size};
  if (size >= 4) return {folded<uint32_t>(first), folded<uint32_t>(end - 4), size};
  return {folded<uint8_t>(first) << 8 | folded<uint8_t>(first + size / 2), folded<uint8_t>(end - 1),
          size};
}

size_t CommandTable::place_of(const PackedName& name) const {
  const uint64_t mixed = (name.low ^ (name.high * 0x9e3779b97f4a7c15ULL)) * 0xbf58476d1ce4e5b9ULL;
  return static_cast<size_t>(mixed >> 32) & (slots_.size() - 1);
}

const CommandDefinition* CommandTable::find(std::string_view name) const {
  if (name.empty() || name.size() > name_bytes_max) return nullptr;
  const PackedName packed = pack(name);
  for (size_t place = place_of(packed);; place = (place + 1) & (slots_.size() - 1)) {
    const Slot& slot = slots_[place];
    if (slot.command == nullptr) return nullptr;
    if (slot.name == packed && (slot.exact || same_word(name, slot.command->name)))
      return slot.command;
  }
}

const CommandDefinition* CommandTable::find(std::span<const std::string_view> words) const {
  const CommandDefinition* command = words.empty() ? nullptr : find(words[0]);
  if (command == nullptr || command->subcommands.empty() || words.size() == 1) return command;
  const CommandDefinition* subcommand = find_subcommand(*command, words[1]);
  return subcommand != nullptr ? subcommand : command;
}

const CommandDefinition* find_subcommand(const CommandDefinition& command, std::string_view name) {
  for (const CommandDefinition& subcommand : command.subcommands) {
    if (same_word(name, subcommand.name.substr(command.name.size() + 1))) return &subcommand;
  }
  return nullptr;
}

}  // namespace coterie::state
