// Reads the JSON with which a node replies. These functions throw for a reply of another form.
#pragma once

#include <cstdint>
#include <vector>

#include <boost/json.hpp>

namespace coterie::cli {

inline uint64_t json_count(const boost::json::value& value) {
  return value.is_null() ? 0 : value.to_number<uint64_t>();
}

template <class Read>
auto json_list(const boost::json::value& array, Read read) {
  std::vector<decltype(read(array))> items;
  items.reserve(array.as_array().size());
  for (const boost::json::value& item : array.as_array()) items.push_back(read(item));
  return items;
}

}  // namespace coterie::cli
