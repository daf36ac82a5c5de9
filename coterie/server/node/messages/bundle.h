// A bundle is one frame that holds several (docs/formats/frame.md#bundles).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "coterie/base/payload.h"

namespace coterie::node {

inline constexpr char bundle_kind = 7;

inline bool is_bundle(const Payload& frame) { return frame.view().starts_with(bundle_kind); }
// What precedes frames of these sizes.
Payload encode_bundle_head(std::span<const uint32_t> sizes);
// The frames are slices of `bundle`. None: it is malformed.
std::optional<std::vector<Payload>> open_bundle(const Payload& bundle);

}  // namespace coterie::node
