// The body of an entry of commands: sections, one after the other. A section is what one session asked
// for in one turn; its node encodes it once, and the leader puts the very bytes into an entry.
// Little-endian (docs/formats/batch.md):
//
//   section    u64 session (0: the leader's own)  u64 first_number  u64 acknowledged  u32 count  u32
//   size_bytes of what follows
//            then `count` commands; the i-th has number first_number + i. Replies up to
//            `acknowledged` may be dropped.
//   command  u32 size_bytes of what follows  u16 command number  u8 db  u8 has_caller  u32 argc
//            argc times u32 end offset of the argument in the bytes that follow; the bytes
//            if has_caller is 1 (from feature level 6 on): u32 user, u32 login
//
// SectionView and CommandView are gateways: check() faces bytes from outside; after it the accessors
// assume.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"

namespace coterie::state {

inline constexpr size_t section_header_bytes = 32;
inline constexpr uint32_t batch_arguments_max = 1u << 23;  // of one command
inline constexpr uint8_t databases = 16;

// For whom a command is executed (server/state/acl/users.h). The initial value stands for the default
// user of a cluster that has never locked it, and takes no bytes.
struct Caller {
  static constexpr uint32_t confirmed = UINT32_MAX;

  uint32_t user = 0;  // Account::id
  // Users::serial() as the node knew it when it accepted the login, or `confirmed` once the node
  // knows that it was not behind then.
  uint32_t login = 0;

  bool operator==(const Caller&) const = default;
};

namespace batch_detail {
// Offsets of the fields of a command.
inline constexpr size_t size_field_bytes = 4;
inline constexpr size_t command_at = 4, db_at = 6, has_caller_at = 7, argc_at = 8, ends_at = 12;
inline constexpr size_t caller_bytes = 8;
}  // namespace batch_detail

// One command, looked at in place. Arguments do not include the command's name.
class CommandView {
 public:
  // `bytes`: from the u32 size on; may be longer. Fault::corrupt when it is not a whole command
  // with a db < databases. An unknown command number passes: apply answers it with an error.
  static Result<CommandView> check(std::string_view bytes);
  // REQUIRES: `bytes` begin with a command that has passed check(), or comes from encode_command()
  static CommandView trusted(std::string_view bytes) {
    return CommandView(
        {bytes.data(), batch_detail::size_field_bytes + load_le<uint32_t>(bytes.data())});
  }
  CommandView() = default;  // only to be assigned to

  uint16_t command() const { return field<uint16_t>(batch_detail::command_at); }
  uint8_t db() const { return field<uint8_t>(batch_detail::db_at); }
  uint32_t argc() const { return field<uint32_t>(batch_detail::argc_at); }
  Caller caller() const {
    if (bytes_[batch_detail::has_caller_at] == 0) return {};
    const size_t at = bytes_.size() - batch_detail::caller_bytes;
    return {field<uint32_t>(at), field<uint32_t>(at + sizeof(uint32_t))};
  }
  // REQUIRES: i < argc()
  std::string_view arg(uint32_t i) const {
    COTERIE_ASSERT(i < argc());
    const uint32_t begin = i == 0 ? 0 : end_of(i - 1);
    return {arguments() + begin, end_of(i) - begin};
  }
  void args(std::vector<std::string_view>& out) const;  // all of them; what was in `out` is dropped
  size_t size_bytes() const { return bytes_.size(); }   // the whole encoding, its size included
  std::string_view bytes() const { return bytes_; }

 private:
  explicit CommandView(std::string_view bytes) : bytes_(bytes) {}
  template <class T>
  T field(size_t at) const {
    return load_le<T>(bytes_.data() + at);
  }
  uint32_t end_of(uint32_t i) const {
    return field<uint32_t>(batch_detail::ends_at + i * sizeof(uint32_t));
  }
  const char* arguments() const {
    return bytes_.data() + batch_detail::ends_at + argc() * sizeof(uint32_t);
  }

  std::string_view bytes_;
};

// Appends the encoding of one command. Returns its size.
size_t encode_command(PayloadBuilder& out, uint16_t command, uint8_t db,
                      std::span<const std::string_view> args, Caller caller = {});

struct SectionHeader {
  SessionId session;
  uint64_t first_number = 0;
  uint64_t acknowledged = 0;
  uint32_t count = 0;
};

// Appends a section header for `commands_bytes` of commands that the caller appends next.
void encode_section_header(PayloadBuilder& out, const SectionHeader& header, size_t commands_bytes);

class SectionView {
 public:
  // `bytes` may be longer than the section. Checks every command in it.
  static Result<SectionView> check(std::string_view bytes);

  SectionHeader header() const;
  size_t size_bytes() const;
  std::string_view bytes() const;
  // Calls visit(number, command) in order.
  template <class Visit>
  void each(Visit&& visit) const {
    uint64_t number = header().first_number;
    for (std::string_view rest = bytes_.substr(section_header_bytes); !rest.empty();) {
      const CommandView command = CommandView::trusted(rest);
      rest.remove_prefix(command.size_bytes());
      visit(number++, command);
    }
  }

 private:
  explicit SectionView(std::string_view bytes) : bytes_(bytes) {}
  std::string_view bytes_;
};

// Calls visit for each section of an entry's body; stops and returns Fault::corrupt at a malformed
// one.
Result<void> each_section(std::string_view body,
                          const std::function<void(const SectionView&)>& visit);

}  // namespace coterie::state
