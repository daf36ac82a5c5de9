// See batch.h.
#include "coterie/server/state/format/batch.h"

#include "coterie/base/assert.h"

namespace coterie::state {

namespace {

using namespace batch_detail;

// Offsets of the fields of a section.
constexpr size_t first_number_at = 8, acknowledged_at = 16, count_at = 24, section_size_at = 28;

// What is wrong with the command that `bytes` begin with; nullptr: nothing.
inline const char* fault_of_command(std::string_view bytes) {
  if (bytes.size() < ends_at) return "command shorter than its header";
  const uint64_t size_bytes = uint64_t{load_le<uint32_t>(bytes.data())} + size_field_bytes;
  if (size_bytes < ends_at || size_bytes > bytes.size()) return "command with an impossible size";
  if (load_le<uint8_t>(bytes.data() + db_at) >= databases)
    return "command for a database that does not exist";
  const uint64_t has_caller = load_le<uint8_t>(bytes.data() + has_caller_at);
  const uint64_t fixed_bytes = ends_at + has_caller * caller_bytes;
  if (has_caller > 1 || fixed_bytes > size_bytes) return "command with a malformed caller";
  const uint64_t argc = load_le<uint32_t>(bytes.data() + argc_at);
  if (argc > batch_arguments_max || argc * sizeof(uint32_t) > size_bytes - fixed_bytes)
    return "command with an impossible number of arguments";
  const uint64_t arguments_bytes = size_bytes - fixed_bytes - argc * sizeof(uint32_t);
  uint32_t last_end = 0;
  for (uint64_t i = 0; i < argc; ++i) {
    const auto end = load_le<uint32_t>(bytes.data() + ends_at + i * sizeof(uint32_t));
    if (end < last_end) return "command whose arguments overlap";
    last_end = end;
  }
  return last_end == arguments_bytes ? nullptr : "command whose arguments do not fill it";
}

}  // namespace

Result<CommandView> CommandView::check(std::string_view bytes) {
  if (const char* fault = fault_of_command(bytes)) return fail(Fault::corrupt, fault);
  return trusted(bytes);
}

void CommandView::args(std::vector<std::string_view>& out) const {
  const uint32_t count = argc();
  out.resize(count);
  const char* const first = arguments();
  uint32_t begin = 0;
  for (uint32_t i = 0; i < count; ++i) {
    const uint32_t end = end_of(i);
    out[i] = {first + begin, end - begin};
    begin = end;
  }
}

size_t encode_command(PayloadBuilder& out, uint16_t command, uint8_t db,
                      std::span<const std::string_view> args, Caller caller) {
  COTERIE_ASSERT(db < databases && args.size() <= batch_arguments_max);
  size_t arguments_bytes = 0;
  for (std::string_view arg : args) arguments_bytes += arg.size();
  const bool has_caller = caller != Caller{};
  const size_t size_bytes =
      ends_at + args.size() * sizeof(uint32_t) + arguments_bytes + (has_caller ? caller_bytes : 0);
  COTERIE_ASSERT(size_bytes <= payload_bytes_max);
  char* place = out.extend(size_bytes);
  store_le(place, static_cast<uint32_t>(size_bytes - size_field_bytes));
  store_le(place + command_at, command);
  store_le(place + db_at, db);
  store_le(place + has_caller_at, static_cast<uint8_t>(has_caller));
  store_le(place + argc_at, static_cast<uint32_t>(args.size()));
  char* ends = place + ends_at;
  char* at = ends + args.size() * sizeof(uint32_t);
  uint32_t end = 0;
  for (std::string_view arg : args) {
    if (!arg.empty()) std::memcpy(at + end, arg.data(), arg.size());
    end += static_cast<uint32_t>(arg.size());
    store_le(ends, end);
    ends += sizeof(uint32_t);
  }
  if (has_caller) {
    store_le(at + end, caller.user);
    store_le(at + end + sizeof(uint32_t), caller.login);
  }
  return size_bytes;
}

void encode_section_header(PayloadBuilder& out, const SectionHeader& header,
                           size_t commands_bytes) {
  COTERIE_ASSERT(commands_bytes <= payload_bytes_max);
  char* place = out.extend(section_header_bytes);
  store_le(place, header.session.value);
  store_le(place + first_number_at, header.first_number);
  store_le(place + acknowledged_at, header.acknowledged);
  store_le(place + count_at, header.count);
  store_le(place + section_size_at, static_cast<uint32_t>(commands_bytes));
}

Result<SectionView> SectionView::check(std::string_view bytes) {
  if (bytes.size() < section_header_bytes)
    return fail(Fault::corrupt, "block shorter than its header");
  const size_t commands_bytes = load_le<uint32_t>(bytes.data() + section_size_at);
  if (commands_bytes > bytes.size() - section_header_bytes) {
    return fail(Fault::corrupt, "block with an impossible size");
  }
  const SectionView block(bytes.substr(0, section_header_bytes + commands_bytes));
  const SectionHeader header = block.header();
  if (header.first_number > UINT64_MAX - header.count)
    return fail(Fault::corrupt, "block whose numbers overflow");
  std::string_view rest = block.bytes_.substr(section_header_bytes);
  for (uint32_t i = 0; i < header.count; ++i) {
    if (const char* fault = fault_of_command(rest)) return fail(Fault::corrupt, fault);
    rest.remove_prefix(CommandView::trusted(rest).size_bytes());
  }
  if (!rest.empty()) return fail(Fault::corrupt, "block with bytes after its commands");
  return block;
}

SectionHeader SectionView::header() const {
  const char* at = bytes_.data();
  return {SessionId(load_le<uint64_t>(at)), load_le<uint64_t>(at + first_number_at),
          load_le<uint64_t>(at + acknowledged_at), load_le<uint32_t>(at + count_at)};
}

size_t SectionView::size_bytes() const { return bytes_.size(); }
std::string_view SectionView::bytes() const { return bytes_; }

Result<void> each_section(std::string_view body,
                          const std::function<void(const SectionView&)>& visit) {
  while (!body.empty()) {
    COTERIE_TRY(block, SectionView::check(body));
    visit(block);
    body.remove_prefix(block.size_bytes());
  }
  return {};
}

}  // namespace coterie::state
