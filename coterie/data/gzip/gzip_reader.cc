// See gzip_reader.h.
#include "coterie/data/gzip/gzip_reader.h"

#include <fmt/format.h>
#include <isa-l/igzip_lib.h>

namespace coterie {

GzipReader::GzipReader(Input input, std::string name, size_t piece_bytes)
    : input_(std::move(input)),
      name_(std::move(name)),
      piece_(piece_bytes, '\0'),
      state_(std::make_unique<inflate_state>()) {
  isal_inflate_init(state_.get());
  state_->crc_flag = ISAL_GZIP;
}

GzipReader::~GzipReader() = default;

Result<std::string_view> GzipReader::next() {
  const auto damaged = [this](std::string_view how) {
    return fail(Fault::invalid,
                fmt::format("{} is a gzip file that is {}: check it with gzip -t", name_, how));
  };
  inflate_state& state = *state_;
  state.next_out = reinterpret_cast<uint8_t*>(piece_.data());
  state.avail_out = static_cast<uint32_t>(piece_.size());
  while (state.avail_out > 0) {
    if (state.avail_in == 0) {
      COTERIE_TRY(packed, input_());
      state.next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(packed.data()));
      state.avail_in = static_cast<uint32_t>(packed.size());
    }
    const bool has_ended = state.avail_in == 0;
    if (state.block_state == ISAL_BLOCK_FINISH) {
      if (has_ended) break;
      if (*state.next_in == 0) {  // padding, which gzip ignores too
        ++state.next_in;
        --state.avail_in;
        continue;
      }
      isal_inflate_reset(&state);  // another member follows, as after `cat a.gz b.gz`
      state.crc_flag = ISAL_GZIP;
    }
    const uint32_t room = state.avail_out;
    if (isal_inflate(&state) != ISAL_DECOMP_OK) return damaged("damaged");
    if (has_ended && state.avail_out == room && state.block_state != ISAL_BLOCK_FINISH)
      return damaged("cut short");
  }
  return std::string_view(piece_.data(), piece_.size() - state.avail_out);
}

}  // namespace coterie
