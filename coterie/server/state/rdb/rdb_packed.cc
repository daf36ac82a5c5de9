// See rdb_packed.h.
#include "coterie/server/state/rdb/rdb_packed.h"

#include <algorithm>

#include "coterie/base/features.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::rdb {

namespace {

constexpr uint64_t count_unknown = 0xffff;
constexpr char end_mark = '\xff';

// The first byte of an element of a listpack. Below these it is a number itself.
enum ListpackMark : uint8_t {
  string_6_bits = 0x80,
  integer_13_bits = 0xc0,
  string_12_bits = 0xe0,
  string_32_bits = 0xf0,
  first_wide_integer = 0xf1,
};
constexpr size_t wide_integer_bytes[] = {2, 3, 4, 8};

// Behind an element of a listpack stands its size, for walking backwards: seven bits a byte.
std::string back_length(uint64_t size, BackLength form) {
  const uint64_t highest = form == BackLength::padded ? size + 1 : size;
  size_t bytes = size < 128 ? 1 : 2;
  while (bytes > 1 && highest >> 7 * bytes != 0) ++bytes;
  std::string digits(1, static_cast<char>(size >> 7 * --bytes));
  while (bytes-- > 0) digits += static_cast<char>(size >> 7 * bytes | 0x80);
  return digits;
}

}  // namespace

PackedReader::PackedReader(Reader& outer, Packing packing)
    : outer_(outer), packing_(packing), bytes_(outer.string()), in_(bytes_) {
  if (packing == Packing::intset) {
    element_bytes_ = in_.little_endian(4);
    announced_ = in_.little_endian(4);
    outer_.require(in_.ok() && (element_bytes_ == 2 || element_bytes_ == 4 || element_bytes_ == 8));
    return;
  }
  in_.require(in_.little_endian(4) == bytes_.size() && bytes_.ends_with(end_mark));
  if (packing == Packing::ziplist) in_.raw(4);  // where the last element begins
  announced_ = in_.little_endian(2);
  if (outer_.require(in_.remaining() > 0)) in_ = Reader(in_.raw(in_.remaining() - 1));
}

bool PackedReader::has_next() {
  if (in_.remaining() > 0) return outer_.ok();
  outer_.require(taken_ == announced_ ||
                 (announced_ == count_unknown && packing_ != Packing::intset));
  return false;
}

std::string PackedReader::string() {
  std::string element = next();
  outer_.count_string(element.size());
  return element;
}

std::string PackedReader::next() {
  if (!outer_.ok()) return {};
  const size_t before = in_.remaining();
  std::string element;
  switch (packing_) {
    case Packing::listpack:
      element = listpack_element();
      take_back_length(before - in_.remaining());
      break;
    case Packing::ziplist:
      element = ziplist_element();
      element_bytes_ = before - in_.remaining();
      break;
    case Packing::intset:
      element = number_of(element_bytes_);
  }
  ++taken_;
  outer_.require(in_.ok());
  return element;
}

void PackedReader::take_back_length(uint64_t size) {
  std::string expected = back_length(size, BackLength::padded);
  if (!in_.comes_next(expected) && !predates(outer_.feature_level(), Old::newer_dumps))
    expected = back_length(size, BackLength::shortest);
  in_.require(in_.raw(expected.size()) == expected);
}

int64_t PackedReader::integer() {
  const auto number = parse_integer(next());
  return outer_.require(number.has_value()) ? *number : 0;
}

std::string PackedReader::listpack_element() {
  const size_t mark = in_.byte();
  if (mark < string_6_bits) return std::to_string(mark);
  if (mark < integer_13_bits) return std::string(in_.raw(mark - string_6_bits));
  if (mark < string_12_bits) {
    const auto bits = static_cast<int>((mark - integer_13_bits) << 8 | in_.byte());
    return std::to_string(bits < 1 << 12 ? bits : bits - (1 << 13));
  }
  if (mark < string_32_bits) return std::string(in_.raw((mark - string_12_bits) << 8 | in_.byte()));
  if (mark == string_32_bits) return std::string(in_.raw(in_.little_endian(4)));
  if (!in_.require(mark - first_wide_integer < std::size(wide_integer_bytes))) return {};
  return number_of(wide_integer_bytes[mark - first_wide_integer]);
}

// The size of the element before, then a string with a length as in a dump, or an integer.
std::string PackedReader::ziplist_element() {
  constexpr struct {
    uint8_t mark, bytes;
  } integers[] = {{0xfe, 1}, {0xc0, 2}, {0xf0, 3}, {0xd0, 4}, {0xe0, 8}};
  constexpr uint8_t long_size = 0xfe, last_string = 0x80, zero = 0xf1, twelve = 0xfd;
  const uint8_t previous = in_.byte();
  in_.require((previous == long_size ? in_.little_endian(4) : previous) == element_bytes_);
  const uint8_t mark = in_.byte();
  if (mark <= last_string) return std::string(in_.raw(in_.length_from(mark)));
  for (const auto& form : integers) {
    if (mark == form.mark) return number_of(form.bytes);
  }
  in_.require(mark >= zero && mark <= twelve);
  return std::to_string(mark - zero);
}

void ListpackWriter::string(std::string_view bytes) {
  if (const auto number = parse_integer(bytes)) return integer(*number);
  const size_t begin = elements_.size();
  if (bytes.size() < 1 << 6) {
    elements_.big_endian(string_6_bits | bytes.size(), 1);
  } else if (bytes.size() < 1 << 12) {
    elements_.big_endian(string_12_bits << 8 | bytes.size(), 2);
  } else {
    elements_.byte(string_32_bits);
    elements_.little_endian(bytes.size(), 4);
  }
  elements_.raw(bytes);
  end_element(begin);
}

void ListpackWriter::integer(int64_t value) {
  const size_t begin = elements_.size();
  const auto bits = static_cast<uint64_t>(value);
  const auto fits = [&](size_t width) { return (value < 0 ? ~bits : bits) >> (width - 1) == 0; };
  if (bits < string_6_bits) {
    elements_.big_endian(bits, 1);
  } else if (fits(13)) {
    elements_.big_endian(integer_13_bits << 8 | (bits & 0x1fff), 2);
  } else {
    uint8_t form = 0;
    while (!fits(8 * wide_integer_bytes[form])) ++form;
    elements_.byte(first_wide_integer + form);
    elements_.little_endian(bits, wide_integer_bytes[form]);
  }
  end_element(begin);
}

void ListpackWriter::end_element(size_t begin) {
  const size_t size = elements_.size() - begin;
  depends_on_form_ |= size >= 128 && back_length(size, BackLength::padded) !=
                                         back_length(size, BackLength::shortest);
  elements_.raw(back_length(size, form_));
  ++count_;
}

std::string ListpackWriter::take() {
  constexpr size_t framing_bytes = 4 + 2 + 1;
  Writer header;
  header.little_endian(elements_.size() + framing_bytes, 4);
  header.little_endian(std::min(count_, count_unknown), 2);
  count_ = 0;
  return header.take() + elements_.take() + end_mark;
}

}  // namespace coterie::state::rdb
